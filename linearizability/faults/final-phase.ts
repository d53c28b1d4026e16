/**
 * After the faults: reads all nodes from every server after a sync, and checks that all servers
 * have the same tree.
 */

import { counterOf, type Zxid } from "../../spec/vocabulary.ts";
import type { Machine, Testbed } from "../cluster/testbed.ts";
import { attempt, type WorkloadContext } from "../workloads/workload-context.ts";
import type { RecordedClient } from "./recorded-client.ts";
import type { Recorder } from "./recorder.ts";

/** Maximum number of nodes that are read on every server; parents come first. */
const MAX_NODES = 3000;
/**
 * Servers remember the digest of every 128th txn; after this many further txns there is a common
 * one.
 */
const FILLER = 130;
const CAUGHT_UP_WITHIN_MS = 20_000;

/** @returns problems as sentences */
export async function finalPhase(
  cluster: Testbed,
  workloadContext: WorkloadContext,
  recorder: Recorder,
  leaderServes: boolean,
): Promise<string[]> {
  const serving = cluster.servers.filter(
    (member) => leaderServes || cluster.role(member) !== "leading",
  );
  const clients = await Promise.all(
    serving.map((member) => onlyOn(cluster, workloadContext, member)),
  );
  const [first] = clients as [RecordedClient, ...RecordedClient[]];
  await attempt(() => first.zk.create("/final"));
  await Promise.all(
    Array.from({ length: FILLER }, (_, i) => attempt(() => first.zk.setData("/final", String(i)))),
  );
  for (const client of clients) await readAll(client);
  for (const client of clients) await workloadContext.close(client);
  const findings = await sameZxid(cluster);
  return [...findings, ...(await sameDigests(cluster, recorder))];
}

async function onlyOn(
  cluster: Testbed,
  workloadContext: WorkloadContext,
  member: Machine,
): Promise<RecordedClient> {
  const link = cluster.network.clientLinks.find(({ to }) => to === member.id);
  if (link === undefined) throw new Error(`No link to server ${member.id}`);
  const client = workloadContext.open(workloadContext.random(`final ${member.id}`), {
    timeoutMs: 10_000,
    addresses: link.address,
  });
  await client.zk.connected();
  return client;
}

async function readAll(client: RecordedClient): Promise<void> {
  const { zk } = client;
  await zk.sync("/");
  let level = ["/"];
  for (let read = 0; level.length > 0 && read < MAX_NODES; read += level.length) {
    const nodes = level.slice(0, MAX_NODES - read);
    const children = await Promise.all(
      nodes.map(async (path) => {
        const [names] = await Promise.all([
          attempt(() => zk.getChildren2(path)),
          attempt(() => zk.getData(path)),
        ]);
        const base = path === "/" ? "" : path;
        return (names?.children ?? []).map((name) => `${base}/${name}`);
      }),
    );
    level = children.flat().filter((path) => path !== "/zookeeper");
  }
}

async function sameZxid(cluster: Testbed): Promise<string[]> {
  const zxids = async () => Promise.all(cluster.servers.map((member) => cluster.lastZxid(member)));
  const untilMs = cluster.patienceMs() + CAUGHT_UP_WITHIN_MS;
  // Until its first txn, a leader shows the beginning of its epoch.
  const differ = (all: (number | null)[]) =>
    new Set(all.filter((it) => !it || counterOf(it as Zxid) > 0)).size > 1;
  for (let last = await zxids(); differ(last); last = await zxids()) {
    await cluster.time.sleep(50);
    if (cluster.patienceMs() <= untilMs) continue;
    const said = last.map(
      (zxid, index) => `server ${index + 1}: ${zxid === null ? "none" : `0x${zxid.toString(16)}`}`,
    );
    return [`The servers do not come to one zxid: ${said.join(", ")}.`];
  }
  return [];
}

async function sameDigests(cluster: Testbed, recorder: Recorder): Promise<string[]> {
  const findings: string[] = [];
  const known = new Map<number, { readonly digest: string; readonly server: number }>();
  for (const member of cluster.servers) {
    for (const [zxid, digest] of await cluster.digests(member)) {
      recorder.write({ kind: "digest", t: recorder.now(), server: member.id, zxid, digest });
      const other = known.get(zxid);
      if (other === undefined) {
        known.set(zxid, { digest, server: member.id });
      } else if (other.digest !== digest) {
        findings.push(
          `Servers ${other.server} and ${member.id} differ in their tree at ` +
            `0x${zxid.toString(16)}.`,
        );
      }
    }
  }
  return findings.slice(0, 3);
}

/**
 * The last phase of a run, after all faults are healed. It reads the nodes from every server after
 * a sync, so that the history shows the checker what each server has kept. Then it checks that all
 * servers reach the same zxid, and have the same digests of their trees.
 */

import type { Machine, Testbed } from "../../harness/processes/testbed.ts";
import { counterOf, type Zxid } from "../../spec/vocabulary.ts";
import type { RecordedClient } from "../recording/recorded-client.ts";
import type { Recorder } from "../recording/recorder.ts";
import { attempt, type WorkloadContext } from "../workloads/workload-context.ts";

/** Maximum number of nodes that are read on every server; parents come first. */
const MAX_NODES = 3000;

/**
 * Servers remember the digest of every 128th txn. After this many further txns, they all have one
 * in common.
 */
const FILLER_TXNS = 130;

const CAUGHT_UP_WITHIN_MS = 20_000;

/** Returns a sentence for each problem. Unless `leaderServes`, no client reads from the leader. */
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
    Array.from({ length: FILLER_TXNS }, (_, i) =>
      attempt(() => first.zk.setData("/final", String(i))),
    ),
  );

  for (const client of clients) await readAll(cluster, client);
  for (const client of clients) await workloadContext.close(client);

  const findings = await sameZxid(cluster);
  return [...findings, ...(await sameDigests(cluster, recorder))];
}

/** Opens a client that can reach only this server. */
async function onlyOn(
  cluster: Testbed,
  workloadContext: WorkloadContext,
  member: Machine,
): Promise<RecordedClient> {
  const link = cluster.network.clientLinks.find(({ to }) => to === member.id);
  if (link === undefined)
    throw new Error(`The test network has no link from the clients to server ${member.id}`);
  const client = workloadContext.open(workloadContext.random(`final ${member.id}`), {
    timeoutMs: 10_000,
    addresses: link.address,
  });
  await client.zk.connected();
  return client;
}

/** Syncs, and then reads the tree level by level, except for /zookeeper. */
async function readAll(cluster: Testbed, client: RecordedClient): Promise<void> {
  const { zk } = client;

  // On a busy machine, the ensemble may lose its leader once more without any fault.
  const untilMs = cluster.timeoutClockMs() + CAUGHT_UP_WITHIN_MS;
  while ((await attempt(() => zk.sync("/").then(() => true))) === null) {
    if (cluster.timeoutClockMs() > untilMs) throw new Error("A server answers no sync.");
    await cluster.time.sleep(50);
  }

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

/** Waits until all servers have applied the same txns. Returns a sentence if they do not. */
async function sameZxid(cluster: Testbed): Promise<string[]> {
  const zxids = async () => Promise.all(cluster.servers.map((member) => cluster.lastZxid(member)));
  const untilMs = cluster.timeoutClockMs() + CAUGHT_UP_WITHIN_MS;

  // Until its first txn, a leader shows the beginning of its epoch.
  const differ = (all: (number | null)[]) =>
    new Set(all.filter((zxid) => !zxid || counterOf(zxid as Zxid) > 0)).size > 1;

  for (let last = await zxids(); differ(last); last = await zxids()) {
    await cluster.time.sleep(50);
    if (cluster.timeoutClockMs() <= untilMs) continue;

    const states = last.map(
      (zxid, index) => `server ${index + 1}: ${zxid === null ? "none" : `0x${zxid.toString(16)}`}`,
    );
    return [
      `After the last fault, the servers did not all reach the same zxid: ${states.join(", ")}.`,
    ];
  }
  return [];
}

/** Records the servers' digests. Returns sentences about the first few that differ at one zxid. */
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
          `Servers ${other.server} and ${member.id} have different znodes at the same ` +
            `zxid, 0x${zxid.toString(16)}.`,
        );
      }
    }
  }
  return findings.slice(0, 3);
}

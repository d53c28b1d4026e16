/**
 * Counts the work of each server for what most ensembles do. Network and disks have fixed delays,
 * so the counts are exact, and one more packet or disk operation changes the table. `vitest -u`
 * writes it anew.
 */

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { markdownTable } from "../../harness/doc-tables.ts";
import { connect, type ZooKeeper } from "../../src/client/index.ts";
import type { ClientInputs } from "../../src/client/io.ts";
import type { Effect, Input } from "../../src/common/io/inputs-and-effects.ts";
import { CLIENT_PORT, memberConfig } from "../../src/testing/ensemble-config.ts";
import { AutoAdvancingClock } from "../../src/testing/host/auto-advancing-clock.ts";
import { SimEnsemble } from "../../src/testing/host/sim-ensemble.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";
import { INNER_COLUMNS, InnerCounts } from "./request-counts.ts";

const DEFAULTS =
  "tickTime=2000\ninitLimit=10\nsyncLimit=5\nzoetrope.suspectAfter=2000\npreAllocSize=1024";
const COLUMNS = [
  "loop turns",
  "socket writes",
  "bytes sent",
  "syncs",
  "other disk operations",
  "timers set",
  "chart steps",
] as const;
type Counts = Record<(typeof COLUMNS)[number], number>;
const SERVER_NAMES = ["follower 1", "follower 2", "leader"];

/** The inner counts are averages over this many requests. */
const REQUESTS = 100;

const nothing = () => Object.fromEntries(COLUMNS.map((column) => [column, 0])) as Counts;

function add(counts: Counts, input: Input, effects: readonly Effect[]): void {
  if (input.type === "TURN_ENDED") counts["loop turns"]++;
  for (const effect of effects) {
    if (effect.type === "socket.write") {
      counts["socket writes"]++;
      counts["bytes sent"] += effect.bytes.length;
    } else if (effect.type === "disk.write" && effect.sync) {
      counts.syncs++;
    } else if (effect.type.startsWith("disk.")) {
      counts["other disk operations"]++;
    } else if (effect.type === "timer.set") {
      counts["timers set"]++;
    }
  }
}

test("the work of three servers is what work-counts.md says", async () => {
  const activeClients = new Set<ClientInputs>();
  const clock = new AutoAdvancingClock(activeClients, { advancesForWaits: false });
  const sim = new SimEnsemble(1, { minDelayMs: 0.25, maxDelayMs: 0.25 }, clock);

  let counts = SERVER_NAMES.map(nothing);
  const observed = ({ id }: SimServer, input: Input, effects: readonly Effect[]) =>
    add(counts[id - 1]!, input, effects);
  for (const id of [1, 2, 3]) {
    sim.add({ config: memberConfig(id, 3, 0, DEFAULTS), diskDelayMs: () => 1, observed });
  }
  for (const server of sim.servers) server.start();

  const onClientInput = (): void => {
    clock.applicationMayReact = true;
  };
  const runtime = sim.clientRuntime({ host: () => "client", activeClients, onClientInput });
  const clientOf = (id: number) =>
    connect(`s${id}:${CLIENT_PORT}`, { runtime, sessionTimeoutMs: 600_000 });

  const waitUntil = (atMs: number) => clock.untilOrTimeout(() => false, atMs - clock.nowMs);
  const steps = () => sim.servers.map(({ server }) => server!.counters.chartSteps);
  const rows = [["work", "server", ...COLUMNS]];

  /** Begins just after a beat and a tick, so that a short window has none of them. */
  const count = async (
    work: string,
    windowMs: number,
    act: () => Promise<unknown>,
  ): Promise<void> => {
    const fromMs = Math.ceil(clock.nowMs / 1000) * 1000 + 15;
    await waitUntil(fromMs);
    const before = steps();
    counts = SERVER_NAMES.map(nothing);
    await act();
    await waitUntil(fromMs + windowMs);
    for (const [at, own] of counts.entries()) {
      own["chart steps"] = steps()[at]! - before[at]!;
      rows.push([at === 0 ? work : "", SERVER_NAMES[at], ...Object.values(own)].map(String));
    }
  };

  const write = (zk: ZooKeeper) => zk.setData("/node", Buffer.alloc(100));

  await waitUntil(2500);
  expect(sim.leader()?.id).toBe(3);
  await count("an idle second", 1000, async () => {});

  await using atFollower = clientOf(1);
  await using atLeader = clientOf(3);
  await atLeader.create("/node");

  await count("a write at the leader", 80, () => write(atLeader));
  await count("a write at follower 1", 80, () => write(atFollower));
  await count("a read at follower 1", 80, () => atFollower.getData("/node"));
  await count("50 pipelined writes at follower 1", 80, () =>
    Promise.all(Array(50).fill(atFollower).map(write)),
  );
  await count("a short session at follower 1", 80, async () => {
    await using zk = clientOf(1);
    await zk.create("/visitor", null, { ephemeral: true });
  });

  const steadyWrites = async (number: number): Promise<void> => {
    for (let left = number; left > 0; left--) {
      await Promise.all([write(atLeader), waitUntil(clock.nowMs + 10)]);
    }
  };
  await steadyWrites(600);
  await count("a second with 100 writes at the leader", 1000, () => steadyWrites(100));

  const innerRows = [["request", "server", ...INNER_COLUMNS]];
  const paths = Array.from({ length: REQUESTS }, (_, at) => `/node/${at}`);
  await Promise.all(paths.map((path) => atLeader.create(path)));

  const countInside = async (request: string, send: () => Promise<unknown>[]): Promise<void> => {
    // This fills the list of committed txns, after which the servers reuse their memory.
    for (let round = 0; round < 8; round++) await Promise.all(send());
    const fromMs = Math.ceil(clock.nowMs / 1000) * 1000 + 15;
    await waitUntil(fromMs);

    using inner = new InnerCounts(sim.servers.map(({ server }) => server!));
    await Promise.all([...send(), waitUntil(fromMs + 80)]);
    for (const [at, own] of inner.counts.entries()) {
      const averages = Object.values(own).map((total) => String(Math.round(total / REQUESTS)));
      innerRows.push([at === 0 ? request : "", SERVER_NAMES[at]!, ...averages]);
    }
  };

  const reads = () => paths.map((path) => atFollower.getData(path));
  const writes = (zk: ZooKeeper) => paths.map((path) => zk.setData(path, Buffer.alloc(1000)));
  await countInside("a write at the leader", () => writes(atLeader));
  await countInside("a write at follower 1", () => writes(atFollower));
  await countInside("a read at follower 1", reads);
  await countInside("a waiting read at follower 1", () => [atFollower.sync("/"), ...reads()]);

  const page = inCheckout("model-tests/scenarios/work-counts.md");
  const text = readFileSync(page, "utf8")
    .replace(/^\| work .*\n(\|.*\n)*/m, markdownTable(rows))
    .replace(/^\| request .*\n(\|.*\n)*/m, markdownTable(innerRows));
  await expect(text).toMatchFileSnapshot(page);
});

/**
 * Calm as a property: each scenario runs in the simulator with heartbeats, and with syncLimit alone. Both have leases, so
 * sessions are judged by themselves too: every client keeps trying, and none may expire.
 */
import { expect, test } from "vitest";
import { Recorder } from "../run/recorder.ts";
import { SimulatedCluster } from "../simulation/simulated-cluster.ts";
import type { SimulatedMachine } from "../simulation/simulated-machine.ts";
import { VirtualTime } from "../simulation/virtual-time.ts";
import { type Measurement, measure, needless, USUAL_LIMITS } from "./measure.ts";
import { FROZEN_LEADER, SCENARIOS, type Scenario } from "./scenarios.ts";

const SEED = Number(process.env["TEST_SEED"] ?? 1);
const SEEDS = Array.from({ length: Number(process.env["CALM_SEEDS"] ?? 2) }, (_, at) => SEED + at);
const FAULT_MS = 30_000;

async function simulated(scenario: Scenario, seed: number, ...settings: string[]): Promise<Measurement> {
  const time = new VirtualTime();
  const cluster = new SimulatedCluster({
    ...{ seed, time, recorder: new Recorder(time), voters: seed % 2 === 1 ? 3 : 5, observers: 0 },
    ...{ prefersSnapshots: false, sliceBytes: null, networkMs: 1, diskMs: 2 },
    settings: [...Object.entries(USUAL_LIMITS).map((pair) => pair.join("=")), "preAllocSize=64", ...settings],
    entered: () => {},
    logged: process.env["CALM_LOG"]
      ? (line) => process.stderr.write(`${Math.round(time.nowMs())} ${line}\n`)
      : undefined,
    traced: undefined,
  });
  cluster.disks.slow = async (server: SimulatedMachine, ms) => server.slowSyncs(ms);
  for (const server of cluster.servers) server.start();
  const measurement = measure(cluster, scenario, seed, FAULT_MS);
  let hasEnded = false;
  void Promise.allSettled([measurement]).then(() => {
    hasEnded = true;
  });
  expect(await time.runUntil(() => hasEnded, 10 * FAULT_MS), "the run ends").toBe(true);
  expect(cluster.monitor.failures).toEqual([]);
  return measurement;
}

test.for(SCENARIOS)("$name", { timeout: 600_000 }, async (scenario) => {
  for (const seed of SEEDS) {
    const ours = await simulated(scenario, seed);
    const wrong =
      ours.elections === 0 ? [] : needless(scenario, ours, await simulated(scenario, seed, "zoetrope.suspectAfter=0"));
    if (ours.expiredSessions > 0) wrong.push("sessions have expired");
    if (scenario === FROZEN_LEADER && ours.writeWaitMs > 1000) wrong.push("the leader was replaced late");
    if (ours.readWaitMs > (scenario.mostReadWaitMs ?? 2 * FAULT_MS)) wrong.push("reads have waited too long");
    const repeat = `TEST_SEED=${seed} CALM_SEEDS=1 CALM_LOG=1 npx vitest run linearizability/calm -t ${scenario.name}`;
    expect(wrong, `${JSON.stringify(ours)}. To repeat it: ${repeat}`).toEqual([]);
  }
});

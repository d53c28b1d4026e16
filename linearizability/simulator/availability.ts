/**
 * Calm as a property: each scenario runs in the simulator with heartbeats, and with syncLimit
 * alone. Both have leases, so sessions are judged by themselves too: every client keeps trying, and
 * none may expire.
 */
import assert from "node:assert/strict";
import { type Measurement, measure, needless, USUAL_LIMITS } from "../availability/measure.ts";
import { FROZEN_LEADER, SCENARIOS, type Scenario } from "../availability/scenarios.ts";
import { Recorder } from "../faults/recorder.ts";
import { SimulatedCluster } from "./simulated-cluster.ts";
import type { SimulatedMachine } from "./simulated-machine.ts";
import { VirtualTime } from "./virtual-time.ts";

const FAULT_MS = 30_000;

async function simulated(
  scenario: Scenario,
  seed: number,
  ...settings: string[]
): Promise<Measurement> {
  const time = new VirtualTime();
  const cluster = new SimulatedCluster({
    seed,
    time,
    recorder: new Recorder(time),
    voters: seed % 2 === 1 ? 3 : 5,
    observers: 0,
    prefersSnapshots: false,
    sliceBytes: null,
    networkMs: 1,
    diskMs: 2,
    settings: [
      ...Object.entries(USUAL_LIMITS).map((pair) => pair.join("=")),
      "preAllocSize=64",
      ...settings,
    ],
    logged: process.env["AVAILABILITY_LOG"]
      ? (line) => process.stderr.write(`${Math.round(time.nowMs())} ${line}\n`)
      : undefined,
    traced: undefined,
  });
  cluster.disturb();
  cluster.oracle.hasReferenceTree = scenario.nodes === undefined;
  cluster.disks.slow = async (server: SimulatedMachine, ms) => server.slowSyncs(ms);
  for (const server of cluster.servers) server.start();
  const measurement = measure(cluster, scenario, seed, FAULT_MS);
  let hasEnded = false;
  void Promise.allSettled([measurement]).then(() => {
    hasEnded = true;
  });
  assert(await time.runUntilOrTimeout(() => hasEnded, 10 * FAULT_MS), "The run does not end.");
  assert.deepEqual(cluster.oracle.verdict.failures, []);
  return measurement;
}

/** Runs the scenario with this name. Returns one sentence for each needless disturbance. */
export async function disturbances(name: string, seed: number): Promise<string[]> {
  const scenario = SCENARIOS.find((it) => it.name === name)!;
  const ours = await simulated(scenario, seed);
  const wrong =
    ours.elections === 0
      ? []
      : needless(scenario, ours, await simulated(scenario, seed, "zoetrope.suspectAfter=0"));
  if (ours.expiredSessions > 0) wrong.push(`${ours.expiredSessions} sessions have expired`);
  if (scenario === FROZEN_LEADER && ours.writeWaitMs > 1000) {
    wrong.push(`the leader was replaced after ${ours.writeWaitMs} ms`);
  }
  if (ours.readWaitMs > (scenario.mostReadWaitMs ?? 2 * FAULT_MS)) {
    wrong.push(`a read has waited for ${ours.readWaitMs} ms`);
  }
  return wrong;
}

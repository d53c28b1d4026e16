/**
 * Checks in the simulator that lasting faults, such as slow disks or links, cause no needless
 * elections. Each scenario of linearizability/availability runs with heartbeats, and is compared
 * with a run in which only syncLimit detects failures, as in Apache ZooKeeper.
 *
 * Both runs use leases for sessions, so the comparison says nothing about sessions. They have a
 * rule of their own: every client keeps trying, and no session may expire.
 */
import assert from "node:assert/strict";
import {
  type Measurement,
  measure,
  needlessDisturbances,
  USUAL_LIMITS,
} from "../../linearizability/availability/measure.ts";
import {
  FROZEN_LEADER,
  SCENARIOS,
  type Scenario,
} from "../../linearizability/availability/scenarios.ts";
import { Recorder } from "../../linearizability/recording/recorder.ts";
import { SimulatedCluster } from "../simulator/simulated-cluster.ts";
import type { SimulatedMachine } from "../simulator/simulated-machine.ts";
import { VirtualTime } from "../simulator/virtual-time.ts";

const FAULT_MS = 30_000;

/**
 * A frozen leader must be replaced so fast that no write waits longer than this. The election takes
 * 2.5 s. But the writers hold locks with sessions of 6 s. They may lose their connections 2 s into
 * the freeze, and then wait 2 s for the frozen server.
 */
const MAX_FAILOVER_MS = 4200;

/** A reader rests for 100 ms between two reads. */
const MAX_UNDISTURBED_WAIT_MS = 150;

/** Runs a scenario on a new simulated ensemble. `settings` are additional lines of zoo.cfg. */
async function measureSimulated(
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
    observers: scenario.observers ?? 0,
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

  // The whole run counts as one fault, so that the oracle sets no deadlines.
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
  const scenario = SCENARIOS.find((candidate) => candidate.name === name)!;
  const measured = await measureSimulated(scenario, seed);
  const problems: string[] = [];

  if (measured.elections !== 0) {
    const withoutHeartbeats = await measureSimulated(scenario, seed, "zoetrope.suspectAfter=0");
    problems.push(...needlessDisturbances(scenario, measured, withoutHeartbeats));
  }

  for (const name of measured.expired) problems.push(`the session has expired for ${name}`);
  if (measured.lostWrites > 0) problems.push(`${measured.lostWrites} writes are lost`);
  if (measured.twoHoldersMs > 0) {
    problems.push(`a lock has had two holders for ${measured.twoHoldersMs} ms`);
  }
  if (scenario === FROZEN_LEADER && measured.writeWaitMs > MAX_FAILOVER_MS) {
    problems.push(`the leader was replaced after ${measured.writeWaitMs} ms`);
  }

  const readWaitMs = Math.max(measured.readWaitMs, measured.ownersReadWaitMs);
  if (readWaitMs > (scenario.maxReadWaitMs ?? 2 * FAULT_MS)) {
    problems.push(`a read has waited for ${readWaitMs} ms`);
  }
  if (scenario.sparesReaders && measured.readWaitMs > MAX_UNDISTURBED_WAIT_MS) {
    problems.push(`a reader without an ephemeral node has waited for ${measured.readWaitMs} ms`);
  }
  return problems;
}

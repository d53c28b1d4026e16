/**
 * The load generator's job for comparing revisions: it puts the same loads on several ensembles, in
 * turns. Most turns last a fraction of a second. The speed of a machine changes more slowly than
 * that, so it affects all ensembles alike.
 *
 * An ensemble's processes run only during its turns, and are frozen in between (SIGSTOP). What a
 * server does in the background, such as collecting garbage, thus counts against its own revision.
 * For the same reason a turn has no warm-up: it is measured from the thaw to the last answer.
 */

import { shuffle } from "d3-array";
import { sleep } from "../../../harness/processes/until.ts";
import { latenciesOf } from "../latencies.ts";
import type { LoadSession, Tally } from "../load-session.ts";
import { Pacer } from "../pacer.ts";
import { totalCpuSeconds } from "../process-usage.ts";
import type { GoOn, JobContext, Target, Turn, TurnsJob, TurnsLoad, TurnsOutcome } from "./job.ts";
import { newTally, openAll } from "./steady.ts";
import { openWatchers } from "./watching.ts";

/** Rounds before each load is measured, in which the servers finish the work of the last one. */
const SETTLING = { rounds: 2, turnMs: 50 };

/** One load on one ensemble. */
interface Side {
  readonly load: TurnsLoad;
  readonly target: Target;
  readonly sessions: readonly LoadSession[];
  readonly tally: Tally;
}

/**
 * Opens all sessions, which stay open until this process ends.
 * @returns a function that runs one pass, in which each load has all its rounds
 */
export async function prepareTurns(
  job: TurnsJob,
  { fail }: JobContext,
): Promise<(goOn: GoOn) => Promise<TurnsOutcome>> {
  const { targets, loads, bystanders } = job;

  await Promise.all(targets.map(({ ports }) => openWatchers({ ports, ...bystanders }, fail)));
  const sidesByLoad = await Promise.all(
    loads.map((load) => Promise.all(targets.map((target) => open(load, target, fail)))),
  );

  // The first turn of a load finds the machine as the load before has left it. So the ensembles
  // swap places after each pass.
  let passes = 0;
  return ({ skipped = [] }) => {
    const order = passes++ % 2 === 0 ? targets : targets.toReversed();
    return runPass(order, sidesByLoad, skipped);
  };
}

async function runPass(
  order: readonly Target[],
  sidesByLoad: readonly Side[][],
  skipped: readonly number[],
): Promise<TurnsOutcome> {
  using _frozen = freeze(order);

  // In a fixed order, a periodic stall of the servers could always fall into the same load.
  const measured = new Map<readonly Side[], Turn[][]>();
  for (const [at, sides] of shuffle([...sidesByLoad.entries()])) {
    // A skipped load has these rounds too, or its sessions would expire in a long comparison.
    await takeTurns(sides, order, SETTLING);
    if (skipped.includes(at)) continue;

    measured.set(sides, await takeTurns(sides, order, sides[0]!.load));
  }
  return sidesByLoad.map((sides) => measured.get(sides) ?? []);
}

/** Runs one load for some rounds, and returns the turns of each side. */
async function takeTurns(
  sides: readonly Side[],
  order: readonly Target[],
  { rounds, turnMs }: Pick<TurnsLoad, "rounds" | "turnMs">,
): Promise<Turn[][]> {
  const turns = sides.map((): Turn[] => []);
  for (let round = 0; round < rounds; round++) {
    for (const target of order) {
      const at = sides.findIndex((side) => side.target === target);
      turns[at]!.push(await takeTurn(sides[at]!, turnMs));
    }
  }
  return turns;
}

async function open(load: TurnsLoad, target: Target, fail: JobContext["fail"]): Promise<Side> {
  const tally = { ...newTally(), open: true };
  const ports = load.sparesLeader ? target.followerPorts : target.ports;

  const sessions = await openAll({ ...load, ports }, tally);
  for (const session of sessions) session.onFailure(fail);
  return { load, target, sessions, tally };
}

/** @throws Error if a request is answered with an error */
async function takeTurn({ load, target, sessions, tally }: Side, turnMs: number): Promise<Turn> {
  const pacer = load.ratePerSecond === null ? null : new Pacer(sessions, load.ratePerSecond);
  tally.reads.reset();
  tally.writes.reset();
  const cpuBefore = totalCpuSeconds(target.pids);

  const ownUsageBefore = process.cpuUsage();
  const startedMs = performance.now();
  signal(target, "SIGCONT");
  if (pacer === null) {
    for (const session of sessions) session.start();
  } else {
    pacer.start();
  }
  await sleep(turnMs);

  pacer?.stop();
  await Promise.all(sessions.map((session) => session.stop()));
  const seconds = (performance.now() - startedMs) / 1000;
  const { user, system } = process.cpuUsage(ownUsageBefore);
  signal(target, "SIGSTOP");

  if (tally.errors > 0) {
    throw new Error(
      `${tally.errors} requests of the load were answered with an error, the first with the ` +
        `ZooKeeper error code ${tally.firstError}`,
    );
  }

  const latency = latenciesOf(tally.reads, tally.writes);
  return {
    seconds,
    requests: latency.count,
    serverCpu: totalCpuSeconds(target.pids) - cpuBefore,
    generatorCpu: (user + system) / 1e6,
    p50: latency.percentiles.p50,
    p99: latency.percentiles.p99,
    lateP99: pacer?.lateness.percentile(99) ?? 0,
  };
}

/** Freezes the ensembles until the result is disposed of, or this process exits. */
function freeze(targets: readonly Target[]): Disposable {
  const thaw = (): void => {
    process.off("exit", thaw);
    for (const target of targets) signal(target, "SIGCONT");
  };

  process.on("exit", thaw);
  for (const target of targets) signal(target, "SIGSTOP");
  return { [Symbol.dispose]: thaw };
}

function signal({ pids }: Target, name: "SIGSTOP" | "SIGCONT"): void {
  for (const pid of pids) {
    try {
      process.kill(pid, name);
    } catch {
      // The server has ended. Its sessions report that.
    }
  }
}

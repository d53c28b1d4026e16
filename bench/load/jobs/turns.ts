/**
 * The load generator's job for comparing revisions: it puts the same loads on several ensembles, in
 * turns. Most turns last a fraction of a second. The speed of a machine changes more slowly than
 * that, so it affects all ensembles alike.
 *
 * An ensemble's processes run only during its turns, and are frozen in between (SIGSTOP). What a
 * server does in the background, such as collecting garbage, thus counts against its own revision.
 * For the same reason a turn has no warm-up: it is measured from the thaw to the last answer.
 *
 * A server can use a whole core, so one process cannot keep several servers busy on a large
 * machine. Saturating loads therefore come from as many helper processes as there are servers. A
 * helper does less for a request than a server does, so the servers are the limit.
 */

import { max, min, range, shuffle, sum } from "d3-array";
import { totalCpuSeconds } from "../process-usage.ts";
import { LoadGenerator } from "../run-load.ts";
import type {
  GoOn,
  JobContext,
  SessionGroup,
  ShareOfTurn,
  Target,
  Turn,
  TurnOrder,
  TurnsJob,
  TurnsLoad,
  TurnsOutcome,
} from "./job.ts";
import { openShare } from "./share.ts";
import { openWatchers } from "./watching.ts";

/** Rounds before each load is measured, in which the servers finish the work of the last one. */
const SETTLING = { rounds: 2, turnMs: 50 };

/** One load on one ensemble. */
interface Side {
  readonly load: TurnsLoad;
  readonly target: Target;
}

/** Runs one turn of a side, in all processes that have its sessions. */
type Send = (side: Side, order: Omit<TurnOrder, "group">) => Promise<ShareOfTurn[]>;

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
  const sidesByLoad = loads.map((load) => targets.map((target) => ({ load, target })));
  const send = await openSessions(sidesByLoad.flat(), targets[0]!.ports.length, fail);

  // The first turn of a load finds the machine as the load before has left it. So the ensembles
  // swap places after each pass.
  let passes = 0;
  return (goOn) => {
    const order = passes++ % 2 === 0 ? targets : targets.toReversed();
    return runPass(order, sidesByLoad, goOn, send);
  };
}

/** Light loads stay in this process, where they wake fewer threads beside those of the servers. */
async function openSessions(
  sides: readonly Side[],
  helperCount: number,
  fail: JobContext["fail"],
): Promise<Send> {
  const isLight = ({ load }: Side) => load.ratePerSecond !== null || load.outstanding === 1;
  const light = sides.filter(isLight);
  const saturating = sides.filter((side) => !isLight(side));

  const runHere = await openShare(
    light.map((side) => groupOf(side, 0, 1)),
    fail,
  );

  // A helper ends when this process does.
  const helpers = range(saturating.length > 0 ? helperCount : 0).map((share) => {
    const groups = saturating.map((side) => groupOf(side, share, helperCount));
    return new LoadGenerator({ kind: "share", groups });
  });

  // The helpers must have their sessions before the first ensemble is frozen.
  const runThere = (turn: TurnOrder) => Promise.all(helpers.map((it) => it.run({}, { turn })));
  await runThere({ group: 0, turnMs: 0, seed: 0 });

  return async (side, order) =>
    isLight(side)
      ? [await runHere({ ...order, group: light.indexOf(side) })]
      : runThere({ ...order, group: saturating.indexOf(side) });
}

/** One of several equal shares of a side's sessions. Each share has sessions on all servers. */
function groupOf({ load, target }: Side, share: number, shares: number): SessionGroup {
  const startOf = (at: number) => Math.floor((at * load.sessions) / shares);
  const ports = load.sparesLeader ? target.followerPorts : target.ports;
  return { load, ports, numbers: range(startOf(share), startOf(share + 1)) };
}

async function runPass(
  order: readonly Target[],
  sidesByLoad: readonly Side[][],
  { skipped = [], only }: GoOn,
  send: Send,
): Promise<TurnsOutcome> {
  using _frozen = freeze(order);

  // In a fixed order, a periodic stall of the servers could always fall into the same load.
  const measured = new Map<readonly Side[], Turn[][]>();
  for (const [at, sides] of shuffle([...sidesByLoad.entries()])) {
    if (only !== undefined && only !== at) continue;

    // Without a few requests, the sessions of a skipped load would expire in a long comparison.
    if (skipped.includes(at)) {
      await takeTurns(sides, order, { rounds: 1, turnMs: 0 }, send);
      continue;
    }

    if (only === undefined) await takeTurns(sides, order, SETTLING, send);
    measured.set(sides, await takeTurns(sides, order, sides[0]!.load, send));
  }
  return sidesByLoad.map((sides) => measured.get(sides) ?? []);
}

/** Each round has its own arrivals, which are the same for all ensembles. */
let roundsSoFar = 0;

/** Runs one load for some rounds, and returns the turns of each side. */
async function takeTurns(
  sides: readonly Side[],
  order: readonly Target[],
  { rounds, turnMs }: Pick<TurnsLoad, "rounds" | "turnMs">,
  send: Send,
): Promise<Turn[][]> {
  const turns = sides.map((): Turn[] => []);
  for (let round = 0; round < rounds; round++) {
    const seed = ++roundsSoFar;
    for (const target of order) {
      const at = sides.findIndex((side) => side.target === target);
      turns[at]!.push(await takeTurn(sides[at]!, { turnMs, seed }, send));
    }
  }
  return turns;
}

async function takeTurn(side: Side, order: Omit<TurnOrder, "group">, send: Send): Promise<Turn> {
  const { target } = side;
  const cpuBefore = totalCpuSeconds(target.pids);
  signal(target, "SIGCONT");
  const shares = await send(side, order);
  signal(target, "SIGSTOP");

  return {
    seconds: (max(shares, ({ toMs }) => toMs)! - min(shares, ({ fromMs }) => fromMs)!) / 1000,
    requests: sum(shares, ({ requests }) => requests),
    serverCpu: totalCpuSeconds(target.pids) - cpuBefore,
    generatorCpu: shares.map(({ cpu }) => cpu),
    reads: shares.flatMap(({ reads }) => reads),
    writes: shares.flatMap(({ writes }) => writes),
    lateMs: max(shares, ({ lateMs }) => lateMs)!,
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

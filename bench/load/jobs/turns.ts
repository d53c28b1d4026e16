/**
 * The load generator's job for comparing revisions: it puts the same loads on several ensembles in
 * short turns, and measures their CPU time per request. A round is one turn of each ensemble.
 *
 * Other activity on the machine either lasts longer than a turn and affects all ensembles alike, or
 * disturbs single turns, which the statistics ignore.
 */

import { sleep } from "../../../harness/processes/until.ts";
import { LoadSession, type Tally } from "../load-session.ts";
import { totalCpuSeconds } from "../process-usage.ts";
import { hasRingPerSession, ringOf } from "../requests.ts";
import type { JobContext, Target, TurnsJob, TurnsLoad, TurnsOutcome } from "./job.ts";
import { newTally } from "./steady.ts";

/** Time in ms after the last turn, for work that servers do after their last answer. */
const TRAILING_MS = 30;

/** One ensemble with the sessions that load it. */
interface Side {
  readonly pids: readonly number[];
  readonly sessions: readonly LoadSession[];
  readonly tally: Tally;
}

export async function turns({ loads }: TurnsJob, { fail }: JobContext): Promise<TurnsOutcome> {
  const micros: number[][][] = [];
  for (const load of loads) micros.push(await inTurns(load, fail));
  return { micros };
}

/** @returns CPU time in µs per request, by target, in the order of the rounds */
async function inTurns(load: TurnsLoad, fail: JobContext["fail"]): Promise<number[][]> {
  const sides = await Promise.all(load.targets.map((target) => open(load, target, fail)));

  // The total CPU time of each side is read before each of its turns, and once at the end.
  const cpuReadings: number[][] = sides.map(() => []);
  for (let round = 0; round < load.rounds; round++) {
    // Every second round is in reverse order, so that no system always follows the same other one.
    const order = sides.map((_, index) => index);
    if (round % 2 === 1) order.reverse();
    for (const index of order) {
      cpuReadings[index]!.push(totalCpuSeconds(sides[index]!.pids));
      await runTurn(sides[index]!, load.requests);
    }
  }
  await sleep(TRAILING_MS);
  for (const [index, side] of sides.entries()) cpuReadings[index]!.push(totalCpuSeconds(side.pids));

  await Promise.all(sides.flatMap(({ sessions }) => sessions.map((session) => session.close())));
  const refused = sides.find(({ tally }) => tally.errors > 0);
  if (refused !== undefined) {
    const { errors, firstError } = refused.tally;
    fail(new Error(`${load.name}: ${errors} requests were answered with an error (${firstError})`));
  }

  // A turn lasts until the next one starts, so that work after the last answer is included.
  const microsPerSecond = 1e6 / (load.requests * load.sessions);
  return cpuReadings.map((readings) =>
    readings.slice(1).map((cpu, round) => (cpu - readings[round]!) * microsPerSecond),
  );
}

/**
 * Opens the sessions of one side. If they share a list of requests, each begins elsewhere in it.
 */
async function open(
  { work, sessions, requests }: TurnsLoad,
  target: Target,
  fail: JobContext["fail"],
): Promise<Side> {
  const { ports, pids } = target;
  const tally = newTally();
  const shared = hasRingPerSession(work.kind) ? null : ringOf(work, 0);

  const opened = await Promise.all(
    Array.from({ length: sessions }, (_, i) => {
      const ring = shared ?? ringOf(work, i);
      const first = shared === null ? 0 : Math.floor((i * ring.length) / sessions);
      return LoadSession.open({
        port: ports[i % ports.length] as number,
        ring,
        first,
        outstanding: requests,
        tally,
      });
    }),
  );

  for (const session of opened) session.onFailure(fail);
  return { pids, sessions: opened, tally };
}

/** Sends the same number of requests on every session, and waits for the last reply. */
async function runTurn({ sessions }: Side, requests: number): Promise<void> {
  for (const session of sessions) session.start(requests);
  await Promise.all(sessions.map((session) => session.idle()));
}

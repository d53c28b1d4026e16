/**
 * The bench's scenario `failover`: the leader of three servers is killed with kill -9 while 60
 * sessions write. It measures how long no write is acknowledged, and when every session is served
 * again.
 */

import type { Ensemble } from "../../harness/processes/ensemble.ts";
import { runLoad } from "../load/run-load.ts";
import type { EventMeasurement, Timeline } from "../results.ts";
import { mixed, ONE_AT_A_TIME } from "../scenarios.ts";
import { SteadyLoad } from "../steady-load.ts";
import { START_TIMEOUT_MS } from "../systems/system.ts";
import { type Event, type EventContext, figure, result, withEnsemble } from "./event.ts";

const SESSIONS = 60;
const KILLS = 3;

/** The time after a kill that is measured. */
const WATCH_MS = 4000;

/** The plotted timeline has buckets of this length, and begins this long before the kill. */
const BUCKET_MS = 20;
const BEFORE_MS = 1000;

/** The consequences of one kill. Times count from the kill, and are `WATCH_MS` at most. */
interface Outage {
  /** Until the first write that was sent after the kill is acknowledged. */
  readonly firstWriteMs: number;

  /** Until every session has had such a write acknowledged. */
  readonly allServedMs: number;

  /** The number of sessions that were not served in time. */
  readonly unserved: number;

  readonly timeline: Timeline;
}

export const failover: Event = (context) =>
  withEnsemble(context, { servers: 3 }, (ensemble) => measureOutage(context, ensemble));

/** Reports the kill with the median outage. */
async function measureOutage(context: EventContext, ensemble: Ensemble): Promise<EventMeasurement> {
  const outages: Outage[] = [];
  while (outages.length < KILLS) {
    // The server that was killed last has just started, so each kill needs its own warm-up.
    await warmUp(context, ensemble);
    outages.push(await killLeader(ensemble));
  }

  outages.sort((a, b) => a.firstWriteMs - b.firstWriteMs);
  const { firstWriteMs, allServedMs, timeline } = outages[Math.floor(KILLS / 2)]!;
  const unserved = Math.max(...outages.map((outage) => outage.unserved));
  const figures = [
    figure("next acknowledged write", firstWriteMs, "ms"),
    figure("slowest of the kills", outages.at(-1)!.firstWriteMs, "ms"),
    figure("all sessions served", allServedMs, "ms"),
    figure(`sessions not served within ${WATCH_MS / 1000} s`, unserved, ""),
  ];
  return { ...result(context, figures), timeline };
}

async function warmUp({ system }: EventContext, ensemble: Ensemble): Promise<void> {
  const writes = mixed(3, ONE_AT_A_TIME, 0);
  await using load = await SteadyLoad.open({ system, ensemble }, writes, {
    seconds: 2,
    tls: false,
  });
  while (load.needsWarming) await load.warm();
}

/** Kills the leader under load, and restarts it afterwards. */
async function killLeader(ensemble: Ensemble): Promise<Outage> {
  const { ports } = ensemble;
  const leader = await ensemble.leader(0);
  const outcome = await runLoad(
    { kind: "failover", ports, sessions: SESSIONS, watchMs: WATCH_MS },
    { opens: () => void leader.kill() },
  );

  await leader.ended;
  leader.start();
  await ensemble.serves(START_TIMEOUT_MS);

  const served = outcome.servedMs.filter((ms) => ms !== null);
  return {
    firstWriteMs: served.length === 0 ? WATCH_MS : Math.min(...served),
    allServedMs: served.length < SESSIONS ? WATCH_MS : Math.max(...served),
    unserved: SESSIONS - served.length,
    timeline: timelineOf(outcome.acknowledgedMs),
  };
}

/** Counts the acknowledged writes in each bucket of time. */
function timelineOf(acknowledgedMs: readonly number[]): Timeline {
  const counts = new Array<number>((BEFORE_MS + WATCH_MS) / BUCKET_MS).fill(0);
  for (const ms of acknowledgedMs) {
    const bucket = Math.floor((ms + BEFORE_MS) / BUCKET_MS);
    if (bucket >= 0 && bucket < counts.length) counts[bucket] = (counts[bucket] as number) + 1;
  }
  return { bucketMs: BUCKET_MS, fromMs: -BEFORE_MS, counts };
}

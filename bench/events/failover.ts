/**
 * The bench's scenario `failover`: the leader of three servers is killed with kill -9 while 60
 * sessions write. It measures how long no write is acknowledged, and when every session is served
 * again.
 */

import type { Ensemble } from "../../harness/processes/ensemble.ts";
import { sleep } from "../../harness/processes/until.ts";
import { runLoad } from "../load/run-load.ts";
import { median } from "../measurement.ts";
import type { EventMeasurement, Timeline } from "../results.ts";
import { START_TIMEOUT_MS } from "../systems/system.ts";
import {
  type Event,
  type EventContext,
  figure,
  result,
  smallWork,
  warmUp,
  withEnsemble,
} from "./event.ts";

const SESSIONS = 60;
const KILLS = 3;
const WARM_MS = 2500;

/** The time after a kill that is measured. */
const WATCH_MS = 4000;

/**
 * Time in ms between kills, so that the restarted server has caught up and votes like the others.
 */
const BETWEEN_MS = 1000;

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
  withEnsemble(context, { servers: 3 }, (ensemble) => killLeaders(context, ensemble));

async function killLeaders(context: EventContext, ensemble: Ensemble): Promise<EventMeasurement> {
  await warmUp(ensemble, smallWork(50), WARM_MS);

  const outages: Outage[] = [];
  for (let i = 0; i < KILLS; i++) outages.push(await killLeader(ensemble));

  // The page plots the kill with the median outage.
  const firstWritesMs = outages.map(({ firstWriteMs }) => firstWriteMs);
  const medianMs = median(firstWritesMs);
  const typical = outages.find(({ firstWriteMs }) => firstWriteMs === medianMs) ?? outages[0];

  return {
    ...result(context, [
      figure("next acknowledged write", medianMs, "ms"),
      figure("slowest of the kills", Math.max(...firstWritesMs), "ms"),
      figure("all sessions served", median(outages.map(({ allServedMs }) => allServedMs)), "ms"),
      figure(
        `sessions not served within ${WATCH_MS / 1000} s`,
        Math.max(...outages.map(({ unserved }) => unserved)),
        "",
      ),
    ]),
    ...(typical === undefined ? {} : { timeline: typical.timeline }),
  };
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
  await Promise.all(ensemble.servers.map((server) => server.serves(START_TIMEOUT_MS)));
  await sleep(BETWEEN_MS);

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

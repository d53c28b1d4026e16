/**
 * The bench's scenarios with many sessions or many watches. Each starts one server, and returns
 * named figures.
 */

import type { WatchOutcome } from "../load/jobs/job.ts";
import { cpuSeconds, residentBytes } from "../load/process-usage.ts";
import { runLoad } from "../load/run-load.ts";
import { isProbed, liveMemory } from "../probe/probe-client.ts";
import {
  type Event,
  type EventContext,
  figure,
  fileLimit,
  result,
  smallWork,
  warmUp,
  withEnsemble,
} from "./event.ts";

const STORM_SESSIONS = 5000;
const IDLE_SESSIONS = 20_000;

/** The number of sessions that are being opened at the same time. */
const AT_ONCE = 500;

/** The file descriptors that a process needs apart from the sessions' sockets. */
const OTHER_FILES = 200;

const IDLE_MS = 12_000;
const WARM_MS = 2500;
const WATCHERS = 10_000;
const FAN_OUT_ROUNDS = 5;
const WATCHES = 100_000;

/** Thousands of clients connect: how many per second, how long each waits, and what each costs. */
export const storm: Event = (context) =>
  withEnsemble(context, { servers: 1 }, async (ensemble) => {
    const { ports } = ensemble;
    await warmUp(ensemble, smallWork(50), WARM_MS);

    const pid = ensemble.pids[0] as number;
    const cpuBefore = cpuSeconds(pid);
    let cpu = 0;
    const onAllOpen = () => {
      cpu = cpuSeconds(pid) - cpuBefore;
    };
    const { latency, seconds } = await runLoad(
      { kind: "sessions", ports, count: STORM_SESSIONS, atOnce: AT_ONCE, holdMs: 0 },
      { opens: onAllOpen },
    );

    const { p50, p99, max } = latency.percentiles;
    return result(context, [
      figure("sessions opened", STORM_SESSIONS / seconds, "/s"),
      figure("time to open a session, p50", p50, "µs"),
      figure("time to open a session, p99", p99, "µs"),
      figure("time to open a session, slowest", max, "µs"),
      figure("server CPU per session", (cpu / STORM_SESSIONS) * 1e6, "µs"),
    ]);
  });

/** The memory and the CPU time that sessions cost while they only send pings. */
export const idle: Event = (context) =>
  withEnsemble(context, { servers: 1 }, async (ensemble) => {
    const { ports } = ensemble;
    const server = ensemble.server(1);
    const count = Math.min(IDLE_SESSIONS, fileLimit() - OTHER_FILES);

    // A first small run keeps one-time costs out of the cost per session.
    await runLoad({ kind: "sessions", ports, count: 500, atOnce: 100, holdMs: 500 });

    // Live memory is what remains after a full garbage collection. Only our probe can tell it.
    const liveBytes = () => (isProbed(ensemble) ? liveMemory(server) : Promise.resolve(Number.NaN));
    const liveBefore = await liveBytes();
    const residentBefore = residentBytes(server.pid);

    let residentAfter = 0;
    let liveAfter = 0;
    let cpuBefore = 0;
    let cpu = 0;
    await runLoad(
      { kind: "sessions", ports, count, atOnce: AT_ONCE, holdMs: IDLE_MS },
      {
        opens: () => {
          cpuBefore = cpuSeconds(server.pid);
        },
        closes: async () => {
          cpu = cpuSeconds(server.pid) - cpuBefore;
          residentAfter = residentBytes(server.pid);
          liveAfter = await liveBytes();
        },
      },
    );

    const perSession = (bytes: number) => Math.max(0, bytes) / count;
    return result(context, [
      figure("idle sessions", count, ""),
      figure(
        "resident memory per idle session",
        perSession(residentAfter - residentBefore),
        "bytes",
      ),
      ...(isProbed(ensemble)
        ? [figure("live memory per idle session", perSession(liveAfter - liveBefore), "bytes")]
        : []),
      figure("server CPU while all are idle, of a core", cpu / (IDLE_MS / 1000), ""),
    ]);
  });

/** Thousands of sessions watch one znode, which is then written. */
export const fanOut: Event = (context) =>
  withEnsemble(context, { servers: 1 }, async (ensemble) => {
    const { ports } = ensemble;
    const watchers = Math.min(WATCHERS, fileLimit() - OTHER_FILES);
    const outcome = await runLoad({ kind: "fan-out", ports, watchers, rounds: FAN_OUT_ROUNDS });
    return watchResult(context, outcome, "write until a watcher is told");
  });

/** Each of very many znodes has one watch, and is then written. */
export const watches: Event = (context) =>
  withEnsemble(context, { servers: 1 }, async (ensemble) => {
    const { ports } = ensemble;
    const outcome = await runLoad({
      kind: "distinct-watches",
      ports,
      sessions: 100,
      watches: WATCHES,
    });
    return watchResult(context, outcome, "writes that fire a watch");
  });

function watchResult(context: EventContext, outcome: WatchOutcome, what: string) {
  const { latency, setSeconds, firedSeconds, fired } = outcome;
  const { p50, p99, max } = latency.percentiles;
  return result(context, [
    figure("watches set", fired / setSeconds, "/s"),
    figure("watches fired", fired / firedSeconds, "/s"),
    figure(`${what}, p50`, p50, "µs"),
    figure(`${what}, p99`, p99, "µs"),
    figure(`${what}, slowest`, max, "µs"),
  ]);
}

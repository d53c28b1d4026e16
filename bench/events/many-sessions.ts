/** The bench's scenario `idle`: one server with very many sessions. */

import { cpuSeconds, residentBytes } from "../load/process-usage.ts";
import { runLoad } from "../load/run-load.ts";
import { isProbed, liveMemory } from "../probe/probe-client.ts";
import { type Event, figure, fileLimit, result, withEnsemble } from "./event.ts";

const IDLE_SESSIONS = 20_000;

/** The number of sessions that are being opened at the same time. */
const AT_ONCE = 500;

/** The file descriptors that a process needs apart from the sessions' sockets. */
const OTHER_FILES = 200;

const IDLE_MS = 12_000;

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

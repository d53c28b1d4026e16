/**
 * The bench's side of the probe, a module that it loads into Zoetrope's servers (server-probe.ts).
 * Over an IPC channel, the probe reports stalls of the event loop and the size of live memory.
 * Other systems have no probe.
 */
import { once } from "node:events";
import type { Ensemble } from "../../harness/processes/ensemble.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import type { Stalls } from "../results.ts";
import type { ProbeAnswer, ProbeRequest } from "./server-probe.ts";

const TIMEOUT_MS = 20_000;

/** The bench opens an IPC channel only to servers with the probe. */
export function isProbed({ running }: Ensemble): boolean {
  return running.every(({ child }) => child.connected);
}

/** Makes every probe begin a new measurement of stalls. */
export function watchStalls(ensemble: Ensemble): void {
  if (isProbed(ensemble)) {
    for (const { child } of ensemble.running) child.send("watch" satisfies ProbeRequest);
  }
}

/** The worst stalls of any server since `watchStalls`; null without a probe. */
export async function stallsOf(ensemble: Ensemble): Promise<Stalls | null> {
  if (!isProbed(ensemble)) return null;

  const all = await Promise.all(ensemble.servers.map((server) => ask<Stalls>(server, "stalls")));
  return {
    p999Ms: Math.max(...all.map(({ p999Ms }) => p999Ms)),
    longestMs: Math.max(...all.map(({ longestMs }) => longestMs)),
  };
}

/** The bytes of heap and buffers that are in use after a full garbage collection. */
export async function liveMemory(server: ServerProcess): Promise<number> {
  return (await ask<{ liveBytes: number }>(server, "live-memory")).liveBytes;
}

/** The steps that the statecharts of all servers have taken; null if they are not counted. */
export async function chartStepsOf(ensemble: Ensemble): Promise<number | null> {
  if (!isProbed(ensemble)) return null;

  const answers = await Promise.all(
    ensemble.servers.map((server) => server.ask("mntr").catch(() => "")),
  );
  const steps = answers.reduce(
    (sum, answer) => sum + Number(/^zk_chart_steps\s+([\d.]+)$/m.exec(answer)?.[1]),
    0,
  );
  return Number.isNaN(steps) ? null : steps;
}

async function ask<T extends ProbeAnswer>(
  { child }: ServerProcess,
  request: ProbeRequest,
): Promise<T> {
  child.send(request);
  const [answer] = await once(child, "message", { signal: AbortSignal.timeout(TIMEOUT_MS) }).catch(
    (cause: unknown) => {
      throw new Error(
        "A server process did not answer the bench's request for its measurements " +
          `within ${TIMEOUT_MS / 1000} s`,
        { cause },
      );
    },
  );
  return answer as T;
}

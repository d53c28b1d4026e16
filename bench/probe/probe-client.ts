/**
 * The bench's side of the probe, a module that it loads into Zoetrope's servers (server-probe.ts).
 * Over an IPC channel, the probe reports what it has measured inside the server. Other
 * systems have no probe.
 */
import { once } from "node:events";
import type { Ensemble } from "../../harness/processes/ensemble.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import type { Stalls } from "../results.ts";
import type { ProbeAnswers } from "./server-probe.ts";

const TIMEOUT_MS = 20_000;

/** The bench opens an IPC channel only to servers with the probe. */
export function isProbed({ running }: Ensemble): boolean {
  return running.every(({ child }) => child.nodeChildProcess.connected);
}

/** Makes every probe begin a new measurement of stalls. */
export async function watchStalls(ensemble: Ensemble): Promise<void> {
  if (isProbed(ensemble)) await askProbes(ensemble, "watch-stalls");
}

/** The worst stalls of any server since `watchStalls`; null without a probe. */
export async function stallsOf(ensemble: Ensemble): Promise<Stalls | null> {
  if (!isProbed(ensemble)) return null;

  const all = await askProbes(ensemble, "stalls");
  return {
    p999Ms: Math.max(...all.map(({ p999Ms }) => p999Ms)),
    longestMs: Math.max(...all.map(({ longestMs }) => longestMs)),
  };
}

/** The bytes of heap and buffers that are in use after a full garbage collection. */
export function liveMemory(server: ServerProcess): Promise<number> {
  return ask(server, "live-memory");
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

/** Asks the probes of all running servers. */
export function askProbes<Request extends keyof ProbeAnswers>(
  { running }: Ensemble,
  request: Request,
): Promise<ProbeAnswers[Request][]> {
  return Promise.all(running.map((server) => ask(server, request)));
}

async function ask<Request extends keyof ProbeAnswers>(
  { child: { nodeChildProcess: child } }: ServerProcess,
  request: Request,
): Promise<ProbeAnswers[Request]> {
  child.send(request);
  const [message] = await once(child, "message", { signal: AbortSignal.timeout(TIMEOUT_MS) }).catch(
    (cause: unknown) => {
      throw new Error(
        "A server process did not respond to the bench's request for its measurements " +
          `within ${TIMEOUT_MS / 1000} s`,
        { cause },
      );
    },
  );
  return message.answer;
}

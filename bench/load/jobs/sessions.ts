/** Many sessions: how fast they can be opened, and what they cost while idle. */
import { createHistogram } from "node:perf_hooks";
import { sleep } from "../../../linearizability/cluster/until.ts";
import { type SessionOptions, TcpClient } from "../../../src/testing/support/tcp-client.ts";
import { latenciesOf, recordLatency } from "../latencies.ts";
import type { JobContext, SessionsJob, SessionsOutcome } from "./job.ts";

const TIMEOUT_MS = 40_000;
const PING_EVERY_MS = 10_000;
const ATTEMPTS = 10;
const RETRY_MS = 100;
const SESSIONS_PER_ADDRESS = 2000;

interface Opening {
  readonly ports: readonly number[];
  readonly count: number;
  readonly atOnce: number;
  readonly timeoutMs: number;
  opened(micros: number): void;
}

/** Sends pings from the start, because opening many sessions can take longer than their timeout. */
export async function openSessions({
  ports,
  count,
  atOnce,
  timeoutMs,
  opened,
}: Opening): Promise<TcpClient[]> {
  const sessions: TcpClient[] = [];
  setInterval(() => {
    for (const session of sessions) session.ping();
  }, PING_EVERY_MS).unref();
  let next = 0;
  const lane = async () => {
    while (next < count) {
      const index = next++;
      const startedMs = performance.now();
      const port = ports[index % ports.length] as number;
      // Linux finds a free port slowly if an address already has thousands in use.
      const localAddress = `127.0.${1 + (process.pid % 200)}.${1 + Math.floor(index / SESSIONS_PER_ADDRESS)}`;
      sessions.push(await openPatiently({ port, timeOut: timeoutMs, localAddress }));
      opened((performance.now() - startedMs) * 1000);
    }
  };
  await Promise.all(Array.from({ length: Math.min(atOnce, count) }, lane));
  return sessions;
}

/** Retries failed attempts, as clients do; the measured time includes them. */
async function openPatiently(options: SessionOptions): Promise<TcpClient> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await TcpClient.open(options);
    } catch (error) {
      if (attempt === ATTEMPTS) throw error;
      await sleep(RETRY_MS);
    }
  }
}

export async function manySessions(
  job: SessionsJob,
  { moment, fail }: JobContext,
): Promise<SessionsOutcome> {
  const { ports, count, atOnce, holdMs } = job;
  const latency = createHistogram();
  const startedMs = performance.now();
  const opened = (micros: number) => recordLatency(latency, micros);
  const sessions = await openSessions({ ports, count, atOnce, timeoutMs: TIMEOUT_MS, opened });
  const seconds = (performance.now() - startedMs) / 1000;
  for (const session of sessions) {
    session.onLost = () => fail(new Error("The server closed an idle connection"));
  }
  await moment("opens");
  await sleep(holdMs);
  await moment("closes");
  await closeAll(sessions);
  return { latency: latenciesOf(latency), seconds };
}

/** Not all at once, because each close is a write. */
async function closeAll(sessions: TcpClient[]): Promise<void> {
  const lane = async () => {
    // Sessions that were removed here receive no more pings.
    for (let session = sessions.pop(); session !== undefined; session = sessions.pop()) {
      await session.close();
    }
  };
  for (const session of sessions) session.onLost = () => {};
  await Promise.all(Array.from({ length: 200 }, lane));
}

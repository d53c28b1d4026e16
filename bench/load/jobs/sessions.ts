/**
 * The load generator's job that opens many sessions and keeps them idle. The parent process
 * measures what they cost.
 */
import { sleep } from "../../../harness/processes/until.ts";
import { type SessionOptions, TcpClient } from "../../../harness/wire/tcp-client.ts";
import type { JobContext, SessionsJob } from "./job.ts";

const TIMEOUT_MS = 40_000;
const PING_EVERY_MS = 10_000;

/** Real clients do not ping at the same moment, so the sessions take turns in this many groups. */
const PING_GROUPS = 250;

const ATTEMPTS = 10;
const RETRY_MS = 100;
const SESSIONS_PER_ADDRESS = 2000;
const CLOSED_AT_ONCE = 200;

/** Opens sessions, spread over the ports, and keeps them alive with pings. */
export async function openSessions({
  ports,
  count,
  atOnce,
}: Pick<SessionsJob, "ports" | "count" | "atOnce">): Promise<TcpClient[]> {
  // The pings begin at once, because opening many sessions can take longer than their timeout.
  const sessions: TcpClient[] = [];
  keepAlive(sessions);

  let next = 0;
  const openRemaining = async () => {
    while (next < count) {
      const index = next++;
      const port = ports[index % ports.length] as number;
      const localAddress = localAddressOf(index);
      sessions.push(await openWithRetries({ port, timeOut: TIMEOUT_MS, localAddress }));
    }
  };

  await Promise.all(Array.from({ length: Math.min(atOnce, count) }, openRemaining));
  return sessions;
}

/** Pings each session that is in the list at the time, spread evenly over the interval. */
function keepAlive(sessions: readonly TcpClient[]): void {
  const turnMs = PING_EVERY_MS / PING_GROUPS;
  const startedMs = performance.now();
  let turn = 0;

  // A busy generator's timer is late. It catches up, so that no session expires.
  setInterval(() => {
    for (; turn * turnMs < performance.now() - startedMs; turn++) {
      for (let at = turn % PING_GROUPS; at < sessions.length; at += PING_GROUPS) {
        sessions[at]!.ping();
      }
    }
  }, turnMs).unref();
}

/**
 * Spreads the sessions over several loopback addresses, because Linux finds a free port slowly if
 * an address already has thousands in use. Other systems have only one such address.
 */
function localAddressOf(index: number): string {
  if (process.platform !== "linux") return "127.0.0.1";
  return `127.0.${1 + (process.pid % 200)}.${1 + Math.floor(index / SESSIONS_PER_ADDRESS)}`;
}

/** Retries failed attempts, as clients do. */
async function openWithRetries(options: SessionOptions): Promise<TcpClient> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await TcpClient.open(options);
    } catch (error) {
      if (attempt === ATTEMPTS) throw error;
      await sleep(RETRY_MS);
    }
  }
}

/** The sessions are idle between the moments "opens" and "closes". */
export async function manySessions(job: SessionsJob, { moment, fail }: JobContext): Promise<null> {
  const sessions = await openSessions(job);
  for (const session of sessions) {
    session.onLost = () =>
      fail(new Error("The server closed the connection of an idle session during the measurement"));
  }

  await moment("opens");
  await sleep(job.holdMs);
  await moment("closes");

  await closeAll(sessions);
  return null;
}

/** Closes a limited number of sessions at a time, because each close is a write. */
async function closeAll(sessions: TcpClient[]): Promise<void> {
  const closeRemaining = async () => {
    // Sessions that were removed here receive no more pings.
    for (let session = sessions.pop(); session !== undefined; session = sessions.pop()) {
      await session.close();
    }
  };

  for (const session of sessions) session.onLost = () => {};
  await Promise.all(Array.from({ length: CLOSED_AT_ONCE }, closeRemaining));
}

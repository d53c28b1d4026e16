/** The load generator's job that sets very many watches, which never fire. */
import { request } from "../../../harness/wire/raw-client.ts";
import { exists } from "../../../harness/wire/raw-requests.ts";
import type { TcpClient } from "../../../harness/wire/tcp-client.ts";
import type { HeldWatchesJob, JobContext } from "./job.ts";
import { openSessions } from "./sessions.ts";

/** The most requests that a session has in progress while it sets its watches. */
const OUTSTANDING = 200;

/** Sets watches on absent znodes, and holds them while the parent measures the server. */
export async function heldWatches(
  job: HeldWatchesJob,
  { fail, moment }: JobContext,
): Promise<null> {
  const sessions = await openWatchers(job, fail);

  await moment("closes");
  for (const session of sessions) session.drop();
  return null;
}

/** Opens sessions that each watch the same absent znodes, and resolves when all watches are set. */
export async function openWatchers(
  job: Omit<HeldWatchesJob, "kind">,
  fail: JobContext["fail"],
): Promise<TcpClient[]> {
  const sessions = await openSessions({ ports: job.ports, count: job.sessions, atOnce: 50 });
  for (const session of sessions) {
    session.onLost = () =>
      fail(new Error("The server closed the connection of a client that holds watches"));
  }

  // Each `exists` is answered with NONODE, and sets its watch all the same.
  const pathOf = (i: number) => `/${String(i).padStart(job.pathLength - 1, "w")}`;
  const frames = Array.from({ length: job.paths }, (_, i) =>
    request(0, ...exists(pathOf(i), true)),
  );
  await Promise.all(sessions.map((session) => sendAll(session, frames)));
  return sessions;
}

/** Resolves when all requests are answered. */
function sendAll(session: TcpClient, frames: readonly Buffer[]): Promise<void> {
  return new Promise((resolve) => {
    let answered = 0;
    session.onReply = () => {
      const next = frames[answered + OUTSTANDING];
      if (next !== undefined) session.send(next);

      answered++;
      if (answered === frames.length) resolve();
    };

    for (const frame of frames.slice(0, OUTSTANDING)) session.send(frame);
  });
}

/** What the log says about a session that has expired: who has lost which locks, and when. */
import { formatSessionId, type ServerId, type SessionId } from "../../../spec/vocabulary.ts";
import type { Environment, Logger } from "../../common/io/environment.ts";
import type { RemoteAddress } from "../../common/io/inputs-and-effects.ts";
import { shorten } from "../../common/untrusted-text.ts";

/** The last sign of life of a session's client, as far as one leader knows it. */
export interface LastContact {
  /** Monotonic time in ms. If `server` is null, it is the time at which this leader began. */
  readonly atMs: number;

  /** The server that has heard the client; null if none has under this leader. */
  readonly server: ServerId | null;

  /** Known only for the leader's own clients, because servers do not exchange addresses. */
  readonly remote: RemoteAddress | null;

  readonly timeoutMs: number;
}

// A client chooses the number and the length of its paths. The transaction log has all of them.
const PATHS_PER_MESSAGE = 25;
const MAX_PATHS = 1000;
const MAX_PATH_CHARACTERS = 256;

/** Logs the expiry of a session, with the paths of the ephemeral nodes that go with it. */
export function reportExpiry(
  { logger, environment }: { readonly logger: Logger; readonly environment: Environment },
  sessionId: SessionId,
  { atMs, server, remote, timeoutMs }: LastContact,
  paths: readonly string[],
): void {
  const session = formatSessionId(sessionId);
  const heardAt = new Date(environment.wallMs() - (environment.monotonicMs() - atMs)).toISOString();
  const pathsFrom = (start: number): string[] =>
    paths.slice(start, start + PATHS_PER_MESSAGE).map((path) => shorten(path, MAX_PATH_CHARACTERS));

  logger({
    level: "info",
    message: "session expired",
    isKept: paths.length > 0,
    data: {
      session,
      timeoutMs,
      ...(server === null ? { notHeardSince: heardAt } : { lastHeard: heardAt, server }),
      ...(remote !== null && { remote }),
      ephemerals: paths.length,
      ...(paths.length > 0 && { paths: pathsFrom(0) }),
    },
  });

  // This message has a budget of its own, so a few huge sessions cannot displace the others.
  const end = Math.min(paths.length, MAX_PATHS);
  for (let start = PATHS_PER_MESSAGE; start < end; start += PATHS_PER_MESSAGE) {
    const data = { session, paths: pathsFrom(start) };
    logger({ level: "info", message: "session expired with further nodes", isKept: true, data });
  }
}

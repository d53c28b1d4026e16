/** What the log says about a session that has expired: who has lost which locks, and when. */
import { formatSessionId, type ServerId } from "../../../spec/vocabulary.ts";
import type { Environment, Logger } from "../../common/io/environment.ts";
import { shorten } from "../../common/untrusted-text.ts";
import type { TrackedSession } from "./session-tracker.ts";

interface ReportOptions {
  readonly self: ServerId;
  readonly logger: Logger;
  readonly environment: Environment;
}

// A client chooses the number and the length of its paths. The transaction log has all of them.
const PATHS_PER_MESSAGE = 25;
const MAX_PATHS = 1000;
const MAX_PATH_CHARACTERS = 256;

/** Logs the expiry of a session, with the paths of the ephemeral nodes that go with it. */
export function reportExpiry(
  { self, logger, environment }: ReportOptions,
  { id, heardAtMs, heardBy: server, remote: address, timeoutMs }: TrackedSession,
  paths: readonly string[],
): void {
  const session = formatSessionId(id);
  const silentMs = environment.monotonicMs() - heardAtMs;
  const heardAt = new Date(environment.wallMs() - silentMs).toISOString();

  // Servers do not exchange addresses, so the leader knows only those of its own clients.
  const remote = (server ?? self) === self ? address : null;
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

/**
 * The operator's command `dump`, in Apache ZooKeeper's format (DumpCommand,
 * SessionTrackerImpl.dumpSessions). Its text has three sections: the sessions, their ephemeral
 * znodes, and this server's connections.
 *
 * A leader or a standalone server groups the sessions into "buckets" by the time at which they will
 * expire. A learner does not track expiry, and lists the sessions with their timeouts.
 */
import { formatSessionId, type SessionId } from "../../../../spec/vocabulary.ts";
import { javaDate } from "../../../common/java-date.ts";
import { query } from "../command.ts";
import { indented } from "../java-format.ts";
import { type Json, Members } from "../json.ts";
import type { ConnectionView, ServerView } from "../view.ts";

/** The record from which both the text and the JSON are printed. */
interface Dump {
  /** Earliest first; null on learners. */
  readonly buckets: readonly Bucket[] | null;
  readonly sessionCount: number;
  /** Sessions with their timeouts in ms. */
  readonly sessions: Iterable<readonly [SessionId, number]>;
  /** Sessions with the paths of their ephemeral znodes. */
  readonly ephemerals: Iterable<readonly [SessionId, Iterable<string>]>;
  readonly connections: Iterable<ConnectionView>;
  /** The time of the dump, in ms since 1970. */
  readonly wallMs: number;
}

/** The sessions that will expire at the same time, unless their clients are heard from. */
interface Bucket {
  /** On the monotonic clock, which the JSON shows. */
  readonly expiresAtMs: number;
  /** In ms since 1970, which the text shows. */
  readonly expiresAtWallMs: number;
  readonly sessions: Iterable<SessionId>;
}

/** A session id as JSON shows it: a signed 64-bit integer, like Java's long. */
export function sessionJson(session: SessionId): bigint {
  return BigInt.asIntN(64, session);
}

const dump = query({
  names: ["dump"],
  word: "dump",
  showsPaths: true,
  run: collectDump,
  *text(record) {
    yield "SessionTracker dump:\n";
    yield* sessionText(record);

    const ephemerals = [...record.ephemerals];
    yield `ephemeral nodes dump:\nSessions with Ephemerals (${ephemerals.length}):\n`;
    for (const [session, paths] of ephemerals) {
      yield* indented(`${formatSessionId(session)}:`, paths);
    }

    yield "Connections dump:\n";
    yield* connectionText(record);
  },
  json: ({ buckets, ephemerals }) => ({
    expiry_time_to_session_ids: new Members(bucketsJson(buckets ?? [])),
    session_id_to_ephemeral_paths: new Members(ephemeralsJson(ephemerals)),
  }),
});

function collectDump(view: ServerView): Dump {
  const monotonicToWallMs = view.wallMs() - view.monotonicMs();
  const withWallTime = (bucket: Omit<Bucket, "expiresAtWallMs">): Bucket => ({
    ...bucket,
    expiresAtWallMs: bucket.expiresAtMs + monotonicToWallMs,
  });

  const buckets = view.sessions.buckets();
  return {
    buckets: buckets === null ? null : Array.from(buckets, withWallTime),
    sessionCount: view.sessions.count(),
    sessions: view.sessions.all(),
    ephemerals: view.ephemerals(),
    connections: view.connections(),
    wallMs: view.wallMs(),
  };
}

function* sessionText({ buckets, sessionCount, sessions }: Dump): Generator<string> {
  if (buckets === null) {
    yield `Global Sessions(${sessionCount}):\n`;

    // The sessions are copied, because they may change while the answer is sent.
    for (const [session, timeoutMs] of [...sessions]) {
      yield `${formatSessionId(session)}\t${timeoutMs}ms\n`;
    }
    return;
  }

  yield `Session Sets (${buckets.length})/(${sessionCount}):\n`;
  for (const bucket of buckets) {
    const ids = Array.from(bucket.sessions, formatSessionId);
    yield* indented(`${ids.length} expire at ${javaDate(bucket.expiresAtWallMs)}:`, ids);
  }
}

/**
 * Apache groups connections into sets by an expiry time of their own. Here a connection expires
 * with its session, so all connections are shown in one set.
 */
function* connectionText({ connections, wallMs }: Dump): Generator<string> {
  const lines = Array.from(
    connections,
    ({ remote, sessionId }) =>
      `ip: /${remote.host}:${remote.port} sessionId: ${formatSessionId(sessionId)}`,
  );

  const sets = lines.length === 0 ? 0 : 1;
  yield `Connections Sets (${sets})/(${lines.length}):\n`;
  if (sets > 0) yield* indented(`${lines.length} expire at ${javaDate(wallMs)}:`, lines);
}

function* bucketsJson(buckets: readonly Bucket[]): Generator<readonly [string, Json]> {
  for (const bucket of buckets) {
    yield [String(Math.trunc(bucket.expiresAtMs)), Array.from(bucket.sessions, sessionJson)];
  }
}

function* ephemeralsJson(
  ephemerals: Iterable<readonly [SessionId, Iterable<string>]>,
): Generator<readonly [string, Json]> {
  for (const [session, paths] of [...ephemerals]) yield [String(sessionJson(session)), paths];
}

/** The commands of this file, for the list of all commands. */
export const SESSION_COMMANDS = [dump];

/**
 * dump: sessions by their time of expiry, and their ephemeral znodes (DumpCommand,
 * SessionTrackerImpl.dumpSessions).
 */
import { formatSessionId, type SessionId } from "../../../../spec/vocabulary.ts";
import { question } from "../command.ts";
import { indented, javaDate } from "../java-format.ts";
import { type Json, Members } from "../json.ts";
import type { ConnectionView, ServerView } from "../view.ts";

interface Dump {
  /**
   * Earliest first, in wall clock and monotonic time; null on learners, which do not track expiry.
   */
  readonly buckets: readonly Bucket[] | null;
  readonly sessionCount: number;
  /** Sessions with their timeouts in ms. */
  readonly sessions: Iterable<readonly [SessionId, number]>;
  readonly ephemerals: Iterable<readonly [SessionId, Iterable<string>]>;
  readonly connections: Iterable<ConnectionView>;
  readonly wallMs: number;
}

interface Bucket {
  readonly expiresAtMs: number;
  readonly expiresAtWallMs: number;
  readonly sessions: Iterable<SessionId>;
}

/** As a signed 64-bit integer. */
export function sessionJson(session: SessionId): bigint {
  return BigInt.asIntN(64, session);
}

const dump = question({
  names: ["dump"],
  word: "dump",
  run: dumped,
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

function dumped(view: ServerView): Dump {
  const toWallMs = view.wallMs() - view.monotonicMs();
  const buckets = view.sessions.buckets();
  return {
    buckets:
      buckets === null
        ? null
        : Array.from(buckets, (bucket) => ({
            ...bucket,
            expiresAtWallMs: bucket.expiresAtMs + toWallMs,
          })),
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
 * Apache lists connections by a separate expiry time; here, a connection expires with its session,
 * so there is one set.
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

export const SESSION_COMMANDS = [dump];

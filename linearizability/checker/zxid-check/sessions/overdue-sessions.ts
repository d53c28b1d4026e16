/**
 * Part of rule 10 of docs/reference/checker-rules.md (property S8): the session of a client that
 * has vanished must expire, and its ephemeral nodes must be deleted. A violation shows in answers
 * that still contain such a node, or in the logs, if there are any. A server may have noticed an
 * attempt to reconnect, so the time counts from the client's last attempt.
 */
import { group } from "d3-array";
import { OpCode } from "../../../../src/common/protocol/opcodes.ts";
import type { Connection } from "../../../history/format.ts";
import type { History, WithLine } from "../../../history/history.ts";
import { Op, Outcome, STAT_WIDTH, StatOffset } from "../../../history/operations.ts";
import { clientDid } from "../../findings/phrases.ts";
import type { Findings } from "../../findings/violation.ts";
import { FaultFreePeriods, outagesOf } from "../../run/fault-free-periods.ts";
import type { Timeline } from "../timeline/timeline.ts";

/** A session is overdue after twice its timeout without a fault, plus this for a busy machine. */
const SLACK_US = 5_000_000;

/** The settings of the servers. */
interface Settings {
  readonly localSessions: boolean;
  readonly syncLimitMs: number;
}

const STATES_WITHOUT_SERVER = new Set(["vanished", "disconnected", "connecting", "resuming"]);

/** A client that has lost its connection for good. */
interface GoneClient {
  /** The last change of its connection. */
  readonly last: WithLine<Connection>;
  readonly timeoutMs: number;
}

/** Reports sessions that lived on long after their client was gone. */
export function checkOverdueSessions(
  history: History,
  timeline: Timeline,
  { localSessions, syncLimitMs }: Settings,
  findings: Findings,
): void {
  // A time that was filled in may be far too early.
  if (!history.hasTimes) return;
  const gone = goneClients(history);

  // A local session has no txns and no ephemeral nodes, so its end cannot be observed.
  const logged = new Set(
    timeline.session.filter((_, row) => timeline.type?.[row] === OpCode.createSession),
  );
  for (const session of gone.keys()) {
    if (localSessions && !logged.has(session)) gone.delete(session);
  }
  if (gone.size === 0) return;

  const quiet = new FaultFreePeriods(history, 0, outagesOf(history));
  const seen = lastSeen(history, gone);
  const closed = closedAt(history, timeline);
  const leaders = history.servers.filter(({ state }) => state === "leading");
  const replacedAt = leaders.slice(1).at(-1)?.t ?? Number.NEGATIVE_INFINITY;

  for (const [session, { last, timeoutMs }] of gone) {
    // After a suspected leader was replaced, timeouts begin only after syncLimit
    // (docs/design/failure-detection.md).
    const mayBeProlonged = replacedAt > last.t - syncLimitMs * 1000;
    const allowedMs = timeoutMs + Math.max(timeoutMs, mayBeProlonged ? syncLimitMs : 0);
    const isOverdue = (at: number): boolean =>
      quiet.longestWithin(last.t, at) > allowedMs * 1000 + SLACK_US;

    const lastSighting = seen.get(session);
    const end = closed?.get(session) ?? history.endedAt;
    const since = (at: number): string => `${((at - last.t) / 1e6).toFixed(1)} s`;
    const intro =
      `Client ${last.proc} lost its last connection at ${(last.t / 1e6).toFixed(1)} s, so ` +
      `its session ${last.session} should have expired ${timeoutMs} ms later.`;

    if (lastSighting !== undefined && isOverdue(history.operations.invoked[lastSighting]!)) {
      const text =
        `But ${since(history.operations.invoked[lastSighting]!)} later, its ephemeral node ` +
        `was still there: ${clientDid(history.operations, lastSighting)}.`;
      add(
        `${intro} ${text}`,
        [lastSighting, ...createOf(history, lastSighting)],
        history.operations.completeLine[lastSighting]!,
      );
    } else if (closed !== null && isOverdue(end)) {
      const text = closed.has(session)
        ? `But the servers closed it only after ${since(end)}.`
        : `But after ${since(end)}, the servers had still not closed it.`;
      add(`${intro} ${text}`, [], last.line);
    }
  }

  function add(summary: string, ops: readonly number[], line: number): void {
    findings.add({
      property: "S8 sessions without a client expire",
      rule: "10 sessions",
      anomaly: "session outlives its client",
      summary,
      ops,
      line,
      zxid: -1,
      ...(ops[0] === undefined ? {} : { path: history.operations.path[ops[0]]! }),
    });
  }
}

/** Finds the clients that lost their connection and never connected again, by session. */
function goneClients({ connections, operations }: History): Map<number, GoneClient> {
  const gone = new Map<number, GoneClient>();

  for (const [text, lines] of group(connections, ({ session }) => session)) {
    const session = operations.sessions.index(text);
    const timeoutMs = lines.findLast(({ state }) => state === "connected")?.timeoutMs ?? 0;

    // Several clients can share a session, and it lives as long as one of them is connected.
    const lastOfEach = [...group(lines, ({ proc }) => proc).values()].map((own) => own.at(-1)!);
    const isGone = lastOfEach.every(({ state }) => STATES_WITHOUT_SERVER.has(state));
    if (session !== 0 && isGone && timeoutMs > 0) {
      gone.set(session, { last: lines.at(-1)!, timeoutMs });
    }
  }
  return gone;
}

/** By session: the last operation whose answer shows one of its ephemeral nodes. */
function lastSeen(
  { operations }: History,
  gone: ReadonlyMap<number, GoneClient>,
): Map<number, number> {
  const seen = new Map<number, number>();
  for (let i = 0; i < operations.count; i++) {
    const row = operations.stat[i]!;
    if (row < 0 || operations.outcome[i] !== Outcome.ok) continue;
    const owner = operations.stats[row * STAT_WIDTH + StatOffset.ephemeralOwner]!;
    if (gone.has(owner)) seen.set(owner, i);
  }
  return seen;
}

/** Finds the create of the node that the operation `shown` has read. Returns one index or none. */
function createOf({ operations }: History, shown: number): number[] {
  const path = operations.path[shown]!;
  for (let i = shown - 1; i >= 0; i--) {
    if (operations.op[i] === Op.create && (operations.created[i] ?? operations.path[i]) === path) {
      return [i];
    }
  }
  return [];
}

/** Time of each session's end in µs since the start of the run; null without complete logs. */
function closedAt(
  { startedAt }: History,
  { type, time, session, count, complete }: Timeline,
): Map<number, number> | null {
  if (type === null || !complete || startedAt === 0) return null;

  const closed = new Map<number, number>();
  for (let row = 0; row < count; row++) {
    if (type[row] === OpCode.closeSession) {
      closed.set(session[row]!, (time[row]! - startedAt + 1) * 1000);
    }
  }
  return closed;
}

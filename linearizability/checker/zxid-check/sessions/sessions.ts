/**
 * Part of rule 10 of docs/reference/checker-rules.md: compares what clients were told about their
 * sessions with the createSession and closeSession txns in the logs. A granted session has a txn, a
 * session that was reported as expired is closed, and no session expires before its timeout.
 *
 * `overdue-sessions.ts` checks that sessions do expire. The zxid check checks that a session writes
 * nothing after its end, and that its ephemeral nodes are deleted.
 */
import { epochOf, formatZxid, makeZxid, type Zxid } from "../../../../spec/vocabulary.ts";
import { OpCode } from "../../../../src/common/protocol/opcodes.ts";
import type { History } from "../../../history/history.ts";
import { isWrite, Op, type Operations, Outcome } from "../../../history/operations.ts";
import { clientDid, clientsRequest, stateAt } from "../../findings/phrases.ts";
import type { Findings, Property } from "../../findings/violation.ts";
import { FaultFreePeriods } from "../../run/fault-free-periods.ts";
import { lowerBound, type MergedLog } from "../logs/merged-log.ts";
import type { Timeline } from "../timeline/timeline.ts";

/** Time in µs during which a fault can have consequences (an election, a slow disk). */
const GRACE_US = 10_000_000;

/**
 * A session expires at the tick after its timeout, and a follower reports its clients every half
 * tick.
 */
const SLACK_TICKS = 2;

/** Tolerance in µs, since the leader's wall clock may have been adjusted during the run. */
const CLOCK_TOLERANCE_US = 500_000;

/** What the history and the log say about one session. Times are in µs; -1 means "none". */
interface Session {
  readonly index: number;
  timeoutMs: number;

  /** The last write that the leader has answered, and the time of its request. */
  servedAt: number;
  servedOp: number;

  /** The line of the history, and the time, at which the client learnt of the expiry. */
  expiredLine: number;
  expiredAt: number;

  /** The line of the history, and the time, of the client's last successful connection. */
  connectedLine: number;
  connectedAt: number;

  /** The requests since then that a server has answered, in their order. */
  readonly answered: number[];

  /** The timeline's row of the first closeSession txn. */
  closed: number;

  /** Whether the log has a createSession txn. */
  created: boolean;

  /** Its createSession and closeSession, if they are in a log but not in the merged one. */
  orphanedCreate: Orphan | null;
  orphanedClose: Orphan | null;
}

interface Orphan {
  readonly zxid: number;

  /** The names of the logs that have the txn. */
  readonly holders: string;
}

/** Checks all sessions; does nothing without logs. The options are settings of the servers. */
export function checkSessions(
  history: History,
  timeline: Timeline,
  log: MergedLog | null,
  { tickTimeMs, localSessions }: { readonly tickTimeMs: number; readonly localSessions: boolean },
  findings: Findings,
): void {
  if (log === null) return;

  const sessions = collectSessions(history, timeline);
  addOrphans(history, log, sessions);
  checkReadsAfterEnd(history, timeline, sessions, findings);
  const quiet = new FaultFreePeriods(history, GRACE_US);

  for (const session of sessions.values()) {
    if (session.connectedLine < 0 || (localSessions && !session.created)) continue;
    const name = history.operations.sessions.text(history.operations.sessions.ids[session.index]!);

    const add = (
      property: Property,
      anomaly: string,
      line: number,
      ops: number[],
      summary: string,
      zxid = session.closed < 0 ? -1 : timeline.zxids[session.closed]!,
    ): void => {
      findings.add({ property, rule: "10 sessions", anomaly, summary, ops, line, zxid });
    };

    if (timeline.complete && !session.created) {
      const line = session.connectedLine;
      add(
        "S1 sessions are transactions",
        "session without a transaction",
        line,
        [],
        `A server gave a client the session ${name}. But ` +
          `${describeMissing("creates", session.orphanedCreate)}.`,
        session.orphanedCreate?.zxid,
      );
      continue;
    }

    if (session.expiredLine >= 0 && session.closed < 0 && timeline.complete) {
      const line = session.expiredLine;
      const summary =
        `A server told a client that its session ${name} had expired. But ` +
        `${describeMissing("closes", session.orphanedClose)}.`;
      add(
        "S9 an expired session is closed in the log",
        "expired without a close",
        line,
        [],
        summary,
        session.orphanedClose?.zxid,
      );
    } else if (session.expiredLine >= 0 && session.closed >= 0 && history.startedAt !== 0) {
      // The client was told that its session had expired, but it had not been closed yet. This can
      // happen if a server lags and does not know the session yet, or if a lost leader reported a
      // close that was never committed.
      const closedAt = txnTimeUs(history, timeline, session.closed);
      const later = closedAt - session.expiredAt;
      if (later > CLOCK_TOLERANCE_US && quiet.isCalmBetween(session.expiredAt, closedAt)) {
        const line = session.expiredLine;
        const summary =
          `A server told a client that its session ${name} had expired. But the session lived ` +
          `on, and the leader closed it only ${formatMs(later)} later.`;
        add(
          "S9 an expired session is closed in the log",
          "expired before its close",
          line,
          [],
          summary,
        );
      }
    }

    checkEarlyExpiry(history, timeline, session, tickTimeMs, quiet, (op, summary) => {
      add(
        "S2 no early expiry",
        "expired too early",
        history.operations.completeLine[op]!,
        [op],
        `The servers let the session ${name} expire ${summary}`,
      );
    });
  }
}

/** Says that the merged log lacks a session's txn, and which logs have that txn all the same. */
function describeMissing(verb: "creates" | "closes", orphan: Orphan | null): string {
  if (orphan === null) return `no transaction in the servers' logs ${verb} that session`;
  return (
    `only the log of ${orphan.holders} ${verb} it, at ${formatZxid(orphan.zxid as Zxid)}. ` +
    "The other servers continued without that transaction"
  );
}

function addOrphans(
  { operations }: History,
  log: MergedLog,
  sessions: ReadonlyMap<number, Session>,
): void {
  for (const [zxid, holders] of log.orphans) {
    const { sessionId, body } = log.orphan(zxid);
    const session = sessions.get(operations.sessions.indexOf(sessionId));
    if (session === undefined) continue;

    if (body.type === OpCode.createSession) session.orphanedCreate ??= { zxid, holders };
    if (body.type === OpCode.closeSession) session.orphanedClose ??= { zxid, holders };
  }
}

/**
 * A server that has applied the close of a session must not answer its client any more. (Writes
 * after the close are checked by the zxid check.)
 */
function checkReadsAfterEnd(
  { operations }: History,
  { zxids }: Timeline,
  sessions: ReadonlyMap<number, Session>,
  findings: Findings,
): void {
  for (let i = 0; i < operations.count; i++) {
    const closed = sessions.get(operations.session[i]!)?.closed ?? -1;
    if (closed < 0 || isWrite(operations.op[i]!) || operations.outcome[i] === Outcome.info) {
      continue;
    }

    const end = zxids[closed]!;
    const zxid = operations.zxid[i]!;
    if (zxid < end) continue;
    const name = operations.sessions.text(operations.sessions.ids[operations.session[i]!]!);
    findings.add({
      property: "S3 expiry is final",
      rule: "10 sessions",
      anomaly: "response after the session's end",
      summary:
        `${clientDid(operations, i)}, in ${stateAt(zxid)}. But its session ${name} had ` +
        `already ended with transaction ${formatZxid(end as Zxid)}, so the server should have ` +
        "rejected the request.",
      ops: [i],
      line: operations.completeLine[i]!,
      zxid,
    });
  }
}

/** Collects the facts about each session, by its index. */
function collectSessions(history: History, timeline: Timeline): Map<number, Session> {
  const { operations } = history;
  const sessions = new Map<number, Session>();
  const sessionAt = (index: number): Session => {
    let session = sessions.get(index);
    if (session === undefined) {
      session = {
        index,
        timeoutMs: 0,
        servedAt: -1,
        servedOp: -1,
        expiredLine: -1,
        expiredAt: -1,
        connectedLine: -1,
        connectedAt: -1,
        answered: [],
        closed: -1,
        created: false,
        orphanedCreate: null,
        orphanedClose: null,
      };
      sessions.set(index, session);
    }
    return session;
  };

  for (const { state, session: text, timeoutMs, t, line } of history.connections) {
    const index = operations.sessions.index(text);
    if (index === 0) continue;
    const session = sessionAt(index);
    if (state === "connected") {
      session.timeoutMs = timeoutMs ?? session.timeoutMs;
      session.connectedLine = line;
      session.connectedAt = t;
    } else if (state === "expired") {
      session.expiredLine = line;
      session.expiredAt = t;
    }
  }

  for (let row = 0; row < timeline.count; row++) {
    const session = sessions.get(timeline.session[row]!);
    if (session === undefined) continue;
    if (timeline.type![row] === OpCode.createSession) session.created = true;
    if (timeline.type![row] === OpCode.closeSession && session.closed < 0) session.closed = row;
  }

  for (let i = 0; i < operations.count; i++) {
    const session = sessions.get(operations.session[i]!);
    if (session === undefined || !operations.isAnswered(i)) continue;
    if (operations.invoked[i]! >= session.connectedAt) session.answered.push(i);

    // Only answers to writes come from the leader.
    if (!isWrite(operations.op[i]!)) continue;
    if (operations.zxid[i]! <= 0 || operations.invoked[i]! <= session.servedAt) continue;
    session.servedAt = operations.invoked[i]!;
    session.servedOp = i;
  }
  return sessions;
}

/**
 * Time in µs since the start of the run by which the leader had created a txn; its clock has a
 * resolution of a millisecond.
 */
export function txnTimeUs({ startedAt }: History, { time }: Timeline, row: number): number {
  return (time[row]! - startedAt + 1) * 1000;
}

/** Checks that a session did not expire sooner than its timeout after a request of its client. */
function checkEarlyExpiry(
  history: History,
  timeline: Timeline,
  session: Session,
  tickTimeMs: number,
  quiet: FaultFreePeriods,
  add: (op: number, summary: string) => void,
): void {
  const { operations } = history;
  const { closed, servedAt, servedOp, timeoutMs } = session;
  const hasExpired = closed >= 0 && timeline.op[closed]! < 0;
  if (!hasExpired || timeoutMs === 0 || history.startedAt === 0) return;

  // An response after the session's end is another violation, which is reported elsewhere.
  const at = txnTimeUs(history, timeline, closed);
  if (servedAt > at) return;

  // Without faults, the leader learns of each request in time. With faults, we need evidence.
  const isWriteTooRecent =
    servedOp >= 0 &&
    at - servedAt < (timeoutMs - SLACK_TICKS * tickTimeMs) * 1000 &&
    quiet.isCalmBetween(servedAt, at);
  const op = isWriteTooRecent ? servedOp : reportedRequest(operations, session, at, tickTimeMs);
  if (op === undefined || history.faults.some(({ nemesis }) => nemesis === "clock-drift")) return;

  // Either a new leader has not started the timeout again, or a report has not counted.
  const zxid = timeline.zxids[closed]! as Zxid;
  const firstOfEpoch = lowerBound(timeline.zxids, makeZxid(epochOf(zxid), 0));
  const ledUs = at - txnTimeUs(history, timeline, firstOfEpoch);
  const cause =
    ledUs < timeoutMs * 1000
      ? `The leader's first transaction was only ${formatMs(ledUs)} old, and a new leader must ` +
        "give each session its full timeout."
      : `The client's server ${operations.server[op]} was in contact with the leader in between.`;

  add(
    op,
    `only ${formatMs(at - operations.invoked[op]!)} after they had responded to ` +
      `${clientsRequest(operations, op)}. But the session's timeout is ${timeoutMs} ms. ` +
      `${cause} The expiry is transaction ${formatZxid(zxid)}.`,
  );
}

/**
 * A request within the timeout before the expiry, of which the leader must have learnt; undefined
 * if there is none.
 *
 * A server reports its active clients every half tick. The report must have arrived if the server
 * afterwards completed two writes of any clients, a tick apart, while this client stayed with it.
 */
function reportedRequest(
  operations: Operations,
  { answered, timeoutMs }: Session,
  expiredAt: number,
  tickTimeMs: number,
): number | undefined {
  const { invoked, completed, server, outcome, op } = operations;
  const tickUs = tickTimeMs * 1000;

  // Apache does not count an authentication as activity.
  const earliest = expiredAt - timeoutMs * 1000 + CLOCK_TOLERANCE_US;
  const request = answered.find((i) => invoked[i]! >= earliest && op[i] !== Op.auth);
  if (request === undefined || server[request]! <= 0) return undefined;

  // The leader may have decided on the expiry a little before it made the txn.
  const deadline = Math.min(invoked[answered.at(-1)!]!, expiredAt - tickUs / 2);
  const endOfWriteAfter = (time: number): number => {
    for (let i = request; i < operations.count && invoked[i]! < deadline; i++) {
      // A server closes a local session without the leader.
      const needsLeader = isWrite(op[i]!) && op[i] !== Op.closeSession;
      const isWriteHere = server[i] === server[request] && needsLeader;
      if (isWriteHere && outcome[i] === Outcome.ok && invoked[i]! >= time) return completed[i]!;
    }
    return Number.POSITIVE_INFINITY;
  };

  const firstEnd = endOfWriteAfter(completed[request]!);
  return endOfWriteAfter(firstEnd + tickUs) <= deadline ? request : undefined;
}

function formatMs(us: number): string {
  return `${Math.round(us / 1000)} ms`;
}

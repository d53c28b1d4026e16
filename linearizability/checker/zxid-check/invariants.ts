/**
 * Rule 11 of docs/reference/checker-rules.md: evaluates session-invariants.ts on the operations and
 * txns of each session, and checks that no answer shows an uncommitted txn. It needs complete logs.
 */
import { group } from "d3-array";
import { epochOf, makeZxid, type Zxid } from "../../../spec/vocabulary.ts";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import type { History } from "../../history/history.ts";
import { isOutOfBand, isWrite, Op, Outcome } from "../../history/operations.ts";
import { hex } from "../findings/describe.ts";
import { clientDid, request, stateAt } from "../findings/phrases.ts";
import type { Findings } from "../findings/violation.ts";
import { isFailedMulti } from "./requests/model-writes.ts";
import { SESSION_INVARIANTS, type SessionView, type TxnHeader } from "./session-invariants.ts";
import { txnTimeUs } from "./sessions/sessions.ts";
import type { Timeline } from "./timeline/timeline.ts";

const RULE = "11 invariants";

/** After an answer, a client assumes for this share of its timeout that its session is alive. */
const TRUSTED_TIMEOUT_SHARE = 2 / 3;

/** The tolerated difference between the leader's clock and the history's. */
const CLOCK_TOLERANCE_US = 100_000;

/** Checks the invariants for each session, and that no answer shows an uncommitted txn. */
export function checkInvariants(history: History, timeline: Timeline, findings: Findings): void {
  if (timeline.type === null || !timeline.complete) return;

  const { operations } = history;
  const sessions = new SessionViews(history, timeline);
  for (const all of sessions.operations.values()) {
    const view = sessions.viewOf(all);
    for (const { property, anomaly, lead, sentence, holds } of SESSION_INVARIANTS) {
      if (holds(view)) continue;

      const ops = culprits(all, (some) => !holds(sessions.viewOf(some)));
      // The write that returns is the wrong one, although it was sent first.
      if (property === "P4 no write returns") ops.reverse();

      const facts = [
        ...ops.toSorted((a, b) => a - b).map((i) => sessions.describe(i)),
        ...sessions.describeEnd(all[0]!),
      ].join(" ");
      findings.add({
        property,
        rule: RULE,
        anomaly,
        summary: `${lead} ${facts}`,
        expected: sentence,
        ops,
        line: operations.completeLine[ops[0]!]!,
        zxid: timeline.orderedAt[ops[0]!]!,
      });
    }
  }

  checkSeenZxids(history, timeline, findings);
}

/**
 * Narrows a failure down by bisection. Returns the last and the first operation of a shortest range
 * of `ops` that still `fails`.
 */
function culprits(ops: readonly number[], fails: (ops: readonly number[]) => boolean): number[] {
  const minCount = (maxCount: number, suffices: (count: number) => boolean): number => {
    let low = 1;
    let high = maxCount;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (suffices(middle)) {
        high = middle;
      } else {
        low = middle + 1;
      }
    }
    return low;
  };

  const end = minCount(ops.length, (count) => fails(ops.slice(0, count)));
  const start = end - minCount(end, (count) => fails(ops.slice(end - count, end)));
  return [...new Set([ops[end - 1]!, ops[start]!])];
}

/** Shows the operations of one session as the invariants expect them. */
class SessionViews {
  /** By session, in the order of their requests. */
  readonly operations = new Map<number, number[]>();

  readonly #history: History;
  readonly #timeline: Timeline;

  /** By operation: the row of its txn. */
  readonly #rows = new Map<number, number>();

  /** By session: the timeline's row of its expiry. */
  readonly #expiries = new Map<number, number>();

  /** By session: its timeout in µs. */
  readonly #timeouts = new Map<number, number>();

  /** By client: the lines that end its connections. */
  readonly #disconnections: ReadonlyMap<number, History["connections"]>;

  constructor(history: History, timeline: Timeline) {
    this.#history = history;
    this.#timeline = timeline;

    const { operations, connections } = history;
    for (let i = 0; i < operations.count; i++) {
      const session = operations.session[i]!;
      if (session === 0 || isOutOfBand(operations.op[i]!)) continue;

      const ofSession = this.operations.get(session);
      if (ofSession === undefined) {
        this.operations.set(session, [i]);
      } else {
        ofSession.push(i);
      }
    }

    // A closeSession that no operation requested is an expiry. The rows are visited backwards, so
    // that the first close of a session decides.
    for (let row = timeline.count - 1; row >= 0; row--) {
      if (timeline.op[row]! >= 0) this.#rows.set(timeline.op[row]!, row);
      if (timeline.type![row] !== OpCode.closeSession) continue;
      if (timeline.op[row]! < 0) {
        this.#expiries.set(timeline.session[row]!, row);
      } else {
        this.#expiries.delete(timeline.session[row]!);
      }
    }

    for (const { state, session, timeoutMs = 0 } of connections) {
      if (state !== "connected") continue;
      this.#timeouts.set(operations.sessions.index(session), timeoutMs * 1000);
    }

    const ends = connections.filter(({ state }) => state !== "connected");
    this.#disconnections = group(ends, ({ proc }) => proc);
  }

  /** Builds the log and the client that the invariants see, from some operations of one session. */
  viewOf(ops: readonly number[]): SessionView {
    const { session: sessions, conn, zxid, outcome, op } = this.#history.operations;
    const expiry = this.#expiries.get(sessions[ops[0]!]!);
    const rows = [...ops.map((i) => this.#rows.get(i)), expiry].filter((row) => row !== undefined);
    const isWritten = (i: number) =>
      outcome[i] === Outcome.ok && isWrite(op[i]!) && op[i] !== Op.closeSession;

    // Only an answer from a tree in which the session owns a node lets its client believe in a
    // lock.
    const ownsFromZxid = expiry === undefined ? null : this.#ownsFromZxid(expiry);
    const asOwner = ownsFromZxid === null ? [] : ops.filter((i) => zxid[i]! >= ownsFromZxid);

    return {
      log: rows.sort((a, b) => a - b).map((row) => this.#headerOf(row)),
      believesAtExpiry: asOwner.some((i) => this.#believesAt(i, expiry!)),
      answers: ops
        .filter((i) => zxid[i]! > 0)
        .map((i) => ({
          xid: cxidOf(i),
          connection: conn[i]!,
          zxid: zxid[i]!,
          wrote: isWritten(i),
        })),
      unanswered: ops
        .filter((i) => outcome[i] === Outcome.info && conn[i]! > 0)
        .map((i) => ({ xid: cxidOf(i), connection: conn[i]! })),
    };
  }

  /**
   * The zxid at which a session has created the oldest of the nodes that its expiry deletes; null
   * if the expiry in this row deletes none.
   */
  #ownsFromZxid(expiry: number): number | null {
    const { session, zxids, txn } = this.#timeline;
    const { body } = txn!(expiry);
    const paths = new Set(body.type === OpCode.closeSession ? body.paths : []);

    // A node may have had predecessors with the same path, so the search goes backwards.
    let fromZxid: number | null = null;
    for (let row = expiry - 1; row >= 0 && paths.size > 0; row--) {
      if (session[row] !== session[expiry]) continue;

      const { body } = txn!(row);
      for (const part of body.type === OpCode.multi ? body.txns : [body]) {
        if ("ephemeral" in part && paths.delete(part.path)) fromZxid = zxids[row]!;
      }
    }
    return fromZxid;
  }

  describe(i: number): string {
    const { operations } = this.#history;
    const row = this.#rows.get(i);
    const asked =
      `Client ${operations.proc[i]} sent its ${request(operations, i)} at ` +
      `${seconds(operations.invoked[i]!)} on connection ${operations.conn[i]}`;
    if (operations.zxid[i]! > 0)
      return `${asked}, and got a response at ${hex(operations.zxid[i]!)}.`;

    const txn =
      row === undefined ? "" : ` It became transaction ${hex(this.#timeline.zxids[row]!)}.`;
    return `${asked}, and got no response.${txn}`;
  }

  describeEnd(i: number): string[] {
    const session = this.#history.operations.session[i]!;
    const row = this.#expiries.get(session);
    if (row === undefined) return [];

    const at =
      `${seconds(txnTimeUs(this.#history, this.#timeline, row))} with ` +
      `${hex(this.#timeline.zxids[row]!)}`;
    return [
      `The session, whose timeout is ${seconds(this.#timeouts.get(session) ?? 0)}, ` +
        `expired at ${at}.`,
    ];
  }

  /**
   * Whether the answer to this operation let the client believe in its session, and its locks, when
   * the txn in this row was made. The time counts from the request, so that a slow answer or a busy
   * client causes no false alarm.
   */
  #believesAt(i: number, row: number): boolean {
    const { operations, startedAt } = this.#history;
    if (startedAt === 0 || operations.zxid[i]! <= 0) return false;

    const promisedUntil =
      operations.invoked[i]! +
      TRUSTED_TIMEOUT_SHARE * (this.#timeouts.get(operations.session[i]!) ?? 0);
    const ends = this.#disconnections.get(operations.proc[i]!) ?? [];
    const end = ends.find(({ line }) => line > operations.completeLine[i]!);
    const disconnected = end?.t ?? promisedUntil;
    return (
      Math.min(promisedUntil, disconnected) >
      txnTimeUs(this.#history, this.#timeline, row) + CLOCK_TOLERANCE_US
    );
  }

  #headerOf(row: number): TxnHeader {
    const { zxids, op } = this.#timeline;
    return {
      zxid: zxids[row]!,
      cxid: cxidOf(op[row]!),
      kind: this.#kindOf(row),
    };
  }

  #kindOf(row: number): TxnHeader["kind"] {
    const type = this.#timeline.type![row];
    if (type === OpCode.closeSession) return "close";
    if (type === OpCode.error) return "error";
    return type === OpCode.multi && isFailedMulti(this.#timeline.txn!(row)) ? "error" : "write";
  }
}

/**
 * The invariants expect that a session's cxids count up from 1. The xids of real clients need not,
 * so the position of a request in the history stands in for its xid. A txn without one gets 0.
 */
function cxidOf(op: number): number {
  return op + 1;
}

/** Each epoch has committed a prefix of its txns; no reply may name a later one. */
function checkSeenZxids({ operations }: History, { zxids }: Timeline, findings: Findings): void {
  const committed = new Map<number, number>();
  for (const zxid of zxids) committed.set(epochOf(zxid as Zxid), zxid);

  for (let i = 0; i < operations.count; i++) {
    const seenZxid = operations.zxid[i]!;
    // An ensemble can be set up with a snapshot that no log leads to.
    if (seenZxid < (zxids[0] ?? Number.POSITIVE_INFINITY)) continue;

    const epoch = epochOf(seenZxid as Zxid);
    const committedZxid = committed.get(epoch) ?? makeZxid(epoch, 0);
    if (seenZxid <= committedZxid) continue;
    findings.add({
      property: "C6 reads return only written values",
      rule: RULE,
      anomaly: "response shows an uncommitted transaction",
      summary:
        `${clientDid(operations, i)}, in ${stateAt(seenZxid)}. But that transaction was never ` +
        `committed: its epoch ends with ${hex(committedZxid)}.`,
      expected: "Clients see only committed data.",
      ops: [i],
      line: operations.completeLine[i]!,
      zxid: seenZxid,
    });
  }
}

const seconds = (us: number): string => `${(us / 1e6).toFixed(3)} s`;

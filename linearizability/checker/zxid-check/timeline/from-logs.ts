/**
 * Builds the timeline (all writes in zxid order) from the servers' logs, by matching each recorded
 * write with its txn. An answered write is found by the zxid in its answer, and an unanswered one
 * by its session and cxid. `from-answers.ts` does the same without logs.
 *
 * The matching checks rules 1 to 3 of docs/reference/checker-rules.md: each acknowledged write is
 * in the log exactly once, a refused write is not, and the log has no txn that a recorded client
 * did not request.
 *
 * `i` is the index of an operation in the history, and `row` that of a txn in the merged log.
 */

import { group } from "d3-array";
import { ErrorCode, errorName } from "../../../../src/common/protocol/error-codes.ts";
import { OpCode } from "../../../../src/common/protocol/opcodes.ts";
import { MOVE_CXID, REFUSAL_CXID } from "../../../../src/common/protocol/txn.ts";
import type { History } from "../../../history/history.ts";
import { writeOf } from "../../../history/logged-writes.ts";
import { isWrite, Op, Outcome } from "../../../history/operations.ts";
import { hex } from "../../findings/describe.ts";
import { clientDid, request } from "../../findings/phrases.ts";
import type { Findings } from "../../findings/violation.ts";
import { describeTxn, type MergedLog } from "../logs/merged-log.ts";
import { mayCause } from "../requests/model-writes.ts";
import { duplicateZxid } from "./duplicate-zxid.ts";
import { BEYOND_MODEL, Fate, isOrderedError, type Timeline } from "./timeline.ts";
import { UncertainState } from "./uncertain-state.ts";

/** The headers of the merged log's txns, as columns. */
interface Headers {
  readonly session: Int32Array;
  readonly cxid: Int32Array;
  readonly time: Float64Array;
  readonly type: Int32Array;
}

interface ResolveOptions {
  readonly localSessions: boolean;

  /** Whether a write may have been rejected for its length, without a txn. */
  readonly mayBeTooLong: (i: number) => boolean;

  /** Errors that the reference tree cannot predict, besides those of BEYOND_MODEL. */
  readonly believed: ReadonlySet<string>;
}

/** Orders the operations of a history by the log, and reports mismatches to `findings`. */
export function resolveByLog(
  history: History,
  log: MergedLog,
  findings: Findings,
  options: ResolveOptions,
): Timeline {
  return new Resolver(history, log, findings).run(options);
}

class Resolver {
  readonly #history: History;
  readonly #log: MergedLog;
  readonly #findings: Findings;
  readonly #headers: Headers;

  /** By row: the operation that has claimed the txn; -1 if none has. */
  readonly #op: Int32Array;

  readonly #fate: Uint8Array;
  readonly #orderedAt: Float64Array;

  constructor(history: History, log: MergedLog, findings: Findings) {
    const { count } = history.operations;
    this.#history = history;
    this.#log = log;
    this.#findings = findings;
    this.#headers = readHeaders(history, log);
    this.#op = new Int32Array(log.count).fill(-1);
    this.#fate = new Uint8Array(count);
    this.#orderedAt = new Float64Array(count).fill(-1);
  }

  run(options: ResolveOptions): Timeline {
    const { localSessions, mayBeTooLong } = options;
    const { operations } = this.#history;
    const { session, type, cxid } = this.#headers;

    // A local session has no createSession txn, and its close is not a txn either. But the close is
    // one if the session's upgrade had begun, even if a failover has lost that. A server that
    // does not know a session closes it too, while its client may still close it at its home.
    const globalSessions = new Set(
      session.filter((_, row) => isSessionTxn(type[row]!) && cxid[row] !== REFUSAL_CXID),
    );

    // A server in read-only mode creates local sessions, whatever the setting.
    const readOnly = this.#history.connections.filter(({ state }) => state === "readOnly");
    const ofReadOnly = new Set(readOnly.map((line) => operations.sessions.index(line.session)));
    const isLocal = (index: number) =>
      (localSessions || ofReadOnly.has(index)) && !globalSessions.has(index);
    const closesLocally = (i: number): boolean =>
      operations.op[i] === Op.closeSession && isLocal(operations.session[i]!);

    // Answered writes claim their txns first, since their zxids identify them exactly.
    const unmatched: number[] = [];
    const misplaced: number[] = [];
    for (let i = 0; i < operations.count; i++) {
      const outcome = operations.outcome[i];
      if (!isWrite(operations.op[i]!) || closesLocally(i)) {
        if (outcome !== Outcome.info && operations.zxid[i]! > 0) {
          this.#setFate(i, Fate.observed, operations.zxid[i]!);
        }

        // A request that is not judged, such as a reconfig, may have become a txn.
        if (operations.op[i] === Op.other) unmatched.push(i);
      } else if (
        outcome === Outcome.ok ||
        (outcome === Outcome.fail && isOrderedError(operations.err[i]!))
      ) {
        // Without a zxid, the request never left the client.
        const hasZxid = operations.zxid[i]! > 0;
        if (hasZxid && this.#matchByZxid(i)) continue;

        const needsTxn = hasZxid && !mayBeTooLong(i);
        (needsTxn ? misplaced : unmatched).push(i);
      } else {
        unmatched.push(i);
      }
    }

    // The other writes may be among the remaining txns. What is left then, nobody has requested.
    const unclaimed = this.#unclaimed();
    const rows = this.#claimByCxid(unmatched, unclaimed);
    for (const i of unmatched) this.#matchUnordered(i, rows.get(i), options);

    const ownRows = this.#claimByCxid(misplaced, unclaimed);
    for (const i of misplaced) this.#reportMisplaced(i, ownRows.get(i));
    this.#reportUnrequested(unclaimed);

    return {
      count: this.#log.count,
      zxids: this.#log.zxids,
      op: this.#op,
      session: this.#headers.session,
      time: this.#headers.time,
      txn: (row) => this.#log.txn(row),
      type: this.#headers.type,
      uncertain: new UncertainState(),
      fate: this.#fate,
      orderedAt: this.#orderedAt,
      complete: this.#log.isComplete,
      completeUntil: this.#log.completeUntil,
    };
  }

  #setFate(i: number, fate: number, zxid: number): void {
    this.#fate[i] = fate;
    this.#orderedAt[i] = zxid;
  }

  /** Matches a write with the txn whose zxid is in its answer. Returns whether that is its txn. */
  #matchByZxid(i: number): boolean {
    const { operations } = this.#history;
    const { session, cxid } = this.#headers;
    const zxid = operations.zxid[i]!;
    const row = this.#log.find(zxid);

    if (row >= 0) {
      const hasItsCxid = operations.xid[i] === 0 || cxid[row] === operations.xid[i];
      if (this.#op[row]! >= 0 || session[row] !== operations.session[i] || !hasItsCxid)
        return false;
      this.#op[row] = i;
    } else if (!this.#log.isInGap(zxid)) {
      return false;
    }

    this.#setFate(i, Fate.ordered, zxid);
    return true;
  }

  /**
   * Reports a write that is not in the log at the zxid of its answer.
   * @param ownRow where its txn is instead, if anywhere
   */
  #reportMisplaced(i: number, ownRow: number | undefined): void {
    const { operations } = this.#history;
    const zxid = operations.zxid[i]!;
    const row = this.#log.find(zxid);
    const other = this.#op[row] ?? -1;

    if (ownRow !== undefined) {
      this.#op[ownRow] = i;
      this.#setFate(i, Fate.resolved, this.#log.zxids[ownRow]!);
    } else if (row < 0) {
      this.#reportLost(i, zxid);
      return;
    }

    if (operations.zxid[other] === zxid) {
      this.#findings.add(duplicateZxid(this.#history, i, other, zxid));
      return;
    }

    const truth =
      ownRow === undefined
        ? "that transaction belongs to another request"
        : `this request is transaction ${hex(this.#orderedAt[i]!)}`;
    this.#findings.add({
      property: "C1 linearizable writes",
      rule: "1 logs",
      anomaly: "response with another write's zxid",
      summary:
        `${clientDid(operations, i)}, as transaction ${hex(zxid)}. But in the servers' logs, ` +
        `${truth}.`,
      ...(row >= 0 && { actual: describeTxn(this.#log.txn(row)) }),
      ops: [i],
      line: operations.completeLine[i]!,
      zxid,
    });
  }

  /** Reports an answered write whose txn is not in the merged log. */
  #reportLost(i: number, zxid: number): void {
    const { operations } = this.#history;
    const wasRefused = operations.outcome[i] === Outcome.fail;
    const holders = this.#log.orphans.get(zxid);
    const where =
      holders === undefined
        ? "No log has it"
        : `Only ${holders} has it, and the other servers continued without it`;

    this.#findings.add({
      property: "C5 durability",
      rule: "1 logs",
      // A lost rejection changed nothing, but it had a position in the order, so the txns after it
      // may be lost too.
      anomaly: wasRefused ? "lost rejection" : "lost write",
      summary:
        `${clientDid(operations, i)}, as transaction ${hex(zxid)}. But the servers lost ` +
        `that transaction. ${where}.`,
      ops: [i],
      line: operations.completeLine[i]!,
      zxid,
      path: operations.path[i]!,
    });
  }

  /** Collects the rows that no answered write has claimed, by session and cxid. */
  #unclaimed(): Map<number, number[]> {
    const { session, cxid, type } = this.#headers;
    const unclaimed = new Map<number, number[]>();
    for (let row = 0; row < this.#log.count; row++) {
      // Creations and expirations of sessions have cxid 0; a client's own closeSession has another
      // one.
      if (this.#op[row]! >= 0 || (isSessionTxn(type[row]!) && cxid[row] === 0)) continue;

      const key = keyOf(session[row]!, cxid[row]!);
      const rows = unclaimed.get(key);
      if (rows === undefined) {
        unclaimed.set(key, [row]);
      } else {
        rows.push(row);
      }
    }
    return unclaimed;
  }

  /**
   * Finds the txns of the requests that got no answer, or an answer without a place in the order.
   * Returns their rows by operation, and removes them from `unclaimed`.
   */
  #claimByCxid(requests: readonly number[], unclaimed: Map<number, number[]>): Map<number, number> {
    const { session, xid } = this.#history.operations;
    const claimed = new Map<number, number>();

    for (const [key, senders] of group(requests, (i) => keyOf(session[i]!, xid[i]!))) {
      const rows = unclaimed.get(key) ?? [];
      while (rows.length > 0 && senders.length > 0) {
        const row = rows.shift()!;
        const at = senders.length > 1 ? this.#likeliestSender(row, senders) : 0;
        claimed.set(senders[at]!, row);

        // A session's requests take effect in their order, so the earlier ones are out.
        senders.splice(0, at + 1);
      }
    }
    return claimed;
  }

  /**
   * Some client libraries count their xids from 1 on each connection, so several requests of a
   * session can have the cxid of a txn. Returns the position of the one that has caused it.
   */
  #likeliestSender(row: number, senders: readonly number[]): number {
    const { operations } = this.#history;
    const zxid = this.#log.zxids[row]!;
    const logged = writeOf(this.#log.txn(row));

    // A write of an old connection cannot follow an answer on a new one. So the sender is the first
    // request after the newest answer that precedes the txn.
    let newestAnswer = -1;
    for (let i = 0; i < senders.at(-1)!; i++) {
      const isOwn = operations.session[i] === operations.session[senders[0]!];
      if (isOwn && operations.zxid[i]! > 0 && operations.zxid[i]! < zxid) newestAnswer = i;
    }

    const inTime = senders.filter((i) => i >= newestAnswer);
    const fitting = inTime.find((i) => logged === null || mayCause(operations, i, logged));
    return senders.indexOf(fitting ?? inTime[0]!);
  }

  /** Gives such a request its fate, by the row of its txn if it has one. */
  #matchUnordered(
    i: number,
    row: number | undefined,
    { believed, mayBeTooLong }: ResolveOptions,
  ): void {
    const { operations } = this.#history;
    if (operations.op[i] === Op.other) return;

    if (row === undefined) {
      if (operations.outcome[i] === Outcome.info && this.#log.gaps.length > 0) {
        this.#fate[i] = Fate.unknown;
      } else if (mayBeTooLong(i)) {
        this.#setFate(i, Fate.refused, -1);
      }
      return;
    }

    const zxid = this.#log.zxids[row]!;
    const refusal = this.#loggedError(row);

    // The reference tree cannot reproduce this refusal and would execute the request, so the
    // request is kept out of the zxid check.
    if (refusal !== null && (BEYOND_MODEL.has(refusal) || believed.has(refusal))) {
      this.#setFate(i, Fate.refused, -1);
      return;
    }

    // A late request of a session that has moved gets a zxid, but no position in its client's
    // order.
    if (refusal !== null && !isOrderedError(refusal)) return;

    this.#op[row] = i;
    if (operations.outcome[i] === Outcome.info) {
      this.#setFate(i, Fate.resolved, zxid);
      return;
    }

    // The client was told that the write had failed, so the log must not show a success.
    if (refusal !== null) return;

    this.#setFate(i, Fate.resolved, zxid);
    this.#findings.add({
      property: "C1 linearizable writes",
      rule: "2 unknown writes",
      anomaly: "rejected, yet it happened",
      summary:
        `${clientDid(operations, i)}. But the servers executed it anyway, as ` +
        `transaction ${hex(zxid)}.`,
      actual: describeTxn(this.#log.txn(row)),
      ops: [i],
      line: operations.completeLine[i]!,
      zxid,
      path: operations.path[i]!,
    });
  }

  /** Name of the logged error, for a multi that of the failed op; null if it succeeded. */
  #loggedError(row: number): string | null {
    const type = this.#headers.type[row];
    if (type !== OpCode.error && type !== OpCode.multi) return null;

    const { body } = this.#log.txn(row);
    if (body.type === OpCode.error) return errorName(body.err);
    const subs = body.type === OpCode.multi ? body.txns : [];
    for (const sub of subs) {
      if (sub.type === OpCode.error && sub.err < ErrorCode.OK) return errorName(sub.err);
    }
    return null;
  }

  /** Reports the txns of recorded sessions that no request accounts for. */
  #reportUnrequested(unclaimed: ReadonlyMap<number, readonly number[]>): void {
    const { operations, connections } = this.#history;
    if (![...unclaimed.values()].some((rows) => rows.length > 0)) return;

    const recorded = new Uint8Array(operations.sessions.ids.length + 1);
    const claimed = new Map<number, number>();
    for (let i = 0; i < operations.count; i++) {
      recorded[operations.session[i]!] = 1;
      if (this.#orderedAt[i]! >= 0 && isWrite(operations.op[i]!)) {
        claimed.set(keyOf(operations.session[i]!, operations.xid[i]!), i);
      }
    }
    for (const { session } of connections) recorded[operations.sessions.index(session)] = 1;
    const noSession = operations.sessions.indexOf(0n);

    for (const rows of unclaimed.values()) {
      for (const row of rows) {
        const { session, cxid, type } = this.#headers;
        if (recorded[session[row]!] !== 1 || type[row] === OpCode.deleteContainer) continue;

        // A leader logs an error txn when it transfers the leadership, when a session moves, and
        // when a closed session is to be upgraded. Such a txn changes nothing.
        const isLateUpgrade = cxid[row] === 0 && this.#loggedError(row) === "SESSIONEXPIRED";
        const isOfLeader = session[row] === noSession || cxid[row] === MOVE_CXID || isLateUpgrade;
        if (isOfLeader && type[row] === OpCode.error) continue;

        // A server closes a session before it calls it expired, if that session may be local.
        const isCloseOrError = type[row] === OpCode.closeSession || type[row] === OpCode.error;
        if (cxid[row] === REFUSAL_CXID && isCloseOrError) continue;

        const zxid = this.#log.zxids[row]!;
        const original = claimed.get(keyOf(session[row]!, cxid[row]!));
        const txn = describeTxn(this.#log.txn(row));
        this.#findings.add({
          property: original === undefined ? "Z1 integrity" : "C1 linearizable writes",
          rule: "1 logs",
          anomaly: original === undefined ? "invented transaction" : "applied twice",
          summary:
            original === undefined
              ? `The servers executed a request that no client sent: ${txn} (transaction ` +
                `${hex(zxid)}).`
              : `Client ${operations.proc[original]} sent its ${request(operations, original)} ` +
                "once. But the servers executed it twice, as the transactions " +
                `${hex(this.#orderedAt[original]!)} and ${hex(zxid)}.`,
          actual: txn,
          ops: original === undefined ? [] : [original],
          line: -1,
          zxid,
        });
      }
    }
  }
}

/** The offsets of the fields in a serialized TxnHeader. */
const HeaderOffset = { sessionId: 0, cxid: 8, timeHigh: 20, timeLow: 24, type: 28 } as const;

/** Reads only the header of each txn, which is much faster than decoding the txns. */
function readHeaders({ operations }: History, log: MergedLog): Headers {
  const headers = {
    session: new Int32Array(log.count),
    cxid: new Int32Array(log.count),
    time: new Float64Array(log.count),
    type: new Int32Array(log.count),
  };
  const indexes = new Map<bigint, number>();

  for (let row = 0; row < log.count; row++) {
    const entry = log.entry(row);
    const id = entry.readBigInt64BE(HeaderOffset.sessionId);
    let session = indexes.get(id);
    if (session === undefined) {
      session = operations.sessions.indexOf(id);
      indexes.set(id, session);
    }

    headers.session[row] = session;
    headers.cxid[row] = entry.readInt32BE(HeaderOffset.cxid);
    headers.time[row] =
      entry.readInt32BE(HeaderOffset.timeHigh) * 2 ** 32 + entry.readUInt32BE(HeaderOffset.timeLow);
    headers.type[row] = entry.readInt32BE(HeaderOffset.type);
  }
  return headers;
}

function isSessionTxn(type: number): boolean {
  return type === OpCode.createSession || type === OpCode.closeSession;
}

/** Combines a session's index and a cxid into one number that identifies a request. */
function keyOf(session: number, cxid: number): number {
  return session * 2 ** 32 + (cxid >>> 0);
}

/**
 * What the whole history says about the position of each operation, whichever znodes it concerns.
 * A partition has only a part of a client's operations, so `entries.ts` looks this up instead of
 * deriving it from the partition. Operations are identified by their index `i` in the history.
 *
 * A write without an answer is called lost, although it may have taken effect.
 */
import type { History } from "../../history/history.ts";
import { isOutOfBand, isWrite, Op, type Operations, Outcome } from "../../history/operations.ts";
import { mayBeRejected } from "./beyond-the-model.ts";
import { type SessionEnd, sessionEnds } from "./session-ends.ts";

/** The guarantees that an order must keep. A diagnosis switches them off, one at a time. */
export interface Rules {
  /** A read after a sync sees all that was acknowledged before the sync was sent. */
  readonly syncs: boolean;

  /** A client's writes take effect in the order in which it sent them, and its reads see them. */
  readonly writeOrder: boolean;

  /** A client's read sees no earlier state than the read before it. */
  readonly readOrder: boolean;

  /** An ephemeral node is deleted exactly when its session ends. */
  readonly ephemerals: boolean;

  /** Whether requests whose connection is unknown count as sent on one, wherever they can be. */
  readonly guessesConnections: boolean;

  /** Whether a session has certainly ended when its client is told that it has expired. */
  readonly trustsExpiries: boolean;
}

export const ALL_RULES: Rules = {
  syncs: true,
  writeOrder: true,
  readOrder: true,
  ephemerals: true,
  guessesConnections: false,
  trustsExpiries: false,
};

/**
 * Errors that follow from the state of the tree. Other errors only mean that nothing happened, and
 * are ignored.
 */
export const STATE_ERRORS: ReadonlySet<string> = new Set([
  "NONODE",
  "NODEEXISTS",
  "BADVERSION",
  "NOTEMPTY",
  "NOCHILDRENFOREPHEMERALS",
]);

/** A client that reports one of these errors has no connection any more. */
const CONNECTION_ERRORS = new Set(["CONNECTIONLOSS", "SESSIONEXPIRED", "CLOSING"]);

/** A client is identified by the number `session * MAX_PROCESSES + proc`. */
export const MAX_PROCESSES = 2 ** 20;

export function clientOf({ proc, session }: Operations, i: number): number {
  return session[i]! * MAX_PROCESSES + proc[i]!;
}

export class Constraints {
  readonly operations: Operations;
  readonly rules: Rules;

  /** When each session may have ended. */
  readonly ends: ReadonlyMap<number, SessionEnd>;

  /**
   * By operation: a read sees all that was answered before this time in µs. It is when the client
   * sent its last sync or its last answered write; -1 if there is none.
   */
  readonly readsSeeUpTo: Float64Array;

  /**
   * By operation: the last lost write that was sent before it on the same connection; -1 if there
   * is none. A server executes a prefix of a connection's requests, so it has executed that write
   * if it has executed this operation.
   */
  readonly previousLost: Int32Array;

  /**
   * By operation: a time in µs by which it was certainly executed; Infinity if it may never have
   * been. For a lost write, that is when a later request on its connection was answered.
   */
  readonly executedBy: Float64Array;

  /** By lost write: the next answered write of its client, which it cannot follow. */
  readonly nextWrite = new Map<number, number>();

  constructor(history: History, rules: Rules = ALL_RULES, ends = sessionEnds(history, rules)) {
    const { operations } = history;
    this.operations = operations;
    this.rules = rules;
    this.ends = ends;
    this.readsSeeUpTo = new Float64Array(operations.count);
    this.previousLost = new Int32Array(operations.count).fill(-1);
    this.executedBy = operations.completed.slice(0, operations.count);

    this.#findWhatReadsSee();
    if (rules.writeOrder) this.#followLostWrites();
  }

  /** Whether an operation restricts the order. An unanswered read does not, for example. */
  restrictsOrder(i: number): boolean {
    const { outcome, err, op, completed } = this.operations;
    if (outcome[i] === Outcome.fail) return STATE_ERRORS.has(err[i]!);
    return isWrite(op[i]!) || completed[i] !== Number.POSITIVE_INFINITY;
  }

  #findWhatReadsSee(): void {
    const { operations, rules } = this;
    const latest = new Map<number, number>();

    for (let i = 0; i < operations.count; i++) {
      const client = clientOf(operations, i);
      this.readsSeeUpTo[i] = latest.get(client) ?? -1;
      if (operations.outcome[i] === Outcome.info || !this.restrictsOrder(i)) continue;

      const op = operations.op[i]!;
      const catchesUp = op === Op.sync ? rules.syncs : rules.writeOrder && changesZnodes(op);
      if (catchesUp) latest.set(client, operations.invoked[i]!);
    }
  }

  #followLostWrites(): void {
    const { operations } = this;

    /** By client: its lost writes since its last answered write, and its last lost write. */
    const open = new Map<number, number[]>();
    const lastLost = new Map<number, number>();
    const mayHaveNoEffect = mayBeRejected(operations);

    for (let i = 0; i < operations.count; i++) {
      if (!this.restrictsOrder(i) || isOutOfBand(operations.op[i]!)) continue;

      const client = clientOf(operations, i);
      const earlier = lastLost.get(client);
      if (earlier !== undefined && this.#shareConnection(earlier, i)) this.#link(earlier, i);
      if (!changesZnodes(operations.op[i]!)) continue;

      if (operations.completed[i] === Number.POSITIVE_INFINITY) {
        // If it was rejected, the requests after it were executed without its effect.
        if (!mayHaveNoEffect(i)) lastLost.set(client, i);
        open.set(client, [...(open.get(client) ?? []), i]);
      } else {
        for (const lost of open.get(client) ?? []) this.nextWrite.set(lost, i);
        open.delete(client);
      }
    }
  }

  /** Whether the request `later` was sent on the same connection as the lost write `earlier`. */
  #shareConnection(earlier: number, later: number): boolean {
    const { conn, err, invokeLine, completeLine, outcome } = this.operations;
    const isKnown = conn[earlier]! > 0 && conn[later]! > 0;
    if (isKnown && conn[earlier] !== conn[later]) return false;
    if (isKnown && outcome[later] === Outcome.info) return true;

    // No answer comes on a connection that the client has given up. If the numbers say that one
    // has, they are in doubt.
    const wasGivenUp =
      CONNECTION_ERRORS.has(err[earlier]!) && completeLine[earlier]! < invokeLine[later]!;
    const { guessesConnections } = this.rules;
    return wasGivenUp ? isKnown && guessesConnections : isKnown || guessesConnections;
  }

  #link(earlier: number, later: number): void {
    const { previousLost, executedBy } = this;
    previousLost[later] = earlier;

    const time = executedBy[later]!;
    for (let lost = earlier; lost >= 0 && time < executedBy[lost]!; lost = previousLost[lost]!) {
      executedBy[lost] = time;
    }
  }
}

/** Whether the search models this kind of operation as a write. */
function changesZnodes(op: number): boolean {
  return op === Op.create || op === Op.delete || op === Op.setData || op === Op.multi;
}

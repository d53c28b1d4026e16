/**
 * The part of the trace check (life.ts) that tracks the txns which one server has logged, applied
 * and made durable, and checks their order.
 */
import { counterOf, epochOf, formatZxid, NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import type { TraceHeader } from "../../../src/common/telemetry/trace.schema.ts";
import type { Rule } from "./violation.ts";

/** Ends the check with a violation of the rule at the current line. */
export type Refuse = (rule: Rule, found: string, expected: string) => never;

export class Durable {
  /** The last txn that was passed to the log, and the last one that is on the disk. */
  lastLogged: Zxid = NO_ZXID;
  durable: Zxid = NO_ZXID;
  lastApplied: Zxid = NO_ZXID;
  /**
   * The last zxid that the next role applies from the log of the previous one, whether committed or
   * not.
   */
  adopted: Zxid = NO_ZXID;
  /** The epochs on the disk. */
  acceptedEpoch = -1;
  currentEpoch = -1;
  /** Whether no txn has been applied since log and tree were replaced. */
  #recovered = false;
  readonly #logsTxns: boolean;
  readonly #refuse: Refuse;

  constructor({ logsTxns = true }: Pick<TraceHeader, "logsTxns">, refuse: Refuse) {
    this.#logsTxns = logsTxns;
    this.#refuse = refuse;
  }

  /** Recovery, or a snapshot from the leader, has replaced log and tree. */
  replaced(zxid: Zxid): void {
    this.lastLogged = zxid;
    this.durable = zxid;
    this.lastApplied = zxid;
    this.#recovered = true;
  }

  log(zxid: Zxid): void {
    this.#follows("logged", this.lastLogged, zxid);
    this.lastLogged = zxid;
    if (!this.#logsTxns) this.durable = zxid;
  }

  apply(zxid: Zxid): void {
    // After a start, the end of the log may remain unapplied until a role begins.
    const isPaused = this.#recovered && zxid <= this.lastApplied && zxid <= this.adopted;
    this.#recovered = false;
    if (!isPaused) this.#follows("applied", this.lastApplied, zxid);

    if (zxid > this.lastLogged) {
      this.#refuse("zxid-order", `${formatZxid(zxid)} applied`, "a txn that was logged");
    }
    this.lastApplied = zxid;
  }

  appended(upTo: Zxid): void {
    if (upTo > this.lastLogged) {
      const logged = `at most ${formatZxid(this.lastLogged)}, the last that was logged`;
      this.#refuse("zxid-order", `LOG_APPENDED up to ${formatZxid(upTo)}`, logged);
    }
    // The completion of a group that was pending when the log was replaced may still be reported.
    if (upTo > this.durable) this.durable = upTo;
  }

  /** Whether everything that was logged is on disk. */
  get isAllDurable(): boolean {
    return this.durable >= this.lastLogged;
  }

  /** The next zxid must follow the last one directly, or be the first of a later epoch. */
  #follows(what: string, last: Zxid, next: Zxid): void {
    if (next === last + 1) return;
    if (epochOf(next) > epochOf(last) && counterOf(next) === 1) return;
    const first = `${formatZxid((last + 1) as Zxid)}, or the first of a later epoch`;
    this.#refuse("zxid-order", `${formatZxid(next)} ${what} after ${formatZxid(last)}`, first);
  }
}

/**
 * The part of the trace check (life.ts) that tracks how far one server has logged its txns, and how
 * far they are durable. The facts that its charts hear must agree with that.
 */
import { formatZxid, NO_ZXID, type Zxid } from "../../spec/vocabulary.ts";
import type { TraceHeader } from "../../src/common/telemetry/trace.schema.ts";
import type { Refuse } from "./violation.ts";

export class LogPosition {
  /** The last txn that was passed to the log, and the last one that is on the disk. */
  lastLogged: Zxid = NO_ZXID;
  durable: Zxid = NO_ZXID;
  /**
   * The last zxid that the next role applies from the log of the previous one, whether committed or
   * not.
   */
  adopted: Zxid = NO_ZXID;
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
  }

  log(zxid: Zxid): void {
    this.lastLogged = zxid;
    if (!this.#logsTxns) this.durable = zxid;
  }

  appended(upTo: Zxid): void {
    if (upTo > this.lastLogged) {
      const logged = `at most ${formatZxid(this.lastLogged)}, the last that was logged`;
      this.#refuse("caused", `LOG_APPENDED up to ${formatZxid(upTo)}`, logged);
    }
    // The completion of a group that was pending when the log was replaced may still be reported.
    if (upTo > this.durable) this.durable = upTo;
  }

  /** Whether everything that was logged is on disk. */
  get isAllDurable(): boolean {
    return this.durable >= this.lastLogged;
  }
}

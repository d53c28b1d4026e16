/**
 * The part of the simulator's oracle that objects to fallbacks which no fault has made necessary.
 * A learner that is sent a whole tree ends up with the right data. So a bug that causes this would
 * break no other rule, and only cost time.
 */

import { before } from "../../../linearizability/refinement/intercept.ts";
import { epochOf, type Zxid } from "../../../spec/vocabulary.ts";
import type { LogReadingEnd } from "../../../src/server/persistence/storage-facts.ts";
import type { Server } from "../../../src/server/server.ts";
import { type Facts, hex } from "./facts.ts";
import type { Files } from "./files.ts";
import type { Ledger } from "./ledger.ts";

/** Watches one process. */
export class Fallbacks {
  readonly #facts: Facts;
  readonly #ledger: Ledger;
  readonly #files: Files;
  readonly #id: number;

  /** The zxids from which the server has had a true reason not to send its log. */
  readonly #unreadableFrom = new Set<number>();

  constructor(facts: Facts, ledger: Ledger, files: Files, id: number, server: Server) {
    this.#facts = facts;
    this.#ledger = ledger;
    this.#files = files;
    this.#id = id;

    before(server.storage.log, "readLog", (from, to, visitor) =>
      before(visitor, "end", (outcome) => this.#readingEnded(from, to, outcome)),
    );
  }

  /** The server sends a learner its whole tree. The learner's history ends at `learnerZxid`. */
  sendsTree(learner: number, learnerZxid: number, upTo: number): void {
    const { verdict, tolerance } = this.#facts;
    const version = this.#ledger.at(learnerZxid);
    const hasPrefix =
      learnerZxid > 0 && version?.isCommitted && version.txn !== null && learnerZxid <= upTo;

    const isNeeded =
      !hasPrefix ||
      this.#unreadableFrom.has(learnerZxid) ||
      [this.#id, learner].some((id) => tolerance.allows(id, "needless snapshot"));
    verdict.require(
      "TreeIsSentOnlyIfNeeded",
      isNeeded,
      () => `s${this.#id} sends it to s${learner}, which has all txns up to ${hex(learnerZxid)}`,
    );
  }

  #readingEnded(from: Zxid, to: Zxid, outcome: LogReadingEnd): void {
    if (outcome === "complete") return;
    this.#unreadableFrom.add(from);

    // Between two epochs, the files do not always prove that nothing is missing.
    const claimsGap = outcome === "missing" || outcome === "gap";
    if (!claimsGap || epochOf(from) !== epochOf(to)) return;

    this.#facts.verdict.require(
      "TreeIsSentOnlyIfNeeded",
      !this.#files.hasAllTxns(from, to),
      () => `s${this.#id} does not find ${hex(from)} to ${hex(to)} in its log, which has them all`,
    );
  }
}

/**
 * What the Database records when it applies a txn: the result from which the client's reply is
 * written, and a sample of the tree's digests for operators.
 */

import type { Zxid } from "../../../spec/vocabulary.ts";
import { assert } from "../../common/assert.ts";
import type { JuteWriter } from "../../common/protocol/jute/jute-writer.ts";
import { threshold } from "../../common/threshold.ts";
import { CLIENT_STAT_WORDS, type DataTree } from "./data-tree.ts";
import type { Znode } from "./store/znode-records.ts";

/**
 * The result of a txn. The Database reuses the object, so it is valid only until the next apply.
 */
export class ApplyResult {
  /** An ErrorCode. It is OK for a multi that the leader has refused; its results have the codes. */
  err = 0;

  /** OpCode of the txn or sub-txn; OpCode.error for an error txn, and within a failed multi. */
  type = 0;

  /** Path of a create, delete, setData, setACL or check; null otherwise. */
  path: string | null = null;

  /** The node that was created or changed. A later sub-txn may have deleted it; use `writeStat`. */
  node: Znode | undefined = undefined;

  /** Results of the sub-txns of a multi; null for other txns. */
  results: readonly ApplyResult[] | null = null;

  readonly #tree: DataTree;

  // The Stat that `capture` has saved. The array is reused, so a flag says whether it is valid.
  #captured: Int32Array | null = null;
  #isCaptured = false;

  constructor(tree: DataTree) {
    this.#tree = tree;
  }

  /**
   * Writes the Stat (68 bytes) that the node had right after this txn or sub-txn. For creates,
   * setData and setACL.
   */
  writeStat(writer: JuteWriter): void {
    if (this.#isCaptured) {
      writer.ints(this.#captured!);
      return;
    }

    assert(
      this.node !== undefined,
      "A Stat is requested only for a znode that was created or changed.",
    );
    this.#tree.writeStat(writer, this.node);
  }

  /**
   * Saves the node's Stat, which a later sub-txn of the same multi may change. Only for Database.
   */
  capture(): void {
    if (this.node === undefined) return;

    this.#captured ??= new Int32Array(CLIENT_STAT_WORDS);
    this.#tree.fillStat(this.node, this.#captured);
    this.#isCaptured = true;
  }

  /** Overwrites the previous result. Only for Database. */
  set(type: number, err: number, path: string | null, node: Znode | undefined): this {
    this.type = type;
    this.err = err;
    this.path = path;
    this.node = node;
    this.results = null;
    this.#isCaptured = false;
    return this;
  }
}

/** The tree's digest after the txn `zxid`, as two unsigned 32-bit halves. */
export interface ZxidDigest {
  readonly zxid: Zxid;
  readonly hi: number;
  readonly lo: number;
}

/** The digest is recorded at each zxid that is a multiple of this number. */
const DIGEST_INTERVAL = threshold("digest interval", 128, 4);
const MAX_DIGESTS = threshold("kept digests", 1024, 3);

/**
 * The recent digests that the `hash` command lists, so that an operator can compare servers
 * (DataTree.logZxidDigest).
 */
export class DigestHistory {
  readonly #entries: ZxidDigest[] = [];

  /** Called after each txn; most calls record nothing. */
  record(zxid: Zxid, hi: number, lo: number): void {
    if (zxid % DIGEST_INTERVAL.value !== 0) return;

    this.#entries.push({ zxid, hi, lo });
    if (this.#entries.length > MAX_DIGESTS.value) this.#entries.shift();
  }

  /** Oldest first. */
  entries(): readonly ZxidDigest[] {
    return this.#entries;
  }

  clear(): void {
    this.#entries.length = 0;
  }
}

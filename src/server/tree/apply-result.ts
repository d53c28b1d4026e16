import type { Zxid } from "../../../spec/vocabulary.ts";
import { assert } from "../../common/assert.ts";
import type { JuteWriter } from "../../common/protocol/jute/jute-writer.ts";
import { CLIENT_STAT_WORDS, type DataTree, writeWords } from "./data-tree.ts";
import type { Znode } from "./store/znode-records.ts";

/** The result of a txn; valid until the next apply. */
export class ApplyResult {
  /** An ErrorCode. Always OK for a multi, whose results have their own codes. */
  err = 0;
  /** OpCode of the txn or sub-txn; error if it failed. */
  type = 0;
  /** Path of a create, delete, setData, setACL or check; null otherwise. */
  path: string | null = null;
  /** The node that was created or changed. A later sub-txn may have deleted it; use `writeStat`. */
  node: Znode | undefined = undefined;
  /** Results of the sub-txns of a multi. */
  results: readonly ApplyResult[] | null = null;
  readonly #tree: DataTree;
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
    if (this.#isCaptured) return writeWords(writer, this.#captured!);
    assert(this.node !== undefined, "There is a Stat where a node was created or changed.");
    this.#tree.writeStat(writer, this.node);
  }

  /** Keeps the present Stat, because the node may change before it is read. Only for Database. */
  capture(): void {
    if (this.node === undefined) return;
    this.#captured ??= new Int32Array(CLIENT_STAT_WORDS);
    this.#tree.fillStat(this.node, this.#captured);
    this.#isCaptured = true;
  }

  /** Only for Database. */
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

/**
 * The digests listed by the `hash` command: every 128th zxid, the last 1024 of them
 * (DataTree.logZxidDigest).
 */
export class DigestHistory {
  readonly #entries: { readonly zxid: Zxid; readonly hi: number; readonly lo: number }[] = [];

  record(zxid: Zxid, hi: number, lo: number): void {
    if (zxid % DIGEST_INTERVAL !== 0) return;
    this.#entries.push({ zxid, hi, lo });
    if (this.#entries.length > DIGEST_LIMIT) this.#entries.shift();
  }

  entries(): readonly { readonly zxid: Zxid; readonly hi: number; readonly lo: number }[] {
    return this.#entries;
  }

  clear(): void {
    this.#entries.length = 0;
  }
}

const DIGEST_INTERVAL = 128;
const DIGEST_LIMIT = 1024;

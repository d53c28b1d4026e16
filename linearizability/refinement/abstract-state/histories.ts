/**
 * Gives a number to every history (a sequence of txns) that occurs, because the evaluator of the
 * proof's formulas works on numbers. The histories form a tree, in which a history's parent lacks
 * its last txn. A history always has a larger number than its prefixes.
 */
import { counterOf, epochOf, ZERO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";

/** The history without a txn: the root of the tree. */
export const EMPTY = 0;

/** `show` prints at most this many runs of consecutive zxids. */
const SHOWN_RUNS = 3;

/** A node of the tree, with the last txn of its history. */
interface Entry {
  readonly zxid: Zxid;
  /** Tells txns with the same zxid apart. */
  readonly checksum: number;
  readonly parent: number;
  /**
   * The nearest ancestor that is not a first child, or the entry itself. Between the two, the tree
   * is a line.
   */
  readonly branch: number;
  readonly children: number[];
}

export class Histories {
  /** The numbers of all histories so far. */
  readonly all = [EMPTY];
  readonly #entries: Entry[] = [
    { zxid: ZERO_ZXID, checksum: 0, parent: -1, branch: EMPTY, children: [] },
  ];

  /**
   * The history with one more txn.
   * @throws RangeError unless its zxid is larger, which the axioms assume
   */
  extend(parent: number, zxid: Zxid, checksum = 0): number {
    const { children, branch, zxid: last } = this.#entries[parent]!;
    if (zxid <= last)
      throw new RangeError(`The txn ${showZxid(zxid)} comes after ${showZxid(last)}.`);

    const known = children.find(
      (child) => this.zxidOf(child) === zxid && this.#entries[child]!.checksum === checksum,
    );
    if (known !== undefined) return known;

    const id = this.#entries.length;
    this.#entries.push({
      zxid,
      checksum,
      parent,
      branch: children.length === 0 ? branch : id,
      children: [],
    });
    children.push(id);
    this.all.push(id);
    return id;
  }

  /** The zxid of the last txn. */
  zxidOf(history: number): Zxid {
    return this.#entries[history]!.zxid;
  }

  /** What tells the last txn from others with its zxid. */
  checksumOf(history: number): number {
    return this.#entries[history]!.checksum;
  }

  /** Whether the last txns are the same, whatever comes before them. */
  endInSameTxn(one: number, other: number): boolean {
    return (
      this.zxidOf(one) === this.zxidOf(other) && this.checksumOf(one) === this.checksumOf(other)
    );
  }

  /** -1 for the empty history. */
  parentOf(history: number): number {
    return this.#entries[history]!.parent;
  }

  /** Whether `history` begins with `prefix`, or is equal to it. */
  isPrefix(prefix: number, history: number): boolean {
    const { branch } = this.#entries[prefix]!;

    // Climb a whole line of the tree at a time. On one line, the smaller number is the prefix.
    let at = history;
    while (at > prefix && this.#entries[at]!.branch !== branch) {
      at = this.parentOf(this.#entries[at]!.branch);
    }
    return at >= prefix;
  }

  /** The longest prefix that ends at this zxid or before it. */
  upTo(history: number, zxid: Zxid): number {
    let at = history;
    while (at !== EMPTY && this.zxidOf(at) > zxid) at = this.parentOf(at);
    return at;
  }

  /** The prefixes of `history` that are longer than `prefix`, shortest first. */
  between(prefix: number, history: number): number[] {
    const found: number[] = [];
    for (let at = history; at > prefix; at = this.parentOf(at)) found.push(at);
    return found.reverse();
  }

  /** `[1.1-1.5 3.1]`: the last runs of zxids, each as epoch and counter. */
  show(history: number): string {
    const zxids = this.between(EMPTY, history).map((prefix) => this.zxidOf(prefix));

    // Of a run of consecutive zxids, only the first and the last are written.
    const parts = zxids.map((zxid, at) => {
      if (zxids[at - 1] !== zxid - 1) return ` ${showZxid(zxid)}`;
      return zxids[at + 1] === zxid + 1 ? "" : `-${showZxid(zxid)}`;
    });

    const runs = parts.join("").trim().split(" ");
    return `[${runs.length > SHOWN_RUNS ? "… " : ""}${runs.slice(-SHOWN_RUNS).join(" ")}]`;
  }
}

/** `2.5`: the epoch and the counter. */
export const showZxid = (zxid: Zxid): string => `${epochOf(zxid)}.${counterOf(zxid)}`;

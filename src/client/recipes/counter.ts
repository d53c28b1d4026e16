/**
 * Counters shared by many clients. A counter is a big-endian integer in the data of one node, which
 * is changed by compare-and-set. Compatible with Curator's DistributedAtomicLong,
 * DistributedAtomicInteger and SharedCount.
 */
import type { Acl } from "../../../spec/vocabulary.ts";
import { ACL, INTEGER, oneOf, requireOptions, requireType } from "../arguments.ts";
import { fallbackOn, NoNode } from "../errors.ts";
import type { WaitOptions } from "../limit.ts";
import { OPEN_ACL } from "../operations.ts";
import type { GuardedClient } from "./lease.ts";
import type { ReadOptions } from "./options.ts";
import { limitsOf } from "./waiting.ts";

/** The options of a `Counter`. */
export interface CounterOptions {
  /**
   * The size of the stored number: 8 (the default) as in DistributedAtomicLong, or 4 as in
   * DistributedAtomicInteger and SharedCount.
   */
  readonly bytes?: 4 | 8;
  /** The access control list for the node and its ancestors, if they are created. */
  readonly acl?: readonly Acl[];
}

/**
 * A whole number that many clients can change safely. A change that resolves was applied exactly
 * once. A change that rejects was not applied, unless its error has `outcomeUnknown`.
 */
export class Counter {
  readonly #zk: GuardedClient;
  readonly #path: string;
  readonly #bytes: 4 | 8;
  readonly #acl: readonly Acl[];

  constructor(zk: GuardedClient, path: string, options: CounterOptions = {}) {
    requireOptions(options, { bytes: oneOf(4, 8), acl: ACL });
    const { bytes = 8, acl = OPEN_ACL } = options;

    this.#zk = zk;
    this.#path = path;
    this.#bytes = bytes;
    this.#acl = acl;
  }

  /** Reads the value, which is 0 before the first change. */
  async get(options: ReadOptions = {}): Promise<number> {
    const node = await this.#zk
      .with(limitsOf(options))
      .getData(this.#path)
      .catch(fallbackOn([NoNode], null));
    return this.#decode(node?.data);
  }

  /**
   * Adds an amount, which may be negative.
   * @returns the new value
   */
  add(amount: number, options: WaitOptions = {}): Promise<number> {
    requireType("amount", amount, INTEGER);
    return this.update((value) => value + amount, options);
  }

  /**
   * Replaces the value by what `change` returns for it.
   * @param change may be called several times if other clients change the counter at the same time
   * @returns the new value
   */
  async update(change: (value: number) => number, options: WaitOptions = {}): Promise<number> {
    const next = (data: Buffer | undefined) => this.#encode(change(this.#decode(data)));
    const operations = this.#zk.with(limitsOf(options));
    const written = await operations.update(this.#path, next, { as: "bytes", acl: this.#acl });
    return this.#decode(written);
  }

  #decode(data: Buffer | null | undefined): number {
    if (!data?.length) return 0;

    if (data.length !== this.#bytes) {
      throw new RangeError(
        `${this.#path} is not a counter: it holds ${data.length} bytes, but this counter ` +
          `needs exactly ${this.#bytes}.`,
      );
    }

    const value = this.#bytes === 4 ? data.readInt32BE(0) : Number(data.readBigInt64BE(0));
    return this.#requireExact(value);
  }

  #encode(value: number): Buffer {
    const data = Buffer.alloc(this.#bytes);
    if (this.#bytes === 4) {
      data.writeInt32BE(this.#requireExact(value));
    } else {
      data.writeBigInt64BE(BigInt(this.#requireExact(value)));
    }
    return data;
  }

  /** Returns the value, or throws if a JavaScript number cannot hold it exactly. */
  #requireExact(value: number): number {
    if (Number.isSafeInteger(value)) return value;
    throw new RangeError(`The counter ${this.#path} takes integers below 2^53, not ${value}.`);
  }
}

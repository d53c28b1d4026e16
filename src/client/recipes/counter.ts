/**
 * Counters shared by many clients. Compatible with Curator's DistributedAtomicLong,
 * DistributedAtomicInteger and SharedCount.
 */
import type { Acl } from "../../../spec/vocabulary.ts";
import { ACL, oneOf, requireOptions, requireType, WHOLE } from "../arguments.ts";
import { NoNode } from "../errors.ts";
import type { WaitOptions } from "../limit.ts";
import { OPEN_ACL } from "../operations.ts";
import { unless } from "../trees.ts";
import type { GuardedClient } from "./lease.ts";
import type { ReadOptions } from "./options.ts";
import { limitsOf } from "./waiting.ts";

export interface CounterOptions {
  /**
   * Size of the stored number. 8 (default): DistributedAtomicLong. 4: DistributedAtomicInteger and
   * SharedCount.
   */
  readonly bytes?: 4 | 8;
  /** For the node and its ancestors, if they are created. */
  readonly acl?: readonly Acl[];
}

/**
 * Every change is applied exactly once, or not at all if it rejects; after an error with
 * `outcomeUnknown`, either.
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

  /** 0 before the first change. */
  async get(options: ReadOptions = {}): Promise<number> {
    const node = await this.#zk
      .with(limitsOf(options))
      .getData(this.#path)
      .catch(unless([NoNode], null));
    return this.#decode(node?.data);
  }

  /** @returns the new value */
  add(amount: number, options: WaitOptions = {}): Promise<number> {
    requireType("amount", amount, WHOLE);
    return this.update((value) => value + amount, options);
  }

  /**
   * @param change may be called several times if other clients change the counter at the same time
   * @returns the new value
   */
  async update(change: (value: number) => number, options: WaitOptions = {}): Promise<number> {
    const next = (data: Buffer | undefined) => this.#encode(change(this.#decode(data)));
    const operations = this.#zk.with(limitsOf(options));
    return this.#decode(await operations.update(this.#path, next, { as: "bytes", acl: this.#acl }));
  }

  #decode(data: Buffer | null | undefined): number {
    if (!data?.length) return 0;
    if (data.length !== this.#bytes) {
      throw new RangeError(
        `${this.#path} holds ${data.length} bytes, not a counter of ${this.#bytes}.`,
      );
    }
    return this.#exact(this.#bytes === 4 ? data.readInt32BE(0) : Number(data.readBigInt64BE(0)));
  }

  #encode(value: number): Buffer {
    const data = Buffer.alloc(this.#bytes);
    if (this.#bytes === 4) {
      data.writeInt32BE(this.#exact(value));
    } else {
      data.writeBigInt64BE(BigInt(this.#exact(value)));
    }
    return data;
  }

  #exact(value: number): number {
    if (Number.isSafeInteger(value)) return value;
    throw new RangeError(`The counter ${this.#path} takes whole numbers below 2^53, not ${value}.`);
  }
}

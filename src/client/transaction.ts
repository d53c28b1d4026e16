/** A builder for a multi, ZooKeeper's request for several writes at once. */
import { ANY_VERSION, type CreateOptions, type Data, type TransactionOp } from "./operations.ts";
import type { MultiResult } from "./replies.ts";

/**
 * Collects writes, and sends them as one request. Either all of them take effect, or none.
 *
 * ```ts
 * await zk.transaction().check("/config", 7).create("/a").delete("/b").commit();
 * ```
 */
export class Transaction {
  readonly #ops: TransactionOp[] = [];
  readonly #commit: (ops: readonly TransactionOp[]) => Promise<readonly MultiResult[]>;
  #committed = false;

  /** Applications call `ZooKeeper.transaction` instead. @internal */
  constructor(commit: (ops: readonly TransactionOp[]) => Promise<readonly MultiResult[]>) {
    this.#commit = commit;
  }

  /** Adds the creation of a node. */
  create(path: string, data: Data = null, options: CreateOptions = {}): this {
    return this.#add({ type: "create", path, data, options });
  }

  /** Adds the deletion of a node, which must have this version; -1 matches any. */
  delete(path: string, version = ANY_VERSION): this {
    return this.#add({ type: "delete", path, version });
  }

  /** Adds a change of a node's data. The node must have this version; -1 matches any. */
  setData(path: string, data: Data, version = ANY_VERSION): this {
    return this.#add({ type: "setData", path, data, version });
  }

  /** Makes the transaction fail unless the node has this version. */
  check(path: string, version: number): this {
    return this.#add({ type: "check", path, version });
  }

  /**
   * Sends the transaction, which can be done only once. It rejects as `ZooKeeper.multi` does.
   * @returns the result of each op, in order
   */
  commit(): Promise<readonly MultiResult[]> {
    if (this.#committed) {
      throw new Error("A transaction can be committed only once. Begin a new one.");
    }

    this.#committed = true;
    return this.#commit(this.#ops);
  }

  #add(op: TransactionOp): this {
    this.#ops.push(op);
    return this;
  }
}

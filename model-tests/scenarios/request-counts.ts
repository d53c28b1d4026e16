/** Counts what servers do inside for requests, by observing the functions that all paths share. */
import { type MockInstance, vi } from "vitest";
import { JuteReader } from "../../src/common/protocol/jute/jute-reader.ts";
import type { Server } from "../../src/server/server.ts";
import { ZnodeStore } from "../../src/server/tree/store/znode-store.ts";

export const INNER_COLUMNS = [
  "lookups",
  "records read",
  "strings decoded",
  "bytes copied",
  "views made",
  "bytes allocated",
] as const;
type Column = (typeof INNER_COLUMNS)[number];

// biome-ignore lint/suspicious/noExplicitAny: stands for the signature of any method
type Amount = (args: any[], result: any) => number;

/** Disposing of it restores the functions. */
export class InnerCounts implements Disposable {
  /** By the server's index. */
  readonly counts: Record<Column, number>[];

  readonly #spies: MockInstance[] = [];

  /** The counts of the server that takes a step; null between steps, and inside a counted call. */
  #current: Record<Column, number> | null = null;

  constructor(servers: readonly Server[]) {
    this.counts = servers.map((server) => {
      const own = Object.fromEntries(INNER_COLUMNS.map((it) => [it, 0])) as Record<Column, number>;
      this.#around(server, "step", (call) => {
        this.#current = own;
        call();
        this.#current = null;
      });
      return own;
    });

    this.#count(ZnodeStore.prototype, "find", "lookups");
    this.#count(JuteReader.prototype, "reset", "records read");
    this.#count(JuteReader.prototype, "ustring", "strings decoded");
    this.#count(Buffer.prototype, "copy", "bytes copied", (_, copied) => copied);
    this.#count(Buffer.prototype, "set", "bytes copied", ([source]) => source.length);
    this.#count(Buffer.prototype, "subarray", "views made");
    for (const method of ["alloc", "allocUnsafe", "allocUnsafeSlow"]) {
      this.#count(Buffer, method, "bytes allocated", ([bytes]) => bytes);
    }
  }

  [Symbol.dispose](): void {
    for (const spy of this.#spies) spy.mockRestore();
  }

  #count(owner: object, method: string, column: Column, amount: Amount = () => 1): void {
    this.#around(owner, method, (call, args) => {
      const counts = this.#current;
      if (counts === null) return call();

      this.#current = null;
      const result = call();
      this.#current = counts;
      counts[column] += amount(args, result);
      return result;
    });
  }

  #around(owner: object, method: string, wrap: (call: () => unknown, args: unknown[]) => unknown) {
    const methods = owner as Record<string, (...args: unknown[]) => unknown>;
    const original = methods[method]!;
    const spy = vi.spyOn(methods, method).mockImplementation(function (this: unknown, ...args) {
      return wrap(() => original.apply(this, args), args);
    });
    this.#spies.push(spy);
  }
}

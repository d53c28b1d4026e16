/** The store's memory follows its live nodes, and no node is changed when others make it move. */
import { randomBytes } from "node:crypto";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { NODE_BYTES, ROOT, type Znode } from "./znode-records.ts";
import { ZnodeStore } from "./znode-store.ts";

const KIB = 1024;

/** The values are different parts of this. Which bytes it has does not matter. */
const NOISE = randomBytes(200 * KIB);

/** A store, and what it should contain. */
class CheckedStore {
  readonly #store = new ZnodeStore(false);
  readonly #expected = new Map<Znode, { path: Buffer; data: Buffer }>();
  readonly #sizes = new Set<number>();
  #serial = 0;

  get nodes(): Znode[] {
    return [...this.#expected.keys()];
  }

  create(size: number): void {
    const data = this.#newValue(size);
    const path = Buffer.from(`/${String(this.#serial).padStart(8, "0")}`);
    this.#expected.set(this.#store.insert(ROOT, path, 0, path.length, data), { path, data });
  }

  resize(node: Znode, size: number): void {
    const data = this.#newValue(size);
    this.#store.setData(node, data);
    this.#expected.get(node)!.data = data;
  }

  remove(node: Znode): void {
    this.#store.remove(node);
    this.#expected.delete(node);
  }

  check(): void {
    const store = this.#store;
    let liveBytes = 0;

    for (const [node, { path, data }] of this.#expected) {
      if (!store.data(node)!.equals(data)) expect.fail(`${path} has other data`);
      if (store.find(path, 0, path.length) !== node) expect.fail(`${path} is not found`);

      liveBytes += NODE_BYTES + path.length + data.length;
    }

    // Up to two slabs may be unfilled for each size, the root, the pieces and the records.
    const spareBytes = (this.#sizes.size + 3) * 128 * KIB;
    expect(store.reservedBytes).toBeLessThan(1.2 * liveBytes + spareBytes);
    expect(store.memoryBytes).toBeLessThan(1.2 * liveBytes + KIB);
    expect(store.memoryBytes).toBeGreaterThan(0.99 * liveBytes);
  }

  #newValue(size: number): Buffer {
    const start = this.#serial++ % (100 * KIB);
    this.#sizes.add(size);
    return NOISE.subarray(start, start + size);
  }
}

test("memory follows the live nodes through any waves of creates, resizes and deletes", async () => {
  const wave = fc.record({
    action: fc.constantFrom("create", "resize", "remove"),
    size: fc.oneof(
      fc.nat(300),
      fc.nat(9000),
      fc.nat(70_000),
      fc.constantFrom(0, 8184, 8191, 8192, 8193, 65_536),
    ),
    // The survivors of a wave are spread over all memory that was in use.
    spareEvery: fc.integer({ min: 2, max: 300 }),
  });

  const property = fc.property(fc.array(wave, { minLength: 4, maxLength: 10 }), (waves) => {
    const store = new CheckedStore();

    for (const { action, size, spareEvery } of waves) {
      const count = Math.ceil((4096 * KIB) / (size + 500));
      const chosen = store.nodes.filter((_, at) => at % spareEvery !== 0);

      if (action === "create") for (let i = 0; i < count; i++) store.create(size);
      if (action === "resize") for (const node of chosen.slice(0, count)) store.resize(node, size);
      if (action === "remove") for (const node of chosen) store.remove(node);
      store.check();
    }
  });
  await fc.assert(property, { numRuns: 25 });
});

test("nodes that stop growing do not hold on to the memory of those that go on", () => {
  const store = new CheckedStore();
  for (let i = 0; i < 4000; i++) store.create(0);

  let growing = store.nodes;
  for (let round = 1; round <= 15; round++) {
    for (const node of growing) store.resize(node, 150 * round);
    growing = growing.filter((_, at) => at % 33 !== 0);
  }
  store.check();
});

test("a few empty nodes do not hold on to the records of many deleted ones", () => {
  const store = new CheckedStore();
  for (let i = 0; i < 20_000; i++) store.create(0);

  for (const node of store.nodes.filter((_, at) => at % 500 !== 0)) store.remove(node);
  store.check();
});

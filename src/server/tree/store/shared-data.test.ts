import * as fc from "fast-check";
import { expect, test } from "vitest";
import { slabPool } from "../../../common/io/slab.ts";
import { NO_NODE, ROOT } from "./znode-records.ts";
import { ZnodeStore } from "./znode-store.ts";

const steps = fc.array(
  fc.record({
    action: fc.constantFrom("read", "read", "send", "write", "write", "remove", "reset", "trim"),
    name: fc.constantFrom("/a", "/b"),
    bytes: fc.constantFrom(10, 20_000, 20_001, 100_000),
  }),
  { minLength: 30, maxLength: 100 },
);

test("a reader gets the node's current data, which stays intact until it is sent", async () => {
  await fc.assert(
    fc.property(steps, (all) => {
      slabPool.clear();
      const store = new ZnodeStore(false);
      const unsent = [];

      for (const [serial, { action, name, bytes }] of all.entries()) {
        const path = Buffer.from(name);
        const node = store.find(path, 0, path.length);
        const data = Buffer.alloc(bytes, serial);

        if (action === "send") unsent.shift()?.slab.release();
        else if (action === "trim") slabPool.trim();
        else if (action === "reset") store.reset();
        else if (node === NO_NODE) store.insert(ROOT, path, 0, path.length, data);
        else if (action === "write") store.setData(node, data);
        else if (action === "remove") store.remove(node);
        else unsent.push({ slab: store.sharedData(node), expected: store.data(node) });

        for (const { slab, expected } of unsent) {
          expect(slab.memory.subarray(0, expected.length).equals(expected)).toBe(true);
        }
      }
    }),
  );
});

test("data that is read again after its response was sent is not copied again", () => {
  slabPool.clear();
  const store = new ZnodeStore(false);
  const node = store.insert(ROOT, Buffer.from("/a"), 0, 2, Buffer.alloc(20_000));

  const first = store.sharedData(node);
  const { generation } = first;
  first.release();

  const second = store.sharedData(node);
  expect(second).toBe(first);
  expect(second.generation).toBe(generation);
});

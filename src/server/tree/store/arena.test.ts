import { expect, test } from "vitest";
import { Arena } from "./arena.ts";

const SLAB_BYTES = 65536;
const OWNER = 1;

const newArena = () => new Arena(() => {});

test("the last cell of a size moves into the place of a freed one, and its owner is told", () => {
  const moves: number[][] = [];
  const arena = new Arena((owner, ref) => moves.push([owner, ref]));
  const [first, , last] = [1, 2, 3].map((owner) => arena.allocate(100, owner));
  arena.slab(last!).write("moved", arena.offset(last!));

  arena.free(first!, OWNER);
  expect(moves).toEqual([[3, first]]);
  expect(arena.slab(first!).indexOf("moved")).toBe(arena.offset(first!));
});

test("creating and deleting one node repeatedly keeps its slab", () => {
  const arena = newArena();
  arena.free(arena.allocate(64, OWNER), OWNER);
  expect(arena.reservedBytes).toBe(SLAB_BYTES);
});

// The C library can then give the memory of any released slab to any new one.
test("all slabs have the same length", () => {
  const arena = newArena();
  const lengths = new Set<number>();
  for (let size = 0; size <= SLAB_BYTES; size += 16) {
    const ref = arena.allocate(size, OWNER);
    lengths.add(arena.slab(ref).length);
    arena.free(ref, OWNER);
  }
  expect([...lengths]).toEqual([SLAB_BYTES]);
});

test("a cell above 64 KiB has its own memory, which is released with it", () => {
  const arena = newArena();
  const ref = arena.allocate(100_000, OWNER);
  expect(arena.slab(ref).length).toBeGreaterThanOrEqual(100_000);
  arena.free(ref, OWNER);
  expect(arena.reservedBytes).toBe(0);
});

test.for([
  { size: 100, next: 112, fits: true },
  { size: 100, next: 113, fits: false },
  { size: 100, next: SLAB_BYTES, fits: false },
  { size: SLAB_BYTES, next: SLAB_BYTES - 1, fits: true },
  { size: SLAB_BYTES, next: SLAB_BYTES + 1, fits: false },
  { size: 100_000, next: 100_000, fits: true },
  { size: 100_000, next: 100, fits: false },
])("a cell for $size bytes is the right one for $next: $fits", ({ size, next, fits }) => {
  const arena = newArena();
  expect(arena.fits(arena.allocate(size, OWNER), next)).toBe(fits);
});

test.for([100, 100_000])("a cell of %i bytes cannot be freed twice", (size) => {
  const arena = newArena();
  const ref = arena.allocate(size, OWNER);
  arena.free(ref, OWNER);
  expect(() => arena.free(ref, OWNER)).toThrow("freed only once");

  expect(arena.allocate(size, OWNER + 1)).toBe(ref);
  expect(() => arena.free(ref, OWNER)).toThrow("freed only once");
});

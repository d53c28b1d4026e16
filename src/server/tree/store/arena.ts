/**
 * The allocator for the names and data of znodes, which are kept outside the JavaScript heap so
 * that the garbage collector never visits them. ZnodeStore gives each node one block of memory,
 * called a cell.
 *
 * This is a compacting slab allocator. A slab of 64 KiB is divided into cells of one size, its
 * size class. The cells of a class lie side by side without gaps: when one is freed, the last cell
 * of the class moves into its place. So the memory follows the live data, whatever the history.
 *
 *     one class:  | a | b | c | d |   | e | f |       |
 *     b is freed: | a | f | c | d |   | e |           |
 *
 * Slabs come from the process's pool, and return to it. All have the same length, so the memory of
 * a released one fits the next. Only a name of more than 64 KiB needs longer memory, which it has
 * for itself; long data is split (data-pieces.ts).
 *
 * Because cells move, nobody may keep a view of a cell while the tree changes. Answers and
 * snapshots copy the bytes.
 *
 * A cell is identified by a signed 32-bit number, its "ref". Its bytes are in `slab(ref)`, from
 * `offset(ref)` on.
 *
 *     ref:   | slab number (20 bits) | offset in the slab, in units (12 bits) |
 */
import { assert } from "../../../common/assert.ts";
import { type Slab, slabPool } from "../../../common/io/slab.ts";

const SLAB_BYTES = 65536;

/** Sizes and offsets of cells are multiples of this unit. */
const UNIT_BYTES = 16;

/** Shifting right by this many bits converts bytes to units. */
const UNIT_SHIFT = 4;

/** The lower bits of a ref, which hold the offset of the cell in units. */
const UNIT_BITS = 12;
const UNIT_MASK = (1 << UNIT_BITS) - 1;
const MAX_SLABS = 2 ** (32 - UNIT_BITS);

/** The cell size in bytes of each size class, in ascending order. */
const SIZES = ((): number[] => {
  const sizes: number[] = [];

  // Up to 256 bytes, every multiple of the unit is a class.
  for (let size = UNIT_BYTES; size <= 256; size += UNIT_BYTES) sizes.push(size);

  // From there to 8 KiB, the classes are about an eighth apart. Each size is the largest one that
  // fits into a slab `cells` times.
  for (let cells = 224; cells >= 1; cells -= Math.max(1, cells >> 3)) {
    const size = Math.floor(SLAB_BYTES / cells / UNIT_BYTES) * UNIT_BYTES;
    if (size > sizes.at(-1)!) sizes.push(size);
  }

  return sizes;
})();

/** The smallest size class for a given number of units. */
const CLASS_OF = ((): Uint8Array => {
  const classes = new Uint8Array(SLAB_BYTES / UNIT_BYTES + 1);
  for (let units = 0; units < classes.length; units++) {
    classes[units] = SIZES.findIndex((size) => size >= units * UNIT_BYTES);
  }
  return classes;
})();

/** The cells of one size. They are numbered from 0, through all slabs of the class. */
class SizeClass {
  readonly cellBytes: number;
  readonly cellsPerSlab: number;

  /** The numbers of the slabs, in the order in which they are filled. */
  readonly slabs: number[] = [];

  usedCells = 0;

  constructor(cellBytes: number) {
    this.cellBytes = cellBytes;
    this.cellsPerSlab = Math.floor(SLAB_BYTES / cellBytes);
  }

  get freeCells(): number {
    return this.slabs.length * this.cellsPerSlab - this.usedCells;
  }

  refOf(cell: number): number {
    const slabNumber = this.slabs[Math.floor(cell / this.cellsPerSlab)]!;
    const offset = (cell % this.cellsPerSlab) * this.cellBytes;
    return (slabNumber << UNIT_BITS) | (offset >>> UNIT_SHIFT);
  }
}

/** The bookkeeping of a slab that is divided into cells. */
interface DividedSlab {
  readonly pooled: Slab;
  readonly sizeClass: SizeClass;

  /** The owner of each cell, who is told when it moves; NO_OWNER if the cell is free. */
  readonly owners: Int32Array;
}

const TREE_TOO_LARGE =
  "The tree needs more than 64 GiB of memory, which is all that Zoetrope can address. " +
  "Nothing is lost. Delete znodes with Apache ZooKeeper, and then start this server again.";

/** The owner of a cell that has been freed. */
const NO_OWNER = -1;

const NO_BYTES = Buffer.alloc(0);

/** Allocates and frees cells. */
export class Arena {
  /** Bookkeeping by slab number; null for a slab that is one large cell, or is not in use. */
  readonly #slabs: (DividedSlab | null)[] = [];

  /**
   * Memory by slab number. It is separate from the bookkeeping, so that reading a cell touches only
   * this array.
   */
  readonly #bytes: Buffer[] = [];

  readonly #classes = SIZES.map((size) => new SizeClass(size));

  /** By ref: the owners of the cells that have a slab for themselves. */
  readonly #ownersOfLargeCells = new Map<number, number>();

  /** Slab numbers that can be reused. */
  readonly #unused: number[] = [];

  readonly #moved: (owner: number, to: number, from: number) => void;

  #reserved = 0;
  #used = 0;

  /** @param moved called during `free` with the new and the old ref of a cell that has moved */
  constructor(moved: (owner: number, to: number, from: number) => void) {
    this.#moved = moved;
  }

  /** The sizes of all cells that are in use, in bytes. */
  get usedBytes(): number {
    return this.#used;
  }

  /** Bytes allocated from the operating system. */
  get reservedBytes(): number {
    return this.#reserved;
  }

  /** The buffer that contains the cell. */
  slab(ref: number): Buffer {
    return this.#bytes[ref >>> UNIT_BITS]!;
  }

  /** Offset in bytes of the cell in its slab. */
  offset(ref: number): number {
    return (ref & UNIT_MASK) * UNIT_BYTES;
  }

  /** Returns the ref of a cell of at least `size` bytes. The cell's content is arbitrary. */
  allocate(size: number, owner: number): number {
    if (size > SLAB_BYTES) {
      const large = this.#addSlab(Buffer.allocUnsafeSlow(size), null) << UNIT_BITS;
      this.#ownersOfLargeCells.set(large, owner);
      this.#used += size;
      return large;
    }

    const sizeClass = this.#classFor(size);
    if (sizeClass.freeCells === 0) {
      const pooled = slabPool.take(SLAB_BYTES);
      const owners = new Int32Array(sizeClass.cellsPerSlab).fill(NO_OWNER);
      sizeClass.slabs.push(this.#addSlab(pooled.memory, { pooled, sizeClass, owners }));
    }

    const ref = sizeClass.refOf(sizeClass.usedCells++);
    this.#setOwner(ref, owner);
    this.#used += sizeClass.cellBytes;
    return ref;
  }

  /** Frees a cell. Another cell of the same size may move into its place. */
  free(ref: number, owner: number): void {
    // After a first free, this place may hold the data of another znode.
    assert(this.#ownerOf(ref) === owner, "A cell is freed only once, and by its owner.");

    const slab = this.#slabs[ref >>> UNIT_BITS];
    if (!slab) {
      this.#ownersOfLargeCells.delete(ref);
      this.#used -= this.slab(ref).length;
      this.#releaseSlab(ref >>> UNIT_BITS);
      return;
    }

    const { sizeClass } = slab;
    const last = sizeClass.refOf(--sizeClass.usedCells);
    if (last !== ref) this.#move(last, ref);
    this.#setOwner(last, NO_OWNER);
    this.#used -= sizeClass.cellBytes;

    // One empty slab is kept. Otherwise creating and deleting a few nodes again and again could
    // allocate and release a slab each time.
    const hasTwoEmptySlabs = sizeClass.freeCells >= 2 * sizeClass.cellsPerSlab;
    if (hasTwoEmptySlabs) this.#releaseSlab(sizeClass.slabs.pop()!);
  }

  /**
   * Whether `size` bytes belong in a cell of the same size as this one, so that the cell can be
   * rewritten in place.
   */
  fits(ref: number, size: number): boolean {
    const slab = this.#slabs[ref >>> UNIT_BITS];
    if (size > SLAB_BYTES) return !slab && size === this.slab(ref).length;

    return slab?.sizeClass === this.#classFor(size);
  }

  #classFor(size: number): SizeClass {
    return this.#classes[CLASS_OF[(size + UNIT_BYTES - 1) >>> UNIT_SHIFT]!]!;
  }

  #move(from: number, to: number): void {
    const { sizeClass, owners } = this.#slabs[from >>> UNIT_BITS]!;
    const start = this.offset(from);
    this.slab(from).copy(this.slab(to), this.offset(to), start, start + sizeClass.cellBytes);

    const owner = owners[start / sizeClass.cellBytes]!;
    this.#setOwner(to, owner);
    this.#moved(owner, to, from);
  }

  #ownerOf(ref: number): number | undefined {
    const slab = this.#slabs[ref >>> UNIT_BITS];
    if (!slab) return this.#ownersOfLargeCells.get(ref);

    return slab.owners[this.offset(ref) / slab.sizeClass.cellBytes];
  }

  #setOwner(ref: number, owner: number): void {
    const { sizeClass, owners } = this.#slabs[ref >>> UNIT_BITS]!;
    owners[this.offset(ref) / sizeClass.cellBytes] = owner;
  }

  /** Returns the number under which this memory is known from now on. */
  #addSlab(memory: Buffer, slab: DividedSlab | null): number {
    const slabNumber = this.#unused.pop() ?? this.#slabs.length;

    // A leader refuses writes long before this. But a tree can also come from Apache ZooKeeper.
    // This is no OperatingError, because the snapshot that is being read is not damaged.
    if (slabNumber === MAX_SLABS) throw new RangeError(TREE_TOO_LARGE);

    this.#slabs[slabNumber] = slab;
    this.#bytes[slabNumber] = memory;
    this.#reserved += memory.length;
    return slabNumber;
  }

  #releaseSlab(slabNumber: number): void {
    this.#reserved -= this.#bytes[slabNumber]!.length;
    this.#slabs[slabNumber]?.pooled.release();
    this.#slabs[slabNumber] = null;
    this.#bytes[slabNumber] = NO_BYTES;
    this.#unused.push(slabNumber);
  }
}

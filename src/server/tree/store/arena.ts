/**
 * The allocator for the names and data of znodes, which are kept outside the JavaScript heap so
 * that the garbage collector never visits them. ZnodeStore gives each node one block of memory,
 * called a cell.
 *
 * This is a slab allocator. A slab of 64 KiB is divided into cells of one size, its size class. A
 * freed cell fits the next cell of that class exactly, so nothing needs compaction. At most an
 * eighth of a cell is wasted, plus rounding to a unit of 16 bytes. Above 8 KiB, sizes are rounded
 * to 4 KiB instead, and the slab is just long enough for all cells that begin in its first 64 KiB.
 * Each cell of 64 KiB or more has a slab of its own. So no slab is shorter than 64 KiB, and the
 * 2^20 slab numbers suffice for at least 64 GiB.
 *
 *     slab:  | used | free | used | free | used |   never allocated    |
 *                     ^  |          ^           ^
 *         firstFreeUnit  +--next----+           firstFreshUnit
 *
 * A cell is identified by a 32-bit number, its "ref". Its bytes are in `slab(ref)`, from
 * `offset(ref)` on.
 *
 *     ref:   | slab number (20 bits) | offset in the slab, in units (12 bits) |
 */

const SLAB_BYTES = 65536;

/** Sizes and offsets of cells are multiples of this unit. */
const UNIT_BYTES = 16;

/** Shifting right by this many bits converts bytes to units. */
const UNIT_SHIFT = 4;

/** The lower bits of a ref, which hold the offset of the cell in units. */
const UNIT_BITS = 12;
const UNIT_MASK = (1 << UNIT_BITS) - 1;
const MAX_SLABS = 2 ** (32 - UNIT_BITS);

/** The sizes of cells above 8 KiB are multiples of this. */
const LARGE_ROUNDING_BYTES = 4096;

/** A larger cell gets a slab of its own. */
const MAX_SMALL_BYTES = SLAB_BYTES - LARGE_ROUNDING_BYTES;

/** The cell size in bytes of each size class, in ascending order. */
const SIZES = ((): number[] => {
  const sizes: number[] = [];

  // Up to 256 bytes, every multiple of the unit is a class.
  for (let size = UNIT_BYTES; size <= 256; size += UNIT_BYTES) sizes.push(size);

  // Above that, the classes are about an eighth apart. Each size is the largest one that fits into
  // a slab `cells` times.
  for (let cells = 224; cells >= 8; cells -= Math.max(1, cells >> 3)) {
    const size = Math.floor(SLAB_BYTES / cells / UNIT_BYTES) * UNIT_BYTES;
    if (size > sizes.at(-1)!) sizes.push(size);
  }

  while (sizes.at(-1)! < MAX_SMALL_BYTES) sizes.push(sizes.at(-1)! + LARGE_ROUNDING_BYTES);
  return sizes;
})();

/** The smallest size class for a given number of units. */
const CLASS_OF = ((): Uint8Array => {
  const classes = new Uint8Array(MAX_SMALL_BYTES / UNIT_BYTES + 1);
  for (let units = 0; units < classes.length; units++) {
    classes[units] = SIZES.findIndex((size) => size >= units * UNIT_BYTES);
  }
  return classes;
})();

/** In place of a size class: the slab is one large cell. */
const LARGE = -1;

/** In place of a size class: the slab has no memory, and its number can be reused. */
const UNUSED = -2;

/** The bookkeeping of one slab. */
class Slab {
  /** An index into SIZES, or LARGE, or UNUSED. */
  sizeClass = UNUSED;

  usedCells = 0;

  /**
   * Offset in units of the first cell in the free list; -1 if the list is empty. The first two
   * bytes of a free cell hold the offset of the next free cell, plus 1.
   */
  firstFreeUnit = -1;

  /** Offset in units from which the slab has never been allocated. */
  firstFreshUnit = 0;

  /** Index of this slab in the arena's list of partial slabs of its class; -1 if it is full. */
  partialIndex = -1;
}

const TREE_TOO_LARGE =
  "The tree needs more than 64 GiB of memory, which is all that Zoetrope can address. " +
  "Nothing is lost. Delete znodes with Apache ZooKeeper, and then start this server again.";

const NO_BYTES = Buffer.alloc(0);

/** Allocates and frees cells. */
export class Arena {
  /** Bookkeeping by slab number. */
  readonly #slabs: Slab[] = [];

  /**
   * Memory by slab number. It is separate from the bookkeeping, so that reading a cell touches only
   * this array.
   */
  readonly #bytes: Buffer[] = [];

  /** For each size class, the numbers of its partial slabs: those with room for another cell. */
  readonly #partial: number[][] = SIZES.map(() => []);

  /** Slab numbers that can be reused. */
  readonly #unused: number[] = [];

  #reserved = 0;
  #used = 0;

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
  allocate(size: number): number {
    if (size > MAX_SMALL_BYTES) return this.#allocateLarge(size);

    const sizeClass = CLASS_OF[(size + UNIT_BYTES - 1) >>> UNIT_SHIFT]!;
    const partial = this.#partial[sizeClass]!;
    const slabNumber = partial.length > 0 ? partial[partial.length - 1]! : this.#addSlab(sizeClass);
    const slab = this.#slabs[slabNumber]!;
    const cellUnits = SIZES[sizeClass]! >>> UNIT_SHIFT;

    // Take a freed cell if there is one, and otherwise the next fresh one.
    let unit = slab.firstFreeUnit;
    if (unit >= 0) {
      slab.firstFreeUnit = this.#bytes[slabNumber]!.readUInt16LE(unit * UNIT_BYTES) - 1;
    } else {
      unit = slab.firstFreshUnit;
      slab.firstFreshUnit += cellUnits;
    }
    slab.usedCells++;
    this.#used += cellUnits << UNIT_SHIFT;

    const slabUnits = this.#bytes[slabNumber]!.length >>> UNIT_SHIFT;
    const isFull = slab.firstFreeUnit < 0 && slab.firstFreshUnit + cellUnits > slabUnits;
    if (isFull) {
      partial.pop();
      slab.partialIndex = -1;
    }

    return ((slabNumber << UNIT_BITS) | unit) >>> 0;
  }

  /** Frees a cell. Its ref must not be used afterwards. */
  free(ref: number): void {
    const slabNumber = ref >>> UNIT_BITS;
    const slab = this.#slabs[slabNumber]!;
    if (slab.sizeClass === LARGE) {
      this.#used -= this.#bytes[slabNumber]!.length;
      this.#releaseSlab(slabNumber, slab);
      return;
    }

    // Put the cell at the head of the slab's free list.
    const unit = ref & UNIT_MASK;
    this.#bytes[slabNumber]!.writeUInt16LE(slab.firstFreeUnit + 1, unit * UNIT_BYTES);
    slab.firstFreeUnit = unit;
    slab.usedCells--;
    this.#used -= SIZES[slab.sizeClass]!;

    // A slab that was full has room again.
    const partial = this.#partial[slab.sizeClass]!;
    if (slab.partialIndex < 0) {
      slab.partialIndex = partial.length;
      partial.push(slabNumber);
    }

    // The last partial slab of a class is kept even if it is empty. Otherwise creating and deleting
    // one node repeatedly would allocate and free a slab each time.
    if (slab.usedCells === 0 && partial.length > 1) this.#releaseSlab(slabNumber, slab);
  }

  /**
   * Whether `size` bytes belong in a cell of the same size as this one, so that the cell can be
   * rewritten in place.
   */
  fits(ref: number, size: number): boolean {
    const slabNumber = ref >>> UNIT_BITS;
    const slab = this.#slabs[slabNumber]!;
    if (slab.sizeClass === LARGE) {
      return size > MAX_SMALL_BYTES && roundLarge(size) === this.#bytes[slabNumber]!.length;
    }

    return (
      size <= MAX_SMALL_BYTES && CLASS_OF[(size + UNIT_BYTES - 1) >>> UNIT_SHIFT] === slab.sizeClass
    );
  }

  #allocateLarge(size: number): number {
    const length = roundLarge(size);
    const slabNumber = this.#registerSlab(Buffer.allocUnsafeSlow(length));
    const slab = this.#slabs[slabNumber]!;
    slab.sizeClass = LARGE;
    this.#reserved += length;
    this.#used += length;

    return (slabNumber << UNIT_BITS) >>> 0;
  }

  /** Adds an empty slab to a class that has no partial slab, and returns the slab's number. */
  #addSlab(sizeClass: number): number {
    const length = slabBytesFor(SIZES[sizeClass]!);
    const slabNumber = this.#registerSlab(Buffer.allocUnsafeSlow(length));
    const slab = this.#slabs[slabNumber]!;
    slab.sizeClass = sizeClass;
    slab.usedCells = 0;
    slab.firstFreeUnit = -1;
    slab.firstFreshUnit = 0;
    slab.partialIndex = 0;

    this.#partial[sizeClass]!.push(slabNumber);
    this.#reserved += length;
    return slabNumber;
  }

  /** Assigns a slab number to this memory. */
  #registerSlab(bytes: Buffer): number {
    const reused = this.#unused.pop();
    if (reused !== undefined) {
      this.#bytes[reused] = bytes;
      return reused;
    }

    // A leader refuses writes long before this. But a tree can also come from Apache ZooKeeper.
    // This is no OperatingError, because the snapshot that is being read is not damaged.
    if (this.#slabs.length === MAX_SLABS) throw new RangeError(TREE_TOO_LARGE);

    this.#slabs.push(new Slab());
    this.#bytes.push(bytes);
    return this.#slabs.length - 1;
  }

  /** Gives up the memory of a slab that has no cells in use. */
  #releaseSlab(slabNumber: number, slab: Slab): void {
    // Remove a slab of small cells from the partial list, by moving the last entry into its place.
    if (slab.sizeClass >= 0) {
      const partial = this.#partial[slab.sizeClass]!;
      const last = partial.pop()!;
      if (last !== slabNumber) {
        partial[slab.partialIndex] = last;
        this.#slabs[last]!.partialIndex = slab.partialIndex;
      }
    }

    this.#reserved -= this.#bytes[slabNumber]!.length;
    this.#bytes[slabNumber] = NO_BYTES;
    slab.sizeClass = UNUSED;
    this.#unused.push(slabNumber);
  }
}

/** The length of a slab with cells of this size. */
function slabBytesFor(size: number): number {
  return size % LARGE_ROUNDING_BYTES === 0 ? Math.ceil(SLAB_BYTES / size) * size : SLAB_BYTES;
}

function roundLarge(size: number): number {
  return Math.ceil(size / LARGE_ROUNDING_BYTES) * LARGE_ROUNDING_BYTES;
}

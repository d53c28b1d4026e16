/**
 * The data structure behind the tree of znodes. It knows paths, names and data, but nothing of txns
 * or of the meaning of a stat. DataTree reads it, and TreeEdits changes it.
 *
 * A node is a number, which selects a record of integers (znode-records.ts). The node's name and
 * data are in a "cell", a block of memory outside the JavaScript heap (arena.ts). Whole paths are
 * not stored: a path is built or compared by walking from the node up to the root.
 *
 *     hash index                record
 *     CRC-32 of the path -----> | stat, lengths, CRCs |        cell
 *                               | CELL ---------------|------> | name | data |
 *                               | PARENT, FIRST_CHILD |
 *                               | NEXT_SIBLING, ...   |------> other records
 *
 * Long data is kept in pieces of 8 KiB (data-pieces.ts), and the cell has only what is left over.
 *
 * Methods take paths as ranges of UTF-8 bytes, so that a read needs no string. `bytes[start, end)`
 * is a whole path. In `bytes[slash, end)`, a slash is followed by the name of one child.
 */

import { assert } from "../../../common/assert.ts";
import { type Slab, slabPool } from "../../../common/io/slab.ts";
import { Arena } from "./arena.ts";
import { copyWithCrc32, crc32, crc32Words } from "./crc32.ts";
import { DataPieces, type PartVisitor, PIECE_BYTES } from "./data-pieces.ts";
import { PathIndex } from "./path-index.ts";
import { LONG_PATH_BYTES, RecentPath } from "./recent-path.ts";
import { SharedData } from "./shared-data.ts";
import { TextMap } from "./text-map.ts";
import {
  ACL,
  CELL,
  CHILD_COUNT,
  CONTENT_CRC,
  DATA_LENGTH,
  FIRST_CHILD,
  MARKS,
  NAME_LENGTH,
  NEXT_IN_BUCKET,
  NEXT_SIBLING,
  NO_NODE,
  NODE_BYTES,
  PARENT,
  PATH_BYTES,
  PATH_CRC,
  PREVIOUS_SIBLING,
  ROOT,
  STAT_WORDS,
  type Znode,
  ZnodeRecords,
} from "./znode-records.ts";

const SLASH = 0x2f;

/** Up to this length, a loop is faster than a native call. */
const SHORT_BYTES = 64;

const SYSTEM_ROOT = Buffer.from("/zookeeper");
const SYSTEM_ROOT_CRC = crc32(SYSTEM_ROOT, 0, SYSTEM_ROOT.length, 0);

/**
 * An iteration over the tree that lasts several turns of the event loop, such as a snapshot. It is
 * notified before each change that concerns it.
 */
export interface TreeCursor {
  /** The node is about to be removed; its links are still intact. */
  removing(node: Znode): void;

  /** The node's ACL, whose key is `oldKey`, is about to be replaced. */
  replacingAcl(node: Znode, oldKey: number): void;

  /** These leaves are about to be removed by a txn that does not name them. */
  removingUnnamed?(isRemoved: (node: Znode) => boolean): void;

  /** The whole tree is about to be replaced. */
  abandon(): void;
}

/** Finds, adds and removes znodes. A new store has only the root. */
export class ZnodeStore extends ZnodeRecords {
  /** The memory for names and data. */
  arena = this.#newArena();
  #pieces = new DataPieces();
  readonly #sharedData = new SharedData();

  /** The running iterations. Each adds and removes itself. */
  readonly cursors: TreeCursor[] = [];

  childLists = new ChildLists();

  /**
   * Number of snapshots started so far. New nodes record it, so that running snapshots skip them.
   */
  snapshotsStarted = 0;

  /** A node has only 31 bits for that number, so it records the distance from this one. */
  #snapshotsBase = 0;

  readonly #digestEnabled: boolean;
  readonly #index: PathIndex = new PathIndex(this);

  /**
   * Nodes whose chain in the index was full, by parent and name. An attacker can easily create
   * thousands of paths with the same CRC-32, and searching them in a chain would block the server.
   */
  readonly #overflow = new TextMap<Znode>();

  readonly #recent = new RecentPath();
  #count = 0;
  #bytes = 0;

  /** Number of nodes that `append` has added and that are not in the index yet. */
  #appended = 0;

  /** @param digestEnabled whether CONTENT_CRC covers the data, which only the digest needs */
  constructor(digestEnabled: boolean) {
    super();
    this.#digestEnabled = digestEnabled;
    this.#addRoot();
  }

  /** Removes all nodes but the root, whose ACL becomes open. */
  reset(): void {
    for (const cursor of this.cursors.splice(0)) cursor.abandon();

    this.arena = this.#newArena();
    this.#pieces = new DataPieces();
    this.#sharedData.clear();
    this.#index.reset();
    this.#overflow.clear();
    this.#recent.clear();
    this.childLists = new ChildLists();
    this.releaseAll();
    this.#bytes = 0;
    this.#appended = 0;

    this.#addRoot();
  }

  /** Number of nodes, including the root. */
  get count(): number {
    return this.#count;
  }

  /** Total size of all paths and data, in bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The memory that the nodes take, in bytes. */
  get memoryBytes(): number {
    return this.arena.usedBytes + this.#pieces.arena.usedBytes + this.#count * NODE_BYTES;
  }

  /** The memory of all slabs and pages, including their unused ends, in bytes. */
  get reservedBytes(): number {
    return this.arena.reservedBytes + this.#pieces.arena.reservedBytes + this.pageBytes;
  }

  parent(node: Znode): Znode {
    return this.word(node, PARENT) as Znode;
  }

  firstChild(node: Znode): Znode {
    return this.word(node, FIRST_CHILD) as Znode;
  }

  nextSibling(node: Znode): Znode {
    return this.word(node, NEXT_SIBLING) as Znode;
  }

  /** The next node in depth-first order that is not below `node`; NO_NODE at the end. */
  nextAfterSubtree(node: Znode): Znode {
    let here = node;
    while (here !== NO_NODE) {
      const sibling = this.nextSibling(here);
      if (sibling !== NO_NODE) return sibling;
      here = this.parent(here);
    }
    return NO_NODE;
  }

  /** Whether the node is below /zookeeper and therefore not part of the digest. */
  isSystem(node: Znode): boolean {
    return (this.word(node, MARKS) & 1) !== 0;
  }

  /** Number of snapshots that had been started when the node was created. */
  snapshotsStartedBefore(node: Znode): number {
    return this.#snapshotsBase + (this.word(node, MARKS) >>> 1);
  }

  /** Counts a new snapshot, and returns its number. */
  startSnapshot(): number {
    this.snapshotsStarted++;
    if (this.snapshotsStarted - this.#snapshotsBase === 2 ** 31) this.#raiseSnapshotsBase(2 ** 30);
    return this.snapshotsStarted;
  }

  /** Nodes from before the new base count as created at it. No snapshot that old still runs. */
  #raiseSnapshotsBase(by: number): void {
    this.#snapshotsBase += by;

    for (let node = ROOT; node !== NO_NODE;) {
      const marks = this.word(node, MARKS);
      const distance = Math.max(0, (marks >>> 1) - by);
      this.setWord(node, MARKS, (distance << 1) | (marks & 1));

      const child = this.firstChild(node);
      node = child === NO_NODE ? this.nextAfterSubtree(node) : child;
    }
  }

  /** Length of the path in bytes; 0 for the root. */
  pathBytes(node: Znode): number {
    return this.word(node, PATH_BYTES);
  }

  pathCrc(node: Znode): number {
    return this.word(node, PATH_CRC);
  }

  /** Writes the path so that it ends at `end`, and returns its start. The root's path is empty. */
  writePathBefore(node: Znode, target: Buffer, end: number): number {
    let at = end;
    for (let here = node; here !== ROOT; here = this.parent(here)) {
      const length = this.word(here, NAME_LENGTH);
      at -= length;

      const ref = this.word(here, CELL);
      const from = this.arena.offset(ref);
      const cell = this.arena.slab(ref);
      if (length > SHORT_BYTES) {
        cell.copy(target, at, from, from + length);
      } else {
        for (let i = 0; i < length; i++) target[at + i] = cell[from + i]!;
      }

      target[--at] = SLASH;
    }
    return at;
  }

  /**
   * Whether the node's path starts with `prefix`. The path is not built, since most do not match.
   */
  pathStartsWith(node: Znode, prefix: Uint8Array): boolean {
    let at = this.pathBytes(node);
    if (at < prefix.length) return false;

    // Walk towards the root. `at` is the offset in the path at which the name of `here` starts.
    for (let here = node; here !== ROOT; here = this.parent(here)) {
      const length = this.nameLength(here);
      at -= length;

      // This name and the slash before it lie beyond the prefix.
      if (at > prefix.length) {
        at--;
        continue;
      }

      const bytes = this.cellBytes(here);
      const from = this.cellOffset(here) - at;
      const end = Math.min(at + length, prefix.length);
      for (let i = at; i < end; i++) if (bytes[from + i] !== prefix[i]) return false;

      at--;
      if (prefix[at] !== SLASH) return false;
    }
    return true;
  }

  /** The last component of the path; "" for the root. */
  name(node: Znode): string {
    const ref = this.word(node, CELL);
    const from = this.arena.offset(ref);
    return this.arena.slab(ref).toString("utf8", from, from + this.word(node, NAME_LENGTH));
  }

  nameLength(node: Znode): number {
    return this.word(node, NAME_LENGTH);
  }

  /** Buffer that holds the node's name followed by short data, from `cellOffset` on. */
  cellBytes(node: Znode): Buffer {
    return this.arena.slab(this.word(node, CELL));
  }

  cellOffset(node: Znode): number {
    return this.arena.offset(this.word(node, CELL));
  }

  /** Offset of the node's data in `cellBytes`. */
  dataOffset(node: Znode): number {
    return this.cellOffset(node) + this.word(node, NAME_LENGTH);
  }

  /** Visits the node's data, in order and in one or more parts. */
  forEachPart(node: Znode, visit: PartVisitor): void {
    const length = Math.max(0, this.word(node, DATA_LENGTH));
    if (length >= PIECE_BYTES) this.#pieces.forEach(node, visit);

    const from = this.dataOffset(node);
    const rest = length % PIECE_BYTES;
    if (rest > 0) visit(this.cellBytes(node), from, from + rest, length - rest);
  }

  /** Copies the node's data into `target`, from `at` on. */
  copyData(node: Znode, target: Buffer, at: number): void {
    this.forEachPart(node, (bytes, from, to, offset) => bytes.copy(target, at + offset, from, to));
  }

  /** A copy of the node's data; null if the data is null. */
  data(node: Znode): Buffer | null {
    const length = this.word(node, DATA_LENGTH);
    if (length < 0) return null;

    const data = Buffer.allocUnsafe(length);
    this.copyData(node, data, 0);
    return data;
  }

  /** A slab that begins with a copy of the node's data, and is held for the caller. */
  sharedData(node: Znode): Slab {
    const known = this.#sharedData.find(node);
    if (known !== undefined) return known.hold();

    const slab = slabPool.take(this.word(node, DATA_LENGTH));
    this.copyData(node, slab.memory, 0);
    this.#sharedData.add(node, slab);
    return slab;
  }

  /** Fills the node's memory, which must have the right size already. */
  #storeData(node: Znode, data: Uint8Array): void {
    if (data.length < PIECE_BYTES) {
      this.cellBytes(node).set(data, this.dataOffset(node));
    } else {
      this.#storeParts(node, data);
    }
  }

  #storeParts(node: Znode, data: Uint8Array): void {
    this.forEachPart(node, (bytes, from, to, offset) =>
      bytes.set(data.subarray(offset, offset + to - from), from),
    );
  }

  /** First node of the index chain for this CRC; the chain also holds nodes with other CRCs. */
  firstInChain(crc: number): Znode {
    return this.#index.first(crc);
  }

  /**
   * The node with the path `bytes[start, end)`; NO_NODE if there is none. Both "" and "/" are the
   * root. Paths are compared byte by byte.
   */
  find(bytes: Uint8Array, start: number, end: number): Znode {
    const length = end - start;
    if (length === 0 || (length === 1 && bytes[start] === SLASH)) return ROOT;

    if (length >= LONG_PATH_BYTES.value) return this.#findLong(bytes, start, end);
    return this.#findUncached(bytes, start, end);
  }

  #findLong(bytes: Uint8Array, start: number, end: number): Znode {
    const recent = this.#recent.find(bytes, start, end);
    if (recent !== NO_NODE) return recent;

    const node = this.#findUncached(bytes, start, end);
    if (node !== NO_NODE) this.#recent.remember(node, bytes, start, end);
    return node;
  }

  #findUncached(bytes: Uint8Array, start: number, end: number): Znode {
    const length = end - start;
    const crc = crc32(bytes, start, end, 0);

    let node = this.#index.first(crc);
    while (node !== NO_NODE) {
      const page = this.page(node);
      const at = this.at(node);
      if (
        page[at + PATH_CRC] === crc &&
        page[at + PATH_BYTES] === length &&
        this.#hasPath(node, bytes, end)
      ) {
        return node;
      }
      node = page[at + NEXT_IN_BUCKET]! as Znode;
    }

    // The node may be in the overflow map, where it can only be found from its parent.
    return this.#overflow.size === 0 ? NO_NODE : this.#findByLevels(bytes, start, end);
  }

  /** Descends from the root, one component of the path at a time. */
  #findByLevels(bytes: Uint8Array, start: number, end: number): Znode {
    let node = bytes[start] === SLASH ? ROOT : NO_NODE;
    let slash = start;
    while (slash < end && node !== NO_NODE) {
      let nameEnd = slash + 1;
      while (nameEnd < end && bytes[nameEnd] !== SLASH) nameEnd++;

      node = this.findChild(node, bytes, slash, nameEnd);
      slash = nameEnd;
    }
    return node;
  }

  #overflowKey(node: Znode): string {
    return childKey(
      this.parent(node),
      this.cellBytes(node),
      this.cellOffset(node),
      this.dataOffset(node),
    );
  }

  /** The child whose name is `bytes[slash + 1, end)`; NO_NODE if there is none. */
  findChild(parent: Znode, bytes: Uint8Array, slash: number, end: number): Znode {
    const crc = crc32(bytes, slash, end, this.word(parent, PATH_CRC));
    return this.#childWith(crc, parent, bytes, slash, end);
  }

  /** Like `findChild`, given the CRC-32 of the child's path. It does not read `bytes[slash]`. */
  #childWith(crc: number, parent: Znode, bytes: Uint8Array, slash: number, end: number): Znode {
    const length = end - slash - 1;

    let node = this.#index.first(crc);
    while (node !== NO_NODE) {
      const page = this.page(node);
      const at = this.at(node);
      if (
        page[at + PATH_CRC] === crc &&
        page[at + PARENT] === parent &&
        page[at + NAME_LENGTH] === length &&
        this.#hasName(page[at + CELL]!, length, bytes, slash + 1)
      ) {
        return node;
      }
      node = page[at + NEXT_IN_BUCKET]! as Znode;
    }

    if (this.#overflow.size === 0) return NO_NODE;
    return this.#overflow.get(childKey(parent, bytes, slash + 1, end)) ?? NO_NODE;
  }

  /**
   * Adds a child named `bytes[slash + 1, end)`, which must not exist yet, with a stat of zeros. It
   * is inserted before its siblings, so that a running snapshot does not meet new nodes among those
   * still to be visited.
   *
   * @param contentCrc CRC-32 of path and data if the caller knows it; otherwise 0
   */
  insert(
    parent: Znode,
    bytes: Uint8Array,
    slash: number,
    end: number,
    data: Uint8Array | null,
    contentCrc = 0,
  ): Znode {
    const pathCrc = crc32(bytes, slash, end, this.word(parent, PATH_CRC));
    const dataLength = data === null ? -1 : data.length;
    const node = this.#addNode(parent, bytes, slash, end, pathCrc, dataLength);
    this.#addToIndex(node);

    const crc = contentCrc === 0 ? this.#contentCrc(pathCrc, data) : contentCrc;
    if (data !== null) this.#storeData(node, data);
    this.setWord(node, CONTENT_CRC, crc);
    return node;
  }

  /**
   * Adds a node while a snapshot is loaded. Like `insert`, with the data at `source[from, to)`
   * (`to` is -1 for null), but the node cannot be found until `indexAppended` is called.
   *
   * It may be used only after `reset` and before any `remove`, because `indexAppended` relies on
   * consecutive node numbers.
   */
  append(
    parent: Znode,
    bytes: Uint8Array,
    slash: number,
    end: number,
    source: DataView,
    from: number,
    to: number,
  ): Znode {
    const pathCrc = crc32(bytes, slash, end, this.word(parent, PATH_CRC));
    this.#appended++;
    const node = this.#addNode(parent, bytes, slash, end, pathCrc, to < 0 ? -1 : to - from);

    this.setWord(node, CONTENT_CRC, pathCrc);
    if (to <= from) return node;

    if (this.#digestEnabled && to - from < PIECE_BYTES) {
      const cell = this.cellBytes(node);
      const at = this.dataOffset(node);
      this.setWord(node, CONTENT_CRC, copyWithCrc32(source, from, to, cell, at, pathCrc));
    } else {
      const data = new Uint8Array(source.buffer, source.byteOffset + from, to - from);
      this.#storeData(node, data);
      this.setWord(node, CONTENT_CRC, this.#contentCrc(pathCrc, data));
    }
    return node;
  }

  /**
   * Enters the appended nodes into the index. That is faster for all at once, since their number is
   * known and the processor can wait for several cache misses at a time.
   *
   * @returns a node whose path occurs twice, which leaves the store unusable; otherwise NO_NODE
   */
  indexAppended(): Znode {
    this.#index.reserve(this.#count);

    for (; this.#appended > 0; this.#appended--) {
      const node = (ROOT + this.#count - this.#appended) as Znode;

      // A cell has no slash before the name, but the search does not read that byte.
      const slash = this.cellOffset(node) - 1;
      const end = this.dataOffset(node);
      const cell = this.cellBytes(node);
      const duplicate = this.#childWith(this.pathCrc(node), this.parent(node), cell, slash, end);
      if (duplicate !== NO_NODE) return node;

      this.#addToIndex(node);
    }

    return NO_NODE;
  }

  /**
   * Searches `node` and its ancestors for the path `bytes[start, end)`, and returns NO_NODE if none
   * of them has it. This search does not need the index.
   */
  findInAncestors(node: Znode, bytes: Uint8Array, start: number, end: number): Znode {
    let here = node;
    while (this.pathBytes(here) > end - start) here = this.parent(here);
    return this.pathBytes(here) === end - start && this.#hasPath(here, bytes, end) ? here : NO_NODE;
  }

  #addToIndex(node: Znode): void {
    if (!this.#index.add(node)) this.#overflow.set(this.#overflowKey(node), node);
  }

  /** Adds a child without its data, and reserves room for the data after the name. */
  #addNode(
    parent: Znode,
    bytes: Uint8Array,
    slash: number,
    end: number,
    pathCrc: number,
    dataLength: number,
  ): Znode {
    const node = this.take();
    const length = end - slash - 1;
    const page = this.page(node);
    const at = this.at(node);

    // The name goes into a new cell.
    const dataBytes = Math.max(dataLength, 0);
    const ref = this.arena.allocate(length + (dataBytes % PIECE_BYTES), node);
    const cell = this.arena.slab(ref);
    const from = this.arena.offset(ref);
    for (let i = 0; i < length; i++) cell[from + i] = bytes[slash + 1 + i]!;
    if (dataBytes >= PIECE_BYTES) this.#pieces.resize(node, dataBytes);

    page[at + NAME_LENGTH] = length;
    page[at + DATA_LENGTH] = dataLength;
    page[at + CELL] = ref;
    page[at + PATH_BYTES] = this.word(parent, PATH_BYTES) + length + 1;
    page[at + PATH_CRC] = pathCrc;

    const isSystem = this.isSystem(parent) || this.#isSystemRoot(parent);
    page[at + MARKS] = ((this.snapshotsStarted - this.#snapshotsBase) << 1) | (isSystem ? 1 : 0);

    this.#link(parent, node);
    this.#count++;
    this.#bytes += page[at + PATH_BYTES]! + dataBytes;
    return node;
  }

  /** Removes a node, which must have no children. */
  remove(node: Znode): void {
    assert(
      node !== ROOT && this.firstChild(node) === NO_NODE,
      "A znode that is removed has no children.",
    );
    for (const cursor of this.cursors) cursor.removing(node);

    const wasInOverflow = this.#overflow.size > 0 && this.#overflow.delete(this.#overflowKey(node));
    if (!wasInOverflow) this.#index.remove(node);
    this.#recent.forget(node);
    this.#sharedData.forget(node);
    this.#unlink(node);

    this.arena.free(this.word(node, CELL), node);
    if (this.word(node, DATA_LENGTH) >= PIECE_BYTES) this.#pieces.resize(node, 0);
    const page = this.page(node);
    const at = this.at(node);
    this.#bytes -= page[at + PATH_BYTES]! + Math.max(0, page[at + DATA_LENGTH]!);
    this.release(node);
    this.#count--;
  }

  /**
   * Replaces the node's data with a copy of `data`. The stat is left to the caller.
   *
   * @param contentCrc CRC-32 of path and data if the caller knows it; otherwise 0
   */
  setData(node: Znode, data: Uint8Array | null, contentCrc = 0): void {
    this.#sharedData.forget(node);

    const page = this.page(node);
    const at = this.at(node);
    const nameLength = page[at + NAME_LENGTH]!;
    const oldBytes = Math.max(0, page[at + DATA_LENGTH]!);
    const newBytes = data === null ? 0 : data.length;
    if (Math.max(oldBytes, newBytes) >= PIECE_BYTES) this.#pieces.resize(node, newBytes);

    // If the new size needs another size of cell, the name moves to a new cell.
    const size = nameLength + (newBytes % PIECE_BYTES);
    const ref = page[at + CELL]!;
    if (!this.arena.fits(ref, size)) {
      const old = this.arena.slab(ref);
      const oldFrom = this.arena.offset(ref);
      const moved = this.arena.allocate(size, node);
      old.copy(this.arena.slab(moved), this.arena.offset(moved), oldFrom, oldFrom + nameLength);
      this.arena.free(ref, node);
      page[at + CELL] = moved;
    }

    const pathCrc = page[at + PATH_CRC]!;
    this.#bytes += newBytes - oldBytes;
    page[at + DATA_LENGTH] = data === null ? -1 : newBytes;
    if (data !== null) this.#storeData(node, data);
    page[at + CONTENT_CRC] = contentCrc === 0 ? this.#contentCrc(pathCrc, data) : contentCrc;
  }

  /** Computes the CRC-32 of the node's current path, data and stat. */
  digestOf(node: Znode): number {
    const page = this.page(node);
    const at = this.at(node);
    return crc32Words(page, at, STAT_WORDS, page[at + CONTENT_CRC]!);
  }

  #newArena(): Arena {
    return new Arena((node, ref) => this.setWord(node as Znode, CELL, ref));
  }

  #addRoot(): void {
    const root = this.take();
    assert(root === ROOT, "The root is the first znode that is stored.");
    this.setWord(root, CELL, this.arena.allocate(0, root));
    this.setWord(root, ACL, -1); // The key of the open ACL.
    this.#count = 1;
  }

  #contentCrc(pathCrc: number, data: Uint8Array | null): number {
    return data === null || !this.#digestEnabled ? pathCrc : crc32(data, 0, data.length, pathCrc);
  }

  #isSystemRoot(node: Znode): boolean {
    return (
      this.word(node, PATH_CRC) === SYSTEM_ROOT_CRC &&
      this.#hasPath(node, SYSTEM_ROOT, SYSTEM_ROOT.length)
    );
  }

  /**
   * Whether the node's path equals the bytes before `end`. They are compared from last to first.
   */
  #hasPath(node: Znode, bytes: Uint8Array, end: number): boolean {
    let at = end;
    for (let here = node; here !== ROOT;) {
      const page = this.page(here);
      const record = this.at(here);

      const length = page[record + NAME_LENGTH]!;
      at -= length;
      if (!this.#hasName(page[record + CELL]!, length, bytes, at)) return false;

      at--;
      if (bytes[at] !== SLASH) return false;
      here = page[record + PARENT]! as Znode;
    }
    return true;
  }

  /** Whether the cell `ref` begins with the `length` bytes at `start`. */
  #hasName(ref: number, length: number, bytes: Uint8Array, start: number): boolean {
    const cell = this.arena.slab(ref);
    const from = this.arena.offset(ref);
    for (let i = 0; i < length; i++) {
      if (cell[from + i] !== bytes[start + i]) return false;
    }
    return true;
  }

  /** Makes `node` the first child of `parent`. */
  #link(parent: Znode, node: Znode): void {
    this.childLists.changed(parent, this.nameLength(node), 1);

    const next = this.word(parent, FIRST_CHILD) as Znode;
    this.setWord(node, PARENT, parent);
    this.setWord(node, NEXT_SIBLING, next);
    if (next !== NO_NODE) this.setWord(next, PREVIOUS_SIBLING, node);
    this.setWord(parent, FIRST_CHILD, node);
    this.setWord(parent, CHILD_COUNT, this.word(parent, CHILD_COUNT) + 1);
    this.countDescendant(parent, 1);
  }

  /** Takes `node` out of its parent's list of children. */
  #unlink(node: Znode): void {
    const parent = this.parent(node);
    this.childLists.changed(parent, this.nameLength(node), -1);

    const next = this.nextSibling(node);
    const previous = this.word(node, PREVIOUS_SIBLING) as Znode;
    if (previous === NO_NODE) {
      this.setWord(parent, FIRST_CHILD, next);
    } else {
      this.setWord(previous, NEXT_SIBLING, next);
    }
    if (next !== NO_NODE) this.setWord(next, PREVIOUS_SIBLING, previous);
    this.setWord(parent, CHILD_COUNT, this.word(parent, CHILD_COUNT) - 1);
    this.countDescendant(parent, -1);
  }
}

/** A key for the overflow map. Latin-1 maps each byte to one character, even in invalid UTF-8. */
function childKey(parent: Znode, bytes: Uint8Array, start: number, end: number): string {
  const name = Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start).toString("latin1");
  return `${parent}/${name}`;
}

/** Estimated size of a short name with its length field. */
const CHILD_BYTES = 24;

/** Longer names are rare, and are counted with their true length. */
const SHORT_NAME_BYTES = 64;

/**
 * Tracks the size of getChildren replies without building them, and whether a cached one is valid.
 */
class ChildLists {
  /** The node whose list of children DataTree has cached; NO_NODE once these children change. */
  listed: Znode = NO_NODE;

  /** Total length of the long names among a node's children, if there are any. */
  readonly #longNames = new Map<Znode, number>();

  /**
   * Estimated size of the encoded list of a node with `count` children. The true size is less than
   * three times this.
   */
  bytes(parent: Znode, count: number): number {
    return count * CHILD_BYTES + (this.#longNames.get(parent) ?? 0);
  }

  /** A child was added (1) or removed (-1). */
  changed(parent: Znode, nameBytes: number, change: 1 | -1): void {
    if (parent === this.listed) this.listed = NO_NODE;
    if (nameBytes <= SHORT_NAME_BYTES) return;

    const bytes = (this.#longNames.get(parent) ?? 0) + change * nameBytes;
    if (bytes === 0) {
      this.#longNames.delete(parent);
    } else {
      this.#longNames.set(parent, bytes);
    }
  }
}

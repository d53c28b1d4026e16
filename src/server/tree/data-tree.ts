/**
 * Read access to the replicated znodes, for requests, recovery and the backup tools. Only
 * Database.apply changes the znodes.
 *
 * A `Znode` is not an object but the number of a record of integers in the ZnodeStore, so its
 * properties are read with methods: `tree.version(tree.get("/a"))`. The `write…` methods copy from
 * the store straight into a reply in ZooKeeper's wire format (Jute), without creating objects.
 */

import type { Acl, Zxid } from "../../../spec/vocabulary.ts";
import type { Slab } from "../../common/io/slab.ts";
import { reportProgress } from "../../common/progress.ts";
import { JuteWriter } from "../../common/protocol/jute/jute-writer.ts";
import { threshold } from "../../common/threshold.ts";
import type { AclCache } from "./acl/acl-cache.ts";
import { type EphemeralKind, joinHalves, kindOfOwner } from "./ephemeral-owner.ts";
import { CacheWarmer } from "./store/cache-warmer.ts";
import { PIECE_BYTES } from "./store/data-pieces.ts";
import { PathBytes } from "./store/path-bytes.ts";
import {
  ACL,
  AVERSION,
  CELL,
  CHILD_COUNT,
  CONTENT_CRC,
  CTIME,
  CVERSION,
  CZXID,
  DATA_LENGTH,
  DIGEST,
  MTIME,
  MZXID,
  NAME_LENGTH,
  NEXT_SIBLING,
  NO_NODE,
  OWNER,
  PATH_CRC,
  PZXID,
  ROOT,
  VERSION,
  type Znode,
} from "./store/znode-records.ts";
import type { ZnodeStore } from "./store/znode-store.ts";

/**
 * The stat as it is stored and written to snapshots (StatPersisted). Its `cversion` counts only
 * creates; clients see 2 * cversion - numChildren, which counts deletes too. Times are in ms since
 * 1970.
 */
export interface StoredStat {
  readonly czxid: number;
  readonly mzxid: number;
  readonly pzxid: number;
  readonly ctime: number;
  readonly mtime: number;
  readonly version: number;
  readonly cversion: number;
  readonly aversion: number;
  /** 0, a session id, or an encoded container or TTL owner; 64 bits, signed. */
  readonly ephemeralOwner: bigint;
}

/** Number of 32-bit words in the Stat sent to clients: 68 bytes. */
export const CLIENT_STAT_WORDS = 17;

/** A copy of a node's stat, sizes and checksums, which `fillRecord` writes. */
export interface NodeNumbers extends Mutable<StoredStat> {
  childCount: number;
  dataLength: number;
  /** CRC-32 of the path. */
  pathCrc: number;
  /** CRC-32 of path and data. */
  contentCrc: number;
  /** CRC-32 of path, data and stat: the node's share of the tree's digest. */
  digestCrc: number;
}

type Mutable<T> = { -readonly [Key in keyof T]: T[Key] };

const TWO_32 = 2 ** 32;

/** A longer list of children, or longer data, needs more memory than a writer starts with. */
const LONG_ANSWER_BYTES = threshold("long list", 96 * 1024, 10);

/** A read-only view of the znodes. */
export class DataTree {
  /** Prefetches nodes for callers that know several upcoming reads. */
  readonly warmer: CacheWarmer;

  readonly #store: ZnodeStore;
  readonly #acls: AclCache;
  readonly #extendedTypes: boolean;

  // Scratch space, reused by every call.
  readonly #path = new PathBytes();
  readonly #stat = new Int32Array(CLIENT_STAT_WORDS);

  /**
   * The cached result of `childList`. It is usually garbage-collected some time after it was sent.
   */
  #list: WeakRef<Buffer> | null = null;

  /** @param extendedTypes whether an owner whose top byte is 0xff is a TTL, and not a session */
  constructor(store: ZnodeStore, acls: AclCache, extendedTypes: boolean) {
    this.warmer = new CacheWarmer(store);
    this.#store = store;
    this.#acls = acls;
    this.#extendedTypes = extendedTypes;
  }

  get root(): Znode {
    return ROOT;
  }

  /** The node with this path; undefined if there is none. */
  get(path: string): Znode | undefined {
    this.#path.set(path);
    return orUndefined(this.#store.find(this.#path.bytes, 0, this.#path.length));
  }

  /**
   * Looks up a path in the bytes of a request without creating a string. "" and "/" are the root.
   */
  getByBytes(bytes: Buffer, start: number, end: number): Znode | undefined {
    return orUndefined(this.#store.find(bytes, start, end));
  }

  /** Builds the node's path. The time this takes grows with the node's depth. */
  path(node: Znode): string {
    if (node === ROOT) return "/";

    const length = this.#store.pathBytes(node);
    const bytes = this.#path.reserve(length);
    this.#store.writePathBefore(node, bytes, length);
    return bytes.toString("utf8", 0, length);
  }

  /** Writes the path of a node that is not the root, without creating a string. */
  writePath(writer: JuteWriter, node: Znode): void {
    const length = this.#store.pathBytes(node);
    const bytes = this.#path.reserve(length);
    this.#store.writePathBefore(node, bytes, length);
    writer.bufferRange(bytes, 0, length);
  }

  /** Writes the last component of the path, without creating a string. */
  writeName(writer: JuteWriter, node: Znode): void {
    const { arena } = this.#store;
    const cell = this.#store.word(node, CELL);
    const from = arena.offset(cell);
    writer.bufferRange(arena.slab(cell), from, from + this.#store.word(node, NAME_LENGTH));
  }

  /** Length of the path in bytes; 0 for the root. */
  pathBytes(node: Znode): number {
    return this.#store.pathBytes(node);
  }

  /** The last component of the path; "" for the root. */
  name(node: Znode): string {
    return this.#store.name(node);
  }

  parent(node: Znode): Znode | undefined {
    return orUndefined(this.#store.parent(node));
  }

  /** A copy of the node's data. */
  data(node: Znode): Buffer | null {
    return this.#store.data(node);
  }

  /** Length of the data in bytes; 0 if the data is null. */
  dataLength(node: Znode): number {
    return Math.max(0, this.#store.word(node, DATA_LENGTH));
  }

  /**
   * The key under which the AclCache has the node's ACL; -1 for the open ACL (world:anyone ALL).
   */
  aclKey(node: Znode): number {
    return this.#store.word(node, ACL);
  }

  acl(node: Znode): readonly Acl[] {
    return this.#acls.list(this.aclKey(node));
  }

  /** Approximate size of the encoded ACL, in bytes. */
  aclBytes(node: Znode): number {
    return this.#acls.bytes(this.aclKey(node));
  }

  version(node: Znode): number {
    return this.#store.word(node, VERSION);
  }

  /** The stored cversion, which counts only the creation of children. */
  cversion(node: Znode): number {
    return this.#store.word(node, CVERSION);
  }

  aversion(node: Znode): number {
    return this.#store.word(node, AVERSION);
  }

  czxid(node: Znode): number {
    return this.#store.long(node, CZXID);
  }

  mzxid(node: Znode): number {
    return this.#store.long(node, MZXID);
  }

  pzxid(node: Znode): number {
    return this.#store.long(node, PZXID);
  }

  ctime(node: Znode): number {
    return this.#store.long(node, CTIME);
  }

  mtime(node: Znode): number {
    return this.#store.long(node, MTIME);
  }

  numChildren(node: Znode): number {
    return this.#store.word(node, CHILD_COUNT);
  }

  ephemeralKind(node: Znode): EphemeralKind {
    const store = this.#store;
    return kindOfOwner(store.word(node, OWNER), store.word(node, OWNER + 1), this.#extendedTypes);
  }

  /**
   * The stored owner. Unlike the owner that clients see, it is also set for containers and TTL
   * nodes.
   */
  ephemeralOwner(node: Znode): bigint {
    return joinHalves(this.#store.word(node, OWNER), this.#store.word(node, OWNER + 1));
  }

  /** Copies the node's stat, sizes and checksums into an existing object. */
  fillRecord(node: Znode, into: NodeNumbers): void {
    const page = this.#store.page(node);
    const at = this.#store.at(node);

    into.czxid = page[at + CZXID]! * TWO_32 + (page[at + CZXID + 1]! >>> 0);
    into.mzxid = page[at + MZXID]! * TWO_32 + (page[at + MZXID + 1]! >>> 0);
    into.pzxid = page[at + PZXID]! * TWO_32 + (page[at + PZXID + 1]! >>> 0);
    into.ctime = page[at + CTIME]! * TWO_32 + (page[at + CTIME + 1]! >>> 0);
    into.mtime = page[at + MTIME]! * TWO_32 + (page[at + MTIME + 1]! >>> 0);
    into.version = page[at + VERSION]!;
    into.cversion = page[at + CVERSION]!;
    into.aversion = page[at + AVERSION]!;

    const ownerHigh = page[at + OWNER]!;
    const ownerLow = page[at + OWNER + 1]!;
    into.ephemeralOwner = (ownerHigh | ownerLow) === 0 ? 0n : joinHalves(ownerHigh, ownerLow);

    into.childCount = page[at + CHILD_COUNT]!;
    into.dataLength = Math.max(0, page[at + DATA_LENGTH]!);
    into.pathCrc = page[at + PATH_CRC]!;
    into.contentCrc = page[at + CONTENT_CRC]!;
    into.digestCrc = page[at + DIGEST]!;
  }

  /** The stored stat, as a new object. */
  stat(node: Znode): StoredStat {
    return {
      czxid: this.czxid(node),
      mzxid: this.mzxid(node),
      pzxid: this.pzxid(node),
      ctime: this.ctime(node),
      mtime: this.mtime(node),
      version: this.version(node),
      cversion: this.cversion(node),
      aversion: this.aversion(node),
      ephemeralOwner: this.ephemeralOwner(node),
    };
  }

  /** CRC-32 of path and data: the part of the node's digest that does not depend on the stat. */
  contentCrc(node: Znode): number {
    return this.#store.word(node, CONTENT_CRC);
  }

  /** CRC-32 of the node as included in the tree's digest; 0 for nodes below /zookeeper. */
  digestOf(node: Znode): number {
    return this.#store.word(node, DIGEST);
  }

  /** Calls `visit` for each child, in no particular order. `visit` must not change the tree. */
  forEachChild(node: Znode, visit: (child: Znode) => void): void {
    const store = this.#store;
    for (let child = store.firstChild(node); child !== NO_NODE; child = store.nextSibling(child)) {
      reportProgress();
      visit(child);
    }
  }

  childNames(node: Znode): string[] {
    const names: string[] = [];
    this.forEachChild(node, (child) => names.push(this.#store.name(child)));
    return names;
  }

  /** Number of nodes below this one. */
  descendantCount(node: Znode): number {
    return this.#store.descendantCount(node);
  }

  /** Writes the Stat that clients see, 68 bytes. */
  writeStat(writer: JuteWriter, node: Znode): void {
    this.fillStat(node, this.#stat);
    writer.ints(this.#stat);
  }

  /**
   * Stores the Stat that clients see in CLIENT_STAT_WORDS words, in the order of the wire format.
   * Containers and TTL nodes show no owner.
   */
  fillStat(node: Znode, words: Int32Array): void {
    const page = this.#store.page(node);
    const at = this.#store.at(node);
    const children = page[at + CHILD_COUNT]!;
    const ownerHigh = page[at + OWNER]!;
    const ownerLow = page[at + OWNER + 1]!;

    const hasOwner = (ownerHigh | ownerLow) !== 0;
    const isSession =
      hasOwner && kindOfOwner(ownerHigh, ownerLow, this.#extendedTypes) === "ephemeral";
    const length = page[at + DATA_LENGTH]!;

    words[0] = page[at + CZXID]!;
    words[1] = page[at + CZXID + 1]!;
    words[2] = page[at + MZXID]!;
    words[3] = page[at + MZXID + 1]!;
    words[4] = page[at + CTIME]!;
    words[5] = page[at + CTIME + 1]!;
    words[6] = page[at + MTIME]!;
    words[7] = page[at + MTIME + 1]!;
    words[8] = page[at + VERSION]!;
    // Each child that is gone was created and deleted, and clients see both changes counted.
    words[9] = page[at + CVERSION]! * 2 - children;
    words[10] = page[at + AVERSION]!;
    words[11] = isSession ? ownerHigh : 0;
    words[12] = isSession ? ownerLow : 0;
    words[13] = Math.max(0, length);
    words[14] = children;
    words[15] = page[at + PZXID]!;
    words[16] = page[at + PZXID + 1]!;
  }

  /** Writes the node's data with its length in front; the length is -1 for null. */
  writeData(writer: JuteWriter, node: Znode): void {
    const length = this.#store.word(node, DATA_LENGTH);
    writer.int(length);

    if (length >= PIECE_BYTES) {
      this.#writeParts(writer, node);
    } else if (length > 0) {
      const from = this.#store.dataOffset(node);
      writer.rawRange(this.#store.cellBytes(node), from, from + length);
    }
  }

  #writeParts(writer: JuteWriter, node: Znode): void {
    this.#store.forEachPart(node, (bytes, from, to) => writer.rawRange(bytes, from, to));
  }

  /** Whether the node's data is so long that clients should share it: see `sharedData`. */
  hasLongData(node: Znode): boolean {
    return this.#store.word(node, DATA_LENGTH) > LONG_ANSWER_BYTES.value;
  }

  /**
   * A slab that begins with a copy of the node's data. The caller must release it, and must not
   * change it, because clients that read the same data get the same slab.
   */
  sharedData(node: Znode): Slab {
    return this.#store.sharedData(node);
  }

  /** Estimated size of the encoded list of children, in bytes. */
  childListBytes(node: Znode): number {
    return this.#store.childLists.bytes(node, this.numChildren(node));
  }

  /** Whether the list of children is so long that clients should share it: see `childList`. */
  hasLongChildList(node: Znode): boolean {
    return this.childListBytes(node) > LONG_ANSWER_BYTES.value;
  }

  /**
   * The encoded vector of the children's names. The caller must not change it, because clients that
   * list the same children get the same memory.
   */
  childList(node: Znode): Buffer {
    const cached = this.#store.childLists.listed === node ? this.#list?.deref() : undefined;
    if (cached !== undefined) return cached;

    const writer = new JuteWriter(this.childListBytes(node));
    this.writeChildren(writer, node);
    const list = writer.take();

    this.#store.childLists.listed = node;
    this.#list = new WeakRef(list);
    return list;
  }

  /** Writes the vector of the children's names, in no particular order. */
  writeChildren(writer: JuteWriter, node: Znode): void {
    const store = this.#store;
    const count = store.word(node, CHILD_COUNT);
    writer.vectorCount(count);

    const { arena } = store;
    for (let child = store.firstChild(node); child !== NO_NODE;) {
      reportProgress();
      const page = store.page(child);
      const at = store.at(child);
      const length = page[at + NAME_LENGTH]!;
      const cell = page[at + CELL]!;
      const from = arena.offset(cell);
      writer.bufferRange(arena.slab(cell), from, from + length);
      child = page[at + NEXT_SIBLING] as Znode;
    }
  }
}

function orUndefined(node: Znode): Znode | undefined {
  return node === NO_NODE ? undefined : node;
}

// The functions below visit all nodes at once, which takes too long for a server that has clients.

/**
 * The node and everything below it, parents before their children. The tree must not change in the
 * meantime.
 */
export function* nodesBelow(tree: DataTree, top: Znode): Generator<Znode> {
  const stack = [top];
  for (let node = stack.pop(); node !== undefined; node = stack.pop()) {
    yield node;
    tree.forEachChild(node, (child) => stack.push(child));
  }
}

/**
 * The highest zxid in the stat of any node. Snapshots from before ZooKeeper 3.6, and those received
 * from a leader, contain no other zxid.
 */
export function newestChange(tree: DataTree): Zxid {
  let newest = 0;
  for (const node of nodesBelow(tree, tree.root)) {
    newest = Math.max(newest, tree.mzxid(node), tree.pzxid(node));
  }
  return newest as Zxid;
}

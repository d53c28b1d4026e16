/**
 * Writes the body of a snapshot, for a file or for a learner that is too far behind (Apache's
 * SerializeUtils.serializeSnapshot). The body consists of these entries, all big-endian:
 *
 *     int count, then for each session:  long id, int timeout
 *     int count, then for each ACL:      long key, int count, count * (int perms, scheme, id)
 *     for each node, parents first:      path, data, long key of its ACL, stat (60 bytes)
 *     end marker:                        the path "/" (the root's own path is written as "")
 *
 * The nodes are written in slices, and txns are applied between the slices. So the snapshot is
 * fuzzy: each node has the state that it had when it was written. Replaying the txns after the
 * snapshot's `zxid` makes it consistent.
 */
import type { Acl, Zxid } from "../../../spec/vocabulary.ts";
import { assert } from "../../common/assert.ts";
import { type Slab, slabPool } from "../../common/io/slab.ts";
import { reportProgress } from "../../common/progress.ts";
import { JuteWriter } from "../../common/protocol/jute/jute-writer.ts";
import { formatLineage } from "../../common/protocol/lineage-text.ts";
import { threshold } from "../../common/threshold.ts";
import type { Database } from "./database.ts";
import { LINEAGE_ACL } from "./lineage.ts";
import {
  ACL,
  AVERSION,
  CTIME,
  CVERSION,
  CZXID,
  DATA_LENGTH,
  MTIME,
  MZXID,
  NO_NODE,
  OWNER,
  PZXID,
  ROOT,
  VERSION,
  type Znode,
} from "./store/znode-records.ts";
import type { TreeCursor, ZnodeStore } from "./store/znode-store.ts";

export { TreeLoader } from "./tree-loader.ts";

/** Slices are cut from pooled blocks, whose size doubles from the first to the last of these. */
const FIRST_BLOCK_BYTES = threshold("snapshot block", 8 * 1024, 128);
const LAST_BLOCK_BYTES = 256 * 1024;

/** Size of a node without its path and data: their two lengths, the ACL's key and the stat. */
const FIXED_NODE_BYTES = 4 + 4 + 8 + 60;

/** The path "/", with its length. */
const END_MARKER = Buffer.from([0, 0, 0, 1, 0x2f]);

/** The words of a node's record in the order of the file (StatPersisted). */
const STAT_ORDER = [
  CZXID,
  CZXID + 1,
  MZXID,
  MZXID + 1,
  CTIME,
  CTIME + 1,
  MTIME,
  MTIME + 1,
  VERSION,
  CVERSION,
  AVERSION,
  OWNER,
  OWNER + 1,
  PZXID,
  PZXID + 1,
];

/** Estimates the size in bytes of a snapshot of the database. */
export function snapshotBytesOf({ approximateDataSize, nodeCount }: Database): number {
  return approximateDataSize + nodeCount * FIXED_NODE_BYTES;
}

/** One snapshot in progress. Call `next` until it returns null, or `close` to give up. */
export class TreeSnapshotter implements TreeCursor {
  /** The database's lastProcessedZxid when the snapshot started: replay continues after it. */
  readonly zxid: Zxid;

  readonly #store: ZnodeStore;
  readonly #sliceBytes: number;

  /** This is the n-th snapshot of the store. Nodes record how many had started before them. */
  readonly #serial: number;

  /** Sessions and ACLs at the start of the snapshot; null once they have been returned. */
  #head: Buffer | null;

  /** The next node to write; NO_NODE after the last. */
  #next: Znode = ROOT;

  /**
   * ended: the end marker was returned. closed: the caller gave up. abandoned: the tree is gone.
   */
  #state: "running" | "ended" | "closed" | "abandoned" = "running";

  /**
   * Original ACL keys of nodes whose ACL was replaced since the start: the map that was written
   * does not contain newer keys.
   */
  readonly #aclAtStart = new Map<Znode, number>();

  /** The block of memory that is being filled. */
  #block = slabPool.take(FIRST_BLOCK_BYTES.value);

  /** The earlier blocks, and how many of them precede the block of the last returned slice. */
  readonly #fullBlocks: Slab[] = [];
  #recyclableCount = 0;

  /** The current slice is `#block.memory[#from, #used)`. */
  #from = 0;
  #used = 0;

  constructor(database: Database) {
    this.zxid = database.lastProcessedZxid;
    this.#store = database.store;
    this.#sliceBytes = database.sliceBytes;

    this.#serial = database.store.startSnapshot();

    // Sessions and ACLs are copied at once, so they are exactly those of `zxid`.
    this.#head = writeHead(database);
    database.store.cursors.push(this);
  }

  /**
   * Returns the next slice, or null after the end marker. The first slice has the sessions and
   * ACLs. Each further slice ends after `budgetNodes` nodes or about `sliceBytes` bytes, whichever
   * comes first.
   */
  next(budgetNodes: number): Buffer | null {
    assert(
      this.#state === "running" || this.#state === "ended",
      "No more bytes are requested from a snapshot that was cancelled.",
    );

    const head = this.#head;
    if (head !== null) {
      this.#head = null;
      return head;
    }

    if (this.#state === "ended") return null;

    for (let nodes = 0; nodes < budgetNodes && this.#next !== NO_NODE; nodes++) {
      const isSliceFull = this.#used - this.#from >= this.#sliceBytes;
      if (isSliceFull) break;
      this.#visitNext();
    }

    if (this.#next === NO_NODE) {
      this.#reserve(END_MARKER.length);
      END_MARKER.copy(this.#block.memory, this.#used);
      this.#used += END_MARKER.length;
      this.close();
      this.#state = "ended";
    }

    const slice = this.#block.memory.subarray(this.#from, this.#used);
    this.#from = this.#used;
    this.#recyclableCount = this.#fullBlocks.length;
    return slice;
  }

  /**
   * Makes all returned slices but the last one invalid, so that their memory is reused. Without
   * these calls, the snapshot keeps a copy of the whole tree.
   */
  recycle(): void {
    for (const block of this.#fullBlocks.splice(0, this.#recyclableCount)) block.release();
    this.#recyclableCount = 0;
  }

  /**
   * Ends the snapshot early. A caller that stops before the end marker must call this, or the tree
   * would notify this snapshot of changes forever.
   */
  close(): void {
    const at = this.#store.cursors.indexOf(this);
    if (at >= 0) this.#store.cursors.splice(at, 1);
    this.#state = "closed";
  }

  /**
   * Whether the end marker was returned. Txns that are applied from then on are not in the
   * snapshot.
   */
  get ended(): boolean {
    return this.#state === "ended";
  }

  /** Whether the database was emptied, which makes the bytes written so far useless. */
  get abandoned(): boolean {
    return this.#state === "abandoned";
  }

  /** Called by the store before it removes a node. The snapshot must not continue at that node. */
  removing(node: Znode): void {
    if (node === this.#next) this.#next = this.#store.nextAfterSubtree(node);
  }

  /**
   * Called before a closeSession removes nodes that it does not list. A replay finds such nodes
   * only in the snapshot. If a parent is written and its removed children are not, the replay would
   * leave the parent's pzxid as it was. So one of these children is written now, out of turn.
   */
  removingUnnamed(isRemoved: (node: Znode) => boolean): void {
    const store = this.#store;

    // Only the ancestors of the next node are written and still have children to come.
    let firstUnwritten = this.#next;
    for (let node = this.#next; node !== NO_NODE && node !== ROOT;) {
      for (let child = firstUnwritten; child !== NO_NODE; child = store.nextSibling(child)) {
        reportProgress();
        if (!isRemoved(child) || this.#isCreatedSinceStart(child)) continue;

        this.#writeNode(child);
        break;
      }

      node = store.parent(node);
      firstUnwritten = store.nextSibling(node);
    }
  }

  /** Called before a node's ACL is replaced. The snapshot keeps writing the old key. */
  replacingAcl(node: Znode, oldKey: number): void {
    if (!this.#aclAtStart.has(node)) this.#aclAtStart.set(node, oldKey);
  }

  /** Called by the store when the database is emptied. */
  abandon(): void {
    this.#state = "abandoned";
  }

  /** Writes or skips one node, and advances in depth-first order. */
  #visitNext(): void {
    const node = this.#next;

    // Nodes created since the start are skipped, with everything below them: replay creates them.
    if (this.#isCreatedSinceStart(node)) {
      this.#next = this.#store.nextAfterSubtree(node);
      return;
    }

    this.#writeNode(node);
    const child = this.#store.firstChild(node);
    this.#next = child === NO_NODE ? this.#store.nextAfterSubtree(node) : child;
  }

  #isCreatedSinceStart(node: Znode): boolean {
    return this.#store.snapshotsStartedBefore(node) >= this.#serial;
  }

  #writeNode(node: Znode): void {
    const store = this.#store;
    const page = store.page(node);
    const words = store.at(node);
    const pathLength = store.pathBytes(node);
    const dataLength = page[words + DATA_LENGTH]!;

    this.#reserve(FIXED_NODE_BYTES + pathLength + Math.max(0, dataLength));
    const { memory: out, view } = this.#block;

    // The path.
    view.setInt32(this.#used, pathLength);
    let at = this.#used + 4 + pathLength;
    store.writePathBefore(node, out, at);

    // The data.
    view.setInt32(at, dataLength);
    at += 4;
    if (dataLength > 0) {
      store.copyData(node, out, at);
      at += dataLength;
    }

    // The key of the ACL, as a long: its upper half is only the sign.
    const aclKey = this.#aclAtStart.get(node) ?? page[words + ACL]!;
    view.setInt32(at, aclKey < 0 ? -1 : 0);
    view.setInt32(at + 4, aclKey);
    at += 8;

    // The stat.
    for (let i = 0; i < STAT_ORDER.length; i++, at += 4) {
      view.setInt32(at, page[words + STAT_ORDER[i]!]!);
    }

    this.#used = at;
  }

  /** Makes room for `bytes` more. If the block is full, the current slice moves to a new one. */
  #reserve(bytes: number): void {
    const { memory } = this.#block;
    if (this.#used + bytes <= memory.length) return;

    const usedBySlice = this.#used - this.#from;
    const usualBytes = Math.min(memory.length * 2, LAST_BLOCK_BYTES);
    this.#fullBlocks.push(this.#block);
    this.#block = slabPool.take(Math.max(usedBySlice * 2 + bytes, usualBytes));

    memory.copy(this.#block.memory, 0, this.#from, this.#used);
    this.#from = 0;
    this.#used = usedBySlice;
  }
}

/** Encodes what precedes the nodes: the sessions, and the map of ACLs with the lineage in it. */
function writeHead(database: Database): Buffer {
  const writer = new JuteWriter();

  writer.int(database.sessions.size);
  for (const [id, timeoutMs] of database.sessions) {
    writer.int64(id);
    writer.int(timeoutMs);
  }

  const writeAcl = (key: number, acl: readonly Acl[]): void => {
    writer.long(key);
    writer.vectorCount(acl.length);
    for (const { perms, scheme, id } of acl) {
      writer.int(perms);
      writer.ustring(scheme);
      writer.ustring(id);
    }
  };

  // The snapshot of a new server is the same as Apache's, byte for byte.
  const lineage = database.lineage.current;
  const hasLineage = lineage.periods.length > 0;
  writer.int(database.acls.size + Number(hasLineage));
  database.acls.forEach(writeAcl);

  if (hasLineage) {
    const { key, scheme } = LINEAGE_ACL;
    const entries = formatLineage(lineage).map((id) => ({ perms: 0, scheme, id }));
    writeAcl(key, entries);
  }

  return writer.take();
}

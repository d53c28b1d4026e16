/**
 * The body of a snapshot, which a leader also streams to a learner that is too far behind:
 * sessions, ACL map, nodes, end marker (SerializeUtils.serializeSnapshot). It is taken in slices
 * while txns are applied, so it is fuzzy: each node has the state in which it was written.
 * Replaying the txns after `zxid` makes it consistent.
 */
import type { Zxid } from "../../../spec/vocabulary.ts";
import { assert } from "../../common/assert.ts";
import { JuteWriter } from "../../common/protocol/jute/jute-writer.ts";
import { threshold } from "../../common/threshold.ts";
import type { Database } from "./database.ts";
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

/** Slices are cut from blocks of memory, whose size doubles from the first to the last of these. */
const FIRST_BLOCK_BYTES = threshold("snapshot block", 8 * 1024, 128);
const LAST_BLOCK_BYTES = 256 * 1024;
/** Two lengths, the ACL's key and the stat. */
const FIXED_NODE_BYTES = 4 + 4 + 8 + 60;
const END_MARKER = Buffer.from([0, 0, 0, 1, 0x2f]);

/** StatPersisted's fields in file order; upper half of a long first. */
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

/** About the size of a snapshot of the tree. */
export function snapshotBytesOf({ approximateDataSize, nodeCount }: Database): number {
  return approximateDataSize + nodeCount * FIXED_NODE_BYTES;
}

export class TreeSnapshotter implements TreeCursor {
  /** See Lineage. They are no part of the stream. */
  readonly epochEnds: Buffer;
  /** The database's lastProcessedZxid when the snapshot started: replay continues after it. */
  readonly zxid: Zxid;
  readonly #store: ZnodeStore;
  readonly #sliceBytes: number;
  readonly #serial: number;
  /** Sessions and ACLs at the start of the snapshot; null once they have been returned. */
  #head: Buffer | null;
  /** The next node to write. */
  #next: Znode = ROOT;
  #state: "running" | "ended" | "closed" | "abandoned" = "running";
  /**
   * Original ACL keys of nodes whose ACL was replaced since the start: the map that was written
   * does not contain newer keys.
   */
  readonly #aclAtStart = new Map<Znode, number>();
  #out = Buffer.alloc(0);
  #view = new DataView(this.#out.buffer);
  /** The present slice is `#out[#from, #used)`. */
  #from = 0;
  #used = 0;

  constructor(database: Database) {
    this.epochEnds = database.lineage.epochEnds;
    this.zxid = database.lastProcessedZxid;
    this.#store = database.store;
    this.#sliceBytes = database.sliceBytes;
    this.#serial = ++database.store.snapshotsStarted;
    this.#head = writeHead(database);
    database.store.cursors.push(this);
  }

  /**
   * Returns the next bytes: about `budgetNodes` nodes or `sliceBytes`, whichever comes first; null
   * after the end marker.
   */
  next(budgetNodes: number): Buffer | null {
    assert(
      this.#state === "running" || this.#state === "ended",
      "A snapshot that was given up has no next bytes.",
    );
    const head = this.#head;
    if (head !== null) {
      this.#head = null;
      return head;
    }
    if (this.#state === "ended") return null;
    for (
      let nodes = 0;
      nodes < budgetNodes && this.#used - this.#from < this.#sliceBytes && this.#next !== NO_NODE;
      nodes++
    ) {
      this.#step();
    }
    if (this.#next === NO_NODE) {
      this.#reserve(END_MARKER.length);
      END_MARKER.copy(this.#out, this.#used);
      this.#used += END_MARKER.length;
      this.close();
      this.#state = "ended";
    }
    const slice = this.#out.subarray(this.#from, this.#used);
    this.#from = this.#used;
    return slice;
  }

  /**
   * Ends the snapshot early. It must be called, or the tree would notify this snapshot of changes
   * forever.
   */
  close(): void {
    const at = this.#store.cursors.indexOf(this);
    if (at >= 0) this.#store.cursors.splice(at, 1);
    this.#state = "closed";
  }

  /**
   * Whether the end marker was returned. Then no node in the snapshot is newer than the present
   * tree.
   */
  get ended(): boolean {
    return this.#state === "ended";
  }

  /** Whether the database was emptied, which makes the bytes written so far useless. */
  get abandoned(): boolean {
    return this.#state === "abandoned";
  }

  removing(node: Znode): void {
    if (node === this.#next) this.#next = this.#store.after(node);
  }

  replacingAcl(node: Znode, oldKey: number): void {
    if (!this.#aclAtStart.has(node)) this.#aclAtStart.set(node, oldKey);
  }

  abandon(): void {
    this.#state = "abandoned";
  }

  /** Skips nodes created since the start, with everything below them: replay creates them. */
  #step(): void {
    const node = this.#next;
    if (this.#store.bornAfter(node) >= this.#serial) {
      this.#next = this.#store.after(node);
      return;
    }
    this.#writeNode(node);
    const child = this.#store.firstChild(node);
    this.#next = child === NO_NODE ? this.#store.after(node) : child;
  }

  #writeNode(node: Znode): void {
    const store = this.#store;
    const page = store.page(node);
    const words = store.at(node);
    const pathLength = store.pathBytes(node);
    const dataLength = page[words + DATA_LENGTH]!;
    this.#reserve(FIXED_NODE_BYTES + pathLength + Math.max(0, dataLength));
    const out = this.#out;
    const view = this.#view;
    view.setInt32(this.#used, pathLength);
    let at = this.#used + 4 + pathLength;
    store.writePathBefore(node, out, at);
    view.setInt32(at, dataLength);
    at += 4;
    if (dataLength > 0) {
      const from = store.dataOffset(node);
      at += store.cellBytes(node).copy(out, at, from, from + dataLength);
    }
    const acl = this.#aclAtStart.get(node) ?? page[words + ACL]!;
    view.setInt32(at, acl < 0 ? -1 : 0);
    view.setInt32(at + 4, acl);
    at += 8;
    for (let i = 0; i < STAT_ORDER.length; i++, at += 4) {
      view.setInt32(at, page[words + STAT_ORDER[i]!]!);
    }
    this.#used = at;
  }

  #reserve(bytes: number): void {
    if (this.#used + bytes <= this.#out.length) return;
    const begun = this.#used - this.#from;
    const usual = Math.min(
      Math.max(this.#out.length * 2, FIRST_BLOCK_BYTES.value),
      LAST_BLOCK_BYTES,
    );
    const block = Buffer.allocUnsafeSlow(Math.max(begun * 2 + bytes, usual));
    this.#out.copy(block, 0, this.#from, this.#used);
    this.#out = block;
    this.#view = new DataView(block.buffer, block.byteOffset);
    this.#from = 0;
    this.#used = begun;
  }
}

function writeHead(database: Database): Buffer {
  const writer = new JuteWriter();
  writer.int(database.sessions.size);
  for (const [id, timeoutMs] of database.sessions) {
    writer.int64(id);
    writer.int(timeoutMs);
  }
  writer.int(database.acls.size);
  database.acls.forEach((key, acl) => {
    writer.long(key);
    writer.vectorCount(acl.length);
    for (const { perms, scheme, id } of acl) {
      writer.int(perms);
      writer.ustring(scheme);
      writer.ustring(id);
    }
  });
  return writer.take();
}

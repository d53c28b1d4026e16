/**
 * Reads the body of a snapshot, from a file or from a leader, into a Database (Apache's
 * SerializeUtils.deserializeSnapshot). The body consists of these entries, all big-endian:
 *
 *     int count, then for each session:  long id, int timeout
 *     int count, then for each ACL:      long key, int count, count * (int perms, scheme, id)
 *     for each node, parents first:      path, data, long key of its ACL, stat (60 bytes)
 *     end marker:                        the path "/" (the root's own path is written as "")
 *
 * Paths, data, schemes and ids are "fields": an int length (-1 for null), followed by the bytes.
 *
 * The body arrives in chunks that may end anywhere. Entries are parsed in place, and only an entry
 * that spans chunks is copied.
 */

import type { Acl, SessionId } from "../../../spec/vocabulary.ts";
import { assert } from "../../common/assert.ts";
import { OperatingError } from "../../common/errors.ts";
import { JuteReader } from "../../common/protocol/jute/jute-reader.ts";
import { parseLineage } from "../../common/protocol/lineage-text.ts";
import { threshold } from "../../common/threshold.ts";
import { OPEN_ACL_KEY } from "./acl/acl-cache.ts";
import type { Database } from "./database.ts";
import { LINEAGE_ACL } from "./lineage.ts";
import type { Znode } from "./store/znode-records.ts";
import {
  ACL,
  AVERSION,
  CTIME,
  CVERSION,
  CZXID,
  MTIME,
  MZXID,
  NO_NODE,
  OWNER,
  PZXID,
  ROOT,
  VERSION,
} from "./store/znode-records.ts";

/**
 * The body of a snapshot is malformed. The error has the `offset` of the entry in the body and the
 * node's `path`, if they are known. Its code is one of these:
 *
 * - BAD_LENGTH: a length or count below -1, or above the limit.
 * - BAD_LINEAGE: the lineage is corrupt.
 * - BAD_PATH: not a valid node path.
 * - MISSING_PARENT, DUPLICATE_NODE: the nodes are in a wrong order.
 * - OUT_OF_RANGE: a zxid or time beyond what any server writes.
 */
export class TreeLoadError extends OperatingError<keyof typeof PROBLEMS> {
  constructor(failure: TreeLoadFailure) {
    const { code, path, offset, length, value } = failure;
    const entry = path === undefined ? "an entry" : `the znode ${JSON.stringify(path)}`;
    const place = offset === undefined ? "" : ` at byte ${offset} of the snapshot's data`;
    const number = length ?? value;
    const found = number === undefined ? "" : ` (${number})`;

    super(`${entry}${place} ${PROBLEMS[code]}${found}`, failure);
  }
}

type TreeLoadFailure = {
  readonly code: keyof typeof PROBLEMS;
  readonly path?: string;
  readonly offset?: number;
  readonly length?: number;
  readonly value?: number;
};

const PROBLEMS = {
  BAD_LENGTH: "has a length or count that is negative or too large",
  BAD_LINEAGE: "has a corrupt lineage, the record of who wrote the transactions",
  BAD_PATH: "has an invalid path",
  MISSING_PARENT: "has no parent among the znodes before it",
  DUPLICATE_NODE: "occurs twice",
  OUT_OF_RANGE: "has a zxid or time that is too large",
};

const SLASH = 0x2f;

/**
 * To complete an entry, at least this much of the next chunk is copied. Most entries are shorter.
 */
const MIN_BRIDGE_BYTES = threshold("bridge between chunks", 1024, 8);

const INT_BYTES = 4;
const ACL_KEY_BYTES = 8;
const SESSION_BYTES = 12;
const STAT_BYTES = 60;

/** The key of an ACL, and the number of its entries. */
const ACL_HEADER_BYTES = ACL_KEY_BYTES + INT_BYTES;

/** The field that holds the path "/". */
const END_MARKER_BYTES = INT_BYTES + 1;

/** In place of the end of a node's path, which errors show: the path is not known. */
const NO_PATH = -1;

/**
 * Longer than any server's data, path or ACL can be. Acknowledged data must be readable whatever
 * this server's settings are.
 */
const DEFAULT_MAX_FIELD_BYTES = 2 ** 30;

/** Encoded size of an ACL entry with empty texts: permissions and two lengths. */
const MIN_ACL_BYTES = 12;

/**
 * ACL of nodes whose ACL is missing in the file (older fuzzy snapshots): nobody has access until
 * replay sets the ACL.
 */
const LOCKED_ACL: readonly Acl[] = [{ perms: 0, scheme: "world", id: "anyone" }];

/** If the upper half of a long is at least this, the number may not be a safe integer. */
const SAFE_HIGH = 2 ** 21;

const NOTHING = Buffer.alloc(0);

/** The part of the body that comes next. */
type Part = "sessionCount" | "sessions" | "aclCount" | "acls" | "nodes" | "done";

/** Loads one snapshot: `push` its chunks in order until `done` is true. */
export class TreeLoader {
  readonly #database: Database;
  readonly #maxFieldBytes: number;

  /** Maps ACL keys of the file to those of the tree. */
  readonly #keys = new Map<number, number>();

  #part: Part = "sessionCount";

  /** Number of sessions or ACLs that are still to come in the current part. */
  #remaining = 0;

  #rootSeen = false;
  #missingAcls = 0;

  /** The buffer that is being parsed. */
  #bytes: Buffer = NOTHING;

  /** View of the same memory: a DataView reads a number in one instruction. */
  #view: DataView = new DataView(NOTHING.buffer, 0, 0);

  /** Where the current entry starts in `#bytes`. Offsets within an entry are relative to this. */
  #at = 0;

  /** The chunks of an incomplete entry. They are kept until they have at least `#needed` bytes. */
  #waiting: Buffer[] = [];
  #waitingBytes = 0;
  #needed = INT_BYTES;

  /** Total size of the entries that have been read. */
  #consumed = 0;

  /** The node that was read last. */
  #previous = ROOT;

  /** Empties the database. When the loader is `done`, the caller calls `loadedAt`. */
  constructor(database: Database, maxFieldBytes = DEFAULT_MAX_FIELD_BYTES) {
    database.beginLoading();
    this.#database = database;
    this.#maxFieldBytes = maxFieldBytes;
  }

  /**
   * Parses the next chunk. The caller may overwrite the chunk afterwards, because the bytes of an
   * incomplete entry are copied.
   *
   * @throws TreeLoadError; the database must then be cleared before it is used
   */
  push(chunk: Buffer): void {
    assert(
      this.#part !== "done",
      "The loader of a snapshot gets no more bytes after the last znode.",
    );

    // An incomplete entry is parsed again only when enough bytes have arrived, so that small chunks
    // of a large node are not copied repeatedly.
    const earlierBytes = this.#waitingBytes;
    if (earlierBytes + chunk.length < this.#needed) {
      this.#keep(chunk);
      return;
    }

    // First complete the entry that began in earlier chunks, then parse the rest in place.
    const from = earlierBytes === 0 ? 0 : this.#bridge(chunk, earlierBytes);
    if (from >= 0) {
      this.#setBuffer(chunk);
      this.#at = from;
      this.#readEntries(chunk.length);
    }

    this.#waiting = [];
    this.#waitingBytes = 0;
    if (!this.done) this.#keep(this.#bytes.subarray(this.#at));
  }

  /** Keeps a copy of bytes that belong to an incomplete entry. */
  #keep(bytes: Buffer): void {
    if (bytes.length === 0) return;

    this.#waiting.push(Buffer.from(bytes));
    this.#waitingBytes += bytes.length;
  }

  /**
   * Parses the entry that began in earlier chunks, joined with only as much of this chunk as
   * needed. Returns where the rest of the chunk starts; -1 if the whole chunk was not enough.
   *
   * @param earlierBytes number of unparsed bytes from the earlier chunks
   */
  #bridge(chunk: Buffer, earlierBytes: number): number {
    let borrowed = 0;
    let at = 0;

    // The size of an entry shows only field by field, so each attempt borrows more of the chunk.
    while (borrowed < chunk.length) {
      const missing = at + this.#needed - earlierBytes;
      borrowed = Math.min(chunk.length, Math.max(borrowed * 4, missing, MIN_BRIDGE_BYTES.value));

      const pieces = [...this.#waiting, chunk.subarray(0, borrowed)];
      this.#setBuffer(Buffer.concat(pieces, earlierBytes + borrowed));
      this.#at = at;
      this.#readEntries(earlierBytes);

      if (this.#at >= earlierBytes) return this.#at - earlierBytes;
      at = this.#at;
    }

    return -1;
  }

  #setBuffer(bytes: Buffer): void {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  /** Parses the complete entries that begin before `end`. */
  #readEntries(end: number): void {
    while (this.#part !== "done" && this.#at < end) {
      const isComplete = this.#readEntry();
      if (!isComplete) return;

      // Nothing is known yet about the size of the next entry.
      this.#needed = 1;
    }
  }

  /** Whether the end marker was read. */
  get done(): boolean {
    return this.#part === "done";
  }

  /** Number of bytes of the body read so far. */
  get bodyBytes(): number {
    return this.#consumed;
  }

  /**
   * Number of ACLs that nodes refer to but the file does not contain. Their nodes are locked until
   * replay sets other ACLs.
   */
  get missingAcls(): number {
    return this.#missingAcls;
  }

  /** The bytes after the end marker, as a view that may show the memory of the last chunk. */
  rest(): Buffer {
    assert(
      this.done,
      "The bytes after the last znode of a snapshot are requested only " +
        "when all znodes are loaded.",
    );
    return this.#bytes.subarray(this.#at);
  }

  /**
   * Reads the entry at `#at`. Like the other `#read…` methods, it returns false and consumes
   * nothing if the entry is incomplete; `#needed` is then the smallest size that the entry can
   * have.
   */
  #readEntry(): boolean {
    switch (this.#part) {
      case "sessionCount":
        return this.#readCount("sessions");

      case "sessions":
        if (this.#remaining === 0) return this.#enter("aclCount");
        return this.#readSession();

      case "aclCount":
        return this.#readCount("acls");

      case "acls":
        if (this.#remaining === 0) return this.#enter("nodes");
        return this.#readAcl();

      default:
        return this.#readNode();
    }
  }

  /** Continues with the next part. Returns true, since parsing can go on. */
  #enter(part: Part): boolean {
    this.#part = part;
    return true;
  }

  #readCount(next: Part): boolean {
    if (!this.#has(INT_BYTES)) return false;

    const count = this.#bytes.readInt32BE(this.#at);
    if (count < 0) throw this.#error("BAD_LENGTH", { length: count });

    this.#remaining = count;
    this.#consume(INT_BYTES);
    return this.#enter(next);
  }

  #readSession(): boolean {
    if (!this.#has(SESSION_BYTES)) return false;

    const id = this.#bytes.readBigInt64BE(this.#at) as SessionId;
    this.#database.sessions.set(id, this.#bytes.readInt32BE(this.#at + 8));

    this.#remaining--;
    this.#consume(SESSION_BYTES);
    return true;
  }

  #readAcl(): boolean {
    if (!this.#has(ACL_HEADER_BYTES)) return false;

    const entries = this.#bytes.readInt32BE(this.#at + ACL_KEY_BYTES);
    if (entries < -1 || entries > this.#maxFieldBytes / MIN_ACL_BYTES) {
      throw this.#error("BAD_LENGTH", { length: entries });
    }

    // Make sure that the whole list has arrived: skip the permissions, scheme and id of each entry.
    let end = ACL_HEADER_BYTES;
    for (let i = 0; i < entries; i++) {
      const schemeEnd = this.#endOfField(end + INT_BYTES, NO_PATH);
      if (schemeEnd < 0) return false;

      end = this.#endOfField(schemeEnd, NO_PATH);
      if (end < 0) return false;
    }

    const reader = new JuteReader(this.#bytes, this.#at + ACL_HEADER_BYTES, this.#at + end);
    const acl: Acl[] = [];
    for (let i = 0; i < entries; i++) {
      acl.push({ perms: reader.int(), scheme: reader.ustring() ?? "", id: reader.ustring() ?? "" });
    }

    const fileKey = this.#long(0);
    if (fileKey === LINEAGE_ACL.key && acl[0]?.scheme === LINEAGE_ACL.scheme) {
      const lineage = parseLineage(acl.map(({ id }) => id));
      if (lineage === null) throw this.#error("BAD_LINEAGE", {});
      this.#database.lineage.adopt(lineage);
    } else {
      // The loader itself holds one use of each ACL until all nodes are loaded. If the file has a
      // key twice, the later list wins.
      const replacedKey = this.#keys.get(fileKey);
      if (replacedKey !== undefined) this.#database.acls.release(replacedKey);
      this.#keys.set(fileKey, this.#database.acls.use(acl));
    }

    this.#remaining--;
    this.#consume(end);
    return true;
  }

  #readNode(): boolean {
    const pathEnd = this.#endOfField(0, NO_PATH);
    if (pathEnd < 0) return false;

    const isEndMarker = pathEnd === END_MARKER_BYTES && this.#bytes[this.#at + INT_BYTES] === SLASH;
    if (isEndMarker) {
      this.#consume(pathEnd);
      this.#finish();
      return this.#enter("done");
    }

    const dataEnd = this.#endOfField(pathEnd, pathEnd);
    const entryEnd = dataEnd + ACL_KEY_BYTES + STAT_BYTES;
    if (dataEnd < 0 || !this.#has(entryEnd)) return false;

    this.#insert(pathEnd, dataEnd);
    this.#consume(entryEnd);
    return true;
  }

  /**
   * Adds the node of the complete entry at `#at`. `pathEnd` and `dataEnd` are relative to `#at`.
   */
  #insert(pathEnd: number, dataEnd: number): void {
    const { store, acls, owned, edits } = this.#database;
    const view = this.#view;

    const dataFrom = this.#at + pathEnd + INT_BYTES;
    const dataTo = this.#at + dataEnd;
    const hasData = view.getInt32(dataFrom - INT_BYTES) >= 0;
    const node = this.#addToStore(pathEnd, dataFrom, hasData ? dataTo : -1);

    // Copy the stat (StatPersisted) straight into the node's record.
    const page = store.page(node);
    const at = store.at(node);
    const stat = dataTo + ACL_KEY_BYTES;
    this.#copyLong(stat, page, at + CZXID, pathEnd);
    this.#copyLong(stat + 8, page, at + MZXID, pathEnd);
    this.#copyLong(stat + 16, page, at + CTIME, pathEnd);
    this.#copyLong(stat + 24, page, at + MTIME, pathEnd);
    page[at + VERSION] = view.getInt32(stat + 32);
    page[at + CVERSION] = view.getInt32(stat + 36);
    page[at + AVERSION] = view.getInt32(stat + 40);
    page[at + OWNER] = view.getInt32(stat + 44);
    page[at + OWNER + 1] = view.getInt32(stat + 48);
    this.#copyLong(stat + 52, page, at + PZXID, pathEnd);

    const key = this.#keyOf(this.#long(dataEnd));
    acls.retain(key);
    page[at + ACL] = key;

    owned.add(node);
    edits.updateDigest(node);
  }

  /**
   * Adds a node with its path and data, and returns it. The path ends at `pathEnd`, relative to
   * `#at`. The data is `#bytes[dataFrom, dataTo)`; `dataTo` is -1 for null.
   */
  #addToStore(pathEnd: number, dataFrom: number, dataTo: number): Znode {
    const { store } = this.#database;
    let start = this.#at + INT_BYTES;
    let end = this.#at + pathEnd;

    // The empty path is the root, which every store already has.
    if (start === end) {
      if (this.#rootSeen) throw this.#error("DUPLICATE_NODE", { pathEnd });
      this.#rootSeen = true;
      store.setData(ROOT, dataTo < 0 ? null : this.#bytes.subarray(dataFrom, dataTo));
      return ROOT;
    }

    let path = this.#bytes;
    if (!isAscii(path, start, end)) {
      // Text written by Java may be malformed UTF-8. Decoding and encoding it again gives a valid
      // name.
      path = Buffer.from(path.toString("utf8", start, end));
      start = 0;
      end = path.length;
    }

    let slash = end - 1;
    while (slash > start && path[slash] !== SLASH) slash--;
    if (path[start] !== SLASH || slash === end - 1) throw this.#error("BAD_PATH", { pathEnd });

    // A node's descendants nearly always come right after it, so the parent is the previous node or
    // one of its ancestors. Only another order needs the index.
    let parent = store.findInAncestors(this.#previous, path, start, slash);
    if (parent === NO_NODE) {
      this.#indexNodes();
      parent = store.find(path, start, slash);
    }
    if (parent === NO_NODE) throw this.#error("MISSING_PARENT", { pathEnd });

    this.#previous = store.append(parent, path, slash, end, this.#view, dataFrom, dataTo);
    return this.#previous;
  }

  /** Enters the nodes that were added so far into the store's index, which reveals duplicates. */
  #indexNodes(): void {
    const { store, tree } = this.#database;
    const duplicate = store.indexAppended();
    if (duplicate !== NO_NODE) {
      throw new TreeLoadError({ code: "DUPLICATE_NODE", path: tree.path(duplicate) });
    }
  }

  /** Translates an ACL key of the file. An ACL that the file lacks becomes LOCKED_ACL. */
  #keyOf(fileKey: number): number {
    if (fileKey === OPEN_ACL_KEY) return OPEN_ACL_KEY;

    let key = this.#keys.get(fileKey);
    if (key === undefined) {
      this.#missingAcls++;
      key = this.#database.acls.use(LOCKED_ACL);
      this.#keys.set(fileKey, key);
    }
    return key;
  }

  /** Completes the database after the end marker. */
  #finish(): void {
    this.#indexNodes();

    // Releasing the loader's own uses removes the ACLs that no node has.
    for (const key of this.#keys.values()) this.#database.acls.release(key);
    this.#keys.clear();

    this.#database.finishLoading();
  }

  /**
   * End, relative to `#at`, of the length-prefixed field that starts at `start`; -1 if it is
   * incomplete. `pathEnd` is only for the error: the end of the node's path, or NO_PATH.
   */
  #endOfField(start: number, pathEnd: number): number {
    if (!this.#has(start + INT_BYTES)) return -1;

    const length = this.#view.getInt32(this.#at + start);
    if (length < -1 || length > this.#maxFieldBytes) {
      throw this.#error("BAD_LENGTH", { pathEnd, length });
    }

    const end = start + INT_BYTES + Math.max(0, length);
    return this.#has(end) ? end : -1;
  }

  /**
   * Whether the first `bytes` bytes of the entry have arrived. If not, `push` will wait for them.
   */
  #has(bytes: number): boolean {
    if (this.#bytes.length - this.#at >= bytes) return true;

    this.#needed = bytes;
    return false;
  }

  #consume(bytes: number): void {
    this.#at += bytes;
    this.#consumed += bytes;
  }

  /** Reads the long at `offset`, relative to `#at`. */
  #long(offset: number): number {
    const at = this.#at + offset;
    return this.#view.getInt32(at) * 2 ** 32 + this.#view.getUint32(at + 4);
  }

  /** Copies a long at `from` into two words of a record. It must be a safe integer. */
  #copyLong(from: number, words: Int32Array, to: number, pathEnd: number): void {
    const high = this.#view.getInt32(from);
    if (high >= SAFE_HIGH || high <= -SAFE_HIGH) {
      const value = this.#long(from - this.#at);
      if (!Number.isSafeInteger(value)) throw this.#error("OUT_OF_RANGE", { pathEnd, value });
    }

    words[to] = high;
    words[to + 1] = this.#view.getInt32(from + 4);
  }

  /** An error about the entry at `#at`. With `pathEnd`, the error names the node. */
  #error(
    code: TreeLoadError["code"],
    facts: { readonly pathEnd?: number; readonly length?: number; readonly value?: number },
  ): TreeLoadError {
    const { pathEnd = NO_PATH, ...others } = facts;
    const path =
      pathEnd === NO_PATH
        ? {}
        : { path: this.#bytes.toString("utf8", this.#at + INT_BYTES, this.#at + pathEnd) };
    return new TreeLoadError({ code, offset: this.#consumed, ...path, ...others });
  }
}

function isAscii(bytes: Uint8Array, start: number, end: number): boolean {
  for (let i = start; i < end; i++) {
    if (bytes[i]! >= 0x80) return false;
  }
  return true;
}

/**
 * Answers the requests that need no txn from this server's own tree, and registers their watches
 * (the reading half of ZooKeeper's FinalRequestProcessor). `Requests` calls it when a read's turn
 * has come.
 *
 * This is the server's hottest path. A node is looked up by the bytes of its path as they lie in
 * the request, and the reply is written straight into the connection's output. So getData and
 * exists create no strings or objects unless they set a watch.
 */
import type { Slab } from "../../../common/io/slab.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { intAt, JuteError, JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import type { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { KeeperRequests, ListKind } from "../../../common/protocol/keeper.ts";
import { writeMultiEnd, writeMultiHeader } from "../../../common/protocol/multi.ts";
import {
  AddWatchMode,
  KeeperOpCode,
  OpCode,
  Perms,
  WatcherType,
} from "../../../common/protocol/opcodes.ts";
import {
  AclRecord,
  GetDataResponse,
  GetEphemeralsRequest,
  SetWatches,
  SetWatches2,
  Stat,
} from "../../../common/protocol/records.ts";
import type { EventType } from "../../../common/protocol/watch-events.ts";
import type { ServerCounters } from "../../../common/telemetry/counters.ts";
import { redactAcl } from "../../tree/acl/acl.ts";
import { OPEN_ACL_KEY } from "../../tree/acl/acl-cache.ts";
import { CLIENT_STAT_WORDS, type DataTree } from "../../tree/data-tree.ts";
import type { Database } from "../../tree/database.ts";
import { READS_PER_GROUP } from "../../tree/store/cache-warmer.ts";
import type { Znode } from "../../tree/store/znode-records.ts";
import { setWatches } from "../../tree/watches/set-watches.ts";
import type { WatchKind, WatchSelection, WatchTable } from "../../tree/watches/watch-table.ts";
import { isSetWatches } from "../base/request-kinds.ts";
import type { ServingConfig } from "../base/serving-options.ts";
import type { ClientConnection } from "../connection/client-connection.ts";
import { WARNING_SHARE } from "../connection/client-memory.ts";
import { beginReply, endReply, LENGTH_PREFIX_BYTES } from "../connection/reply.ts";
import type { KeeperFeatures } from "../keeper/features.ts";
import { KeeperReads } from "../keeper/keeper-reads.ts";
import { findMultiRead, type MultiRead } from "./answer-size.ts";

/** Offsets in a frame: length, xid, op, and then often the length of a path and the path. */
const OP_OFFSET = 8;
const PATH_LENGTH_OFFSET = 12;
const PATH_OFFSET = 16;

/** Size of a Stat in a reply. */
const STAT_BYTES = CLIENT_STAT_WORDS * 4;

/** The Stat of a node that no txn has created. */
const EMPTY_STAT = Stat.read(new JuteReader(Buffer.alloc(STAT_BYTES)));

/** Prefetching does not pay off for fewer bytes of unread requests than this. */
export const MIN_PREFETCH_BYTES = 128;

/** What `Reads` has its owner do. */
export interface ReadsOptions {
  /** null without `zoetrope.keeperExtensions`. */
  readonly keeper: KeeperFeatures | null;

  /** Writes a watch event for a change that setWatches has found. */
  missedEvent(watcher: ClientConnection, type: EventType, path: string): void;

  /** Called when a connection's watches use more memory than `zoetrope.watchMemory` allows. */
  watchLimitExceeded(watcher: ClientConnection): void;

  /** Called once for a connection whose watches come near that limit. */
  watchLimitNear(connection: ClientConnection, bytes: number): void;

  /** Called when a request is refused because its answer, of about `bytes`, would be too long. */
  refused(connection: ClientConnection, reason: string, bytes: number): void;
}

/**
 * The data or the list of children in an answer, if it is long. It is not copied, so a crowd that
 * reads the same node shares its memory.
 */
interface LongPart {
  /** It is `memory[0, length)`. The slab, if that lies in one, is held for this answer. */
  readonly memory: Buffer;
  readonly length: number;
  readonly slab: Slab | null;

  /** The node whose Stat ends the answer; null if the answer has none. */
  readonly statOf: Znode | null;
}

type ReadsConfig = Pick<
  ServingConfig,
  | "skipAcl"
  | "watchMemoryBytes"
  | "maxListBytes"
  | "multiReadMaxOps"
  | "multiReadMaxBytes"
  | "extendedTypesEnabled"
>;

/**
 * Each kind of read has a private method. It reads the request's record from `#reader`, writes the
 * reply's record, and returns an ErrorCode. After an error, whatever it has written is discarded.
 */
export class Reads {
  readonly #database: Database;
  readonly #watches: WatchTable<ClientConnection>;
  readonly #skipAcl: boolean;
  readonly #counters: ServerCounters;
  readonly #options: ReadsOptions;
  readonly #watchMemoryBytes: number;
  readonly #maxListBytes: number;
  readonly #multiReadMaxOps: number;
  readonly #multiReadMaxBytes: number;
  readonly #reader = new JuteReader(Buffer.alloc(0));
  readonly #keeperReads: KeeperReads;

  /** The connections for which the warning about their watches has been logged. */
  readonly #warned = new WeakSet<ClientConnection>();

  /** Set by a read whose answer has a long part, which `answer` appends without a copy. */
  #longPart: LongPart | null = null;

  constructor(
    database: Database,
    watches: WatchTable<ClientConnection>,
    config: ReadsConfig,
    counters: ServerCounters,
    options: ReadsOptions,
  ) {
    this.#database = database;
    this.#watches = watches;
    this.#skipAcl = config.skipAcl;
    this.#watchMemoryBytes = config.watchMemoryBytes;
    this.#maxListBytes = config.maxListBytes;
    this.#multiReadMaxOps = config.multiReadMaxOps;
    this.#multiReadMaxBytes = config.multiReadMaxBytes;
    this.#counters = counters;
    this.#options = options;

    this.#keeperReads = new KeeperReads({
      tree: database.tree,
      config,
      mayRead: (connection, node) => this.#allows(connection, node, Perms.READ),
      watch: (connection, path, kind) => this.#watch(connection, path, kind),
      refused: options.refused,
    });
  }

  /**
   * Writes the reply to the request whose record is `bytes[at, end)`, and returns its length in
   * bytes.
   */
  answer(
    connection: ClientConnection,
    xid: number,
    op: number,
    bytes: Buffer,
    at: number,
    end: number,
  ): number {
    this.#reader.reset(bytes, at, end);

    // Events for changes that the client missed must precede the reply to setWatches.
    let err: number = isSetWatches(op) ? this.#setWatches(connection, op) : ErrorCode.OK;

    const writer = connection.output();
    const start = beginReply(writer, xid, this.#database.lastProcessedZxid);
    try {
      if (err === ErrorCode.OK) err = this.#writeRecord(connection, writer, op, bytes);
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      err = ErrorCode.MARSHALLINGERROR;
    }
    if (err === ErrorCode.MARSHALLINGERROR) this.#counters.malformedRequests++;

    const longPart = this.#longPart;
    if (longPart === null) return endReply(writer, start, err);

    this.#longPart = null;
    return endWithLongPart(connection, start, this.#database.tree, longPart);
  }

  /**
   * Loads the nodes that the frames in `bytes[start, end)` will need into the processor's cache, so
   * that their cache misses overlap. Returns the number of frames to process before prefetching
   * again.
   */
  prefetch(bytes: Buffer, start: number, end: number): number {
    const { warmer } = this.#database.tree;
    if (!warmer.isWorthwhile) return READS_PER_GROUP;

    // The frames have not been validated, so none of their lengths is trusted.
    let at = start;
    let frames = 0;
    for (; frames < READS_PER_GROUP && end - at >= PATH_OFFSET; frames++) {
      const frameEnd = at + LENGTH_PREFIX_BYTES + intAt(bytes, at);
      if (frameEnd <= at || frameEnd > end) break;

      if (startsWithPath(intAt(bytes, at + OP_OFFSET))) {
        const pathStart = at + PATH_OFFSET;
        const pathEnd = pathStart + intAt(bytes, at + PATH_LENGTH_OFFSET);
        const isValid = pathEnd >= pathStart && pathEnd <= frameEnd;
        if (isValid) warmer.announce(bytes, pathStart, pathEnd);
      }

      at = frameEnd;
    }

    warmer.warm();
    return frames === 0 ? READS_PER_GROUP : frames;
  }

  #writeRecord(
    connection: ClientConnection,
    writer: JuteWriter,
    op: number,
    bytes: Buffer,
  ): number {
    switch (op) {
      case OpCode.getData:
        return this.#getData(connection, writer, bytes);
      case OpCode.exists:
        return this.#exists(connection, writer, bytes);
      case OpCode.ping:
      case OpCode.setWatches:
      case OpCode.setWatches2:
        return ErrorCode.OK;
      case OpCode.getChildren:
      case OpCode.getChildren2:
        return this.#getChildren(connection, writer, bytes, op);
      case OpCode.getACL:
        return this.#getAcl(connection, writer, bytes);
      case OpCode.sync:
        return this.#sync(writer, bytes);
      case OpCode.multiRead:
        return this.#multiRead(connection, writer, bytes);
      case OpCode.getEphemerals:
        return this.#getEphemerals(connection, writer);
      case OpCode.getAllChildrenNumber:
        return this.#getAllChildrenNumber(connection, writer, bytes);
      case OpCode.whoAmI:
        return this.#whoAmI(connection, writer);
      case OpCode.addWatch:
        return this.#addWatch(connection, writer);
      case OpCode.checkWatches:
      case OpCode.removeWatches:
        return this.#checkOrRemoveWatches(connection, op);

      // These arrive only with `zoetrope.keeperExtensions`.
      case KeeperOpCode.filteredList:
        return this.#filteredList(connection, writer, bytes);
      case KeeperOpCode.listWithData:
        return this.#keeperReads.list(connection, op, this.#reader, writer);
      case KeeperOpCode.listRecursive:
        return this.#keeperReads.listRecursive(connection, this.#reader, writer);
      case OpCode.check:
      case KeeperOpCode.checkNotExists:
      case KeeperOpCode.checkStat:
        return this.#keeperReads.check(connection, op, this.#reader);

      default:
        return ErrorCode.UNIMPLEMENTED;
    }
  }

  #getData(connection: ClientConnection, writer: JuteWriter, bytes: Buffer): number {
    const reader = this.#reader;
    const length = reader.skip();
    const pathEnd = reader.offset;
    const watch = reader.bool();
    if (length < 0) return ErrorCode.MARSHALLINGERROR;

    const { tree } = this.#database;
    const node = tree.getByBytes(bytes, pathEnd - length, pathEnd);
    if (node === undefined) {
      if (this.#options.keeper === null) return ErrorCode.NONODE;

      const path = bytes.toString("utf8", pathEnd - length, pathEnd);
      const data = this.#options.keeper.dataOf(path);
      if (data === null) return ErrorCode.NONODE;

      // The watch fires if somebody creates a real node with this path.
      if (watch) this.#watch(connection, path, "data");
      GetDataResponse.write(writer, { data, stat: { ...EMPTY_STAT, dataLength: data.length } });
      return ErrorCode.OK;
    }
    if (!this.#allows(connection, node, Perms.READ)) return ErrorCode.NOAUTH;

    if (watch) this.#watch(connection, bytes.toString("utf8", pathEnd - length, pathEnd), "data");

    if (tree.hasLongData(node) || connection.prefersSharing(tree.dataLength(node))) {
      const slab = tree.sharedData(node);
      this.#longPart = { memory: slab.memory, length: tree.dataLength(node), slab, statOf: node };
      writer.int(this.#longPart.length);
      return ErrorCode.OK;
    }

    tree.writeData(writer, node);
    tree.writeStat(writer, node);
    return ErrorCode.OK;
  }

  #exists(connection: ClientConnection, writer: JuteWriter, bytes: Buffer): number {
    const reader = this.#reader;
    const length = reader.skip();
    const pathEnd = reader.offset;
    const watch = reader.bool();
    if (length < 0) return ErrorCode.MARSHALLINGERROR;

    const { tree } = this.#database;
    const node = tree.getByBytes(bytes, pathEnd - length, pathEnd);
    if (node === undefined && hasNul(bytes, pathEnd - length, pathEnd)) {
      return ErrorCode.BADARGUMENTS;
    }
    if (node !== undefined && !this.#allows(connection, node, Perms.READ)) return ErrorCode.NOAUTH;

    // A missing node is watched all the same, for its creation.
    if (watch) this.#watch(connection, bytes.toString("utf8", pathEnd - length, pathEnd), "data");

    if (node === undefined) return ErrorCode.NONODE;
    tree.writeStat(writer, node);
    return ErrorCode.OK;
  }

  #getChildren(
    connection: ClientConnection,
    writer: JuteWriter,
    bytes: Buffer,
    op: number,
  ): number {
    const reader = this.#reader;
    const length = reader.skip();
    const pathEnd = reader.offset;
    const watch = reader.bool();
    if (length < 0) return ErrorCode.MARSHALLINGERROR;

    const { tree } = this.#database;
    const node = tree.getByBytes(bytes, pathEnd - length, pathEnd);
    if (node === undefined) return ErrorCode.NONODE;
    if (!this.#allows(connection, node, Perms.READ)) return ErrorCode.NOAUTH;

    const isLong = tree.hasLongChildList(node);
    if (isLong && tree.childListBytes(node) > this.#maxListBytes) {
      const reason = "the list of children is too long (zoetrope.maxListBytes)";
      this.#options.refused(connection, reason, tree.childListBytes(node));
      return ErrorCode.MARSHALLINGERROR;
    }

    if (watch) this.#watch(connection, bytes.toString("utf8", pathEnd - length, pathEnd), "child");

    if (isLong) {
      const statOf = op === OpCode.getChildren2 ? node : null;
      const memory = tree.childList(node);
      this.#longPart = { memory, length: memory.length, slab: null, statOf };
      return ErrorCode.OK;
    }

    tree.writeChildren(writer, node);
    if (op === OpCode.getChildren2) tree.writeStat(writer, node);
    return ErrorCode.OK;
  }

  /**
   * Some versions of ClickHouse send every list in this form. Without a filter it is a
   * getChildren2, whose long answers share their memory.
   */
  #filteredList(connection: ClientConnection, writer: JuteWriter, bytes: Buffer): number {
    const reader = this.#reader;
    const start = reader.offset;
    const { type, kind } = KeeperRequests.filteredList.read(reader);
    reader.seek(start);

    return kind === ListKind.all
      ? this.#getChildren(connection, writer, bytes, OpCode.getChildren2)
      : this.#keeperReads.list(connection, type, reader, writer);
  }

  /** Requires READ or ADMIN. Without ADMIN, the password hashes of digest identities are hidden. */
  #getAcl(connection: ClientConnection, writer: JuteWriter, bytes: Buffer): number {
    const node = this.#nodeOfPath(bytes);
    if (node === "nullPath") return ErrorCode.MARSHALLINGERROR;
    if (node === undefined) return ErrorCode.NONODE;
    if (!this.#allows(connection, node, Perms.READ | Perms.ADMIN)) return ErrorCode.NOAUTH;

    const { tree } = this.#database;
    const acl = this.#allows(connection, node, Perms.ADMIN)
      ? tree.acl(node)
      : redactAcl(tree.acl(node));

    writer.vectorCount(acl.length);
    for (const entry of acl) AclRecord.write(writer, entry);
    tree.writeStat(writer, node);
    return ErrorCode.OK;
  }

  /** The reply to a completed sync repeats its path, which need not exist or be readable. */
  #sync(writer: JuteWriter, bytes: Buffer): number {
    const length = this.#reader.skip();
    const end = this.#reader.offset;

    writer.int(length);
    if (length > 0) writer.rawRange(bytes, end - length, end);
    return ErrorCode.OK;
  }

  /** Unlike the ops of a multi, each read succeeds or fails on its own. */
  #multiRead(connection: ClientConnection, writer: JuteWriter, bytes: Buffer): number {
    const { offset, end } = this.#reader;
    const found = findMultiRead(this.#database.tree, bytes, offset, end, this.#maxListBytes);
    if (found === null) return ErrorCode.MARSHALLINGERROR;

    // No client but ClickHouse sends the ops that Apache ZooKeeper lacks.
    const { ops, nodes, answerBytes, hasKeeperOps } = found;
    if (hasKeeperOps && this.#options.keeper === null) return ErrorCode.MARSHALLINGERROR;
    const isForKeeper = hasKeeperOps || connection.dialect === "keeper";

    if (answerBytes > this.#maxListBytes) {
      const reason = "the response to its multiRead is too long (zoetrope.maxListBytes)";
      this.#options.refused(connection, reason, answerBytes);

      // Java's client reports this error too if an answer is too long for it. Pulsar then repeats
      // the reads one by one. ClickHouse would give up its session.
      return isForKeeper ? ErrorCode.BADARGUMENTS : ErrorCode.CONNECTIONLOSS;
    }

    const limit = this.#exceededLimit(connection, found);
    if (limit !== null) {
      this.#options.refused(connection, `its multiRead is too large (${limit})`, answerBytes);
      return ErrorCode.BADARGUMENTS;
    }

    writer.ensureCapacity(answerBytes);
    if (isForKeeper) return this.#keeperReads.multiRead(connection, this.#reader, writer);

    for (let i = 0; i < nodes.length; i++) {
      this.#readOfMulti(connection, writer, ops[i] as number, nodes[i]);
    }
    writeMultiEnd(writer);
    return ErrorCode.OK;
  }

  /** The key of Apache's limit that this multiRead exceeds; null if there is none. */
  #exceededLimit(connection: ClientConnection, { ops, nodes }: MultiRead): string | null {
    if (this.#multiReadMaxOps > 0 && ops.length > this.#multiReadMaxOps) return "multiRead.maxOps";
    if (this.#multiReadMaxBytes === 0) return null;

    // Apache counts the data, and each child's name with its length, but not the length of a list.
    const { tree } = this.#database;
    let bytes = 0;
    for (const [i, node] of nodes.entries()) {
      if (node === undefined || !this.#allows(connection, node, Perms.READ)) continue;

      if (ops[i] === OpCode.exists) continue;

      const isList = ops[i] !== OpCode.getData;
      bytes += isList
        ? tree.childList(node).length - Int32Array.BYTES_PER_ELEMENT
        : tree.dataLength(node);
      if (bytes > this.#multiReadMaxBytes) return "multiRead.maxResponseBytes";
    }

    return null;
  }

  #readOfMulti(
    connection: ClientConnection,
    writer: JuteWriter,
    type: number,
    node: Znode | undefined,
  ): void {
    const { tree } = this.#database;
    if (node === undefined || !this.#allows(connection, node, Perms.READ)) {
      const err = node === undefined ? ErrorCode.NONODE : ErrorCode.NOAUTH;
      writeMultiHeader(writer, OpCode.error, err);
      writer.int(err);
      return;
    }

    writeMultiHeader(writer, type, ErrorCode.OK);
    if (type === OpCode.getChildren) {
      tree.writeChildren(writer, node);
    } else {
      tree.writeData(writer, node);
      tree.writeStat(writer, node);
    }
  }

  #getEphemerals(connection: ClientConnection, writer: JuteWriter): number {
    const prefix = GetEphemeralsRequest.read(this.#reader).prefixPath ?? "";
    const wantsAll = prefix.trim() === "" || prefix === "/";

    this.#database.writeEphemerals(writer, connection.sessionId, wantsAll ? "" : prefix);
    return ErrorCode.OK;
  }

  #getAllChildrenNumber(connection: ClientConnection, writer: JuteWriter, bytes: Buffer): number {
    const node = this.#nodeOfPath(bytes);
    if (node === "nullPath") return ErrorCode.MARSHALLINGERROR;
    if (node === undefined) return ErrorCode.NONODE;
    if (!this.#allows(connection, node, Perms.READ)) return ErrorCode.NOAUTH;

    writer.int(this.#database.tree.descendantCount(node));
    return ErrorCode.OK;
  }

  #whoAmI(connection: ClientConnection, writer: JuteWriter): number {
    writer.vectorCount(connection.login.authInfo.length);
    for (const { scheme, id } of connection.login.authInfo) {
      writer.ustring(scheme);
      // The part after the colon is a hash of the password.
      writer.ustring(scheme === "digest" ? id.slice(0, id.indexOf(":")) : id);
    }
    return ErrorCode.OK;
  }

  #watch(connection: ClientConnection, path: string, kind: WatchKind): void {
    this.#watches.add(connection, path, kind);
    this.#checkWatchMemory(connection);
  }

  /** Compares the memory of the connection's watches with its limit. */
  #checkWatchMemory(connection: ClientConnection): void {
    const bytes = this.#watches.bytesOf(connection);
    if (bytes < WARNING_SHARE * this.#watchMemoryBytes) return;

    if (!this.#warned.has(connection)) this.#options.watchLimitNear(connection, bytes);
    this.#warned.add(connection);

    if (bytes > this.#watchMemoryBytes) this.#options.watchLimitExceeded(connection);
  }

  /**
   * Notifies a client of a change that it has missed while it was disconnected. As for any other
   * event, a client that may not read the node is not notified.
   */
  readonly #notifyOfMissed = (
    connection: ClientConnection,
    type: EventType,
    path: string,
  ): void => {
    const node = this.#database.tree.get(path);
    if (node === undefined || this.#allows(connection, node, Perms.READ)) {
      this.#options.missedEvent(connection, type, path);
    }
  };

  #addWatch(connection: ClientConnection, writer: JuteWriter): number {
    const path = this.#reader.ustring();
    const mode = this.#reader.int();
    if (path === null) return ErrorCode.MARSHALLINGERROR;

    if (mode === AddWatchMode.persistent) {
      this.#watch(connection, path, "persistent");
    } else if (mode === AddWatchMode.persistentRecursive) {
      this.#watch(connection, path, "persistentRecursive");
    } else {
      return ErrorCode.MARSHALLINGERROR;
    }

    // The reply to addWatch has a record: an ErrorResponse.
    writer.int(ErrorCode.OK);
    return ErrorCode.OK;
  }

  #checkOrRemoveWatches(connection: ClientConnection, op: number): number {
    const path = this.#reader.ustring();
    const selection = SELECTIONS[this.#reader.int()];
    if (path === null || selection === undefined) return ErrorCode.MARSHALLINGERROR;

    const watches = this.#watches;
    const found =
      op === OpCode.checkWatches
        ? watches.has(connection, path, selection)
        : watches.remove(connection, path, selection);
    return found ? ErrorCode.OK : ErrorCode.NOWATCHER;
  }

  /** Restores the watches of a client that has reconnected. */
  #setWatches(connection: ClientConnection, op: number): number {
    try {
      const lists = (op === OpCode.setWatches ? SetWatches : SetWatches2).read(this.#reader);
      setWatches(this.#database.tree, this.#watches, connection, lists, this.#notifyOfMissed);

      this.#checkWatchMemory(connection);
      return ErrorCode.OK;
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      return ErrorCode.MARSHALLINGERROR;
    }
  }

  /** Reads the path of a request that has no other field, and looks it up. */
  #nodeOfPath(bytes: Buffer): Znode | undefined | "nullPath" {
    const length = this.#reader.skip();
    const end = this.#reader.offset;
    return length < 0 ? "nullPath" : this.#database.tree.getByBytes(bytes, end - length, end);
  }

  #allows(connection: ClientConnection, node: Znode, perms: number): boolean {
    if (this.#database.tree.aclKey(node) === OPEN_ACL_KEY || this.#skipAcl) return true;
    return this.#database.allows(node, perms, connection.login.authInfo);
  }
}

/** The frequent requests whose record begins with the path of the node that they need. */
function startsWithPath(op: number): boolean {
  return op === OpCode.getData || op === OpCode.exists || op === OpCode.setData;
}

function hasNul(bytes: Buffer, start: number, end: number): boolean {
  for (let at = start; at < end; at++) if (bytes[at] === 0) return true;
  return false;
}

/** The watches that checkWatches and removeWatches refer to, by the WatcherType in the request. */
const SELECTIONS: Readonly<Record<number, WatchSelection>> = {
  [WatcherType.children]: "child",
  [WatcherType.data]: "data",
  [WatcherType.any]: "any",
  [WatcherType.persistent]: "persistent",
  [WatcherType.persistentRecursive]: "persistentRecursive",
};

/** Completes the answer that begins at `start`, and returns its length. */
function endWithLongPart(
  connection: ClientConnection,
  start: number,
  tree: DataTree,
  { memory, length: partBytes, slab, statOf }: LongPart,
): number {
  const writer = connection.output();

  const writtenBytes = writer.offset - start - LENGTH_PREFIX_BYTES;
  const length = writtenBytes + partBytes + (statOf === null ? 0 : STAT_BYTES);
  writer.patchInt(start, length);

  connection.share(memory, 0, partBytes, slab);
  if (statOf !== null) tree.writeStat(connection.output(), statOf);

  return length;
}

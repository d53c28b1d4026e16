import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { JuteError, JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import type { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { writeMultiEnd, writeMultiHeader } from "../../../common/protocol/multi.ts";
import { AddWatchMode, OpCode, Perms, WatcherType } from "../../../common/protocol/opcodes.ts";
import {
  AclRecord,
  GetEphemeralsRequest,
  SetWatches,
  SetWatches2,
} from "../../../common/protocol/records.ts";
import type { EventType } from "../../../common/protocol/watch-events.ts";
import type { ServerCounters } from "../../../common/telemetry/counters.ts";
import { redactAcl } from "../../tree/acl/acl.ts";
import { CLIENT_STAT_WORDS, type DataTree } from "../../tree/data-tree.ts";
import type { Database } from "../../tree/database.ts";
import { READS_PER_GROUP } from "../../tree/store/cache-warmer.ts";
import type { Znode } from "../../tree/store/znode-records.ts";
import { setWatches } from "../../tree/watches/set-watches.ts";
import type { WatchKind, WatchSelection, WatchTable } from "../../tree/watches/watch-table.ts";
import type { ClientConnection } from "../connection/client-connection.ts";
import { beginReply, endReply } from "../connection/reply.ts";
import type { PendingRequest } from "../connection/request-queue.ts";
import { WARNING_SHARE } from "../scheduler/client-memory.ts";
import type { ServingConfig } from "../serving-options.ts";
import { findMultiRead } from "./answer-size.ts";

const OPEN_ACL_KEY = -1;

/** Offsets in a frame: length, xid, op, and then often the length of a path and the path. */
const OP_OFFSET = 8;
const PATH_OFFSET = 16;
/** Reading ahead does not pay off for a few requests. */
export const LOOK_AHEAD_FROM_BYTES = 128;

export interface ReadsOptions {
  /** Writes a watch event. */
  event(watcher: ClientConnection, type: EventType, path: string): void;
  /** Called when the watcher's watches use more memory than allowed. */
  watchesTooMuch(watcher: ClientConnection): void;
  /** Called once for a connection whose watches come near that limit. */
  watchesMuch(connection: ClientConnection, bytes: number): void;
  /** Called when a request is refused because its answer would have about so many bytes. */
  refused(connection: ClientConnection, reason: string, bytes: number): void;
}

type ReadsConfig = Pick<ServingConfig, "skipAcl" | "watchMemoryBytes" | "maxListBytes">;

/**
 * Requests that this server answers from its own tree (the reading half of FinalRequestProcessor).
 * getData and exists use the request's bytes directly, without creating strings or objects.
 */
export class Reads {
  readonly #database: Database;
  readonly #watches: WatchTable<ClientConnection>;
  readonly #skipAcl: boolean;
  readonly #counters: ServerCounters;
  readonly #options: ReadsOptions;
  readonly #watchMemoryBytes: number;
  readonly #warned = new WeakSet<ClientConnection>();
  readonly #maxListBytes: number;
  /** If the present answer is a long list: the node whose children it lists. */
  #listed: Znode | null = null;
  readonly #reader = new JuteReader(Buffer.alloc(0));
  /** The rest of each long setWatches in progress. */
  readonly #settling = new WeakMap<ClientConnection, Iterator<void, void>>();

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
    this.#counters = counters;
    this.#options = options;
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
    const reader = this.#reader;
    reader.reset(bytes, at, end);
    // Events for changes that the client missed must precede the reply to setWatches.
    const events = isSetWatches(op) ? this.#setWatches(connection, op) : ErrorCode.OK;
    const writer = connection.output();
    const start = beginReply(writer, xid, this.#database.lastProcessedZxid);
    let err: number = events;
    try {
      if (err === ErrorCode.OK) err = this.#record(connection, writer, op, bytes);
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      err = ErrorCode.MARSHALLINGERROR;
    }
    if (err === ErrorCode.MARSHALLINGERROR) this.#counters.malformedRequests++;
    if (this.#listed === null) return endReply(writer, start, err);
    const node = this.#listed;
    this.#listed = null;
    return endWithLongList(
      connection,
      start,
      this.#database.tree,
      node,
      op === OpCode.getChildren2,
    );
  }

  /**
   * Registers some watches of a long setWatches. Returns whether more are left for a later turn; if
   * not, `answer` completes the request. Always false for other requests.
   */
  leavesRest(connection: ClientConnection, { op, bytes, start, end }: PendingRequest): boolean {
    if (!isSetWatches(op)) return false;
    let rest = this.#settling.get(connection);
    if (rest === undefined) {
      this.#reader.reset(bytes, start, end);
      try {
        rest = this.#watchesToSet(connection, op);
      } catch (error) {
        if (!(error instanceof JuteError)) throw error;
        return false;
      }
      this.#settling.set(connection, rest);
    }
    const { done } = rest.next();
    this.#checkWatches(connection);
    return !done;
  }

  /** Whether a long setWatches is in progress. */
  hasRest(connection: ClientConnection): boolean {
    return this.#settling.has(connection);
  }

  /**
   * Prefetches the nodes that the frames in `bytes[start, end)` will read. Returns the number of
   * frames to process before prefetching again.
   */
  prefetch(bytes: Buffer, start: number, end: number): number {
    const { warmer } = this.#database.tree;
    if (!warmer.isWorthwhile) return READS_PER_GROUP;
    let at = start;
    let frames = 0;
    for (; frames < READS_PER_GROUP && end - at >= PATH_OFFSET; frames++) {
      const frameEnd = at + 4 + bytes.readInt32BE(at);
      if (frameEnd <= at || frameEnd > end) break;
      if (startsWithPath(bytes.readInt32BE(at + OP_OFFSET))) {
        const path = at + PATH_OFFSET;
        const pathEnd = path + bytes.readInt32BE(path - 4);
        if (pathEnd >= path && pathEnd <= frameEnd) warmer.announce(bytes, path, pathEnd);
      }
      at = frameEnd;
    }
    warmer.warm();
    return frames === 0 ? READS_PER_GROUP : frames;
  }

  #record(connection: ClientConnection, writer: JuteWriter, op: number, bytes: Buffer): number {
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
    if (node === undefined) return ErrorCode.NONODE;
    if (!this.#allows(connection, node, Perms.READ)) return ErrorCode.NOAUTH;
    if (watch) this.#watch(connection, bytes.toString("utf8", pathEnd - length, pathEnd), "data");
    tree.writeData(writer, node);
    tree.writeStat(writer, node);
    return ErrorCode.OK;
  }

  /** A missing node is watched all the same, for its creation. */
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
      this.#listed = node;
      return ErrorCode.OK;
    }
    tree.writeChildren(writer, node);
    if (op === OpCode.getChildren2) tree.writeStat(writer, node);
    return ErrorCode.OK;
  }

  /** Requires READ or ADMIN; without ADMIN, the hashes of digest ids are hidden. */
  #getAcl(connection: ClientConnection, writer: JuteWriter, bytes: Buffer): number {
    const node = this.#nodeOfPath(bytes);
    if (typeof node === "string") return ErrorCode.MARSHALLINGERROR;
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

  /** Returns the path without checking that it exists or may be read. */
  #sync(writer: JuteWriter, bytes: Buffer): number {
    const length = this.#reader.skip();
    const end = this.#reader.offset;
    writer.int(length);
    if (length > 0) writer.rawRange(bytes, end - length, end);
    return ErrorCode.OK;
  }

  /** Each read succeeds or fails on its own. */
  #multiRead(connection: ClientConnection, writer: JuteWriter, bytes: Buffer): number {
    const found = findMultiRead(this.#database.tree, bytes, this.#reader.offset, this.#reader.end);
    if (found === null) return ErrorCode.MARSHALLINGERROR;
    const { ops, nodes, answerBytes } = found;
    if (answerBytes > this.#maxListBytes) {
      this.#options.refused(
        connection,
        "the answer to its multiRead is too long (zoetrope.maxListBytes)",
        answerBytes,
      );
      // What Java's client makes of an answer that is too long for it. Pulsar then repeats the
      // reads one by one.
      return ErrorCode.CONNECTIONLOSS;
    }
    writer.ensureCapacity(answerBytes);
    for (let i = 0; i < nodes.length; i++) {
      this.#readOfMulti(connection, writer, ops[i] as number, nodes[i]);
    }
    writeMultiEnd(writer);
    return ErrorCode.OK;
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
    if (type === OpCode.getChildren) return tree.writeChildren(writer, node);
    tree.writeData(writer, node);
    tree.writeStat(writer, node);
  }

  #getEphemerals(connection: ClientConnection, writer: JuteWriter): number {
    const prefix = GetEphemeralsRequest.read(this.#reader).prefixPath ?? "";
    const all = prefix.trim() === "" || prefix === "/";
    this.#database.writeEphemerals(writer, connection.sessionId, all ? "" : prefix);
    return ErrorCode.OK;
  }

  #getAllChildrenNumber(connection: ClientConnection, writer: JuteWriter, bytes: Buffer): number {
    const node = this.#nodeOfPath(bytes);
    if (typeof node === "string") return ErrorCode.MARSHALLINGERROR;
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
    this.#checkWatches(connection);
  }

  #checkWatches(connection: ClientConnection): void {
    const bytes = this.#watches.bytesOf(connection);
    if (bytes < WARNING_SHARE * this.#watchMemoryBytes) return;
    if (!this.#warned.has(connection)) this.#options.watchesMuch(connection, bytes);
    this.#warned.add(connection);
    if (bytes > this.#watchMemoryBytes) this.#options.watchesTooMuch(connection);
  }

  /** As for any other event, clients that may not read the node are not notified. */
  readonly #catchUp = (connection: ClientConnection, type: EventType, path: string): void => {
    const node = this.#database.tree.get(path);
    if (node === undefined || this.#allows(connection, node, Perms.READ)) {
      this.#options.event(connection, type, path);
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

  #setWatches(connection: ClientConnection, op: number): number {
    if (this.#settling.delete(connection)) return ErrorCode.OK;
    try {
      const pieces = this.#watchesToSet(connection, op);
      while (!pieces.next().done);
      this.#checkWatches(connection);
      return ErrorCode.OK;
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      return ErrorCode.MARSHALLINGERROR;
    }
  }

  #watchesToSet(connection: ClientConnection, op: number): Iterator<void, void> {
    const lists =
      op === OpCode.setWatches ? SetWatches.read(this.#reader) : SetWatches2.read(this.#reader);
    return setWatches(this.#database.tree, this.#watches, connection, lists, this.#catchUp);
  }

  /**
   * The node for a request that consists only of a path; "null" for the null path, which no node
   * has.
   */
  #nodeOfPath(bytes: Buffer): Znode | undefined | "null" {
    const length = this.#reader.skip();
    const end = this.#reader.offset;
    return length < 0 ? "null" : this.#database.tree.getByBytes(bytes, end - length, end);
  }

  #allows(connection: ClientConnection, node: Znode, perms: number): boolean {
    if (this.#database.tree.aclKey(node) === OPEN_ACL_KEY || this.#skipAcl) return true;
    return this.#database.allows(node, perms, connection.login.authInfo);
  }
}

function startsWithPath(op: number): boolean {
  return op === OpCode.getData || op === OpCode.exists || op === OpCode.setData;
}

/** In any form. */
export function isSetWatches(op: number): boolean {
  return op === OpCode.setWatches || op === OpCode.setWatches2;
}

function hasNul(bytes: Buffer, start: number, end: number): boolean {
  for (let at = start; at < end; at++) if (bytes[at] === 0) return true;
  return false;
}

const SELECTIONS: Readonly<Record<number, WatchSelection>> = {
  [WatcherType.children]: "child",
  [WatcherType.data]: "data",
  [WatcherType.any]: "any",
  [WatcherType.persistent]: "persistent",
  [WatcherType.persistentRecursive]: "persistentRecursive",
};

/**
 * Completes the answer to getChildren or getChildren2 that begins at `start`, and returns its
 * length. The list, which may have megabytes, is not copied, so clients that ask for the same list
 * share its memory.
 */
function endWithLongList(
  connection: ClientConnection,
  start: number,
  tree: DataTree,
  node: Znode,
  withStat: boolean,
): number {
  const writer = connection.output();
  const list = tree.childList(node);
  const length = writer.offset - start - 4 + list.length + (withStat ? CLIENT_STAT_WORDS * 4 : 0);
  writer.patchInt(start, length);
  connection.share(list, 0, list.length);
  connection.sharedList = list;
  if (withStat) tree.writeStat(connection.output(), node);
  return length;
}

/**
 * Answers the reads that ClickHouse Keeper adds to the protocol, and a multiRead in Keeper's form
 * (`processLocal` in Keeper's storage). `Reads` calls this class, and has written the header of the
 * reply. Each public method reads a request's record, writes the reply's record, and returns an
 * ErrorCode. After an error, whatever it has written is discarded.
 */
import { reportProgress } from "../../../common/progress.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import type { JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import type { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import {
  type KeeperRead,
  KeeperRequests,
  keeperMultiTypes,
  keeperReadTypes,
  ListKind,
} from "../../../common/protocol/keeper.ts";
import { readOpType, writeMultiEnd, writeMultiHeader } from "../../../common/protocol/multi.ts";
import { KeeperOpCode, OpCode } from "../../../common/protocol/opcodes.ts";
import { validatePath } from "../../../common/protocol/path.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import type { Znode } from "../../tree/store/znode-records.ts";
import type { WatchKind } from "../../tree/watches/watch-table.ts";
import type { ServingConfig } from "../base/serving-options.ts";
import type { ClientConnection } from "../connection/client-connection.ts";
import { type Check, resultOfCheck } from "./checks.ts";

/** What these reads share with ZooKeeper's own. */
export interface KeeperReadsOptions {
  readonly tree: DataTree;
  readonly config: Pick<
    ServingConfig,
    "maxListBytes" | "multiReadMaxBytes" | "extendedTypesEnabled"
  >;

  mayRead(connection: ClientConnection, node: Znode): boolean;
  watch(connection: ClientConnection, path: string, kind: WatchKind): void;

  /** Called when a request is refused because its answer, of at least `bytes`, is too long. */
  refused(connection: ClientConnection, reason: string, bytes: number): void;
}

type List = Exclude<KeeperRead, { readonly type: typeof OpCode.exists | typeof OpCode.getData }>;

/**
 * Each node that a list must look at counts as this much of the answer, even if a filter leaves it
 * out. That covers its Stat, and limits the time for which a request with a short answer can hold
 * up other clients.
 */
const VISITED_NODE_BYTES = 256;

/** Size of the length that precedes a string or data. */
const LENGTH_BYTES = 4;

/**
 * The error for an answer that would be too long. Most other errors make ClickHouse give up its
 * session, or are taken for the result of one op.
 */
const TOO_LONG = ErrorCode.BADARGUMENTS;

export class KeeperReads {
  readonly #options: KeeperReadsOptions;
  readonly #tree: DataTree;

  /** How many bytes of lists and data the current request has asked for so far. */
  #answerBytes = 0;

  constructor(options: KeeperReadsOptions) {
    this.#options = options;
    this.#tree = options.tree;
  }

  /** A filteredList or a listWithData, by its opcode. */
  list(connection: ClientConnection, op: number, reader: JuteReader, writer: JuteWriter): number {
    const read = keeperReadTypes.get(op)!.read(reader);
    this.#answerBytes = 0;

    const err = this.#writeRecord(connection, read, writer);
    if (this.#refusesLength(connection)) return TOO_LONG;

    this.#watchIfAsked(connection, read, err);
    return err;
  }

  /**
   * Each op succeeds or fails on its own, as in Apache's form. But an op can set a watch, and one
   * that has failed is answered with its own opcode, its error code, and no record.
   */
  multiRead(connection: ClientConnection, reader: JuteReader, writer: JuteWriter): number {
    const watched: { read: KeeperRead; err: number }[] = [];
    const answerStart = writer.offset;
    let hasDetails = false;
    this.#answerBytes = 0;

    // There may be a million reads, so they are decoded one at a time.
    // `Reads` has checked their types.
    for (let type = readOpType(reader); type !== null; type = readOpType(reader)) {
      const read = keeperReadTypes.get(type)!.read(reader);
      hasDetails ||= type === KeeperOpCode.listWithData;

      const start = writer.offset;
      writeMultiHeader(writer, read.type, ErrorCode.OK);
      const err = this.#writeRecord(connection, read, writer);
      if (this.#refusesLength(connection)) return TOO_LONG;

      if (err !== ErrorCode.OK) {
        writer.truncate(start);
        writeMultiHeader(writer, read.type, err);
      }
      if (read.watch) watched.push({ read, err });
    }
    writeMultiEnd(writer);

    // `Reads` has applied this limit to the names in lists, and to the data of getData.
    const { multiReadMaxBytes } = this.#options.config;
    const bytes = writer.offset - answerStart;
    if (hasDetails && multiReadMaxBytes > 0 && bytes > multiReadMaxBytes) {
      const reason = "its multiRead is too large (multiRead.maxResponseBytes)";
      this.#options.refused(connection, reason, bytes);
      return TOO_LONG;
    }

    // The watches come last, so that a request that is refused sets none.
    for (const { read, err } of watched) {
      reportProgress();
      this.#watchIfAsked(connection, read, err);
    }
    return ErrorCode.OK;
  }

  /** A check, a checkNotExists or a checkStat outside a multi. The reply has no record. */
  check(connection: ClientConnection, op: number, reader: JuteReader): number {
    const check = keeperMultiTypes.get(op)!.read(reader) as Check;
    if (validatePath(check.path) !== null) return ErrorCode.BADARGUMENTS;

    const tree = this.#tree;
    const node = tree.get(check.path);
    if (node !== undefined && !this.#options.mayRead(connection, node)) return ErrorCode.NOAUTH;

    const fields =
      node === undefined
        ? undefined
        : {
            ...tree.stat(node),
            childCount: tree.numChildren(node),
            dataLength: tree.dataLength(node),
          };
    return resultOfCheck(check, fields, this.#options.config.extendedTypesEnabled);
  }

  /**
   * Lists the descendants of a node, level by level. A node that the client may not read is left
   * out with its subtree. If there are more than the request's limit, the answer is an error: a
   * list that just ends could not be told from a complete one.
   */
  listRecursive(connection: ClientConnection, reader: JuteReader, writer: JuteWriter): number {
    const { path, limit } = KeeperRequests.listRecursive.read(reader);
    const tree = this.#tree;
    const top = tree.get(path);
    if (top === undefined) return ErrorCode.NONODE;
    if (!this.#options.mayRead(connection, top)) return ErrorCode.NOAUTH;

    // The list grows while it is read, which gives the order of a breadth-first search.
    const found = [top];
    this.#answerBytes = 0;
    for (const parent of found) {
      const bytesBesideName = VISITED_NODE_BYTES + tree.pathBytes(parent);
      this.#answerBytes += tree.childListBytes(parent) + tree.numChildren(parent) * bytesBesideName;
      if (this.#refusesLength(connection)) return TOO_LONG;

      for (const child of this.#childrenOf(parent)) {
        if (this.#options.mayRead(connection, child)) found.push(child);
      }
      if (found.length - 1 > limit) return ErrorCode.BADARGUMENTS;
    }

    writer.vectorCount(found.length - 1);
    for (const node of found.slice(1)) tree.writePath(writer, node);
    return ErrorCode.OK;
  }

  /** Writes the record for one read. It may leave out what would make the answer too long. */
  #writeRecord(connection: ClientConnection, read: KeeperRead, writer: JuteWriter): number {
    if ("kind" in read && read.kind > ListKind.ephemeral) return ErrorCode.BADARGUMENTS;

    const tree = this.#tree;
    const node = tree.get(read.path);
    if (node === undefined) {
      const isInvalid = read.type === OpCode.exists && read.path.includes("\0");
      return isInvalid ? ErrorCode.BADARGUMENTS : ErrorCode.NONODE;
    }
    if (!this.#options.mayRead(connection, node)) return ErrorCode.NOAUTH;

    if (read.type !== OpCode.exists && read.type !== OpCode.getData) {
      return this.#writeList(connection, read, node, writer);
    }

    if (read.type === OpCode.getData) {
      this.#answerBytes += tree.dataLength(node);
      tree.writeData(writer, node);
    }
    tree.writeStat(writer, node);
    return ErrorCode.OK;
  }

  #writeList(connection: ClientConnection, list: List, parent: Znode, writer: JuteWriter): number {
    const tree = this.#tree;
    const asked = { kind: ListKind.all, withStat: false, withData: false, ...list };
    const { kind, withStat, withData } = asked;

    const needsOnlyNames = kind === ListKind.all && !withStat && !withData;

    this.#answerBytes += tree.childListBytes(parent);
    if (!needsOnlyNames) this.#answerBytes += tree.numChildren(parent) * VISITED_NODE_BYTES;
    if (this.#isTooLong) return TOO_LONG;

    let children: Znode[] = [];
    if (needsOnlyNames) {
      tree.writeChildren(writer, parent);
    } else {
      // Even the filter shows a part of each child's Stat, so each child must be readable.
      const all = this.#childrenOf(parent);
      if (!all.every((child) => this.#options.mayRead(connection, child))) return ErrorCode.NOAUTH;

      children = all.filter((child) => kind === ListKind.all || kind === this.#kindOf(child));
      writer.vectorCount(children.length);
      for (const child of children) tree.writeName(writer, child);
    }

    if (list.type !== OpCode.getChildren) tree.writeStat(writer, parent);
    if (list.type !== KeeperOpCode.listWithData) return ErrorCode.OK;

    return this.#writeDetails(withStat ? children : [], withData ? children : [], writer);
  }

  /** Writes the two vectors at the end of a listWithData: of Stats, and of data. */
  #writeDetails(withStat: Znode[], withData: Znode[], writer: JuteWriter): number {
    const tree = this.#tree;

    for (const child of withData) this.#answerBytes += LENGTH_BYTES + tree.dataLength(child);
    if (this.#isTooLong) return TOO_LONG;

    writer.vectorCount(withStat.length);
    for (const child of withStat) tree.writeStat(writer, child);

    writer.vectorCount(withData.length);
    for (const child of withData) tree.writeData(writer, child);
    return ErrorCode.OK;
  }

  #childrenOf(parent: Znode): Znode[] {
    const children: Znode[] = [];
    this.#tree.forEachChild(parent, (child) => children.push(child));
    return children;
  }

  /** A ListKind. Containers and nodes with a TTL count as persistent. */
  #kindOf(node: Znode): number {
    return this.#tree.ephemeralKind(node) === "ephemeral"
      ? ListKind.ephemeral
      : ListKind.persistent;
  }

  /** As with single requests, only an exists watches a node that is missing. */
  #watchIfAsked(
    connection: ClientConnection,
    { type, path, watch }: KeeperRead,
    err: number,
  ): void {
    const isWatchable =
      err === ErrorCode.OK || (err === ErrorCode.NONODE && type === OpCode.exists);
    if (!watch || !isWatchable) return;

    const isOfData = type === OpCode.exists || type === OpCode.getData;
    this.#options.watch(connection, path, isOfData ? "data" : "child");
  }

  get #isTooLong(): boolean {
    return this.#answerBytes > this.#options.config.maxListBytes;
  }

  /** Whether the answer has become too long. If so, that is logged. */
  #refusesLength(connection: ClientConnection): boolean {
    if (!this.#isTooLong) return false;

    const reason = "its response is too long (zoetrope.maxListBytes)";
    this.#options.refused(connection, reason, this.#answerBytes);
    return true;
  }
}

import type { Acl, Id, SessionId } from "../../../../spec/vocabulary.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { CreateFlags, OpCode, Perms } from "../../../common/protocol/opcodes.ts";
import { isSystemPath, validatePath } from "../../../common/protocol/path.ts";
import type { SubTxn, TxnBody } from "../../../common/protocol/txn.ts";
import { type AclGrowth, checkAcl, fixupAcl } from "../../tree/acl/acl.ts";
import { OPEN_ACL } from "../../tree/acl/acl-cache.ts";
import type { Database } from "../../tree/database.ts";
import {
  CONTAINER_OWNER,
  highHalf,
  isValidTtl,
  kindOfOwner,
  lowHalf,
  ttlOwner,
} from "../../tree/ephemeral-owner.ts";
import { isValidLimitsText, STATS_NAME } from "../../tree/quota.ts";
import { NO_NODE } from "../../tree/store/znode-records.ts";
import type { ServingConfig } from "../serving-options.ts";
import type { ChangeRecord, ChangeRecords, OwnedNodes } from "./change-records.ts";

export type CreateType =
  | typeof OpCode.create
  | typeof OpCode.create2
  | typeof OpCode.createContainer
  | typeof OpCode.createTTL;

export interface CreateOp {
  readonly path: string;
  readonly data: Buffer | null;
  readonly acl: readonly Acl[];
  readonly flags: number;
}

/** Nodes that cannot be deleted (ZKDatabase.isSpecialPath). */
const SPECIAL_PATHS: ReadonlySet<string> = new Set([
  "/",
  "/zookeeper",
  "/zookeeper/quota",
  "/zookeeper/config",
]);
const SEQUENCE_DIGITS = 10;
const NO_VALUE = -1;
/**
 * For each new quota, up to the whole tree is counted. Those after the first of a multi may count
 * so many nodes.
 */
const MAX_COUNTED_NODES = 1_000_000;

/**
 * Prepares one change of one node: performs the checks in ZooKeeper's order, stopping at the first
 * error, then updates the change records and creates the txn. Every method returns either the txn's
 * body, or an error without any change.
 */
export class PrepareChange {
  readonly #database: Database;
  readonly #records: ChangeRecords;
  readonly #config: ServingConfig;
  readonly #aclGrowth: AclGrowth = { left: 0 };
  /** Number of quotas that the present request has set. */
  #newQuotas = 0;
  /**
   * The limit of this server because of which the present request failed; null if there is none.
   */
  exceeded: string | null = null;

  constructor(database: Database, records: ChangeRecords, config: ServingConfig) {
    this.#database = database;
    this.#records = records;
    this.#config = config;
  }

  /** A request begins, which may grow by `spareBytes` until it is a txn. */
  begin(spareBytes: number): void {
    this.#aclGrowth.left = spareBytes;
    this.#newQuotas = 0;
    this.exceeded = null;
  }

  /**
   * `denied`: an error of the session, which is reported only if the flags are valid. `ttlMs`: only
   * for createTTL.
   */
  create(
    asked: CreateType,
    op: CreateOp,
    ttlMs: number | null,
    sessionId: SessionId,
    denied: ErrorCode,
    ids: readonly Id[],
    zxid: number,
    timeMs: number,
  ): SubTxn | ErrorCode {
    // Some clients ask for a container by the opcode of plain nodes.
    const isContainer = op.flags === CreateFlags.container && asked !== OpCode.createTTL;
    const type = isContainer ? OpCode.createContainer : asked;
    const badMode = this.#modeError(type, op.flags, ttlMs);
    if (badMode !== ErrorCode.OK) return badMode;
    if (denied !== ErrorCode.OK) return denied;
    const slash = op.path.lastIndexOf("/");
    if (slash === -1 || op.path.includes("\0")) return ErrorCode.BADARGUMENTS;
    const acl = fixupAcl(op.acl, ids, this.#aclGrowth, this.#config.aclSchemes);
    if (acl === null) return ErrorCode.INVALIDACL;
    const parent = this.#records.get(parentPath(op.path, slash));
    if (parent === undefined) return ErrorCode.NONODE;
    if (!this.#allows(parent.acl, Perms.CREATE, ids)) return ErrorCode.NOAUTH;
    const path = isSequential(op.flags) ? op.path + sequenceSuffix(parent.cversion) : op.path;
    if (validatePath(path) !== null) return ErrorCode.BADARGUMENTS;
    if (this.#records.get(path) !== undefined) return ErrorCode.NODEEXISTS;
    if (this.#isEphemeral(parent)) return ErrorCode.NOCHILDRENFOREPHEMERALS;
    const { data } = op;
    const size = data === null ? 0 : data.length;
    const { enforceQuota } = this.#config;
    if (isBadLimit(path, data)) return ErrorCode.BADARGUMENTS;
    if (enforceQuota && this.#exceedsQuota(path, size, 1)) return ErrorCode.QUOTAEXCEEDED;
    const ephemeral =
      op.flags === CreateFlags.ephemeral || op.flags === CreateFlags.ephemeralSequential;
    this.exceeded = this.#limitFor(path, ephemeral ? sessionId : null);
    // Not QUOTAEXCEEDED, which older clients do not know: it ends the connection thread of kazoo
    // 2.8.
    if (this.exceeded !== null) return ErrorCode.BADARGUMENTS;

    if (enforceQuota) this.#use(path, size, 1, zxid);
    const parentCVersion = (parent.cversion + 1) | 0;
    const newParent = this.#records.next(parent, zxid);
    newParent.childCount++;
    newParent.cversion = parentCVersion;
    newParent.pzxid = zxid;
    this.#records.put(newParent);
    const node = this.#records.create(path, zxid, acl);
    node.czxid = zxid;
    node.mzxid = zxid;
    node.pzxid = zxid;
    node.ctime = timeMs;
    node.mtime = timeMs;
    node.dataLength = size;
    node.contentCrc = this.#records.contentCrc(node, data);
    if (type === OpCode.createTTL) {
      const ttl = ttlMs as number;
      node.ephemeralOwner = ttlOwner(ttl);
      this.#records.put(node);
      return { type, path, data, acl, parentCVersion, ttl };
    }
    if (type === OpCode.createContainer) {
      node.ephemeralOwner = CONTAINER_OWNER;
      this.#records.put(node);
      return { type, path, data, acl, parentCVersion };
    }
    if (ephemeral) node.ephemeralOwner = sessionId;
    this.#records.put(node);
    return { type, path, data, acl, ephemeral, parentCVersion };
  }

  delete(path: string, version: number, ids: readonly Id[], zxid: number): SubTxn | ErrorCode {
    const slash = path.lastIndexOf("/");
    if (slash === -1 || path.includes("\0") || SPECIAL_PATHS.has(path)) {
      return ErrorCode.BADARGUMENTS;
    }
    const parent = this.#records.get(parentPath(path, slash));
    if (parent === undefined) return ErrorCode.NONODE;
    if (!this.#allows(parent.acl, Perms.DELETE, ids)) return ErrorCode.NOAUTH;
    const node = this.#records.get(path);
    if (node === undefined) return ErrorCode.NONODE;
    if (version !== NO_VALUE && version !== node.version) return ErrorCode.BADVERSION;
    if (node.childCount > 0) return ErrorCode.NOTEMPTY;
    this.#remove(parent, node, zxid);
    return { type: OpCode.delete, path };
  }

  /**
   * Requested by the leader itself when the container seemed to be empty; the condition is checked
   * again.
   */
  deleteContainer(path: string, mzxid: number | null, zxid: number): SubTxn | ErrorCode {
    const slash = path.lastIndexOf("/");
    if (slash === -1 || SPECIAL_PATHS.has(path)) return ErrorCode.BADARGUMENTS;
    const parent = this.#records.get(parentPath(path, slash));
    const node = this.#records.get(path);
    if (parent === undefined || node === undefined) return ErrorCode.NONODE;
    if (node.childCount > 0) return ErrorCode.NOTEMPTY;
    const kind = this.#kindOf(node);
    if (kind !== "container" && kind !== "ttl") return ErrorCode.BADVERSION;
    // The decision was about the committed node with this mzxid, and a write may have been under
    // way.
    if (mzxid !== null && mzxid !== node.mzxid) return ErrorCode.BADVERSION;
    this.#remove(parent, node, zxid);
    return { type: OpCode.deleteContainer, path };
  }

  setData(
    path: string,
    data: Buffer | null,
    version: number,
    ids: readonly Id[],
    zxid: number,
    timeMs: number,
  ): SubTxn | ErrorCode {
    if (validatePath(path) !== null) return ErrorCode.BADARGUMENTS;
    const node = this.#records.get(path);
    if (node === undefined) return ErrorCode.NONODE;
    if (!this.#allows(node.acl, Perms.WRITE, ids)) return ErrorCode.NOAUTH;
    const size = data === null ? 0 : data.length;
    const { enforceQuota } = this.#config;
    if (isBadLimit(path, data)) return ErrorCode.BADARGUMENTS;
    if (enforceQuota && this.#exceedsQuota(path, size - node.dataLength, 0)) {
      return ErrorCode.QUOTAEXCEEDED;
    }
    if (version !== NO_VALUE && version !== node.version) return ErrorCode.BADVERSION;
    if (enforceQuota) this.#use(path, size - node.dataLength, 0, zxid);
    const next = this.#records.next(node, zxid);
    next.version = (node.version + 1) | 0;
    next.mzxid = zxid;
    next.mtime = timeMs;
    next.dataLength = size;
    next.contentCrc = this.#records.contentCrc(next, data);
    this.#records.put(next);
    return { type: OpCode.setData, path, data, version: next.version };
  }

  setAcl(
    path: string,
    wanted: readonly Acl[],
    version: number,
    ids: readonly Id[],
    zxid: number,
  ): TxnBody | ErrorCode {
    if (validatePath(path) !== null) return ErrorCode.BADARGUMENTS;
    const acl = fixupAcl(wanted, ids, this.#aclGrowth, this.#config.aclSchemes);
    if (acl === null) return ErrorCode.INVALIDACL;
    const node = this.#records.get(path);
    if (node === undefined) return ErrorCode.NONODE;
    if (!this.#allows(node.acl, Perms.ADMIN, ids)) return ErrorCode.NOAUTH;
    if (version !== NO_VALUE && version !== node.aversion) return ErrorCode.BADVERSION;
    const next = this.#records.next(node, zxid);
    next.acl = acl;
    next.aversion = (node.aversion + 1) | 0;
    this.#records.put(next);
    return { type: OpCode.setACL, path, acl, version: next.aversion };
  }

  check(path: string, version: number, ids: readonly Id[]): SubTxn | ErrorCode {
    if (validatePath(path) !== null) return ErrorCode.BADARGUMENTS;
    const node = this.#records.get(path);
    if (node === undefined) return ErrorCode.NONODE;
    if (!this.#allows(node.acl, Perms.READ, ids)) return ErrorCode.NOAUTH;
    if (version !== NO_VALUE && version !== node.version) return ErrorCode.BADVERSION;
    const txn = { type: OpCode.check, path, version: (node.version + 1) | 0 };
    this.#records.unused(node);
    return txn;
  }

  /**
   * Deletes the ephemeral nodes of a session that ends: those in the tree, which it returns, and
   * those at `pending`, which are created or changed by txns that are not applied yet
   * (ZOOKEEPER-1208). Their parents lose the children immediately, so that they can be deleted by
   * the next request.
   */
  endSession(
    sessionId: SessionId,
    zxid: number,
  ): { nodes: OwnedNodes; pending: readonly string[] } {
    const { tree } = this.#database;
    const nodes = this.#records.removeOwned(sessionId, zxid);
    if (this.#config.enforceQuota) {
      for (const node of nodes.oneOfEachParent.concat(nodes.others)) {
        this.#use(tree.path(node), -tree.dataLength(node), -1, zxid);
      }
    }
    const pending = this.#records.pendingOf(sessionId);
    for (const node of pending) {
      const parent = this.#records.get(parentPath(node.path, node.path.lastIndexOf("/")));
      if (parent !== undefined) this.#remove(parent, node, zxid);
    }
    return { nodes, pending: pending.map(({ path }) => path) };
  }

  /**
   * The limit that forbids this new node; null if none does. Nodes of writes in progress are not
   * counted.
   */
  #limitFor(path: string, owner: SessionId | null): string | null {
    const { maxEphemeralBytes: most } = this.#config;
    const { owned } = this.#database;
    if (owner !== null && owned.ephemeralPathBytes >= most && owned.pathBytesOf(owner) >= most) {
      return (
        `the paths of its session's ephemeral nodes have reached ${most} bytes ` +
        "(zoetrope.maxEphemeralBytes)"
      );
    }
    if (!isOfQuota(path, STATS_NAME)) return null;
    const counted = this.#newQuotas++ * this.#database.nodeCount;
    return counted > MAX_COUNTED_NODES
      ? "its multi sets too many quotas for a tree of this size"
      : null;
  }

  #exceedsQuota(path: string, bytes: number, count: number): boolean {
    const quota = this.#database.quotaOf(path);
    return this.#database.exceedsQuota(quota, bytes, count, this.#records.usage.of(quota));
  }

  /** Adds a change to the pending usage of its quota. */
  #use(path: string, bytes: number, count: number, zxid: number): void {
    const quota = this.#database.quotaOf(path);
    if (quota !== NO_NODE) this.#records.usage.add(quota, bytes, count, zxid);
  }

  #remove(parent: ChangeRecord, node: ChangeRecord, zxid: number): void {
    if (this.#config.enforceQuota) this.#use(node.path, -node.dataLength, -1, zxid);
    const newParent = this.#records.next(parent, zxid);
    newParent.childCount--;
    newParent.pzxid = zxid;
    this.#records.put(newParent);
    this.#records.remove(node, zxid);
  }

  /**
   * The opcode and the flags must agree. Apache takes some contradictions and logs txns that stop
   * the server for good (createTTL with a mode that has none).
   */
  #modeError(type: CreateType, flags: number, ttlMs: number | null): ErrorCode {
    if (flags < CreateFlags.persistent || flags > CreateFlags.persistentSequentialWithTTL) {
      return ErrorCode.BADARGUMENTS;
    }
    const isTtl = flags >= CreateFlags.persistentWithTTL;
    if (isTtl && !this.#config.extendedTypesEnabled) return ErrorCode.UNIMPLEMENTED;
    if (isTtl !== (type === OpCode.createTTL)) return ErrorCode.BADARGUMENTS;
    if (isTtl && (ttlMs === null || !isValidTtl(ttlMs))) return ErrorCode.BADARGUMENTS;
    if ((flags === CreateFlags.container) !== (type === OpCode.createContainer)) {
      return ErrorCode.BADARGUMENTS;
    }
    return ErrorCode.OK;
  }

  #kindOf(record: ChangeRecord): ReturnType<typeof kindOfOwner> {
    const owner = record.ephemeralOwner;
    return kindOfOwner(highHalf(owner), lowHalf(owner), this.#config.extendedTypesEnabled);
  }

  #isEphemeral(record: ChangeRecord): boolean {
    return record.ephemeralOwner !== 0n && this.#kindOf(record) === "ephemeral";
  }

  mayWrite(path: string, ids: readonly Id[]): boolean {
    const node = this.#records.get(path);
    return node !== undefined && this.#allows(node.acl, Perms.WRITE, ids);
  }

  #allows(acl: readonly Acl[], perms: number, ids: readonly Id[]): boolean {
    return this.#config.skipAcl || acl === OPEN_ACL || checkAcl(acl, perms, ids);
  }
}

/** Unreadable limits would prevent all later creates below their path, as they do in Apache. */
function isBadLimit(path: string, data: Buffer | null): boolean {
  return isOfQuota(path, "/zookeeper_limits") && !isValidLimitsText(data);
}

function isOfQuota(path: string, name: string): boolean {
  return isSystemPath(path) && path.startsWith("/zookeeper/quota/") && path.endsWith(name);
}

function isSequential(flags: number): boolean {
  return (
    flags === CreateFlags.persistentSequential ||
    flags === CreateFlags.ephemeralSequential ||
    flags === CreateFlags.persistentSequentialWithTTL
  );
}

function parentPath(path: string, slash: number): string {
  return slash === 0 ? "/" : path.slice(0, slash);
}

/** The format `%010d` of a signed counter: a sign takes one of the ten characters. */
function sequenceSuffix(cversion: number): string {
  const digits = String(Math.abs(cversion));
  return cversion < 0
    ? `-${digits.padStart(SEQUENCE_DIGITS - 1, "0")}`
    : digits.padStart(SEQUENCE_DIGITS, "0");
}

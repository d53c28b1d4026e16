/**
 * The rules for changing one znode: create, delete, setData, setACL and check (ZooKeeper's
 * PrepRequestProcessor.pRequest2Txn). `Prepare` calls them on the leader, for a write or for each
 * op of a multi. The ops that ClickHouse Keeper adds to a multi are here too; they become the same
 * kinds of txns.
 *
 * A change is checked against the *change records*, which show the tree as it will be when all
 * earlier txns are applied. If it passes, it is added to those records, so that later writes see
 * it. The tree itself changes only when the txn is committed.
 */

import type { Acl, Id, SessionId } from "../../../../spec/vocabulary.ts";
import { required } from "../../../common/assert.ts";
import { reportProgress } from "../../../common/progress.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { CreateFlags, OpCode, Perms } from "../../../common/protocol/opcodes.ts";
import { isSystemPath, parentOf, validatePath } from "../../../common/protocol/path.ts";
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
import { isValidLimitsText, QUOTA_PATH, STATS_NAME } from "../../tree/quota.ts";
import { NO_NODE, NODE_BYTES } from "../../tree/store/znode-records.ts";
import type { ServingConfig } from "../base/serving-options.ts";
import { type Check, resultOfCheck } from "../keeper/checks.ts";
import type { ChangeRecord, ChangeRecords, OwnedNodes } from "./change-records.ts";
import { Purpose, type TreeBudget } from "./tree-budget.ts";

/** The opcodes that create a node. */
export type CreateType =
  | typeof OpCode.create
  | typeof OpCode.create2
  | typeof OpCode.createContainer
  | typeof OpCode.createTTL;

/** The fields that all requests for a create have. `flags` is one of CreateFlags. */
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

/** Length of the number that is appended to the name of a sequential node. */
const SEQUENCE_DIGITS = 10;

/** The expected version with which a client accepts any version. */
const ANY_VERSION = -1;

/**
 * How many nodes the recursive removes of one request may look at. That includes nodes which
 * pending txns delete. All other clients wait meanwhile, about as long as for the largest multi
 * with the default `jute.maxbuffer`.
 */
const MAX_REMOVED_NODES = 50_000;

const TOO_LARGE_A_REMOVAL =
  `it would recursively remove more than ${MAX_REMOVED_NODES} nodes, ` +
  "or paths of more than twice jute.maxbuffer in all";

/**
 * For each new quota, up to the whole tree is counted. The quotas of a multi after its first one
 * may together count this many nodes.
 */
const MAX_COUNTED_NODES = 1_000_000;

/**
 * Each method makes its checks in Apache ZooKeeper's order, so that a request with several faults
 * gets the same error. It returns either the txn's body, or an ErrorCode without having changed
 * anything. `ids` are the client's identities, and `zxid` is that of the new txn. Counters such as
 * versions wrap around at 32 bits (`| 0`), like Java's.
 */
export class PrepareChange {
  readonly #database: Database;
  readonly #records: ChangeRecords;
  readonly #config: ServingConfig;
  readonly #budget: TreeBudget;

  /**
   * By how many more bytes the txn may exceed its request. They are used up when `auth` entries of
   * ACLs become identities, and when a recursive remove becomes deletes.
   */
  readonly #spareBytes: AclGrowth = { left: 0 };

  /** Whether the current request has set a quota. */
  #hasSetQuota = false;

  /** At most this many nodes must be counted for its further quotas. */
  #countedNodes = 0;

  /** Number of nodes that the recursive removes of the current request have looked at. */
  #searchedNodes = 0;

  /** For the log: the limit of this server that made the current request fail; otherwise null. */
  exceededLimit: string | null = null;

  /** About how many bytes of memory the current request adds to the tree; negative if it frees. */
  growthBytes = 0;

  /** Of all that the current request adds, the kind with the least right to the reserve. */
  #purpose: Purpose = Purpose.lock;

  #sessionId = 0n as SessionId;

  /** In a multi, only the growth by all ops together counts, which `Prepare` checks at its end. */
  #isInMulti = false;

  constructor(
    database: Database,
    records: ChangeRecords,
    budget: TreeBudget,
    config: ServingConfig,
  ) {
    this.#budget = budget;
    this.#database = database;
    this.#records = records;
    this.#config = config;
  }

  /** To be called before each request. Its txn may be `spareBytes` longer than the request. */
  begin(spareBytes: number, op: number, sessionId: SessionId): void {
    this.#sessionId = sessionId;
    this.#purpose = Purpose.lock;
    this.#isInMulti = op === OpCode.multi;
    this.growthBytes = 0;
    this.#spareBytes.left = spareBytes;
    this.#hasSetQuota = false;
    this.#countedNodes = 0;
    this.#searchedNodes = 0;
    this.exceededLimit = null;
  }

  /**
   * `sessionError`: the result of checking the session, which is reported only if the flags are
   * valid. `ttlMs`: only for createTTL.
   */
  create(
    requestedType: CreateType,
    op: CreateOp,
    ttlMs: number | null,
    sessionId: SessionId,
    sessionError: ErrorCode,
    ids: readonly Id[],
    zxid: number,
    timeMs: number,
  ): SubTxn | ErrorCode {
    // In a multi, the flags make a container, whatever the opcode.
    const isContainer = op.flags === CreateFlags.container && requestedType !== OpCode.createTTL;
    const type = isContainer ? OpCode.createContainer : requestedType;

    // The request by itself.
    const modeError = this.#modeError(type, op.flags, ttlMs);
    if (modeError !== ErrorCode.OK) return modeError;
    if (sessionError !== ErrorCode.OK) return sessionError;
    const slash = op.path.lastIndexOf("/");
    if (slash === -1 || op.path.includes("\0")) return ErrorCode.BADARGUMENTS;
    const acl = fixupAcl(op.acl, ids, this.#spareBytes, this.#config.aclSchemes);
    if (acl === null) return ErrorCode.INVALIDACL;

    // The parent.
    const parent = this.#records.get(parentPath(op.path, slash));
    if (parent === undefined) return ErrorCode.NONODE;
    if (!this.#allows(parent.acl, Perms.CREATE, ids)) return ErrorCode.NOAUTH;

    // The path is validated only with its sequence number, which may be the node's whole name.
    const path = isSequential(op.flags) ? op.path + sequenceSuffix(parent.cversion) : op.path;
    if (validatePath(path) !== null) return ErrorCode.BADARGUMENTS;
    if (this.#records.get(path) !== undefined) return ErrorCode.NODEEXISTS;
    if (this.#isEphemeral(parent)) return ErrorCode.NOCHILDRENFOREPHEMERALS;

    // Quotas.
    const { data } = op;
    const size = data === null ? 0 : data.length;
    const { enforceQuota } = this.#config;
    if (isBadLimit(path, data)) return ErrorCode.BADARGUMENTS;
    if (enforceQuota && this.#exceedsQuota(path, size, 1)) return ErrorCode.QUOTAEXCEEDED;

    // This server's own limits. Their error is not QUOTAEXCEEDED, which older clients do not know:
    // it ends the connection thread of kazoo 2.8.
    const ephemeral =
      op.flags === CreateFlags.ephemeral || op.flags === CreateFlags.ephemeralSequential;
    this.exceededLimit =
      this.#limitAgainst(path, ephemeral ? sessionId : null) ??
      this.#budget.limitAgainstAcl(acl) ??
      this.#grow(memoryOfNode(path, size), purposeOf(op.flags, size)) ??
      // Like a parent, an ACL can outlive the lock: other nodes may take it over.
      this.#grow(this.#memoryOfNewAcl(acl), Purpose.parent);
    if (this.exceededLimit !== null) return ErrorCode.BADARGUMENTS;

    // All checks have passed, so the changes of the parent and of the node are recorded.
    if (enforceQuota) this.#addQuotaUsage(path, size, 1, zxid);
    const parentCVersion = (parent.cversion + 1) | 0;
    const newParent = this.#records.forUpdate(parent, zxid);
    newParent.childCount++;

    // As in Apache ZooKeeper, a tree never lowers a cversion, so that number stays at 2^31 - 1.
    if (parentCVersion > newParent.cversion) {
      newParent.cversion = parentCVersion;
      newParent.pzxid = zxid;
    }
    this.#records.put(newParent);

    const node = this.#records.create(path, zxid, acl);
    node.czxid = zxid;
    node.mzxid = zxid;
    node.pzxid = zxid;
    node.ctime = timeMs;
    node.mtime = timeMs;
    node.dataLength = size;
    node.contentCrc = this.#records.computeContentCrc(node, data);

    // As in ZooKeeper, `ephemeralOwner` also marks containers and nodes with a TTL.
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
    if (version !== ANY_VERSION && version !== node.version) return ErrorCode.BADVERSION;
    if (node.childCount > 0) return ErrorCode.NOTEMPTY;

    this.#remove(parent, node, zxid);
    return { type: OpCode.delete, path };
  }

  /**
   * Deletes a container or a node with a TTL. The leader requests this itself, when the node with
   * this `mzxid` seemed to be empty and unused, so the conditions are checked again.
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

    // The leader has judged the committed node, but a write to it may have been under way.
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

    if (version !== ANY_VERSION && version !== node.version) return ErrorCode.BADVERSION;

    const addedBytes = size - node.dataLength;
    this.exceededLimit = this.#grow(mayUseReserve(node) ? Math.max(0, addedBytes) : addedBytes);
    if (this.exceededLimit !== null) return ErrorCode.BADARGUMENTS;

    if (enforceQuota) this.#addQuotaUsage(path, size - node.dataLength, 0, zxid);
    const next = this.#records.forUpdate(node, zxid);
    next.version = nextVersion(node.version);
    next.mzxid = zxid;
    next.mtime = timeMs;
    next.dataLength = size;
    next.contentCrc = this.#records.computeContentCrc(next, data);
    this.#records.put(next);

    return { type: OpCode.setData, path, data, version: next.version };
  }

  setAcl(
    path: string,
    requestedAcl: readonly Acl[],
    version: number,
    ids: readonly Id[],
    zxid: number,
  ): TxnBody | ErrorCode {
    if (validatePath(path) !== null) return ErrorCode.BADARGUMENTS;
    const acl = fixupAcl(requestedAcl, ids, this.#spareBytes, this.#config.aclSchemes);
    if (acl === null) return ErrorCode.INVALIDACL;

    const node = this.#records.get(path);
    if (node === undefined) return ErrorCode.NONODE;
    if (!this.#allows(node.acl, Perms.ADMIN, ids)) return ErrorCode.NOAUTH;
    if (version !== ANY_VERSION && version !== node.aversion) return ErrorCode.BADVERSION;

    this.exceededLimit = this.#budget.limitAgainstAcl(acl) ?? this.#grow(this.#memoryOfNewAcl(acl));
    if (this.exceededLimit !== null) return ErrorCode.BADARGUMENTS;

    const next = this.#records.forUpdate(node, zxid);
    next.acl = acl;
    next.aversion = nextVersion(node.aversion);
    this.#records.put(next);

    return { type: OpCode.setACL, path, acl, version: next.aversion };
  }

  /** The op of a multi that only compares a node's version. */
  check(path: string, version: number, ids: readonly Id[]): SubTxn | ErrorCode {
    if (validatePath(path) !== null) return ErrorCode.BADARGUMENTS;

    const node = this.#records.get(path);
    if (node === undefined) return ErrorCode.NONODE;
    if (!this.#allows(node.acl, Perms.READ, ids)) return ErrorCode.NOAUTH;
    if (version !== ANY_VERSION && version !== node.version) return ErrorCode.BADVERSION;

    const txn = { type: OpCode.check, path, version: nextVersion(node.version) };
    this.#records.releaseUnchanged(node);
    return txn;
  }

  /** Keeper's checkNotExists or checkStat. */
  keeperCheck(check: Check, ids: readonly Id[]): SubTxn | ErrorCode {
    if (validatePath(check.path) !== null) return ErrorCode.BADARGUMENTS;

    const node = this.#records.get(check.path);
    if (node !== undefined && !this.#allows(node.acl, Perms.READ, ids)) return ErrorCode.NOAUTH;

    const result = resultOfCheck(check, node, this.#config.extendedTypesEnabled);
    return result === ErrorCode.OK ? noChange(check.path) : result;
  }

  /** Keeper's create that also succeeds if the node exists. The arguments are as for `create`. */
  createIfNotExists(
    op: CreateOp,
    sessionId: SessionId,
    ids: readonly Id[],
    zxid: number,
    timeMs: number,
  ): SubTxn | ErrorCode {
    if (isSequential(op.flags)) return ErrorCode.BADARGUMENTS;

    const outcome = this.create(
      OpCode.create,
      op,
      null,
      sessionId,
      ErrorCode.OK,
      ids,
      zxid,
      timeMs,
    );
    return outcome === ErrorCode.NODEEXISTS ? noChange(op.path) : outcome;
  }

  /**
   * Keeper's delete. If the node is missing, has another version or has children, it does nothing
   * and succeeds.
   */
  tryRemove(path: string, version: number, ids: readonly Id[], zxid: number): SubTxn | ErrorCode {
    if (validatePath(path) !== null) return ErrorCode.BADARGUMENTS;

    const outcome = this.delete(path, version, ids, zxid);
    const isLeftAlone =
      outcome === ErrorCode.NONODE ||
      outcome === ErrorCode.BADVERSION ||
      outcome === ErrorCode.NOTEMPTY;
    return isLeftAlone ? noChange(path) : outcome;
  }

  /**
   * Keeper's removal of a node with all its descendants, which must be at most `limit` nodes in
   * all. It becomes one delete for each node, of which that of `path` is the last. A missing node
   * is a success.
   */
  removeRecursive(
    path: string,
    limit: number,
    ids: readonly Id[],
    zxid: number,
  ): SubTxn[] | ErrorCode {
    if (validatePath(path) !== null || SPECIAL_PATHS.has(path)) return ErrorCode.BADARGUMENTS;

    const parent = this.#records.get(parentOf(path));
    if (parent !== undefined && !this.#allows(parent.acl, Perms.DELETE, ids)) {
      return ErrorCode.NOAUTH;
    }

    const top = this.#records.get(path);
    if (top === undefined) return [noChange(path)];

    const nodes = this.#removableSubtree(top, limit, ids);
    if (typeof nodes === "number") return nodes;

    // In descending order, each path comes before that of its parent.
    const paths = nodes.map((node) => node.path).sort();
    return paths.reverse().map((removed) => {
      const itsParent = required(
        this.#records.get(parentOf(removed)),
        "Each node that a recursive removal deletes has a parent.",
      );
      this.#remove(
        itsParent,
        required(
          this.#records.get(removed),
          "Each node that a recursive removal has found still exists when it is deleted.",
        ),
        zxid,
      );
      return { type: OpCode.delete, path: removed };
    });
  }

  /**
   * A node and its descendants. As in Keeper, each of them must allow DELETE, even one without
   * children. The result is NOTEMPTY if they are more than `limit`, or too many for one txn.
   * ClickHouse then removes the subtree in smaller parts.
   *
   * A level is counted only when the client may delete all levels above it. So a refusal costs no
   * walk below a protected node, and does not reveal how many nodes are there.
   */
  #removableSubtree(
    top: ChangeRecord,
    limit: number,
    ids: readonly Id[],
  ): ChangeRecord[] | ErrorCode {
    if (!this.#allows(top.acl, Perms.DELETE, ids)) return ErrorCode.NOAUTH;

    // The delete of the first node is no longer than the request, so it needs no spare bytes.
    const nodes = [top];
    this.#searchedNodes++;

    for (let level = [top]; level.length > 0;) {
      // Children are counted before they are listed, because they may be millions.
      const childCount = level.reduce((sum, node) => sum + node.childCount, 0);
      if (nodes.length + childCount > limit) return ErrorCode.NOTEMPTY;

      const nextLevelStart = nodes.length;
      for (const node of level) {
        const error = this.#addRemovableChildren(node, nodes, ids);
        if (error === ErrorCode.NOTEMPTY) this.exceededLimit = TOO_LARGE_A_REMOVAL;
        if (error !== ErrorCode.OK) return error;
      }
      level = nodes.slice(nextLevelStart);
    }

    return nodes;
  }

  /** Adds a node's children to `nodes`. Stops at one that is protected, or that does not fit. */
  #addRemovableChildren(
    parent: ChangeRecord,
    nodes: ChangeRecord[],
    ids: readonly Id[],
  ): ErrorCode {
    this.#searchedNodes += Math.max(parent.childCount, this.#records.childrenInTree(parent));
    if (this.#searchedNodes > MAX_REMOVED_NODES) return ErrorCode.NOTEMPTY;

    for (const child of this.#records.childrenOf(parent)) {
      reportProgress();
      if (!this.#allows(child.acl, Perms.DELETE, ids)) return ErrorCode.NOAUTH;

      this.#spareBytes.left -= bytesOfDelete(child);
      if (this.#spareBytes.left < 0) return ErrorCode.NOTEMPTY;

      nodes.push(child);
    }
    return ErrorCode.OK;
  }

  /**
   * Records the deletion of the ephemeral nodes of a session that ends, and returns them: `nodes`
   * are in the tree, and `pending` are the paths of those that unapplied txns create or change
   * (ZOOKEEPER-1208). Their parents lose the children at once, so that the next request can delete
   * a parent.
   */
  endSession(
    sessionId: SessionId,
    zxid: number,
  ): { nodes: OwnedNodes; pending: readonly string[] } {
    const { tree } = this.#database;

    const nodes = this.#records.removeOwned(sessionId, zxid);
    if (this.#config.enforceQuota) {
      for (const node of nodes.oneOfEachParent.concat(nodes.others)) {
        reportProgress();
        this.#addQuotaUsage(tree.path(node), -tree.dataLength(node), -1, zxid);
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
   * Describes the limit of this server that forbids this new node; null if none does. `owner`: its
   * session, if it is ephemeral. Nodes of writes in progress are not counted.
   */
  #limitAgainst(path: string, owner: SessionId | null): string | null {
    const { maxEphemeralBytes: maxBytes } = this.#config;
    const { owned } = this.#database;

    // No session can have reached the limit while all sessions together have not.
    const mayHaveReachedLimit = owner !== null && owned.ephemeralPathBytes >= maxBytes;
    if (mayHaveReachedLimit && owned.pathBytesOf(owner) >= maxBytes) {
      return (
        `the paths of its session's ephemeral nodes have reached ${maxBytes} bytes ` +
        "(zoetrope.maxEphemeralBytes)"
      );
    }

    // Creating the statistics node of a quota makes every server count the quota's subtree.
    if (!isOfQuota(path, STATS_NAME)) return null;
    if (this.#hasSetQuota) {
      this.#countedNodes += this.#maxDescendants(path.slice(QUOTA_PATH.length, -STATS_NAME.length));
    }
    this.#hasSetQuota = true;

    return this.#countedNodes > MAX_COUNTED_NODES
      ? `its multi sets quotas on more than ${MAX_COUNTED_NODES} nodes; set them one by one`
      : null;
  }

  /**
   * Counts the bytes that a change adds to the tree. Describes the limit that forbids it, if any.
   */
  #grow(bytes: number, purpose: Purpose = Purpose.data): string | null {
    this.growthBytes += bytes;
    if (bytes > 0 && purpose < this.#purpose) this.#purpose = purpose;

    return this.#isInMulti || bytes <= 0 ? null : this.limitAgainstGrowth();
  }

  /** Describes the limit that forbids what the current request adds to the tree; otherwise null. */
  limitAgainstGrowth(): string | null {
    if (this.growthBytes <= 0) return null;
    return this.#budget.limitAgainstGrowth(this.growthBytes, this.#purpose, this.#sessionId);
  }

  /** A list counts when it is added, but not when it is dropped: other nodes may still have it. */
  #memoryOfNewAcl(acl: readonly Acl[]): number {
    return this.#database.acls.memoryToAdd(acl);
  }

  /** An upper bound for the number of nodes that will be below this path. */
  #maxDescendants(path: string): number {
    if ((this.#records.get(path)?.childCount ?? 0) === 0) return 0;

    const node = this.#database.tree.get(path);
    const inTree = node === undefined ? 0 : this.#database.tree.descendantCount(node);

    // Any pending change may add a node there, also those of the current multi.
    return inTree + this.#records.pendingChanges;
  }

  /**
   * Whether adding `bytes` and `count` nodes at this path exceeds a quota, with pending changes.
   */
  #exceedsQuota(path: string, bytes: number, count: number): boolean {
    const quota = this.#database.quotaOf(path);
    return this.#database.exceedsQuota(quota, bytes, count, this.#records.usage.of(quota));
  }

  /** Adds a change to the pending usage of its quota. */
  #addQuotaUsage(path: string, bytes: number, count: number, zxid: number): void {
    const quota = this.#database.quotaOf(path);
    if (quota !== NO_NODE) this.#records.usage.add(quota, bytes, count, zxid);
  }

  /** Records the deletion of a node, and its effect on the parent and on the quota. */
  #remove(parent: ChangeRecord, node: ChangeRecord, zxid: number): void {
    if (this.#config.enforceQuota) this.#addQuotaUsage(node.path, -node.dataLength, -1, zxid);

    if (!mayUseReserve(node)) this.growthBytes -= memoryOfNode(node.path, node.dataLength);

    const newParent = this.#records.forUpdate(parent, zxid);
    newParent.childCount--;
    newParent.pzxid = zxid;
    this.#records.put(newParent);

    this.#records.remove(node, zxid);
  }

  /**
   * The opcode, the flags and the TTL of a create must agree. Apache ZooKeeper accepts some
   * contradictions, such as a createTTL whose flags have no TTL, and then logs a txn that stops the
   * server for good.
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

  /** Whether the node exists and a client with these identities may change its data. */
  mayWrite(path: string, ids: readonly Id[]): boolean {
    const node = this.#records.get(path);
    return node !== undefined && this.#allows(node.acl, Perms.WRITE, ids);
  }

  #allows(acl: readonly Acl[], perms: number, ids: readonly Id[]): boolean {
    return this.#config.skipAcl || acl === OPEN_ACL || checkAcl(acl, perms, ids);
  }
}

/** What a node with these CreateFlags and this much data may be for. */
function purposeOf(flags: number, dataLength: number): Purpose {
  switch (flags) {
    case CreateFlags.ephemeral:
    case CreateFlags.ephemeralSequential:
      return Purpose.lock;
    case CreateFlags.container:
      return dataLength === 0 ? Purpose.container : Purpose.data;
    case CreateFlags.persistent:
      return dataLength === 0 ? Purpose.parent : Purpose.data;
    default:
      return Purpose.data;
  }
}

/**
 * Whether the node's memory may have come from the reserve for locks. A multi that frees such
 * memory cannot spend it on other nodes, or it could move the reserve into the tree bit by bit.
 */
function mayUseReserve(node: ChangeRecord): boolean {
  return node.ephemeralOwner !== 0n;
}

/** About how much memory a node takes, without its ACL. */
function memoryOfNode(path: string, dataLength: number): number {
  const nameLength = Buffer.byteLength(path.slice(path.lastIndexOf("/")));
  return NODE_BYTES + nameLength + dataLength;
}

/** Size of a node's delete in the txn of a multi: its type, two lengths and the path. */
function bytesOfDelete({ path }: ChangeRecord): number {
  return 12 + Buffer.byteLength(path);
}

/**
 * The txn for an op of Keeper's that succeeds without an effect. No server looks at the node when
 * it applies a check, so the node need not exist.
 */
function noChange(path: string): SubTxn {
  return { type: OpCode.check, path, version: ANY_VERSION };
}

/**
 * Whether this is the limits node of a quota, with data that cannot be parsed. Such limits would
 * prevent all later creates below their path, as they do in Apache ZooKeeper.
 */
function isBadLimit(path: string, data: Buffer | null): boolean {
  return isOfQuota(path, "/zookeeper_limits") && !isValidLimitsText(data);
}

/** Whether the path is that of a quota's node with this name, which includes its slash. */
function isOfQuota(path: string, name: string): boolean {
  return isSystemPath(path) && path.startsWith(`${QUOTA_PATH}/`) && path.endsWith(name);
}

function isSequential(flags: number): boolean {
  return (
    flags === CreateFlags.persistentSequential ||
    flags === CreateFlags.ephemeralSequential ||
    flags === CreateFlags.persistentSequentialWithTTL
  );
}

/** `slash`: the index of the path's last slash. */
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

/**
 * The version after a change. It wraps round like a Java int, but skips -1, which a client could
 * not name as the version that it expects (ZOOKEEPER-4743).
 */
function nextVersion(version: number): number {
  const next = (version + 1) | 0;
  return next === ANY_VERSION ? 0 : next;
}

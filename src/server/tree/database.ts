/**
 * The replicated state machine: znodes, sessions, and the last applied zxid (Apache's ZKDatabase
 * and DataTree.processTxn). Every server applies the committed txns to its Database in zxid order,
 * and so all servers have the same state.
 *
 * Nothing is validated here: the leader checked versions and permissions when it turned the request
 * into a txn. Txns are also applied during recovery, over a fuzzy snapshot. Such a snapshot was
 * written while txns went on, so it may already contain the effect of a txn that is replayed.
 *
 * Readers use `tree`. The changes of single nodes are in tree-edits.ts.
 */

import {
  type Acl,
  type Id,
  type SessionId,
  ZERO_ZXID,
  type Zxid,
} from "../../../spec/vocabulary.ts";
import { reportProgress } from "../../common/progress.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import type { JuteWriter } from "../../common/protocol/jute/jute-writer.ts";
import { OpCode, Perms } from "../../common/protocol/opcodes.ts";
import type { Txn, TxnBody, TxnDigest } from "../../common/protocol/txn.ts";
import { EventType } from "../../common/protocol/watch-events.ts";
import { threshold } from "../../common/threshold.ts";
import { checkAcl } from "./acl/acl.ts";
import { AclCache, OPEN_ACL, OPEN_ACL_KEY } from "./acl/acl-cache.ts";
import { ApplyResult, DigestHistory, type ZxidDigest } from "./apply-result.ts";
import { DataTree } from "./data-tree.ts";
import { DIGEST_VERSION, TreeDigest } from "./digest.ts";
import { DigestAgreement } from "./digest-agreement.ts";
import { CONTAINER_OWNER, isValidTtl, ttlOwner } from "./ephemeral-owner.ts";
import { LineageRecorder } from "./lineage.ts";
import { OwnedNodes } from "./owned-nodes.ts";
import { Quotas } from "./quota.ts";
import { NO_NODE, ROOT, type Znode } from "./store/znode-records.ts";
import { ZnodeStore } from "./store/znode-store.ts";
import { TreeEdits } from "./tree-edits.ts";
import type { WatchTriggers } from "./watches/watch-table.ts";

export { ApplyResult } from "./apply-result.ts";

/** The server's settings that affect the tree. */
export interface DatabaseOptions {
  /** `digest.enabled`; default true. */
  readonly digest?: boolean;

  /** `zookeeper.extendedTypesEnabled` (TTL nodes); default false. */
  readonly extendedTypes?: boolean;
}

/** The result objects of this many sub-txns are reused. A larger multi allocates the rest. */
const MAX_REUSED_SUB_RESULTS = threshold("reused results", 1024, 2);

const SLICE_BYTES = threshold("snapshot slice", 2 ** 20, 250);

/** The znode that holds the configuration of the ensemble. */
export const CONFIG_PATH = "/zookeeper/config";
const CONFIG_ACL: readonly Acl[] = [{ perms: Perms.READ, scheme: "world", id: "anyone" }];
const EMPTY = Buffer.alloc(0);

/** A new Database has no sessions, and only the root and the nodes of /zookeeper. */
export class Database {
  /**
   * Number of operations applied since the tree was loaded or a snapshot began, which is the work
   * that a recovery would have to replay. Each sub-txn of a multi counts.
   */
  operations = 0;

  readonly tree: DataTree;

  /** Committed sessions and their timeouts in ms. */
  readonly sessions: Map<SessionId, number> = new Map();

  lastProcessedZxid: Zxid = ZERO_ZXID;

  /** Notified of every change while it is applied, and thus before any reply. */
  watches: WatchTriggers | null = null;

  // The parts of the tree. They are public for the code that loads and takes snapshots.
  readonly store: ZnodeStore;
  readonly acls: AclCache = new AclCache();
  readonly owned: OwnedNodes;
  readonly edits: TreeEdits;

  /**
   * Whether the tree is exactly the result of the txns up to `lastProcessedZxid`. It is false while
   * the log is replayed over a fuzzy snapshot, and while a learner synchronizes. Digests are not
   * recorded then, and a digest that differs is no sign of damage.
   */
  exact = true;

  /**
   * A snapshot pauses after this many bytes, so that txns can be applied. With a lower value, even
   * a small tree changes during a snapshot.
   */
  sliceBytes = SLICE_BYTES.value;

  readonly #quotas: Quotas;

  /** null if digests are disabled. */
  readonly #digest: TreeDigest | null;

  /** Who wrote the txns that led to this tree. */
  lineage = new LineageRecorder();

  /** At which txns the digest agreed with the leader's. */
  agreement = new DigestAgreement();

  readonly #history = new DigestHistory();

  // Results are reused, so that applying a txn does not allocate one.
  readonly #result: ApplyResult;
  readonly #subResults: ApplyResult[] = [];

  constructor(options: DatabaseOptions = {}) {
    const { digest = true, extendedTypes = false } = options;

    this.store = new ZnodeStore(digest);
    this.owned = new OwnedNodes(this.store, extendedTypes);
    this.tree = new DataTree(this.store, this.acls, extendedTypes);
    this.#quotas = new Quotas(this.store);
    this.#digest = digest ? new TreeDigest() : null;
    this.edits = new TreeEdits(this.store, this.acls, this.owned, this.#quotas, this.#digest);
    this.#result = new ApplyResult(this.tree);

    this.#createSystemNodes();
  }

  /**
   * Applies a txn. Deterministic, never throws, and idempotent when a log is replayed over a fuzzy
   * snapshot. If the txn cannot be applied (replay may find a node already deleted), the result has
   * an `err`. The result is valid until the next call.
   */
  apply(txn: Txn): ApplyResult {
    const body = txn.body;
    const result = this.#result;
    if (body.type === OpCode.multi) {
      this.#applyMulti(txn, body.txns, result);
    } else {
      this.#applyOne(txn, body, result);
    }
    this.acls.forgetUnused();

    // Updated only after the whole txn, so that a snapshot that starts here contains all of a multi
    // or nothing of it.
    if (txn.zxid > this.lastProcessedZxid) {
      this.lastProcessedZxid = txn.zxid;
      this.lineage.recordTxn(txn);
    }

    // A txn carries the digest that the leader's tree has after it. Comparing the two reveals a
    // tree that has diverged.
    const digest = this.#digest;
    if (digest !== null && this.exact) this.#history.record(txn.zxid, digest.hi, digest.lo);
    if (digest === null || txn.digest === null) return result;

    if (this.agreesWith(txn.digest)) {
      this.agreement.recordAgreement(txn.zxid);
    } else {
      this.agreement.recordDifference(txn.zxid, this.exact ? digest : null);
    }
    return result;
  }

  /**
   * Whether a client with these ids has any of the permissions `perms` (bits of `Perms`) for this
   * node.
   */
  allows(node: Znode, perms: number, ids: readonly Id[]): boolean {
    const key = this.tree.aclKey(node);
    return key === OPEN_ACL_KEY || checkAcl(this.acls.list(key), perms, ids);
  }

  /**
   * ACL of the node that a watch event is about. It must be called while the event is delivered,
   * because the ACL of a deleted node is not kept longer.
   */
  aclOfEvent(type: EventType, path: string): readonly Acl[] {
    if (type === EventType.deleted) return this.edits.deletedAcl;
    if (type !== EventType.childrenChanged) return this.tree.acl(this.edits.node);

    // The event is about the parent of the node that was edited.
    const node = this.tree.get(path);
    return node === undefined ? OPEN_ACL : this.tree.acl(node);
  }

  /** The znode with the limits for this path; NO_NODE if there is none. */
  quotaOf(path: string): Znode {
    return this.#quotas.of(path);
  }

  /**
   * Whether a write that adds `bytes` and `count` nodes below this quota would exceed a hard limit
   * (QUOTAEXCEEDED). `pending` is what earlier writes will add once they are applied.
   */
  exceedsQuota(
    quota: Znode,
    bytes: number,
    count: number,
    pending: { bytes: number; count: number },
  ): boolean {
    return this.#quotas.exceeds(quota, bytes, count, pending);
  }

  /** Paths of the session's ephemeral nodes, in no particular order. */
  ephemeralsOf(session: SessionId): string[] {
    const paths: string[] = [];
    for (let node = this.owned.firstOf(session); node !== NO_NODE; node = this.owned.next(node)) {
      reportProgress();
      paths.push(this.tree.path(node));
    }
    return paths;
  }

  /**
   * Writes the vector of the paths of the session's ephemeral nodes that start with `prefix`, in no
   * particular order.
   */
  writeEphemerals(writer: JuteWriter, session: SessionId, prefix: string): void {
    const prefixBytes = Buffer.from(prefix);
    const countOffset = writer.offset;
    if (prefix === "") writer.ensureCapacity(this.owned.pathBytesOf(session));

    // The count precedes the paths, but is known only after them.
    writer.vectorCount(0);
    let count = 0;
    for (let node = this.owned.firstOf(session); node !== NO_NODE; node = this.owned.next(node)) {
      reportProgress();
      if (prefixBytes.length > 0 && !this.store.pathStartsWith(node, prefixBytes)) continue;
      this.tree.writePath(writer, node);
      count++;
    }
    writer.patchInt(countOffset, count);
  }

  /** Sessions that own nodes, including any that are not in `sessions`. */
  ephemeralOwners(): Iterable<SessionId> {
    return this.owned.sessions();
  }

  ownsEphemerals(session: SessionId): boolean {
    return this.owned.firstOf(session) !== NO_NODE;
  }

  get ephemeralCount(): number {
    return this.owned.ephemeralCount;
  }

  /** Total length of the paths of all ephemeral nodes. */
  get ephemeralPathBytes(): number {
    return this.owned.ephemeralPathBytes;
  }

  forEachContainer(visit: (node: Znode) => void): void {
    this.owned.forEachContainer(visit);
  }

  forEachTtl(visit: (node: Znode, ttlMs: number) => void): void {
    this.owned.forEachTtl(visit);
  }

  /** Number of nodes as Apache counts them, with the root twice. */
  get nodeCount(): number {
    return this.store.count + 1;
  }

  /** Total size of paths and data in bytes; the root counts as "" and as "/". */
  get approximateDataSize(): number {
    return this.store.bytes + 1;
  }

  /** About how much memory the znodes and their ACLs take, in bytes. */
  get memoryBytes(): number {
    return this.store.memoryBytes + this.acls.memoryBytes;
  }

  /** The current digest of the tree; null if digests are disabled. */
  get digest(): TxnDigest | null {
    const digest = this.#digest;
    return digest === null ? null : { version: DIGEST_VERSION, hi: digest.hi, lo: digest.lo };
  }

  /**
   * Whether the tree has this digest. Also true if there is nothing to compare: one of the two
   * digests is missing, or `digest` is of another version.
   */
  agreesWith(digest: TxnDigest | null): boolean {
    const own = this.#digest;
    if (digest === null || own === null || digest.version !== DIGEST_VERSION) return true;
    return own.hi === digest.hi >>> 0 && own.lo === digest.lo >>> 0;
  }

  /** The digests that the `hash` command lists, oldest first. */
  digestHistory(): readonly ZxidDigest[] {
    return this.#history.entries();
  }

  /**
   * Sets /zookeeper/config of an ensemble, without a txn.
   *
   * @param version the version of the configuration, which becomes the node's mzxid
   * @param timeMs the current time, which becomes the node's mtime
   */
  setConfigText(text: string, version: Zxid, timeMs: number): void {
    this.edits.setData(CONFIG_PATH, Buffer.from(text), -1, version, timeMs);
  }

  /** Content of /zookeeper/config; null if it was never set. */
  get configText(): string | null {
    const node = this.tree.get(CONFIG_PATH);
    const data = node === undefined ? null : this.tree.data(node);
    return data === null || data.length === 0 ? null : data.toString("utf8");
  }

  /**
   * Resets the database to that of a new server, without sessions, at zxid 0. Running snapshots are
   * abandoned.
   */
  clear(): void {
    this.beginLoading();
    this.#createSystemNodes();
  }

  /** Like `clear`, but leaves only the root. It is called before a snapshot is loaded. */
  beginLoading(): void {
    this.store.reset();
    this.acls.clear();
    this.owned.reset();
    this.#quotas.reset();

    this.#digest?.clear();
    this.#history.clear();
    this.lineage = new LineageRecorder();
    this.agreement = new DigestAgreement();
    this.operations = 0;

    this.sessions.clear();
    this.lastProcessedZxid = ZERO_ZXID;
  }

  /** Completes the tree after all nodes of a snapshot were loaded. */
  finishLoading(): void {
    this.#createSystemNodes();
    this.#quotas.recountAll();
  }

  /** Says that the tree, which was just loaded, is that of the snapshot with this zxid. */
  loadedAt(zxid: Zxid): void {
    this.lastProcessedZxid = zxid;
    this.lineage.loadedAt(zxid, this.tree);
  }

  /** Applies the body of a txn, or one sub-txn of a multi, and overwrites `result`. */
  #applyOne(txn: Txn, body: TxnBody, result: ApplyResult): void {
    this.operations++;
    reportProgress();

    switch (body.type) {
      case OpCode.create:
      case OpCode.create2:
        this.#create(txn, body, body.ephemeral ? txn.sessionId : 0n, result);
        return;

      case OpCode.createContainer:
        this.#create(txn, body, CONTAINER_OWNER, result);
        return;

      case OpCode.createTTL:
        if (isValidTtl(body.ttl)) {
          this.#create(txn, body, ttlOwner(body.ttl), result);
        } else {
          result.set(body.type, ErrorCode.BADARGUMENTS, body.path, undefined);
        }
        return;

      case OpCode.delete:
      case OpCode.deleteContainer:
        result.set(body.type, this.#delete(body.path, txn.zxid), body.path, undefined);
        return;

      case OpCode.setData:
      case OpCode.reconfig: {
        const err = this.edits.setData(
          body.path,
          body.data,
          body.version,
          txn.zxid,
          txn.time,
          txn.contentCrc,
        );
        this.#setEditResult(result, body.type, err, body.path);
        if (err === ErrorCode.OK) this.watches?.nodeDataChanged(body.path, txn.zxid);
        return;
      }

      case OpCode.setACL: {
        const err = this.edits.setAcl(body.path, body.acl, body.version);
        this.#setEditResult(result, body.type, err, body.path);
        return;
      }

      case OpCode.check:
        // The version was checked when the multi was prepared.
        result.set(body.type, ErrorCode.OK, body.path, undefined);
        return;

      case OpCode.error:
        result.set(body.type, body.err, null, undefined);
        return;

      case OpCode.createSession:
        this.sessions.set(txn.sessionId, body.timeOut);
        result.set(body.type, ErrorCode.OK, null, undefined);
        return;

      case OpCode.closeSession:
        this.#closeSession(txn, body.paths);
        result.set(body.type, ErrorCode.OK, null, undefined);
        return;

      case OpCode.multi:
        // The codec refuses a multi inside a multi.
        result.set(body.type, ErrorCode.MARSHALLINGERROR, null, undefined);
    }
  }

  #create(txn: Txn, body: CreateBody, owner: bigint, result: ApplyResult): void {
    const { path, data, acl, parentCVersion } = body;
    const err = this.edits.create(
      path,
      data,
      acl,
      owner,
      parentCVersion,
      txn.zxid,
      txn.time,
      txn.contentCrc,
    );

    this.#setEditResult(result, body.type, err, path);
    if (err === ErrorCode.OK) this.watches?.nodeCreated(path, txn.zxid);
  }

  #delete(path: string, zxid: Zxid): number {
    const err = this.edits.delete(path, zxid);
    if (err === ErrorCode.OK) this.watches?.nodeDeleted(path, zxid);
    return err;
  }

  /** Reports the edit that was just made, with its node if it succeeded. */
  #setEditResult(result: ApplyResult, type: number, err: number, path: string): void {
    result.set(type, err, path, err === ErrorCode.OK ? this.edits.node : undefined);
  }

  /**
   * Removes a session and its ephemeral nodes: first the paths that the txn lists, in their order,
   * and then any other nodes that the session owns. When a log is replayed over a fuzzy snapshot,
   * listed paths may be missing or belong to another session.
   */
  #closeSession(txn: Txn, paths: readonly string[] | null): void {
    const { owned } = this;
    const { sessionId, zxid } = txn;

    if (paths !== null) {
      for (const path of paths) {
        reportProgress();
        this.#delete(path, zxid);
      }
    }

    if (this.ownsEphemerals(sessionId)) {
      const isOwned = (node: Znode): boolean => this.tree.ephemeralOwner(node) === sessionId;
      for (const cursor of this.store.cursors) cursor.removingUnnamed?.(isOwned);
    }

    for (let node = owned.firstOf(sessionId); node !== NO_NODE;) {
      reportProgress();

      // Only during replay can the node have children. They are deleted with it and may be next in
      // the session's list, so the loop then starts again at the head of the list.
      const next = this.tree.numChildren(node) === 0 ? owned.next(node) : null;
      this.#deleteNode(node, zxid);
      node = next ?? owned.firstOf(sessionId);
    }

    this.sessions.delete(sessionId);
  }

  /** Like `#delete`, for a known node. The node's path is built only if there are watches. */
  #deleteNode(node: Znode, zxid: Zxid): void {
    const { watches } = this;
    const path = watches === null || watches.isEmpty ? null : this.tree.path(node);
    this.edits.deleteNode(node, zxid);
    if (path !== null) watches?.nodeDeleted(path, zxid);
  }

  /**
   * Applies the sub-txns of a multi, which all have the same zxid. If one of them is an error, the
   * multi has failed and none is applied. In the results of a failed multi, the operations before
   * the one that failed have the code OK, and those after it RUNTIMEINCONSISTENCY.
   */
  #applyMulti(txn: Txn, subs: readonly TxnBody[], result: ApplyResult): void {
    const hasFailed = subs.some((sub) => sub.type === OpCode.error);
    const results: ApplyResult[] = [];
    let isAfterError = false;

    for (let i = 0; i < subs.length; i++) {
      const sub = subs[i]!;
      const subResult = this.#subResult(i);

      if (hasFailed && sub.type !== OpCode.error) {
        const err = isAfterError ? ErrorCode.RUNTIMEINCONSISTENCY : ErrorCode.OK;
        subResult.set(OpCode.error, err, null, undefined);
      } else {
        isAfterError ||= sub.type === OpCode.error;
        this.#applyOne(txn, sub, subResult);

        // A later sub-txn may change the node, so its Stat is saved now. The reply to a plain
        // create has no Stat.
        if (sub.type !== OpCode.create) subResult.capture();
      }
      results.push(subResult);
    }

    // A sub-txn that the leader has accepted fails here only if this tree differs from the
    // leader's. The client then gets that error, as it does for a single write.
    const misfit = hasFailed ? undefined : results.find(({ err }) => err !== ErrorCode.OK);
    result.set(OpCode.multi, misfit?.err ?? ErrorCode.OK, null, undefined);
    result.results = results;
  }

  /** The object for the result of the sub-txn at this index. */
  #subResult(index: number): ApplyResult {
    const reused = this.#subResults[index];
    if (reused !== undefined) return reused;

    const added = new ApplyResult(this.tree);
    if (index < MAX_REUSED_SUB_RESULTS.value) this.#subResults.push(added);
    return added;
  }

  /**
   * Creates the nodes that every tree has. After loading an old snapshot, /zookeeper/config may be
   * missing.
   */
  #createSystemNodes(): void {
    // The root of an empty store has not been added to the digest yet.
    if (this.store.count === 1) this.edits.updateDigest(ROOT);

    this.#createIfMissing("/zookeeper", OPEN_ACL);
    this.#createIfMissing("/zookeeper/quota", OPEN_ACL);

    // As in Apache, the config node starts with an aversion of -1.
    const isConfigNew = this.#createIfMissing(CONFIG_PATH, CONFIG_ACL);
    if (isConfigNew) this.edits.setAcl(CONFIG_PATH, CONFIG_ACL, -1);
  }

  /** Returns whether the node was created. */
  #createIfMissing(path: string, acl: readonly Acl[]): boolean {
    if (this.tree.get(path) !== undefined) return false;

    // These nodes were not created by a txn: their stat is all zeros, and their parents' cversion
    // does not count them.
    return this.edits.create(path, EMPTY, acl, 0n, 0, 0, 0) === ErrorCode.OK;
  }
}

/** The body of any of the four kinds of create. */
type CreateBody = Extract<TxnBody, { readonly parentCVersion: number }>;

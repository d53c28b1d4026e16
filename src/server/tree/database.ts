/**
 * The replicated state: znodes, sessions, and the last applied zxid (ZKDatabase,
 * DataTree.processTxn).
 */
import {
  type Acl,
  type Id,
  type SessionId,
  ZERO_ZXID,
  type Zxid,
} from "../../../spec/vocabulary.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import type { JuteWriter } from "../../common/protocol/jute/jute-writer.ts";
import { OpCode, Perms } from "../../common/protocol/opcodes.ts";
import type { Txn, TxnBody, TxnDigest } from "../../common/protocol/txn.ts";
import { EventType } from "../../common/protocol/watch-events.ts";
import { checkAcl } from "./acl/acl.ts";
import { AclCache, OPEN_ACL, OPEN_ACL_KEY } from "./acl/acl-cache.ts";
import { ApplyResult, DigestHistory } from "./apply-result.ts";
import { DataTree } from "./data-tree.ts";
import { DIGEST_VERSION, TreeDigest } from "./digest.ts";
import { CONTAINER_OWNER, isValidTtl, ttlOwner } from "./ephemeral-owner.ts";
import { Lineage } from "./lineage.ts";
import { OwnedNodes } from "./owned-nodes.ts";
import { Quotas } from "./quota.ts";
import { NO_NODE, ROOT, type Znode } from "./store/znode-records.ts";
import { ZnodeStore } from "./store/znode-store.ts";
import { TreeEdits } from "./tree-edits.ts";
import type { WatchTriggers } from "./watches/watch-table.ts";

export { ApplyResult } from "./apply-result.ts";

export interface DatabaseOptions {
  /** `digest.enabled`; default true. */
  readonly digest?: boolean;
  /** `zookeeper.extendedTypesEnabled` (TTL nodes); default false. */
  readonly extendedTypes?: boolean;
}

const SUB_RESULTS_KEPT = 1024;

export const CONFIG_PATH = "/zookeeper/config";
const CONFIG_ACL: readonly Acl[] = [{ perms: Perms.READ, scheme: "world", id: "anyone" }];
const EMPTY = Buffer.alloc(0);

export class Database {
  /**
   * Operations applied since the tree was loaded or a snapshot began: the work of a replay. A multi
   * has many.
   */
  operations = 0;
  readonly tree: DataTree;
  /** Committed sessions and their timeouts in ms. */
  readonly sessions: Map<SessionId, number> = new Map();
  lastProcessedZxid: Zxid = ZERO_ZXID;
  /** Called for every change while it is applied, before any reply. */
  watches: WatchTriggers | null = null;
  /** Only for this folder (loading and taking snapshots). */
  readonly store: ZnodeStore;
  readonly acls: AclCache = new AclCache();
  readonly owned: OwnedNodes;
  readonly edits: TreeEdits;
  /**
   * Whether the tree is exactly the result of the txns up to `lastProcessedZxid`. False while the
   * log is replayed over a fuzzy snapshot; digests are not recorded then.
   */
  exact = true;
  /**
   * A snapshot lets txns pass after so many bytes. The simulator lowers this, so that its small
   * trees change meanwhile.
   */
  sliceBytes = 2 ** 20;
  readonly #quotas: Quotas;
  readonly #digest: TreeDigest | null;
  lineage = new Lineage();
  readonly #history = new DigestHistory();
  readonly #result: ApplyResult;
  /** Results of sub-txns, reused by the next multi. */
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
    this.#plant();
  }

  /**
   * Applies a txn. Deterministic, never throws, and idempotent when a log is replayed over a fuzzy
   * snapshot. If the txn cannot be applied (replay may find a node already deleted), the result has
   * an `err`.
   */
  apply(txn: Txn): ApplyResult {
    const body = txn.body;
    const result = this.#result;
    if (body.type === OpCode.multi) {
      this.#applyMulti(txn, body.txns, result);
    } else {
      this.#applyOne(txn, body, result);
    }
    if (txn.zxid > this.lastProcessedZxid + 1) {
      this.lineage.epochBegins(this.lastProcessedZxid, txn.zxid);
    }
    // Updated only after the whole txn, so that a snapshot that starts here contains all of a multi
    // or nothing of it.
    if (txn.zxid > this.lastProcessedZxid) this.lastProcessedZxid = txn.zxid;
    const digest = this.#digest;
    if (digest !== null && this.exact) this.#history.record(txn.zxid, digest.hi, digest.lo);
    if (digest === null || txn.digest === null) return result;
    if (this.agreesWith(txn.digest)) {
      this.lineage.agrees(txn.zxid);
    } else {
      this.lineage.differs(txn.zxid, this.exact ? digest : null);
    }
    return result;
  }

  /**
   * Whether somebody with these ids has any of the permissions `perms` (bits of `Perms`) for this
   * node.
   */
  allows(node: Znode, perms: number, ids: readonly Id[]): boolean {
    const key = this.tree.aclKey(node);
    return key === OPEN_ACL_KEY || checkAcl(this.acls.list(key), perms, ids);
  }

  /**
   * ACL of the node that an event is about. To be called while the event is delivered: the ACL of a
   * deleted node is not kept longer.
   */
  aclOfEvent(type: EventType, path: string): readonly Acl[] {
    if (type === EventType.deleted) return this.edits.deletedAcl;
    if (type !== EventType.childrenChanged) return this.tree.acl(this.edits.node);
    const node = this.tree.get(path);
    return node === undefined ? OPEN_ACL : this.tree.acl(node);
  }

  /** The znode with the limits for this path; NO_NODE if there is none. */
  quotaOf(path: string): Znode {
    return this.#quotas.of(path);
  }

  /**
   * Whether a write below this quota would exceed a hard limit (QUOTAEXCEEDED). See
   * `Quotas.exceeds`.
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
      paths.push(this.tree.path(node));
    }
    return paths;
  }

  /**
   * Writes the vector of the paths of the session's ephemeral nodes that start with `prefix`, in no
   * particular order.
   */
  writeEphemerals(writer: JuteWriter, session: SessionId, prefix: string): void {
    const wanted = Buffer.from(prefix);
    const at = writer.offset;
    let count = 0;
    if (prefix === "") writer.ensureCapacity(this.owned.pathBytesOf(session));
    writer.vectorCount(0);
    for (let node = this.owned.firstOf(session); node !== NO_NODE; node = this.owned.next(node)) {
      if (wanted.length > 0 && !this.store.pathStartsWith(node, wanted)) continue;
      this.tree.writePath(writer, node);
      count++;
    }
    writer.patchInt(at, count);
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

  /** Digest (version 2) of the present tree; null if `digest` is off. */
  get digest(): TxnDigest | null {
    const digest = this.#digest;
    return digest === null ? null : { version: DIGEST_VERSION, hi: digest.hi, lo: digest.lo };
  }

  /**
   * False if `digest` is of version 2 and differs from the tree's. True if there is nothing to
   * compare.
   */
  agreesWith(digest: TxnDigest | null): boolean {
    const own = this.#digest;
    if (digest === null || own === null || digest.version !== DIGEST_VERSION) return true;
    return own.hi === digest.hi >>> 0 && own.lo === digest.lo >>> 0;
  }

  /** The digests that the `hash` command lists, oldest first. */
  digestHistory(): readonly { readonly zxid: Zxid; readonly hi: number; readonly lo: number }[] {
    return this.#history.entries();
  }

  /**
   * Sets /zookeeper/config of an ensemble. `version`: version of the config, becomes mzxid;
   * `timeMs`: the present time, becomes mtime.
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
    this.empty();
    this.#plant();
  }

  /** For the loader: removes even the nodes that every tree has. */
  empty(): void {
    this.store.reset();
    this.acls.clear();
    this.owned.reset();
    this.#quotas.reset();
    this.#digest?.clear();
    this.#history.clear();
    this.lineage = new Lineage();
    this.operations = 0;
    this.sessions.clear();
    this.lastProcessedZxid = ZERO_ZXID;
  }

  /** For the loader: called after all nodes were loaded. */
  loaded(): void {
    this.#plant();
    this.#quotas.recountAll();
  }

  #applyOne(txn: Txn, body: TxnBody, result: ApplyResult): void {
    this.operations++;
    switch (body.type) {
      case OpCode.create:
      case OpCode.create2:
        return this.#create(txn, body, body.ephemeral ? txn.sessionId : 0n, result);
      case OpCode.createContainer:
        return this.#create(txn, body, CONTAINER_OWNER, result);
      case OpCode.createTTL:
        if (isValidTtl(body.ttl)) return this.#create(txn, body, ttlOwner(body.ttl), result);
        result.set(body.type, ErrorCode.BADARGUMENTS, body.path, undefined);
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
        this.#finish(result, body.type, err, body.path);
        if (err === ErrorCode.OK) this.watches?.nodeDataChanged(body.path, txn.zxid);
        return;
      }
      case OpCode.setACL:
        this.#finish(
          result,
          body.type,
          this.edits.setAcl(body.path, body.acl, body.version),
          body.path,
        );
        return;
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
    this.#finish(result, body.type, err, path);
    if (err === ErrorCode.OK) this.watches?.nodeCreated(path, txn.zxid);
  }

  #delete(path: string, zxid: Zxid): number {
    const err = this.edits.delete(path, zxid);
    if (err === ErrorCode.OK) this.watches?.nodeDeleted(path, zxid);
    return err;
  }

  #finish(result: ApplyResult, type: number, err: number, path: string): void {
    result.set(type, err, path, err === ErrorCode.OK ? this.edits.node : undefined);
  }

  /**
   * Deletes the listed paths in their order, and then what else the session owns. When a log is
   * replayed over a fuzzy snapshot, listed paths may be missing or belong to somebody else.
   */
  #closeSession(txn: Txn, paths: readonly string[] | null): void {
    const { owned } = this;
    const { sessionId, zxid } = txn;
    if (paths !== null) {
      for (const path of paths) this.#delete(path, zxid);
    }
    for (let node = owned.firstOf(sessionId); node !== NO_NODE; ) {
      // Only during replay can the node have children, which are deleted with it and may be next in
      // the list.
      const next = this.tree.numChildren(node) === 0 ? owned.next(node) : null;
      this.#deleteNode(node, zxid);
      node = next ?? owned.firstOf(sessionId);
    }
    this.sessions.delete(sessionId);
  }

  /** The same as `#delete` for a known node: without watches, its path is not needed. */
  #deleteNode(node: Znode, zxid: Zxid): void {
    const { watches } = this;
    const path = watches === null || watches.isEmpty ? null : this.tree.path(node);
    this.edits.deleteNode(node, zxid);
    if (path !== null) watches?.nodeDeleted(path, zxid);
  }

  /**
   * All sub-txns have the same zxid. A failed multi was logged with errors only: 0 before the op
   * that failed, -2 after it.
   */
  #applyMulti(txn: Txn, subs: readonly TxnBody[], result: ApplyResult): void {
    const failed = subs.some((sub) => sub.type === OpCode.error);
    const results: ApplyResult[] = [];
    let culpritSeen = false;
    for (let i = 0; i < subs.length; i++) {
      const sub = subs[i]!;
      const own = this.#subResult(i);
      if (failed && sub.type !== OpCode.error) {
        own.set(
          OpCode.error,
          culpritSeen ? ErrorCode.RUNTIMEINCONSISTENCY : ErrorCode.OK,
          null,
          undefined,
        );
      } else {
        culpritSeen ||= sub.type === OpCode.error;
        this.#applyOne(txn, sub, own);
        // The answer to a plain create shows no Stat.
        if (sub.type !== OpCode.create) own.capture();
      }
      results.push(own);
    }
    result.set(OpCode.multi, ErrorCode.OK, null, undefined);
    result.results = results;
  }

  #subResult(index: number): ApplyResult {
    const known = this.#subResults[index];
    if (known !== undefined) return known;
    const added = new ApplyResult(this.tree);
    if (index < SUB_RESULTS_KEPT) this.#subResults.push(added);
    return added;
  }

  /**
   * Creates the nodes that every tree has. After loading an old snapshot, /zookeeper/config may be
   * missing.
   */
  #plant(): void {
    if (this.store.count === 1) this.edits.redigest(ROOT);
    this.#plantNode("/zookeeper", OPEN_ACL);
    this.#plantNode("/zookeeper/quota", OPEN_ACL);
    if (this.#plantNode(CONFIG_PATH, CONFIG_ACL)) this.edits.setAcl(CONFIG_PATH, CONFIG_ACL, -1);
  }

  #plantNode(path: string, acl: readonly Acl[]): boolean {
    if (this.tree.get(path) !== undefined) return false;
    // These nodes were not created by a txn: their stat is all zeros, and their parents' cversion
    // does not count them.
    return this.edits.create(path, EMPTY, acl, 0n, 0, 0, 0) === ErrorCode.OK;
  }
}

type CreateBody = Extract<TxnBody, { readonly parentCVersion: number }>;

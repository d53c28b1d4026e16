/**
 * The tree as it will be when all prepared txns are applied (ZooKeeper's `outstandingChanges`). The
 * leader checks each write against this view, because earlier writes may not be committed yet.
 *
 * The view is the database plus one `ChangeRecord` for each node that a *pending* txn (prepared,
 * but not applied) changes. A record is dropped when its last txn is applied, since the tree then
 * shows the same. The digest of the future tree, which each txn carries, is kept along with it.
 *
 * `PrepareChange` changes a node in three steps:
 *
 *     const node = records.get(path);
 *     const changed = records.forUpdate(node, zxid); // and set its fields
 *     records.put(changed);
 */

import type { Acl, SessionId } from "../../../../spec/vocabulary.ts";
import { reportProgress } from "../../../common/progress.ts";
import { parentOf } from "../../../common/protocol/path.ts";
import type { TxnDigest } from "../../../common/protocol/txn.ts";
import { threshold } from "../../../common/threshold.ts";
import type { DataTree, StoredStat } from "../../tree/data-tree.ts";
import type { Database } from "../../tree/database.ts";
import {
  countsInDigest,
  DIGEST_VERSION,
  nodeDigest,
  pathCrc,
  TreeDigest,
} from "../../tree/digest.ts";
import { crc32 } from "../../tree/store/crc32.ts";
import { TextMap } from "../../tree/store/text-map.ts";
import { NO_NODE, type Znode } from "../../tree/store/znode-records.ts";

/** The `ephemeralOwner` of an ordinary persistent node. */
const NO_OWNER = 0n;
const NO_ACL: readonly Acl[] = [];

/** Maximum number of records that are kept for reuse: 1 MB in total. */
const RECORDS_KEPT = threshold("free change records", 4096, 2);

/** Applied entries are cut off the queue of changes when there are more than this. */
const MAX_APPLIED_ENTRIES = threshold("applied changes", 4096, 2);

/**
 * A node as it will be after all prepared txns are applied (PrepRequestProcessor's ChangeRecord).
 */
export class ChangeRecord implements StoredStat {
  path: string;

  /** The txn that last changed the node. */
  zxid: number;

  /**
   * Number of pending changes to this node. If it is 0, only the caller of `get` has the record.
   */
  pending = 0;

  /** False if the node will be deleted. */
  exists = true;

  acl: readonly Acl[];
  czxid = 0;
  mzxid = 0;
  pzxid = 0;
  ctime = 0;
  mtime = 0;
  version = 0;
  cversion = 0;
  aversion = 0;
  ephemeralOwner = NO_OWNER;
  childCount = 0;
  dataLength = 0;

  /** CRC-32 of the path. */
  pathCrc = 0;

  /** CRC-32 of path and data; 0 if digests are off. */
  contentCrc = 0;

  /** CRC-32 of path, data and stat, which is the node's part of the tree's digest; 0 likewise. */
  digestCrc = 0;

  constructor(path: string, zxid: number, acl: readonly Acl[]) {
    this.path = path;
    this.zxid = zxid;
    this.acl = acl;
  }

  /** Copies the state of another record: all fields except `path`, `zxid`, `pending` and `acl`. */
  copyFrom(from: ChangeRecord): void {
    this.exists = from.exists;
    this.czxid = from.czxid;
    this.mzxid = from.mzxid;
    this.pzxid = from.pzxid;
    this.ctime = from.ctime;
    this.mtime = from.mtime;
    this.version = from.version;
    this.cversion = from.cversion;
    this.aversion = from.aversion;
    this.ephemeralOwner = from.ephemeralOwner;
    this.childCount = from.childCount;
    this.dataLength = from.dataLength;
    this.pathCrc = from.pathCrc;
    this.contentCrc = from.contentCrc;
    this.digestCrc = from.digestCrc;
  }
}

/** The ephemeral nodes of a session, in no particular order. */
export interface OwnedNodes {
  /** Of the nodes that have the same parent, one is here and the rest are in `others`. */
  readonly oneOfEachParent: Znode[];
  readonly others: Znode[];
}

/** The initial values of a record, for resetting one that is reused. */
const BLANK = new ChangeRecord("", 0, NO_ACL);

/** The state at the start of a multi, which is restored if one of its ops fails. */
interface Checkpoint {
  /** Length of the queue of changes. */
  readonly length: number;

  /** The halves of the digest. */
  readonly hi: number;
  readonly lo: number;

  /** The records of earlier txns that the multi has replaced. */
  readonly replaced: ChangeRecord[];
}

/** All pending changes of one leader. Paths are canonical: the root is "/". */
export class ChangeRecords {
  readonly #database: Database;
  readonly #digestEnabled: boolean;

  /** The newest record of each node with pending changes. */
  readonly #byPath = new TextMap<ChangeRecord>();

  /**
   * The records in `#byPath` whose nodes will exist, by the path of their parent. Only a recursive
   * remove needs this, so it is null until one asks, and again as soon as no change is pending.
   */
  #byParent: TextMap<Set<ChangeRecord>> | null = null;

  /**
   * The records with pending changes that have an `ephemeralOwner`, including those that later
   * records have replaced.
   */
  readonly #byOwner = new Map<bigint, Set<ChangeRecord>>();

  /**
   * The queue of pending changes, in zxid order, as two parallel arrays: the record that each
   * change belongs to, and its txn. The entries before `#first` are applied.
   */
  #queue: ChangeRecord[] = [];
  #zxids: number[] = [];
  #first = 0;

  /**
   * Records for reuse. With thousands of pending writes, new records would survive V8's young
   * generation and be copied twice by the garbage collector.
   */
  readonly #free: ChangeRecord[] = [];

  /** The digest of the future tree. It is valid while changes are pending. */
  readonly #digest = new TreeDigest();

  /**
   * Sessions whose closeSession is pending, each with that txn's zxid, in zxid order. The nodes
   * that they own in the tree count as deleted, unless a node has a record of its own.
   */
  readonly #closingSessions = new Map<SessionId, number>();

  /** Effect of the pending txns on quotas. */
  readonly usage = new PendingUsage();

  /** null outside a multi. */
  #checkpoint: Checkpoint | null = null;

  /** The last result of `computeContentCrc`, which `Prepare` puts into the txn. */
  lastContentCrc = 0;

  constructor(database: Database, digestEnabled: boolean) {
    this.#database = database;
    this.#digestEnabled = digestEnabled;
  }

  /**
   * The node as it will be; undefined if it will not exist. Do not change the result: see
   * `forUpdate`.
   */
  get(path: string): ChangeRecord | undefined {
    reportProgress();

    const record = this.#byPath.get(path);
    if (record !== undefined) return record.exists ? record : undefined;

    const { tree } = this.#database;
    const node = tree.get(path);
    if (node === undefined) return undefined;

    const isOfClosingSession =
      this.#closingSessions.size > 0 &&
      this.#closingSessions.has(tree.ephemeralOwner(node) as SessionId);
    return isOfClosingSession ? undefined : this.#fromTree(tree, node, path);
  }

  /**
   * Yields the children that a result of `get` will have, in no particular order. Not for the root.
   * Nothing may be changed until the iteration has ended.
   */
  *childrenOf(parent: ChangeRecord): Generator<ChangeRecord> {
    if (parent.childCount === 0) return;

    yield* this.#changedChildren().get(parent.path) ?? [];

    const node = this.#nodeOf(parent);
    if (node === undefined) return;

    const { store } = this.#database;
    for (let child = store.firstChild(node); child !== NO_NODE; child = store.nextSibling(child)) {
      reportProgress();
      const path = `${parent.path}/${store.name(child)}`;
      const unchanged = this.#byPath.get(path) === undefined ? this.get(path) : undefined;
      if (unchanged !== undefined) yield unchanged;
    }
  }

  /**
   * How many children in the tree `childrenOf` looks at. They can be many more than it yields,
   * because pending txns may delete them.
   */
  childrenInTree(parent: ChangeRecord): number {
    const node = parent.childCount === 0 ? undefined : this.#nodeOf(parent);
    return node === undefined ? 0 : this.#database.tree.numChildren(node);
  }

  /** The record's node in the tree; undefined if a pending txn creates it, perhaps once more. */
  #nodeOf({ path, czxid }: ChangeRecord): Znode | undefined {
    const { tree } = this.#database;
    const node = tree.get(path);
    return node !== undefined && tree.czxid(node) === czxid ? node : undefined;
  }

  /** `#byParent`, which is built if there is none. */
  #changedChildren(): TextMap<Set<ChangeRecord>> {
    if (this.#byParent !== null) return this.#byParent;

    const byParent = new TextMap<Set<ChangeRecord>>();
    for (const [, record] of this.#byPath.entries()) {
      reportProgress();
      if (record.exists) addChild(byParent, record);
    }

    this.#byParent = byParent;
    return byParent;
  }

  /**
   * Gives back a result of `get` that was not changed, so that it can be reused. This is optional,
   * but a multi may check tens of thousands of nodes.
   */
  releaseUnchanged(record: ChangeRecord): void {
    if (record.pending === 0) this.#release(record);
  }

  /** Creates the record of a new node, which takes effect with `put`. */
  create(path: string, zxid: number, acl: readonly Acl[]): ChangeRecord {
    const record = this.#allocate(path, zxid, acl);
    record.copyFrom(BLANK);
    if (this.#digestEnabled) record.pathCrc = pathCrc(path);
    return record;
  }

  /**
   * Returns the record whose fields the txn `zxid` may change. Usually that is the same record. But
   * a multi gets a copy of an earlier txn's record, so that its change can be rolled back.
   */
  forUpdate(record: ChangeRecord, zxid: number): ChangeRecord {
    if (record.pending === 0 || this.#checkpoint === null || record.zxid === zxid) {
      record.zxid = zxid;
      return record;
    }

    const copy = this.#allocate(record.path, zxid, record.acl);
    copy.copyFrom(record);
    return copy;
  }

  /**
   * Registers a new or changed node. All its fields must be final, except for the digest, which is
   * still that of the old state.
   */
  put(record: ChangeRecord): void {
    this.#startDigest();

    if (this.#digestEnabled && countsInDigest(record.path)) {
      // The node's old part of the digest, which is 0 for a new node, is replaced by its new one.
      this.#digest.subtract(record.digestCrc);
      record.digestCrc = nodeDigest(record.contentCrc, record);
      this.#digest.add(record.digestCrc);
    }

    this.#append(record);
  }

  /** Registers the deletion of a node. */
  remove(before: ChangeRecord, zxid: number): void {
    this.#startDigest();
    if (this.#digestEnabled && countsInDigest(before.path)) {
      this.#digest.subtract(before.digestCrc);
    }

    const record = this.forUpdate(before, zxid);
    record.exists = false;
    this.#append(record);
    this.#removeFromParent(record);
  }

  /**
   * Registers that a closeSession deletes the session's nodes in the tree, and returns these nodes.
   * There may be hundreds of thousands, so only their parents get records. Nodes with pending
   * changes are left to the caller: see `pendingOf`.
   */
  removeOwned(session: SessionId, zxid: number): OwnedNodes {
    const nodes: OwnedNodes = { oneOfEachParent: [], others: [] };
    if (this.#closingSessions.has(session)) return nodes;

    const { tree } = this.#database;
    const childrenLost = this.#collectOwned(session, nodes);

    for (const [node, children] of childrenLost) {
      const before = this.get(tree.path(node));
      if (before === undefined) continue;

      const record = this.forUpdate(before, zxid);
      record.childCount -= children;
      record.pzxid = zxid;
      this.put(record);
    }

    if (this.#digestEnabled) {
      for (const node of nodes.oneOfEachParent) this.#digest.subtract(tree.digestOf(node));
      for (const node of nodes.others) this.#digest.subtract(tree.digestOf(node));
    }

    if (childrenLost.size > 0) this.#closingSessions.set(session, zxid);
    return nodes;
  }

  /**
   * Adds the session's nodes without pending changes to `nodes`, and returns how many of them each
   * parent has.
   */
  #collectOwned(session: SessionId, nodes: OwnedNodes): Map<Znode, number> {
    const { tree, owned } = this.#database;
    const changing = new Set(
      Array.from(this.#byOwner.get(session) ?? [], ({ path }) => tree.get(path)),
    );

    // Most nodes have the same parent as the previous one, so that parent's count is kept in a
    // variable, and the map is used only when the parent changes.
    const counts = new Map<Znode, number>();
    let currentParent = NO_NODE;
    let count = 0;

    for (let node = owned.firstOf(session); node !== NO_NODE; node = owned.next(node)) {
      reportProgress();
      if (changing.has(node)) continue;

      const parent = tree.parent(node) as Znode;
      if (parent !== currentParent) {
        counts.set(currentParent, count);
        currentParent = parent;
        count = counts.get(parent) ?? 0;
      }

      const list = count === 0 ? nodes.oneOfEachParent : nodes.others;
      list.push(node);
      count++;
    }

    counts.set(currentParent, count);
    counts.delete(NO_NODE);
    return counts;
  }

  /** CRC-32 of the node's path and this data; 0 if digests are off. */
  computeContentCrc({ pathCrc }: ChangeRecord, data: Buffer | null): number {
    if (!this.#digestEnabled) return 0;

    this.lastContentCrc = data === null ? pathCrc : crc32(data, 0, data.length, pathCrc);
    return this.lastContentCrc;
  }

  /** Digest of the tree after everything prepared so far; null if digests are off. */
  digest(): TxnDigest | null {
    if (!this.#digestEnabled) return null;

    this.#startDigest();
    return { version: DIGEST_VERSION, hi: this.#digest.hi, lo: this.#digest.lo };
  }

  /** Number of changes that are not applied yet. A create or a delete also changes its parent. */
  get pendingChanges(): number {
    return this.#queue.length - this.#first;
  }

  /** The nodes of this session that pending txns create or change. */
  pendingOf(session: SessionId): ChangeRecord[] {
    const records = [...(this.#byOwner.get(session) ?? [])];
    return records.filter((record) => record.exists && this.#byPath.get(record.path) === record);
  }

  /**
   * To be called when the database applies the txn `zxid`, right before or after it does. No
   * request may be prepared in between.
   */
  applied(zxid: number): void {
    if (this.usage.changes.length > 0) this.usage.applied(zxid);
    if (this.#closingSessions.size > 0) this.#forgetClosedSessions(zxid);

    const zxids = this.#zxids;
    const queue = this.#queue;
    while (this.#first < queue.length && (zxids[this.#first] as number) <= zxid) {
      reportProgress();
      const record = queue[this.#first] as ChangeRecord;
      this.#first++;
      record.pending--;
      if (record.pending > 0) continue;

      // The map may contain another record if the node was deleted and created again, or changed by
      // a multi.
      if (this.#byPath.get(record.path) === record) this.#forgetPath(record.path);
      if (record.ephemeralOwner !== NO_OWNER) this.#disown(record);
      this.#release(record);
    }

    // Removing each entry from the front of the arrays would be slow, so many go at once.
    if (this.#first === queue.length) {
      queue.length = 0;
      zxids.length = 0;
      this.#first = 0;
      this.#byParent = null;
    } else if (this.#first > MAX_APPLIED_ENTRIES.value) {
      this.#queue = queue.slice(this.#first);
      this.#zxids = zxids.slice(this.#first);
      this.#first = 0;
    }
  }

  /** Forgets all pending changes, because their txns will not be applied. */
  reset(): void {
    this.usage.reset();
    this.#closingSessions.clear();
    this.#byPath.clear();
    this.#byParent = null;
    this.#byOwner.clear();
    this.#queue = [];
    this.#zxids = [];
    this.#first = 0;
    this.#checkpoint = null;
  }

  /** A multi begins. Its changes can be rolled back until `keep` or `rollBack` is called. */
  begin(): void {
    if (this.#digestEnabled) this.#startDigest();

    const { hi, lo } = this.#digest;
    this.#checkpoint = { length: this.#queue.length, hi, lo, replaced: [] };
    this.usage.begin();
  }

  /** The changes since `begin` are final. */
  keep(): void {
    this.#checkpoint = null;
  }

  /** Undoes the changes since `begin`. Does nothing outside a multi. */
  rollBack(): void {
    const checkpoint = this.#checkpoint;
    if (checkpoint === null) return;
    this.#checkpoint = null;

    this.usage.rollBack();
    for (const record of this.#queue.splice(checkpoint.length)) {
      reportProgress();
      this.#forgetPath(record.path);
      this.#disown(record);
    }
    this.#zxids.length = checkpoint.length;

    this.#digest.hi = checkpoint.hi;
    this.#digest.lo = checkpoint.lo;

    for (const record of checkpoint.replaced) this.#setNewest(record);
  }

  /** Makes the record the one that is found by its path. */
  #setNewest(record: ChangeRecord): void {
    if (this.#byParent !== null) {
      this.#removeFromParent(this.#byPath.get(record.path));
      if (record.exists) addChild(this.#byParent, record);
    }

    this.#byPath.set(record.path, record);
  }

  /** The node with this path has no pending change any more. */
  #forgetPath(path: string): void {
    if (this.#byParent !== null) {
      this.#removeFromParent(this.#byPath.get(path));

      const parent = parentOf(path);
      if (this.#byParent.get(parent)?.size === 0) this.#byParent.delete(parent);
    }

    this.#byPath.delete(path);
  }

  /**
   * Removes the record from `#byParent`. An empty set stays until `#forgetPath`, because V8's Map
   * gets slower each time that the same key is deleted and added again.
   */
  #removeFromParent(record: ChangeRecord | undefined): void {
    if (record !== undefined) this.#byParent?.get(parentOf(record.path))?.delete(record);
  }

  /** Removes the record from `#byOwner`. */
  #disown(record: ChangeRecord): void {
    const records = this.#byOwner.get(record.ephemeralOwner);
    if (records === undefined) return;

    records.delete(record);
    if (records.size === 0) this.#byOwner.delete(record.ephemeralOwner);
  }

  /** Forgets the sessions whose closeSession has been applied: their nodes have left the tree. */
  #forgetClosedSessions(zxid: number): void {
    for (const [session, closeZxid] of this.#closingSessions) {
      if (closeZxid > zxid) return;
      this.#closingSessions.delete(session);
    }
  }

  /** Returns a new or a reused record. The caller must set all other fields. */
  #allocate(path: string, zxid: number, acl: readonly Acl[]): ChangeRecord {
    const record = this.#free.pop();
    if (record === undefined) return new ChangeRecord(path, zxid, acl);

    record.path = path;
    record.zxid = zxid;
    record.acl = acl;
    return record;
  }

  #release(record: ChangeRecord): void {
    if (this.#free.length === RECORDS_KEPT.value) return;

    // The record is kept for reuse, so references to other objects are removed.
    record.path = "";
    record.acl = NO_ACL;
    this.#free.push(record);
  }

  /** Adds one pending change of this record to the queue. */
  #append(record: ChangeRecord): void {
    if (record.pending === 0) this.#index(record);

    record.pending++;
    this.#queue.push(record);
    this.#zxids.push(record.zxid);
  }

  /** Makes the record the one that is found by its path, and by its owner. */
  #index(record: ChangeRecord): void {
    const { path, ephemeralOwner: owner } = record;

    // If the multi fails, the record of the earlier txn must be found again.
    const replaced = this.#checkpoint === null ? undefined : this.#byPath.get(path);
    if (replaced !== undefined && replaced.zxid !== record.zxid) {
      this.#checkpoint?.replaced.push(replaced);
    }
    this.#setNewest(record);

    if (owner === NO_OWNER) return;

    const records = this.#byOwner.get(owner);
    if (records === undefined) {
      this.#byOwner.set(owner, new Set([record]));
    } else {
      records.add(record);
    }
  }

  /**
   * Without pending changes, the future tree is the current one, so the database's digest is the
   * value to start from.
   */
  #startDigest(): void {
    if (this.#queue.length > 0) return;

    const digest = this.#database.digest;
    if (digest === null) return;

    this.#digest.hi = digest.hi;
    this.#digest.lo = digest.lo;
  }

  /** A record of the node as it is in the tree. */
  #fromTree(tree: DataTree, node: Znode, path: string): ChangeRecord {
    const record = this.#allocate(path, 0, tree.acl(node));
    record.exists = true;
    tree.fillRecord(node, record);

    if (!this.#digestEnabled) {
      record.contentCrc = 0;
      record.digestCrc = 0;
    }

    return record;
  }
}

function addChild(byParent: TextMap<Set<ChangeRecord>>, record: ChangeRecord): void {
  const parent = parentOf(record.path);
  byParent.set(parent, (byParent.get(parent) ?? new Set<ChangeRecord>()).add(record));
}

/** By how many bytes and nodes pending txns change the usage of a quota. */
interface Usage {
  bytes: number;
  count: number;
}

/** The effect of consecutive changes of one txn on one quota. */
interface Change extends Usage {
  readonly zxid: number;
  /** The quota's znode. */
  readonly quota: number;
}

const NO_USAGE: Readonly<Usage> = { bytes: 0, count: 0 };

/**
 * The future usage of quotas: prepared writes that are not applied yet count too, so that
 * concurrent writes cannot exceed a hard limit.
 */
class PendingUsage {
  /** In zxid order. */
  readonly changes: Change[] = [];

  /** The sum of the changes for each quota. */
  readonly #sums = new Map<number, Usage>();

  /** The number of changes when the current multi began. */
  #checkpoint = 0;

  of(quota: number): Readonly<Usage> {
    return this.#sums.get(quota) ?? NO_USAGE;
  }

  add(quota: number, bytes: number, count: number, zxid: number): void {
    this.#addToSum(quota, bytes, count);

    // The ops of a txn share an entry, because `applied` moves all later entries for each txn.
    const last = this.changes.at(-1);
    if (last?.zxid === zxid && last.quota === quota) {
      last.bytes += bytes;
      last.count += count;
    } else {
      this.changes.push({ quota, bytes, count, zxid });
    }
  }

  /** To be called when the database has applied everything up to `zxid`. */
  applied(zxid: number): void {
    const changes = this.changes;
    const firstPending = changes.findIndex((change) => change.zxid > zxid);
    const appliedCount = firstPending < 0 ? changes.length : firstPending;

    for (const { quota, bytes, count } of changes.splice(0, appliedCount)) {
      this.#addToSum(quota, -bytes, -count);
    }
  }

  /** A multi begins, whose changes can be rolled back. */
  begin(): void {
    this.#checkpoint = this.changes.length;
  }

  rollBack(): void {
    for (const { quota, bytes, count } of this.changes.splice(this.#checkpoint)) {
      this.#addToSum(quota, -bytes, -count);
    }
  }

  reset(): void {
    this.changes.length = 0;
    this.#sums.clear();
  }

  #addToSum(quota: number, bytes: number, count: number): void {
    const sum = this.#sums.get(quota) ?? { ...NO_USAGE };
    sum.bytes += bytes;
    sum.count += count;

    if (sum.bytes === 0 && sum.count === 0) {
      this.#sums.delete(quota);
    } else {
      this.#sums.set(quota, sum);
    }
  }
}

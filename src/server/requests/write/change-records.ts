import type { Acl, SessionId } from "../../../../spec/vocabulary.ts";
import type { TxnDigest } from "../../../common/protocol/txn.ts";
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

/** A value that no record of the tree has as its owner, for missing nodes. */
const NO_OWNER = 0n;
const NO_ACL: readonly Acl[] = [];
/** 1 MB in total. */
const RECORDS_KEPT = 4096;

/**
 * A node as it will be after all prepared txns are applied (PrepRequestProcessor's ChangeRecord).
 */
export class ChangeRecord implements StoredStat {
  path: string;
  /** The txn that last changed it. */
  zxid: number;
  /** Number of pending changes to this node. If it is 0, the record is not shared. */
  pending = 0;
  /** False if the node is deleted. */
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
  pathCrc = 0;
  /**
   * CRC-32 of path and data, and CRC-32 of these with the stat, as included in the tree's digest; 0
   * if digests are off.
   */
  contentCrc = 0;
  digestCrc = 0;

  constructor(path: string, zxid: number, acl: readonly Acl[]) {
    this.path = path;
    this.zxid = zxid;
    this.acl = acl;
  }

  /** Copies all fields except path and ACL. */
  take(from: ChangeRecord): void {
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

/** The nodes of a session, in no particular order. */
export interface OwnedNodes {
  /** One child of each node that has any. */
  readonly oneOfEachParent: Znode[];
  readonly others: Znode[];
}

const BLANK = new ChangeRecord("", 0, NO_ACL);

/** The state at the start of a multi, which is restored if one of its ops fails. */
interface Checkpoint {
  readonly length: number;
  readonly hi: number;
  readonly lo: number;
  /** The records of earlier txns that the multi has replaced. */
  readonly replaced: ChangeRecord[];
}

/**
 * The tree as it will be after all prepared txns: records of pending changes on top of the
 * database. There is one record for each node with pending changes. Paths are canonical: the root
 * is "/".
 */
export class ChangeRecords {
  readonly #database: Database;
  readonly #digesting: boolean;
  readonly #byPath = new TextMap<ChangeRecord>();
  /**
   * The records with pending changes that have an owner, including those that later records have
   * replaced.
   */
  readonly #byOwner = new Map<bigint, Set<ChangeRecord>>();
  /**
   * The node that each pending change belongs to, and the change's txn, in zxid order; entries
   * before `#first` are applied.
   */
  #queue: ChangeRecord[] = [];
  #zxids: number[] = [];
  #first = 0;
  /**
   * Records for reuse. With thousands of pending writes, new records would survive V8's young
   * generation and be copied twice by the garbage collector.
   */
  readonly #free: ChangeRecord[] = [];
  readonly #digest = new TreeDigest();
  /**
   * Sessions whose end is prepared but not applied, with its txn, in zxid order. What they own in
   * the tree no longer exists, unless it has a record of its own.
   */
  readonly #ending = new Map<SessionId, number>();
  /** Effect of the pending txns on quotas. */
  readonly usage = new PendingUsage();
  #checkpoint: Checkpoint | null = null;
  /** The last result of `contentCrc`. */
  lastContentCrc = 0;

  constructor(database: Database, digesting: boolean) {
    this.#database = database;
    this.#digesting = digesting;
  }

  /**
   * The node as it will be; undefined if it will not exist. Do not change the result: see `next`.
   */
  get(path: string): ChangeRecord | undefined {
    const record = this.#byPath.get(path);
    if (record !== undefined) return record.exists ? record : undefined;
    const { tree } = this.#database;
    const node = tree.get(path);
    if (node === undefined) return undefined;
    if (this.#ending.size > 0 && this.#ending.has(tree.ephemeralOwner(node) as SessionId)) {
      return undefined;
    }
    return this.#fromTree(tree, node, path);
  }

  /**
   * The result of `get` was not changed and is no longer needed. A multi may check tens of
   * thousands of nodes.
   */
  unused(record: ChangeRecord): void {
    if (record.pending === 0) this.#release(record);
  }

  /** Creates the record of a new node. */
  create(path: string, zxid: number, acl: readonly Acl[]): ChangeRecord {
    const record = this.#record(path, zxid, acl);
    record.take(BLANK);
    if (this.#digesting) record.pathCrc = pathCrc(path);
    return record;
  }

  /**
   * Returns the record to change for the txn `zxid`. In a multi this is a copy, so that the change
   * can be reverted.
   */
  next(record: ChangeRecord, zxid: number): ChangeRecord {
    if (record.pending === 0 || this.#checkpoint === null || record.zxid === zxid) {
      record.zxid = zxid;
      return record;
    }
    const copy = this.#record(record.path, zxid, record.acl);
    copy.take(record);
    return copy;
  }

  /**
   * Registers a new or changed node. All its fields must be final, except for the digest, which is
   * still that of the old state.
   */
  put(record: ChangeRecord): void {
    this.#startDigest();
    if (this.#digesting && countsInDigest(record.path)) {
      // 0 for a new node.
      this.#digest.subtract(record.digestCrc);
      record.digestCrc = nodeDigest(record.contentCrc, record);
      this.#digest.add(record.digestCrc);
    }
    this.#append(record);
  }

  /** Registers the deletion of a node. */
  remove(before: ChangeRecord, zxid: number): void {
    this.#startDigest();
    if (this.#digesting && countsInDigest(before.path)) {
      this.#digest.subtract(before.digestCrc);
    }
    const record = this.next(before, zxid);
    record.exists = false;
    this.#append(record);
  }

  /**
   * Registers that a session's end deletes what it owns in the tree, except for nodes with pending
   * changes, and returns these nodes. There may be hundreds of thousands, so they get no records.
   */
  removeOwned(session: SessionId, zxid: number): OwnedNodes {
    const nodes: OwnedNodes = { oneOfEachParent: [], others: [] };
    if (this.#ending.has(session)) return nodes;
    const { tree, owned } = this.#database;
    const changing = new Set(
      Array.from(this.#byOwner.get(session) ?? [], ({ path }) => tree.get(path)),
    );
    const childrenLost = new Map<Znode, number>();
    let parent = NO_NODE;
    let lost = 0;
    for (let node = owned.firstOf(session); node !== NO_NODE; node = owned.next(node)) {
      if (changing.has(node)) continue;
      const above = tree.parent(node) as Znode;
      // Most nodes have the same parent as the previous one.
      if (above !== parent) {
        childrenLost.set(parent, lost);
        parent = above;
        lost = childrenLost.get(parent) ?? 0;
      }
      (lost++ === 0 ? nodes.oneOfEachParent : nodes.others).push(node);
    }
    childrenLost.set(parent, lost);
    childrenLost.delete(NO_NODE);
    for (const [node, children] of childrenLost) {
      const before = this.get(tree.path(node));
      if (before === undefined) continue;
      const record = this.next(before, zxid);
      record.childCount -= children;
      record.pzxid = zxid;
      this.put(record);
    }
    if (this.#digesting) {
      for (const node of nodes.oneOfEachParent) this.#digest.subtract(tree.digestOf(node));
      for (const node of nodes.others) this.#digest.subtract(tree.digestOf(node));
    }
    if (childrenLost.size > 0) this.#ending.set(session, zxid);
    return nodes;
  }

  /** CRC-32 of the node's path and this data; 0 if digests are off. */
  contentCrc({ pathCrc }: ChangeRecord, data: Buffer | null): number {
    if (!this.#digesting) return 0;
    this.lastContentCrc = data === null ? pathCrc : crc32(data, 0, data.length, pathCrc);
    return this.lastContentCrc;
  }

  /** Digest of the tree after everything prepared so far; null if digests are off. */
  digest(): TxnDigest | null {
    if (!this.#digesting) return null;
    this.#startDigest();
    return { version: DIGEST_VERSION, hi: this.#digest.hi, lo: this.#digest.lo };
  }

  /** The nodes of this session that pending txns create or change. */
  pendingOf(session: SessionId): ChangeRecord[] {
    const records = [...(this.#byOwner.get(session) ?? [])];
    return records.filter((record) => record.exists && this.#byPath.get(record.path) === record);
  }

  /** To be called when the database has applied everything up to `zxid`. */
  applied(zxid: number): void {
    if (this.usage.changes.length > 0) this.usage.applied(zxid);
    if (this.#ending.size > 0) this.#ended(zxid);
    const zxids = this.#zxids;
    const queue = this.#queue;
    while (this.#first < queue.length && (zxids[this.#first] as number) <= zxid) {
      const record = queue[this.#first++] as ChangeRecord;
      if (--record.pending > 0) continue;
      // The map may contain another record if the node was deleted and created again, or changed by
      // a multi.
      if (this.#byPath.get(record.path) === record) this.#byPath.delete(record.path);
      if (record.ephemeralOwner !== NO_OWNER) this.#disown(record);
      this.#release(record);
    }
    if (this.#first === queue.length) {
      queue.length = 0;
      zxids.length = 0;
      this.#first = 0;
    } else if (this.#first > 4096) {
      this.#queue = queue.slice(this.#first);
      this.#zxids = zxids.slice(this.#first);
      this.#first = 0;
    }
  }

  reset(): void {
    this.usage.reset();
    this.#ending.clear();
    this.#byPath.clear();
    this.#byOwner.clear();
    this.#queue = [];
    this.#zxids = [];
    this.#first = 0;
    this.#checkpoint = null;
  }

  /** From now on changes can be reverted, until `keep` or `rollBack` is called. */
  begin(): void {
    if (this.#digesting) this.#startDigest();
    const { hi, lo } = this.#digest;
    this.#checkpoint = { length: this.#queue.length, hi, lo, replaced: [] };
    this.usage.begin();
  }

  keep(): void {
    this.#checkpoint = null;
  }

  rollBack(): void {
    const checkpoint = this.#checkpoint;
    if (checkpoint === null) return;
    this.#checkpoint = null;
    this.usage.rollBack();
    for (const record of this.#queue.splice(checkpoint.length)) {
      this.#byPath.delete(record.path);
      this.#disown(record);
    }
    this.#zxids.length = checkpoint.length;
    this.#digest.hi = checkpoint.hi;
    this.#digest.lo = checkpoint.lo;
    for (const record of checkpoint.replaced) this.#byPath.set(record.path, record);
  }

  #disown(record: ChangeRecord): void {
    const records = this.#byOwner.get(record.ephemeralOwner);
    if (records?.delete(record) && records.size === 0) this.#byOwner.delete(record.ephemeralOwner);
  }

  #ended(zxid: number): void {
    for (const [session, end] of this.#ending) {
      if (end > zxid) return;
      this.#ending.delete(session);
    }
  }

  #record(path: string, zxid: number, acl: readonly Acl[]): ChangeRecord {
    const record = this.#free.pop();
    if (record === undefined) return new ChangeRecord(path, zxid, acl);
    record.path = path;
    record.zxid = zxid;
    record.acl = acl;
    return record;
  }

  #release(record: ChangeRecord): void {
    if (this.#free.length === RECORDS_KEPT) return;
    // The record is kept for reuse, so references to other objects are removed.
    record.path = "";
    record.acl = NO_ACL;
    this.#free.push(record);
  }

  #append(record: ChangeRecord): void {
    if (record.pending++ === 0) {
      const { path, ephemeralOwner: owner } = record;
      const replaced = this.#checkpoint === null ? undefined : this.#byPath.get(path);
      if (replaced !== undefined && replaced.zxid !== record.zxid) {
        this.#checkpoint?.replaced.push(replaced);
      }
      this.#byPath.set(path, record);
      if (owner !== NO_OWNER) {
        const records = this.#byOwner.get(owner);
        if (records === undefined) {
          this.#byOwner.set(owner, new Set([record]));
        } else {
          records.add(record);
        }
      }
    }
    this.#queue.push(record);
    this.#zxids.push(record.zxid);
  }

  /**
   * Without pending changes, the future tree is the present one, so its digest is the start value.
   */
  #startDigest(): void {
    if (this.#queue.length > 0) return;
    const digest = this.#database.digest;
    if (digest === null) return;
    this.#digest.hi = digest.hi;
    this.#digest.lo = digest.lo;
  }

  #fromTree(tree: DataTree, node: Znode, path: string): ChangeRecord {
    const record = this.#record(path, 0, tree.acl(node));
    record.exists = true;
    tree.fillRecord(node, record);
    if (!this.#digesting) {
      record.contentCrc = 0;
      record.digestCrc = 0;
    }
    return record;
  }
}

/** Change of a quota's usage by prepared txns. */
interface Usage {
  bytes: number;
  count: number;
}

interface Change extends Usage {
  readonly zxid: number;
  /** The quota's znode. */
  readonly quota: number;
}

const NOTHING: Readonly<Usage> = { bytes: 0, count: 0 };

/**
 * The future usage of quotas: prepared writes that are not applied yet count too, so that
 * concurrent writes cannot exceed a hard limit.
 */
class PendingUsage {
  /** In zxid order. */
  readonly changes: Change[] = [];
  readonly #sums = new Map<number, Usage>();
  #checkpoint = 0;

  of(quota: number): Readonly<Usage> {
    return this.#sums.get(quota) ?? NOTHING;
  }

  add(quota: number, bytes: number, count: number, zxid: number): void {
    this.changes.push({ quota, bytes, count, zxid });
    this.#count(quota, bytes, count);
  }

  /** To be called when the database has applied everything up to `zxid`. */
  applied(zxid: number): void {
    const changes = this.changes;
    const left = changes.findIndex((change) => change.zxid > zxid);
    for (const { quota, bytes, count } of changes.splice(0, left < 0 ? changes.length : left)) {
      this.#count(quota, -bytes, -count);
    }
  }

  /** From now on changes can be reverted. */
  begin(): void {
    this.#checkpoint = this.changes.length;
  }

  rollBack(): void {
    for (const { quota, bytes, count } of this.changes.splice(this.#checkpoint)) {
      this.#count(quota, -bytes, -count);
    }
  }

  reset(): void {
    this.changes.length = 0;
    this.#sums.clear();
  }

  #count(quota: number, bytes: number, count: number): void {
    const sum = this.#sums.get(quota) ?? { ...NOTHING };
    sum.bytes += bytes;
    sum.count += count;
    if (sum.bytes === 0 && sum.count === 0) {
      this.#sums.delete(quota);
    } else {
      this.#sums.set(quota, sum);
    }
  }
}

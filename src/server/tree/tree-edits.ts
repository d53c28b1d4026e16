/**
 * The four ways in which a txn changes the tree: create, delete, setData and setAcl. The Database
 * calls them. They keep the digest, the use counts of ACLs, the lists of ephemeral nodes and the
 * quota usage consistent with the znodes.
 *
 * Recovery replays txns over a fuzzy snapshot, whose nodes were written at different times. A txn
 * may therefore meet a node that is already newer than the txn, next to a parent that is older. So
 * an edit sets absolute values instead of incrementing, and returns an ErrorCode instead of
 * throwing. Replaying the log then ends in the same tree, whatever the snapshot had caught.
 */
import type { Acl } from "../../../spec/vocabulary.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import { type AclCache, OPEN_ACL } from "./acl/acl-cache.ts";
import type { TreeDigest } from "./digest.ts";
import { highHalf, lowHalf } from "./ephemeral-owner.ts";
import type { OwnedNodes } from "./owned-nodes.ts";
import type { Quotas } from "./quota.ts";
import { PathBytes } from "./store/path-bytes.ts";
import {
  ACL,
  AVERSION,
  CTIME,
  CVERSION,
  CZXID,
  DATA_LENGTH,
  DIGEST,
  MTIME,
  MZXID,
  NO_NODE,
  OWNER,
  PZXID,
  ROOT,
  VERSION,
  type Znode,
} from "./store/znode-records.ts";
import type { ZnodeStore } from "./store/znode-store.ts";

const NO_BYTES = Buffer.alloc(0);

/** Changes the znodes of one store. */
export class TreeEdits {
  /** Numbers of TTL nodes that txns have created and deleted, for the metrics. */
  readonly ttlNodes = { created: 0, deleted: 0 };

  /** The node that the last successful edit created or changed. */
  node: Znode = NO_NODE;

  /** ACL of the last deleted node; it determines who receives the watch event. */
  deletedAcl: readonly Acl[] = OPEN_ACL;

  readonly #store: ZnodeStore;
  readonly #acls: AclCache;
  readonly #owned: OwnedNodes;
  readonly #quotas: Quotas;
  readonly #digest: TreeDigest | null;
  readonly #path = new PathBytes();

  constructor(
    store: ZnodeStore,
    acls: AclCache,
    owned: OwnedNodes,
    quotas: Quotas,
    digest: TreeDigest | null,
  ) {
    this.#store = store;
    this.#acls = acls;
    this.#owned = owned;
    this.#quotas = quotas;
    this.#digest = digest;
  }

  /**
   * Creates a node, and returns an ErrorCode.
   *
   * @param owner the ephemeralOwner of the stat; 0 for a persistent node
   * @param parentCVersion the parent's cversion after this create; -1 for the current one plus 1
   * @param contentCrc CRC-32 of path and data if the caller knows it; otherwise 0
   */
  create(
    path: string,
    data: Buffer | null,
    acl: readonly Acl[],
    owner: bigint,
    parentCVersion: number,
    zxid: number,
    time: number,
    contentCrc = 0,
  ): number {
    const store = this.#store;
    const { bytes, length, slash } = this.#path.set(path);
    const parent = this.#parent(bytes, slash);
    if (parent === NO_NODE) return ErrorCode.NONODE;

    // A path that ends with a slash is the root, or is invalid.
    if (slash === length - 1) return length === 1 ? ErrorCode.NODEEXISTS : ErrorCode.BADARGUMENTS;

    const cversion = store.word(parent, CVERSION);
    const newCVersion = parentCVersion === -1 ? cversion + 1 : parentCVersion;

    const existing = store.findChild(parent, bytes, slash, length);
    if (existing !== NO_NODE) {
      // During replay, the snapshot contains the node, but possibly not the change of its parent
      // nor (from an older server) its ACL.
      this.#updateParentOnCreate(parent, newCVersion, zxid);
      this.#replaceAcl(existing, acl);
      return ErrorCode.NODEEXISTS;
    }

    const node = store.insert(parent, bytes, slash, length, data, contentCrc);
    store.setWord(node, ACL, this.#acls.use(acl));
    store.setLong(node, CZXID, zxid);
    store.setLong(node, MZXID, zxid);
    store.setLong(node, PZXID, zxid);
    store.setLong(node, CTIME, time);
    store.setLong(node, MTIME, time);

    if (owner !== 0n) {
      store.setWord(node, OWNER, highHalf(owner));
      store.setWord(node, OWNER + 1, lowHalf(owner));
      this.#owned.add(node);
      if (this.#owned.hasTtl(node)) this.ttlNodes.created++;
    }

    this.#updateParentOnCreate(parent, newCVersion, zxid);
    this.updateDigest(node);

    if (store.isSystem(node)) this.#quotas.systemNodeCreated(node);
    this.#quotas.addUsage(bytes, length, data === null ? 0 : data.length, 1);

    this.node = node;
    return ErrorCode.OK;
  }

  /** Deletes a node, and returns an ErrorCode. */
  delete(path: string, zxid: number): number {
    const store = this.#store;
    const { bytes, length, slash } = this.#path.set(path);
    const parent = this.#parent(bytes, slash);
    if (parent === NO_NODE) return ErrorCode.NONODE;
    if (slash === length - 1) return ErrorCode.BADARGUMENTS;

    // The parent is updated even if the node is missing. A fuzzy snapshot may lack the node, and
    // still contain the parent as it was before the delete (ZOOKEEPER-3249).
    this.#updateParentOnDelete(parent, zxid);

    const node = store.findChild(parent, bytes, slash, length);
    if (node === NO_NODE) return ErrorCode.NONODE;

    this.#delete(node, bytes, length);
    return ErrorCode.OK;
  }

  /** Like `delete`, for a node that is in the tree, without looking it up. */
  deleteNode(node: Znode, zxid: number): void {
    const store = this.#store;
    this.#updateParentOnDelete(store.parent(node), zxid);

    // Only quotas need the node's path, so it is not built without them.
    if (!this.#quotas.hasAny) {
      this.#delete(node, NO_BYTES, 0);
      return;
    }

    const length = store.pathBytes(node);
    const path = Buffer.allocUnsafe(length);
    store.writePathBefore(node, path, length);
    this.#delete(node, path, length);
  }

  /**
   * Replaces a node's data, and returns an ErrorCode.
   *
   * @param version the node's version after the change
   * @param contentCrc CRC-32 of path and data if the caller knows it; otherwise 0
   */
  setData(
    path: string,
    data: Buffer | null,
    version: number,
    zxid: number,
    time: number,
    contentCrc = 0,
  ): number {
    const store = this.#store;
    const { bytes, length } = this.#path.set(path);
    const node = store.find(bytes, 0, length);
    if (node === NO_NODE) return ErrorCode.NONODE;

    const growth = (data === null ? 0 : data.length) - Math.max(0, store.word(node, DATA_LENGTH));
    store.setData(node, data, contentCrc);
    store.setLong(node, MZXID, zxid);
    store.setLong(node, MTIME, time);
    store.setWord(node, VERSION, version);

    this.updateDigest(node);
    if (growth !== 0) this.#quotas.addUsage(bytes, length, growth, 0);

    this.node = node;
    return ErrorCode.OK;
  }

  /** Replaces a node's ACL, and returns an ErrorCode. `aversion` is the value after the change. */
  setAcl(path: string, acl: readonly Acl[], aversion: number): number {
    const { bytes, length } = this.#path.set(path);
    const node = this.#store.find(bytes, 0, length);
    if (node === NO_NODE) return ErrorCode.NONODE;

    this.#replaceAcl(node, acl);
    this.#store.setWord(node, AVERSION, aversion);
    this.updateDigest(node);
    this.node = node;
    return ErrorCode.OK;
  }

  /** Updates the digest after the node's stat or data changed. */
  updateDigest(node: Znode): void {
    if (this.#digest === null || this.#store.isSystem(node)) return;

    const oldCrc = this.#store.word(node, DIGEST);
    const newCrc = this.#store.digestOf(node);
    this.#store.setWord(node, DIGEST, newCrc);
    this.#digest.subtract(oldCrc);
    this.#digest.add(newCrc);
  }

  /** The parent of the path whose last slash is at `slash`; NO_NODE if there is none. */
  #parent(bytes: Buffer, slash: number): Znode {
    return slash < 0 ? NO_NODE : this.#store.find(bytes, 0, slash);
  }

  /**
   * Raises the parent's pzxid. A replayed delete must not lower a newer value from the snapshot.
   */
  #updateParentOnDelete(parent: Znode, zxid: number): void {
    if (zxid <= this.#store.long(parent, PZXID)) return;

    this.#store.setLong(parent, PZXID, zxid);
    this.updateDigest(parent);
  }

  /**
   * Raises the parent's cversion, and sets its pzxid. A replayed create must not undo the effect of
   * a later create that the snapshot already contains.
   */
  #updateParentOnCreate(parent: Znode, cversion: number, zxid: number): void {
    if (cversion <= this.#store.word(parent, CVERSION)) return;

    this.#store.setWord(parent, CVERSION, cversion);
    this.#store.setLong(parent, PZXID, zxid);
    this.updateDigest(parent);
  }

  #replaceAcl(node: Znode, acl: readonly Acl[]): void {
    const oldKey = this.#store.word(node, ACL);
    const newKey = this.#acls.use(acl);

    // A running snapshot has already written its table of ACLs, which may lack the new key.
    if (newKey !== oldKey) {
      for (const cursor of this.#store.cursors) cursor.replacingAcl(node, oldKey);
      this.#store.setWord(node, ACL, newKey);
    }

    this.#acls.release(oldKey);
  }

  /**
   * Deletes a node whose parent has been updated. Its path, `path[0, length)`, selects the quota.
   */
  #delete(node: Znode, path: Uint8Array, length: number): void {
    const store = this.#store;
    this.deletedAcl = this.#acls.list(store.word(node, ACL));

    if (store.firstChild(node) !== NO_NODE) {
      this.#removeSubtree(node);
      return;
    }

    this.#quotas.addUsage(path, length, -Math.max(0, store.word(node, DATA_LENGTH)), -1);
    this.#removeLeaf(node);
  }

  #removeLeaf(node: Znode): void {
    if (this.#owned.hasTtl(node)) this.ttlNodes.deleted++;
    this.#owned.remove(node);
    this.#acls.release(this.#store.word(node, ACL));
    this.#digest?.subtract(this.#store.word(node, DIGEST));
    this.#store.remove(node);
  }

  /**
   * Removes a node with all its descendants. This happens only in replay, when the snapshot
   * contains the children of a later node with the same name. The following txns create that node
   * and its children again.
   */
  #removeSubtree(top: Znode): void {
    const store = this.#store;

    // Descend to a leaf, remove it, and continue at its parent.
    for (let node = top; ;) {
      const child = store.firstChild(node);
      if (child !== NO_NODE) {
        node = child;
        continue;
      }

      const parent = store.parent(node);
      this.#removeLeaf(node);
      if (node === top || parent === ROOT) break;
      node = parent;
    }

    this.#quotas.recountAll();
  }
}

/**
 * The four ways in which a txn changes the tree. Each never throws and is idempotent under replay
 * over a fuzzy snapshot (one whose nodes are of different ages). They keep digest, ACL use counts,
 * owners and quota usage consistent, and return ErrorCodes.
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

export class TreeEdits {
  /** The node that the last successful edit created or changed. */
  node: Znode = NO_NODE;
  /** ACL of the last deleted node; it determines who receives the event. */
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
   * `parentCVersion`: the parent's cversion after this create; -1 = the present one plus 1.
   * `contentCrc`: see Txn.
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
    if (slash === length - 1) return length === 1 ? ErrorCode.NODEEXISTS : ErrorCode.BADARGUMENTS;
    // A replayed create must not undo the effect of a later one, already in the snapshot, on the
    // parent.
    const cversion = store.word(parent, CVERSION);
    const reached = parentCVersion === -1 ? cversion + 1 : parentCVersion;
    const existing = store.findChild(parent, bytes, slash, length);
    if (existing !== NO_NODE) {
      // During replay, the snapshot contains the node, but possibly not the change of its parent
      // nor (from an older server) its ACL.
      this.#raiseParent(parent, reached, zxid);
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
    }
    this.#raiseParent(parent, reached, zxid);
    this.redigest(node);
    if (store.isSystem(node)) this.#quotas.created(node);
    this.#quotas.used(bytes, length, data === null ? 0 : data.length, 1);
    this.node = node;
    return ErrorCode.OK;
  }

  delete(path: string, zxid: number): number {
    const store = this.#store;
    const { bytes, length, slash } = this.#path.set(path);
    const parent = this.#parent(bytes, slash);
    if (parent === NO_NODE) return ErrorCode.NONODE;
    if (slash === length - 1) return ErrorCode.BADARGUMENTS;
    // Also if the snapshot no longer contains the node: it may still contain the parent as it was
    // before.
    this.#changeChildren(parent, zxid);
    const node = store.findChild(parent, bytes, slash, length);
    if (node === NO_NODE) return ErrorCode.NONODE;
    this.#delete(node, bytes, length);
    return ErrorCode.OK;
  }

  /** Like `delete`, for a node that is in the tree, without looking it up. */
  deleteNode(node: Znode, zxid: number): void {
    const store = this.#store;
    this.#changeChildren(store.parent(node), zxid);
    if (!this.#quotas.exist) return this.#delete(node, NO_BYTES, 0);
    const length = store.pathBytes(node);
    const path = Buffer.allocUnsafe(length);
    store.writePathBefore(node, path, length);
    this.#delete(node, path, length);
  }

  /** `version`: the version after the change. */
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
    this.redigest(node);
    if (growth !== 0) this.#quotas.used(bytes, length, growth, 0);
    this.node = node;
    return ErrorCode.OK;
  }

  /** `aversion`: the version after the change. */
  setAcl(path: string, acl: readonly Acl[], aversion: number): number {
    const { bytes, length } = this.#path.set(path);
    const node = this.#store.find(bytes, 0, length);
    if (node === NO_NODE) return ErrorCode.NONODE;
    this.#replaceAcl(node, acl);
    this.#store.setWord(node, AVERSION, aversion);
    this.redigest(node);
    this.node = node;
    return ErrorCode.OK;
  }

  /** Updates the digest after the node's stat or data changed. */
  redigest(node: Znode): void {
    if (this.#digest === null || this.#store.isSystem(node)) return;
    const before = this.#store.word(node, DIGEST);
    const now = this.#store.digestOf(node);
    this.#store.setWord(node, DIGEST, now);
    this.#digest.subtract(before);
    this.#digest.add(now);
  }

  #parent(bytes: Buffer, slash: number): Znode {
    return slash < 0 ? NO_NODE : this.#store.find(bytes, 0, slash);
  }

  /** Updates the parent of a node that this txn deletes. */
  #changeChildren(parent: Znode, zxid: number): void {
    if (zxid <= this.#store.long(parent, PZXID)) return;
    this.#store.setLong(parent, PZXID, zxid);
    this.redigest(parent);
  }

  #raiseParent(parent: Znode, cversion: number, zxid: number): void {
    if (cversion <= this.#store.word(parent, CVERSION)) return;
    this.#store.setWord(parent, CVERSION, cversion);
    this.#store.setLong(parent, PZXID, zxid);
    this.redigest(parent);
  }

  #replaceAcl(node: Znode, acl: readonly Acl[]): void {
    const old = this.#store.word(node, ACL);
    const key = this.#acls.use(acl);
    if (key !== old) {
      for (const cursor of this.#store.cursors) cursor.replacingAcl(node, old);
      this.#store.setWord(node, ACL, key);
    }
    this.#acls.release(old);
  }

  /** `path`: the node's path, `length` bytes, for its quota. */
  #delete(node: Znode, path: Uint8Array, length: number): void {
    const store = this.#store;
    this.deletedAcl = this.#acls.list(store.word(node, ACL));
    if (store.firstChild(node) !== NO_NODE) return this.#removeBelow(node);
    this.#quotas.used(path, length, -Math.max(0, store.word(node, DATA_LENGTH)), -1);
    this.#remove(node);
  }

  #remove(node: Znode): void {
    this.#owned.remove(node);
    this.#acls.release(this.#store.word(node, ACL));
    this.#digest?.subtract(this.#store.word(node, DIGEST));
    this.#store.remove(node);
  }

  /**
   * Needed only in replay: the snapshot contains children of a later node with the same name. The
   * following txns create that node and its children again.
   */
  #removeBelow(top: Znode): void {
    const store = this.#store;
    for (let node = top; ; ) {
      const child = store.firstChild(node);
      if (child !== NO_NODE) {
        node = child;
        continue;
      }
      const parent = store.parent(node);
      this.#remove(node);
      if (node === top || parent === ROOT) break;
      node = parent;
    }
    this.#quotas.recountAll();
  }
}

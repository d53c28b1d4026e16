/**
 * The znode tree as a sequential reference model: the results that clients see if their requests
 * are executed one after the other (ZooKeeper programmer's guide, PrepRequestProcessor, DataTree).
 * It uses simple Maps and strings and is not optimized. The server's own tree is tested against it,
 * and histories of real ensembles are replayed through it.
 *
 * Where several errors apply to a write, the order of the checks decides which one the client gets.
 *
 * Only quotas as zkCli sets them are modelled: no quota lies below another, and only the server
 * writes their usage.
 */
import type { Acl, SessionId } from "../vocabulary.ts";
import { type Caller, may, type Permission, storedAcl } from "./permissions.ts";

/** The errors that a write can have, by the names of ZooKeeper's error codes. */
export const ZNODE_ERRORS = [
  "BADARGUMENTS",
  "BADVERSION",
  "NOCHILDRENFOREPHEMERALS",
  "INVALIDACL",
  "NOAUTH",
  "QUOTAEXCEEDED",
  "NODEEXISTS",
  "NONODE",
  "NOTEMPTY",

  // In a failed multi: the op was not executed, because an earlier one failed.
  "RUNTIMEINCONSISTENCY",
] as const;
export type ZnodeError = (typeof ZNODE_ERRORS)[number];

/** The kind of node to create. The object stands for a node with a TTL. */
export type CreateMode =
  | "persistent"
  | "persistentSequential"
  | "ephemeral"
  | "ephemeralSequential"
  | "container"
  | { readonly ttlMs: number; readonly isSequential?: boolean };

/** An operation that can be part of a multi. `version` is the expected one; -1 matches any. */
export type SubWrite =
  | {
      readonly op: "create";
      readonly path: string;
      readonly data: string | null;
      readonly acl: readonly Acl[];
      readonly mode: CreateMode;
    }
  | { readonly op: "delete"; readonly path: string; readonly version: number }
  | {
      readonly op: "setData";
      readonly path: string;
      readonly data: string | null;
      readonly version: number;
    }
  | { readonly op: "check"; readonly path: string; readonly version: number };

/** A request that becomes a txn. */
export type Write =
  | SubWrite
  | {
      readonly op: "setACL";
      readonly path: string;
      readonly acl: readonly Acl[];
      readonly version: number;
    }
  | { readonly op: "multi"; readonly ops: readonly SubWrite[] }
  | { readonly op: "createSession"; readonly timeoutMs: number }
  | { readonly op: "closeSession" };

/** The session of a write, and the values assigned by the leader. `time`: ms since 1970. */
export interface Stamp {
  readonly session: SessionId;
  readonly zxid: number;
  readonly time: number;
  /**
   * The sender. Without it, neither permissions nor quotas are checked, as for a txn from a log.
   */
  readonly caller?: Caller | undefined;
}

/** A node's stat as clients see it. */
export interface ClientStat {
  readonly czxid: number;
  readonly mzxid: number;
  readonly pzxid: number;
  readonly ctime: number;
  readonly mtime: number;
  readonly version: number;
  readonly cversion: number;
  readonly aversion: number;
  readonly ephemeralOwner: bigint;
  readonly dataLength: number;
  readonly numChildren: number;
}

/** The result of a write, as its reply shows it. */
export interface Outcome {
  /** null for success; always null for a multi, whose results have their own errors. */
  readonly err: ZnodeError | null;
  /** For a create: the path including the sequence number. */
  readonly path?: string;
  /** For a create, setData or setACL: the stat right after it. */
  readonly stat?: ClientStat;
  /** For a multi. */
  readonly results?: readonly Outcome[];
}

/** A change that a watch can report. */
export interface Change {
  readonly kind: "created" | "deleted" | "dataChanged" | "childrenChanged";
  readonly path: string;
  /** The node's ACL at that moment, if known. Only clients that may read the node get the event. */
  readonly acl?: readonly Acl[];
}

/** A znode. A write replaces the object; only the set of children is changed in place. */
export interface ModelNode {
  readonly data: string | null;
  readonly acl: readonly Acl[];
  readonly czxid: number;
  readonly mzxid: number;
  readonly pzxid: number;
  readonly ctime: number;
  readonly mtime: number;
  readonly version: number;
  /** Number of creates of children; the value that clients see counts deletes too. */
  readonly cversion: number;
  readonly aversion: number;
  /** "container", a TTL, the session of an ephemeral node, or null. */
  readonly owner: SessionId | "container" | { readonly ttlMs: number } | null;
  /** The names of the children. */
  readonly children: Set<string>;
}

const OPEN: readonly Acl[] = [{ perms: 31, scheme: "world", id: "anyone" }];
const READ_ONLY: readonly Acl[] = [{ perms: 1, scheme: "world", id: "anyone" }];

/** The limits and the usage of a quota on /a are children of `${QUOTAS}/a`. */
export const QUOTAS = "/zookeeper/quota";

/** The nodes that every tree has, and that cannot be deleted. */
export const PROTECTED = new Set(["/", "/zookeeper", "/zookeeper/config", "/zookeeper/quota"]);

/** A sequential node's name ends with a number of this many digits. */
const SEQUENCE_DIGITS = 10;

/** A quota, and how much of it is used. */
interface Quota {
  /** The text of its node zookeeper_limits. */
  readonly limits: string;
  /** The path of its node zookeeper_stats. */
  readonly statsPath: string;
  readonly count: number;
  readonly bytes: number;
}

/** The znodes and sessions of an ensemble. `write` changes them. */
export class ZnodeTree {
  /** The nodes by path. */
  readonly nodes: Map<string, ModelNode>;

  /** The open sessions, with their timeouts in ms. */
  readonly sessions: Map<SessionId, number>;

  /** The size of a node's data in bytes. A caller that has only hashes of the data replaces it. */
  sizeOf: (data: string) => number;

  /** The changes that the last write has made, in order. */
  changes: Change[] = [];

  /**
   * The previous states of the nodes that the last write has changed, newest last. It reverts a
   * failed multi.
   */
  #undoLog: [path: string, node: ModelNode | null][] = [];

  /**
   * A clone shares the sets of children with its original, and each copies a set before changing
   * it. These are the sets that this tree has already copied; null if it was never cloned.
   */
  #unshared: Set<Set<string>> | null = null;

  /** Creates the tree of a new ensemble. `original` is for `clone`. */
  constructor(original?: ZnodeTree) {
    this.nodes = new Map(original?.nodes);
    this.sessions = new Map(original?.sessions);
    this.sizeOf = original?.sizeOf ?? utf8Length;
    if (original !== undefined) return;

    for (const path of PROTECTED) this.#put(path, makeNode("", OPEN, null, 0, 0));
    this.#put("/zookeeper/config", { ...makeNode("", READ_ONLY, null, 0, 0), aversion: -1 });
  }

  /** A copy. Later writes to either tree do not affect the other. */
  clone(): ZnodeTree {
    const copy = new ZnodeTree(this);
    this.#unshared = new Set();
    copy.#unshared = new Set();
    return copy;
  }

  /** The path and all paths below it; none if there is no such node. */
  subtree(path: string): string[] {
    if (!this.nodes.has(path)) return [];

    const prefix = path === "/" ? "/" : `${path}/`;
    return [path, ...this.children(path).flatMap((name) => this.subtree(prefix + name))];
  }

  /**
   * Whether a leader may delete the node by itself at this time, because it is an empty container
   * or its TTL has passed.
   *
   * @param unusedMs the setting znode.container.maxNeverUsedIntervalMs: the age at which a
   * container that never had a child is deleted too; 0 for never
   */
  isRemovable(path: string, time: number, unusedMs = 0): boolean {
    const node = this.nodes.get(path);
    if (node === undefined || node.owner === null || node.children.size > 0) return false;

    if (node.owner === "container") {
      return node.cversion > 0 || (unusedMs > 0 && time - node.mtime > unusedMs);
    }

    return typeof node.owner === "object" && time - node.mtime > node.owner.ttlMs;
  }

  /** The names of the node's children; none if there is no such node. */
  children(path: string): string[] {
    return [...(this.nodes.get(path)?.children ?? [])];
  }

  /** The paths of the session's ephemeral nodes. */
  ephemeralsOf(session: SessionId): string[] {
    return [...this.nodes].filter(([, node]) => node.owner === session).map(([path]) => path);
  }

  /** The stat that clients see; null if there is no such node. */
  stat(path: string): ClientStat | null {
    const node = this.nodes.get(path);
    if (node === undefined) return null;

    const numChildren = node.children.size;
    return {
      czxid: node.czxid,
      mzxid: node.mzxid,
      pzxid: node.pzxid,
      ctime: node.ctime,
      mtime: node.mtime,
      version: node.version,
      cversion: node.cversion * 2 - numChildren,
      aversion: node.aversion,
      ephemeralOwner: typeof node.owner === "bigint" ? node.owner : 0n,
      dataLength: this.sizeOf(node.data ?? ""),
      numChildren,
    };
  }

  /** Executes a write, and sets `changes`. A write that fails changes nothing. */
  write(write: Write, stamp: Stamp): Outcome {
    this.changes = [];
    this.#undoLog = [];

    switch (write.op) {
      case "multi":
        return this.#multi(write.ops, stamp);

      case "setACL":
        return this.#setAcl(write.path, write.acl, write.version, stamp);

      case "createSession":
        this.sessions.set(stamp.session, write.timeoutMs);
        return { err: null };

      case "closeSession":
        for (const path of this.ephemeralsOf(stamp.session)) this.#remove(path, stamp.zxid);
        this.sessions.delete(stamp.session);
        return { err: null };

      default:
        return this.#subWrite(write, stamp);
    }
  }

  #subWrite(write: SubWrite, stamp: Stamp): Outcome {
    switch (write.op) {
      case "create":
        return this.#create(write, stamp);
      case "delete":
        return this.#delete(write.path, write.version, stamp);
      case "setData":
        return this.#setData(write.path, write.data, write.version, stamp);
      case "check":
        return {
          err:
            this.#accessError(write.path, "read", stamp) ??
            this.#versionError(write.path, write.version),
        };
    }
  }

  #create(write: SubWrite & { op: "create" }, stamp: Stamp): Outcome {
    if (!hasParent(write.path)) return { err: "BADARGUMENTS" };
    const acl = stamp.caller ? storedAcl(stamp.caller, write.acl) : write.acl;
    if (acl === null) return { err: "INVALIDACL" };

    const parentPath = parentOf(write.path);
    const parent = this.nodes.get(parentPath);
    if (parent === undefined) return { err: "NONODE" };
    if (this.#accessError(parentPath, "create", stamp) !== null) return { err: "NOAUTH" };

    // The number of a sequential node is the number of children that its parent ever had.
    const suffix = isSequential(write.mode)
      ? String(parent.cversion).padStart(SEQUENCE_DIGITS, "0")
      : "";
    const path = write.path + suffix;
    if (!isPath(path)) return { err: "BADARGUMENTS" };
    if (this.nodes.has(path)) return { err: "NODEEXISTS" };

    if (typeof parent.owner === "bigint") return { err: "NOCHILDRENFOREPHEMERALS" };
    if (this.#exceedsQuota(path, 1, this.sizeOf(write.data ?? ""), stamp)) {
      return { err: "QUOTAEXCEEDED" };
    }

    this.#put(parentPath, { ...parent, cversion: parent.cversion + 1, pzxid: stamp.zxid });
    const owner = ownerOf(write.mode, stamp.session);
    this.#put(path, makeNode(write.data, acl, owner, stamp.zxid, stamp.time));

    // A new node below QUOTAS may complete a quota, whose usage is then counted for the first time.
    this.#updateUsage(path.startsWith(`${QUOTAS}/`) ? path.slice(QUOTAS.length) : path);

    this.changes.push(
      { kind: "created", path, acl },
      { kind: "childrenChanged", path: parentPath, acl: parent.acl },
    );
    return { err: null, path, stat: this.stat(path)! };
  }

  #delete(path: string, version: number, stamp: Stamp): Outcome {
    if (!hasParent(path) || PROTECTED.has(path)) return { err: "BADARGUMENTS" };
    if (this.#accessError(parentOf(path), "delete", stamp) === "NOAUTH") return { err: "NOAUTH" };

    if (!this.nodes.has(path)) return { err: "NONODE" };
    const versionError = this.#versionError(path, version);
    if (versionError !== null) return { err: versionError };
    if (this.nodes.get(path)!.children.size > 0) return { err: "NOTEMPTY" };

    this.#remove(path, stamp.zxid);
    return { err: null };
  }

  #setData(path: string, data: string | null, version: number, stamp: Stamp): Outcome {
    const accessError = this.#accessError(path, "write", stamp);
    if (accessError !== null) return { err: accessError };

    const node = this.nodes.get(path)!;
    const growth = this.sizeOf(data ?? "") - this.sizeOf(node.data ?? "");
    if (this.#exceedsQuota(path, 0, growth, stamp)) return { err: "QUOTAEXCEEDED" };

    const versionError = this.#versionError(path, version);
    if (versionError !== null) return { err: versionError };

    this.#put(path, {
      ...node,
      data,
      version: node.version + 1,
      mzxid: stamp.zxid,
      mtime: stamp.time,
    });
    this.#updateUsage(path);

    this.changes.push({ kind: "dataChanged", path, acl: node.acl });
    return { err: null, stat: this.stat(path)! };
  }

  #setAcl(path: string, requested: readonly Acl[], version: number, stamp: Stamp): Outcome {
    const acl = stamp.caller ? storedAcl(stamp.caller, requested) : requested;
    if (acl === null) return { err: isPath(path) ? "INVALIDACL" : "BADARGUMENTS" };

    const err =
      this.#accessError(path, "admin", stamp) ?? this.#versionError(path, version, "aversion");
    if (err !== null) return { err };

    const node = this.nodes.get(path)!;
    this.#put(path, { ...node, acl, aversion: node.aversion + 1 });
    return { err: null, stat: this.stat(path)! };
  }

  /** Executes all ops or none. Later ops see the changes of earlier ones. */
  #multi(ops: readonly SubWrite[], stamp: Stamp): Outcome {
    const results: Outcome[] = [];

    for (const op of ops) {
      const outcome = this.#subWrite(op, stamp);
      results.push(outcome);
      if (outcome.err === null) continue;

      // This op has failed: undo the earlier ones, and do not execute the later ones.
      for (const [path, node] of this.#undoLog.toReversed()) this.#put(path, node);
      this.changes = [];

      const before = results.slice(0, -1).map((): Outcome => ({ err: null }));
      const after = ops.slice(results.length).map((): Outcome => ({ err: "RUNTIMEINCONSISTENCY" }));
      return { err: null, results: [...before, outcome, ...after] };
    }

    return { err: null, results };
  }

  /** Why the caller cannot use this node with this permission; null if it can. */
  #accessError(path: string, permission: Permission, { caller }: Stamp): ZnodeError | null {
    const node = this.nodes.get(path);
    if (node === undefined) return isPath(path) ? "NONODE" : "BADARGUMENTS";
    return caller === undefined || may(caller, permission, node.acl) ? null : "NOAUTH";
  }

  #versionError(
    path: string,
    expected: number,
    field: "version" | "aversion" = "version",
  ): ZnodeError | null {
    return expected === -1 || expected === this.nodes.get(path)![field] ? null : "BADVERSION";
  }

  /** The quota of this path or of its nearest ancestor that has one. The usage is counted anew. */
  #quotaOf(path: string): Quota | null {
    if (path === "/" || this.nodes.get(QUOTAS)!.children.size === 0) return null;

    const limits = this.nodes.get(`${QUOTAS}${path}/zookeeper_limits`);
    const statsPath = `${QUOTAS}${path}/zookeeper_stats`;
    if (limits === undefined || !this.nodes.has(statsPath)) return this.#quotaOf(parentOf(path));

    const sizes = this.subtree(path).map((below) => this.sizeOf(this.nodes.get(below)!.data ?? ""));
    return {
      limits: limits.data ?? "",
      statsPath,
      count: sizes.length,
      bytes: sizes.reduce((a, b) => a + b, 0),
    };
  }

  /**
   * Whether a write that adds `count` nodes and `bytes` bytes at this path exceeds a hard limit.
   */
  #exceedsQuota(path: string, count: number, bytes: number, { caller }: Stamp): boolean {
    const quota = caller?.enforceQuota ? this.#quotaOf(path) : null;
    if (quota === null) return false;

    const exceeds = (limitPattern: RegExp, used: number, added: number): boolean => {
      const limit = Number(limitPattern.exec(quota.limits)?.[1] ?? Number.POSITIVE_INFINITY);
      return added !== 0 && used + added > limit;
    };
    return (
      exceeds(/countHardLimit=(\d+)/, quota.count, count) ||
      exceeds(/byteHardLimit=(\d+)/, quota.bytes, bytes)
    );
  }

  /** Rewrites the usage of the path's quota. That makes no new version, and fires no watch. */
  #updateUsage(path: string): void {
    const quota = this.#quotaOf(path);
    if (quota === null) return;

    this.#put(quota.statsPath, {
      ...this.nodes.get(quota.statsPath)!,
      data: `count=${quota.count},bytes=${quota.bytes}`,
    });
  }

  #remove(path: string, zxid: number): void {
    const { acl } = this.nodes.get(path)!;
    const parent = this.nodes.get(parentOf(path))!;

    this.#put(parentOf(path), { ...parent, pzxid: zxid });
    this.#put(path, null);
    this.#updateUsage(path);

    this.changes.push(
      { kind: "deleted", path, acl },
      { kind: "childrenChanged", path: parentOf(path), acl: parent.acl },
    );
  }

  /** The set of a node's children, ready to be changed: it is copied first if a clone shares it. */
  #writableChildren(path: string): Set<string> {
    const node = this.nodes.get(path)!;
    if (this.#unshared === null || this.#unshared.has(node.children)) return node.children;

    const children = new Set(node.children);
    this.#unshared.add(children);
    this.nodes.set(path, { ...node, children });
    return children;
  }

  /** Stores a node, or removes it if `node` is null, and updates its parent's set of children. */
  #put(path: string, node: ModelNode | null): void {
    this.#undoLog.push([path, this.nodes.get(path) ?? null]);
    const isRoot = path === "/";

    if (node === null) {
      if (!isRoot) this.#writableChildren(parentOf(path)).delete(nameOf(path));
      this.nodes.delete(path);
    } else {
      const isNew = !this.nodes.has(path);
      if (isNew && !isRoot) this.#writableChildren(parentOf(path)).add(nameOf(path));
      this.nodes.set(path, node);
    }
  }
}

/** `/a/b` → `/a`, `/a` → `/`. */
export function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf("/")) || "/";
}

/** `/a/b` → `b`. */
function nameOf(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}

function makeNode(
  data: string | null,
  acl: readonly Acl[],
  owner: ModelNode["owner"],
  zxid: number,
  time: number,
): ModelNode {
  return {
    data,
    acl,
    owner,
    czxid: zxid,
    mzxid: zxid,
    pzxid: zxid,
    ctime: time,
    mtime: time,
    version: 0,
    cversion: 0,
    aversion: 0,
    children: new Set<string>(),
  };
}

function ownerOf(mode: CreateMode, session: SessionId): ModelNode["owner"] {
  if (typeof mode === "object" || mode === "container") return mode;
  return mode === "ephemeral" || mode === "ephemeralSequential" ? session : null;
}

function isSequential(mode: CreateMode): boolean {
  return typeof mode === "object" ? mode.isSequential === true : mode.endsWith("Sequential");
}

/** The size of a text in bytes. Only a text that is not ASCII needs to be encoded for that. */
function utf8Length(text: string): number {
  for (let at = 0; at < text.length; at++) {
    if (text.charCodeAt(at) > 0x7f) return new TextEncoder().encode(text).length;
  }
  return text.length;
}

/** Whether a parent can be looked up for this path. The whole path is validated only after that. */
function hasParent(path: string): boolean {
  return path.includes("/") && !path.includes("\0");
}

/** Whether the path is valid (PathUtils.validatePath). */
export function isPath(path: string): boolean {
  if (path === "/") return true;

  const [first, ...names] = path.split("/");
  // biome-ignore lint/suspicious/noControlCharactersInRegex: control characters must be refused
  const forbidden = /[\u0000-\u001f\u007f-\u009f\ud800-\uf8ff\ufff0-\uffff]/;
  return (
    first === "" &&
    names.every((name) => name !== "" && name !== "." && name !== "..") &&
    !forbidden.test(path)
  );
}

/**
 * The client that applications use, with all operations on nodes. Every operation returns a
 * promise. Operations are sent, executed and answered in the order of the calls, so there is no
 * need to await one before calling the next.
 *
 * A method checks its arguments, puts the chroot before its path, and encodes a request into the
 * buffer of the connection (`this.core`), which does the rest. The state of the session is in the
 * base class (session.ts).
 */
import type { Acl } from "../../spec/vocabulary.ts";
import { ErrorCode } from "../common/protocol/error-codes.ts";
import type { JuteWriter } from "../common/protocol/jute/jute-writer.ts";
import { type MultiOp, writeMultiRequest } from "../common/protocol/multi.ts";
import { AddWatchMode, type CreateFlags, OpCode, WatcherType } from "../common/protocol/opcodes.ts";
import {
  CreateRequest,
  CreateTTLRequest,
  ReconfigRequest,
  SetACLRequest,
} from "../common/protocol/records.ts";
import {
  ACL,
  FLAG,
  FUNCTION,
  INTEGER,
  LIMITS,
  OBJECTS,
  oneOf,
  requireOptions,
  requireType,
  SIGNAL,
  TEXT,
  TEXTS,
  VERSION,
} from "./arguments.ts";
import type { Loop } from "./async-queue.ts";
import { Request } from "./connection/request.ts";
import { BadArguments, ConnectionLoss, errorFor, NoWatcher } from "./errors.ts";
import { type WatchOptions, watchEvents } from "./events.ts";
import { Limit, type Limits } from "./limit.ts";
import { limitedOperations, underLimit } from "./limited-operations.ts";
import {
  ANY_VERSION,
  CREATE_OPTIONS,
  type CreateOptions,
  type CreateWithParents,
  createFlags,
  createOpCode,
  type Data,
  isSequential,
  isTtl,
  OPEN_ACL,
  pathProblem,
  type ReadOp,
  type ReconfigOptions,
  type TransactionOp,
  toBytes,
  toMultiOp,
} from "./operations.ts";
import type {
  AclResult,
  ChildrenResult,
  CreateResult,
  DataResult,
  MultiResult,
  ReadResult,
  Stat,
} from "./replies.ts";
import { createdWithChroot, withChroot } from "./replies.ts";
import { ClientSession } from "./session.ts";
import { Transaction } from "./transaction.ts";
import { createWithParents, deleteAll } from "./trees.ts";
import {
  FORMAT,
  type Format,
  type FormatOption,
  getValue,
  type InputOf,
  type NodeValue,
  setValue,
  type Update,
  updateValue,
  type ValueOf,
  type WriteOptions,
} from "./values.ts";
import {
  WATCH_KINDS,
  type WatchedEvent,
  type WatchedEventType,
  type Watcher,
  type WatchKind,
} from "./watches.ts";

/** An authenticated identity of this connection, as returned by the server. */
export interface ClientInfo {
  /** The scheme that has authenticated it, such as "digest" or "ip". */
  readonly authScheme: string;
  /** The name of the user, or the address. */
  readonly user: string;
}

/**
 * Which watches `removeWatches` removes: those of `getChildren`, those of `getData` and `exists`,
 * one of the two kinds of `addWatch` (servers from 3.9 on), or all of these.
 */
export type WatchType = "children" | "data" | "persistent" | "persistentRecursive" | "any";

/** For each type: its number in the protocol, and the client's own tables that it covers. */
const WATCHES_OF_TYPE = {
  children: { code: WatcherType.children, kinds: ["child"] },
  data: { code: WatcherType.data, kinds: ["data", "exist"] },
  persistent: { code: WatcherType.persistent, kinds: ["persistent"] },
  persistentRecursive: { code: WatcherType.persistentRecursive, kinds: ["recursive"] },
  any: { code: WatcherType.any, kinds: WATCH_KINDS },
} as const satisfies Record<WatchType, { code: number; kinds: readonly WatchKind[] }>;

const WATCH_TYPE = oneOf(...Object.keys(WATCHES_OF_TYPE));
const WITH_PARENTS = { ...CREATE_OPTIONS, parents: FLAG };

/** The node with the ensemble's configuration. `getConfig` reads it whatever the chroot is. */
const CONFIG_PATH = "/zookeeper/config";

/** The type of the last event that a watcher gets when its watch is removed. */
const REMOVAL_EVENTS: Readonly<Record<WatchKind, WatchedEventType>> = {
  data: "DataWatchRemoved",
  exist: "DataWatchRemoved",
  child: "ChildWatchRemoved",
  persistent: "PersistentWatchRemoved",
  recursive: "PersistentWatchRemoved",
};

/**
 * A client of a ZooKeeper ensemble, as `connect` returns it. It reconnects by itself and keeps its
 * session and watches. If the session has expired, it begins a new one. AuthFailed and ClientClosed
 * are final. Operations reject with a `ZooKeeperError`.
 *
 * Beside the errors that it names, every operation can reject with ConnectionLoss, SessionExpired,
 * ClientClosed, or BadArguments for an invalid path. An argument of another type or an unknown
 * option throws a TypeError at the call.
 */
export class ZooKeeper extends ClientSession {
  /** By path: the end of the line of `update` calls that have met a conflict and try again. */
  readonly #updates = new Map<string, Promise<unknown>>();

  /**
   * The same operations with an abort signal, a time limit for each call, retries, or linearizable
   * reads.
   *
   * ```ts
   * await zk.with({ timeoutMs: 2000, retry: true }).getData("/config");
   * ```
   */
  with(limits: Limits): Operations {
    requireOptions(limits, LIMITS);
    return limitedOperations(this, () => new Limit(this, limits));
  }

  /**
   * Adds an identity to this and every later connection, for example `("digest", "user:password")`.
   * If the server refuses it, the session ends with AuthFailed.
   */
  addAuth(scheme: string, auth: Data): Promise<void> {
    requireType("scheme", scheme, TEXT);
    const request = new Request(OpCode.auth, null);
    const promise = request.promise<void>();
    this.core.addAuth(scheme, toBytes(auth), request);
    return promise;
  }

  // ---- values

  /**
   * A node's data as text, as JSON, or as JSON that fits a schema.
   *
   * ```ts
   * const { value } = await zk.get("/config", { as: z.object({ port: z.number() }) });
   * ```
   * @throws NoNode, InvalidValue
   */
  get<const F extends Format = "text">(
    path: string,
    options: FormatOption<F> = {},
  ): Promise<NodeValue<ValueOf<F>>> {
    requireType("path", path, TEXT);
    requireOptions(options, { as: FORMAT });

    const { operations, limit } = this.#currentCall();
    return getValue(operations, limit, path, options);
  }

  /**
   * Writes a value. Without `version`, a missing node is created with its ancestors.
   * @throws InvalidValue if `get` would refuse it
   */
  set<const F extends Format = "text">(
    path: string,
    value: InputOf<F>,
    options: WriteOptions<F> & { readonly version?: number } = {},
  ): Promise<void> {
    requireType("path", path, TEXT);
    requireOptions(options, { as: FORMAT, acl: ACL, version: VERSION });

    const { operations, limit } = this.#currentCall();
    return setValue(operations, limit, path, value, options);
  }

  /**
   * Compare-and-set: reads the value (undefined if the node is missing), and writes what `change`
   * returns unless somebody has written in between. Then it begins again, so `change` may be called
   * several times.
   * @returns the new value
   * @throws InvalidValue, NoAuth, and what `change` throws
   */
  update<const F extends Format = "text">(
    path: string,
    change: Update<F>,
    options: WriteOptions<F> = {},
  ): Promise<ValueOf<F>> {
    requireType("path", path, TEXT);
    requireType("change", change, FUNCTION);
    requireOptions(options, { as: FORMAT, acl: ACL });

    const { operations, limit } = this.#currentCall();
    return updateValue(operations, limit, path, change, options, this.#updates);
  }

  // ---- reads

  /**
   * A node's metadata; null if there is no such node.
   * @param watcher receives one event: the node was created or deleted, or its data changed
   * @throws NoAuth
   */
  exists(path: string, watcher?: Watcher): Promise<Stat | null> {
    return this.#read(OpCode.exists, path, watcher, "data");
  }

  /**
   * A node's bytes and metadata.
   * @param watcher receives one event: the node was deleted, or its data changed
   * @throws NoNode, NoAuth; the watcher is then not set
   */
  getData(path: string, watcher?: Watcher): Promise<DataResult> {
    return this.#read(OpCode.getData, path, watcher, "data");
  }

  /**
   * The names of a node's children, not their paths, in no particular order.
   * @param watcher receives one event: the node was deleted, or its list of children changed
   * @throws NoNode, NoAuth; the watcher is then not set
   */
  getChildren(path: string, watcher?: Watcher): Promise<readonly string[]> {
    return this.#read(OpCode.getChildren, path, watcher, "child");
  }

  /**
   * As `getChildren`, with the node's metadata.
   * @param watcher receives one event: the node was deleted, or its list of children changed
   * @throws NoNode, NoAuth; the watcher is then not set
   */
  getChildren2(path: string, watcher?: Watcher): Promise<ChildrenResult> {
    return this.#read(OpCode.getChildren2, path, watcher, "child");
  }

  /**
   * A node's access control list and metadata. Without the permission ADMIN, the hashes of
   * passwords are hidden.
   * @throws NoNode, NoAuth
   */
  getAcl(path: string): Promise<AclResult> {
    return this.#sendPath(new Request(OpCode.getACL, path), path);
  }

  /**
   * Number of all nodes below the path.
   * @throws NoNode, NoAuth
   */
  getAllChildrenNumber(path: string): Promise<number> {
    return this.#sendPath(new Request(OpCode.getAllChildrenNumber, path), path);
  }

  /** This session's ephemeral nodes whose path starts with the prefix. */
  getEphemerals(prefix = "/"): Promise<readonly string[]> {
    return this.#sendPath(new Request(OpCode.getEphemerals, prefix), prefix);
  }

  /**
   * The identities that the server has authenticated on this connection.
   */
  whoAmI(): Promise<readonly ClientInfo[]> {
    const request = new Request(OpCode.whoAmI, null);
    return this.#send<readonly ClientInfo[]>(request, () => {});
  }

  /**
   * The ensemble's current configuration, independent of the chroot. Its `data` contains the
   * `server.N` lines as in `zoo.cfg`, and `version=`.
   */
  getConfig(watcher?: Watcher): Promise<DataResult> {
    return this.#read(OpCode.getData, CONFIG_PATH, watcher, "data", CONFIG_PATH);
  }

  /**
   * Several reads in one request, executed at the same moment. Each succeeds or fails on its own.
   * @returns for each read its result or its error, in order
   */
  multiRead(ops: readonly ReadOp[]): Promise<readonly ReadResult[]> {
    requireType("ops", ops, OBJECTS);

    const wireOps: MultiOp[] = [];
    for (const { type, path } of ops) {
      requireType("type", type, oneOf("getData", "getChildren"));
      const problem = pathProblem(path);
      if (problem !== null) return Promise.reject(new BadArguments(path, problem));
      wireOps.push({ type: OpCode[type], path: withChroot(path, this.chroot), watch: false });
    }

    return this.#multi(OpCode.multiRead, ops, wireOps);
  }

  /**
   * After this, reads of this session see every write that was acknowledged to any client before
   * the call. Servers of Apache ZooKeeper do not always keep this promise; `with({ linearizable:
   * true })` works with them too.
   */
  sync(path: string): Promise<void> {
    return this.#sendPath(new Request(OpCode.sync, path), path);
  }

  // ---- writes

  /**
   * Creates a node.
   * @returns the path, including the sequence number of a sequential node
   * @throws NodeExists, NoNode if the parent is missing, NoChildrenForEphemerals, NoAuth,
   * InvalidAcl, QuotaExceeded
   */
  create(path: string, data: Data = null, options: CreateWithParents = {}): Promise<string> {
    requireOptions(options, WITH_PARENTS);

    if (options.parents === true) {
      const { parents: _, ...nodeOptions } = options;
      const { operations } = this.#currentCall();
      const node = { path, data, options: nodeOptions };
      const creation = createWithParents(operations, [node], { acl: nodeOptions.acl ?? OPEN_ACL });
      return creation.then(([created]) => created as string);
    }

    // The server always returns a Stat for containers and TTL nodes, so these go through `create2`.
    const flags = createFlags(options);
    if (typeof flags !== "string" && createOpCode(flags, OpCode.create) !== OpCode.create) {
      const { parents: _, ...nodeOptions } = options;
      return this.create2(path, data, nodeOptions).then((created) => created.path);
    }

    return this.#create(path, data, options, flags, OpCode.create);
  }

  /**
   * As `create`. It returns the path and the new node's metadata.
   * @throws NodeExists, NoNode if the parent is missing, NoChildrenForEphemerals, NoAuth,
   * InvalidAcl, QuotaExceeded
   */
  create2(path: string, data: Data = null, options: CreateOptions = {}): Promise<CreateResult> {
    requireOptions(options, CREATE_OPTIONS);
    return this.#create(path, data, options, createFlags(options), OpCode.create2);
  }

  /**
   * Deletes a node if its `Stat.version` is `version`; -1 matches any.
   * @throws NoNode, NotEmpty, BadVersion, NoAuth
   */
  delete(path: string, version = ANY_VERSION): Promise<void> {
    requireType("version", version, VERSION);
    return this.#sendPathAndInt(new Request(OpCode.delete, path), path, version);
  }

  /**
   * Deletes a node and everything below it, leaves first and not atomically. A missing node is not
   * an error.
   * @throws NotEmpty if other clients keep creating nodes there
   */
  deleteAll(path: string): Promise<void> {
    requireType("path", path, TEXT);
    if (path === "/" && this.chroot === "") {
      return Promise.reject(new BadArguments(path, "The root cannot be deleted"));
    }
    return deleteAll(this.#currentCall().operations, path);
  }

  /**
   * Replaces a node's data if its `Stat.version` is `version`; -1 matches any.
   * @returns the new metadata
   * @throws NoNode, BadVersion, NoAuth, QuotaExceeded
   */
  setData(path: string, data: Data, version = ANY_VERSION): Promise<Stat> {
    const problem = pathProblem(path);
    if (problem !== null) return Promise.reject(new BadArguments(path, problem));
    requireType("version", version, VERSION);
    const bytes = toBytes(data);

    // This repeats `#send`, to spare the most frequent write a closure.
    const request = new Request(OpCode.setData, path);
    const promise = request.promise<Stat>();
    const writer = this.core.open(request);
    if (writer !== null) {
      writer.ustring(withChroot(path, this.chroot));
      writer.buffer(bytes);
      writer.int(version);
      this.core.seal(request);
    }
    return promise;
  }

  /**
   * Replaces a node's access control list.
   * @param version compared with `Stat.aversion`
   * @returns the new metadata
   * @throws NoNode, BadVersion, NoAuth, InvalidAcl
   */
  setAcl(path: string, acl: readonly Acl[], version = ANY_VERSION): Promise<Stat> {
    requireType("acl", acl, ACL);
    requireType("version", version, VERSION);
    const problem = pathProblem(path);
    if (problem !== null) return Promise.reject(new BadArguments(path, problem));

    const serverPath = withChroot(path, this.chroot);
    return this.#send<Stat>(new Request(OpCode.setACL, path), (writer) =>
      SetACLRequest.write(writer, { path: serverPath, acl, version }),
    );
  }

  /**
   * Checks that a node exists and has this version. This costs a txn, because the check is ordered
   * among the writes.
   * @throws NoNode, BadVersion
   */
  check(path: string, version: number): Promise<void> {
    requireType("version", version, VERSION);
    return this.multi([{ type: "check", path, version }]).then(() => {});
  }

  /**
   * Executes all ops or none. If one fails, the error has its code, and `results` the code of each
   * op.
   * @returns the result of each op, in order
   */
  multi(ops: readonly TransactionOp[]): Promise<readonly MultiResult[]> {
    requireType("ops", ops, OBJECTS);

    const wireOps: MultiOp[] = [];
    for (const op of ops) {
      const converted = toMultiOp(op, this.chroot);
      if (typeof converted === "string") {
        return Promise.reject(new BadArguments(op.path, converted));
      }
      wireOps.push(converted);
    }

    return this.#multi(OpCode.multi, ops, wireOps);
  }

  /**
   * Changes the members of the ensemble. Requires `reconfigEnabled` on the servers and write
   * permission for /zookeeper/config.
   * @returns the new configuration, as `getConfig` does
   * @throws ReconfigDisabled, ReconfigInProgress, NewConfigNoQuorum, BadVersion, NoAuth
   */
  reconfig(options: ReconfigOptions): Promise<DataResult> {
    requireOptions(options, {
      joining: TEXTS,
      leaving: TEXTS,
      members: TEXTS,
      fromVersion: INTEGER,
    });
    const { joining, leaving, members, fromVersion = -1 } = options;

    const list = (servers: readonly string[] | undefined): string | null =>
      servers?.join(",") ?? null;
    return this.#send(new Request(OpCode.reconfig, null), (writer) =>
      ReconfigRequest.write(writer, {
        joiningServers: list(joining),
        leavingServers: list(leaving),
        newMembers: list(members),
        curConfigId: fromVersion,
      }),
    );
  }

  /** Builds a multi step by step. */
  transaction(): Transaction {
    return new Transaction((ops) => this.multi(ops));
  }

  // ---- watches

  /**
   * Events of a node and its list of children, or (`recursive`) of the node and everything below
   * it, as a loop that ends with the client. An event of type "None" is delivered at the beginning
   * and after each reconnect, also in a new session, when events may have been missed. An
   * application that reads the nodes after each event therefore misses nothing.
   *
   * ```ts
   * for await (const _ of zk.watch("/config")) {
   *   apply(await zk.with({ retry: true }).getData("/config"));
   * }
   * ```
   */
  watch(path: string, options: WatchOptions = {}): Loop<WatchedEvent> {
    requireType("path", path, TEXT);
    requireOptions(options, { recursive: FLAG, signal: SIGNAL });
    return watchEvents(this, path, options);
  }

  /**
   * Sets a persistent watch on a node and its list of children, or (`recursive`) on the node and
   * everything below it.
   */
  addWatch(
    path: string,
    watcher: Watcher,
    options: { readonly recursive?: boolean } = {},
  ): Promise<void> {
    requireType("watcher", watcher, FUNCTION);
    requireOptions(options, { recursive: FLAG });
    const { recursive = false } = options;

    // If loops of `watch` use this path, the server has one shared watch for all watchers of the
    // path. A recursive shared watch must stay recursive, whatever this watcher asks for.
    const shared = this.core.stream.watches.shared.get(withChroot(path, this.chroot));
    if (shared !== undefined) shared.recursive ||= recursive;
    const isRecursiveOnServer = shared?.recursive ?? recursive;
    const mode = isRecursiveOnServer ? AddWatchMode.persistentRecursive : AddWatchMode.persistent;

    const request = new Request(
      OpCode.addWatch,
      path,
      watcher,
      recursive ? "recursive" : "persistent",
    );
    return this.#sendPathAndInt(request, path, mode);
  }

  /**
   * Removes watches on a path: all of this type, or only those of `watcher`. Each watcher gets a
   * last event. Rejects with NoWatcher if there is none. With `local`, the client removes them at
   * once, even without a connection. Loops of `watch` are not affected.
   */
  removeWatches(
    path: string,
    type: WatchType = "any",
    watcher?: Watcher,
    options: { readonly local?: boolean } = {},
  ): Promise<void> {
    requireType("path", path, TEXT);
    requireType("type", type, WATCH_TYPE);
    if (watcher !== undefined) requireType("watcher", watcher, FUNCTION);
    requireOptions(options, { local: FLAG });

    const { local = false } = options;
    const { code, kinds } = WATCHES_OF_TYPE[type];
    const { stream } = this.core;
    const { watches } = stream;
    const serverPath = withChroot(path, this.chroot);

    // Requests that are under way will register their watchers when their replies arrive.
    const pending = stream
      .pendingWatches(path)
      .filter(({ watchKind }) => kinds.some((kind) => kind === watchKind));
    const pendingToRemove = pending.filter(
      (request) => watcher === undefined || request.watcher === watcher,
    );
    if (pendingToRemove.length === 0 && !watches.has(serverPath, kinds, watcher)) {
      return Promise.reject(errorFor(ErrorCode.NOWATCHER, path));
    }

    const removeLocally = (): void => {
      for (const request of pendingToRemove) request.watcher = null;
      for (const [removed, kind] of watches.remove(serverPath, kinds, watcher)) {
        this.completions.call(() =>
          removed({ type: REMOVAL_EVENTS[kind], state: "SyncConnected", path }),
        );
      }
    };

    // The server keeps one watch per path for this client, and another watcher may still need it.
    const isStillNeeded =
      pendingToRemove.length < pending.length ||
      watches.isNeededWithout(serverPath, kinds, watcher);
    if (isStillNeeded) {
      removeLocally();
      return Promise.resolve();
    }

    const request = new Request(OpCode.removeWatches, path);
    if (local) {
      removeLocally();
      // The server's watch has ended with the connection, and the next one will not restore it.
      if (!this.core.isServing) return Promise.resolve();
    } else {
      request.onSuccess = removeLocally;
    }

    return this.#sendPathAndInt<void>(request, path, code).catch((error: unknown) => {
      const isGoneAnyway = error instanceof ConnectionLoss || error instanceof NoWatcher;
      if (!(local && isGoneAnyway)) throw error;
    });
  }

  // ---- encoding of requests

  /**
   * For an operation that takes several requests: the limit of the current call, and the operations
   * that run under it.
   */
  #currentCall(): { operations: Operations; limit: Limit } {
    const limit = this.core.limit ?? new Limit(this, {});
    return { operations: underLimit(this, limit), limit };
  }

  #multi<T>(
    op: number,
    ops: readonly { readonly path: string }[],
    wireOps: readonly MultiOp[],
  ): Promise<T> {
    const request = new Request(op, null);
    request.paths = ops.map(({ path }) => path);
    request.hasOnlyChecks = wireOps.every(({ type }) => type === OpCode.check);
    return this.#send(request, (writer) => writeMultiRequest(writer, wireOps));
  }

  /**
   * Sends a read that can set a watch. It does not use `#send`, to spare reads a closure.
   * @param absolutePath the path for the server, if the chroot does not apply to this read
   */
  #read<T>(
    op: number,
    path: string,
    watcher: Watcher | undefined,
    kind: WatchKind,
    absolutePath: string | null = null,
  ): Promise<T> {
    const problem = pathProblem(path);
    if (problem !== null) return Promise.reject(new BadArguments(path, problem));
    if (watcher !== undefined) requireType("watcher", watcher, FUNCTION);

    const request =
      watcher === undefined ? new Request(op, path) : new Request(op, path, watcher, kind);
    request.absolutePath = absolutePath;

    const promise = request.promise<T>();
    const writer = this.core.open(request);
    if (writer !== null) {
      const serverPath = absolutePath ?? withChroot(path, this.chroot);
      writer.ustring(serverPath);
      // The server is not asked for a watch if the path has a shared one, which it would replace.
      writer.bool(watcher !== undefined && !this.core.stream.watches.shared.has(serverPath));
      this.core.seal(request);
    }
    return promise;
  }

  /** Sends a request whose record is only a path. */
  #sendPath<T>(request: Request, path: string): Promise<T> {
    const problem = pathProblem(path);
    if (problem !== null) return Promise.reject(new BadArguments(path, problem));
    return this.#send(request, (writer) => writer.ustring(withChroot(path, this.chroot)));
  }

  /** Sends a request whose record is a path and an int: a version, or the mode of a watch. */
  #sendPathAndInt<T>(request: Request, path: string, value: number): Promise<T> {
    const problem = pathProblem(path);
    if (problem !== null) return Promise.reject(new BadArguments(path, problem));
    return this.#send(request, (writer) => {
      writer.ustring(withChroot(path, this.chroot));
      writer.int(value);
    });
  }

  /**
   * @param flags the result of `createFlags`: the flags, or why the options are invalid
   * @param plainOp the opcode to use unless the node is a container or has a TTL
   */
  #create<T>(
    path: string,
    data: Data,
    { acl = OPEN_ACL, ttlMs = 0 }: CreateOptions,
    flags: CreateFlags | string,
    plainOp: number,
  ): Promise<T> {
    if (typeof flags === "string") return Promise.reject(new BadArguments(path, flags));
    const sequential = isSequential(flags);
    const problem = pathProblem(path, sequential);
    if (problem !== null) return Promise.reject(new BadArguments(path, problem));

    const serverPath = createdWithChroot(path, this.chroot, { sequential });
    const record = { path: serverPath, data: toBytes(data), acl, flags };
    return this.#send(new Request(createOpCode(flags, plainOp), path), (writer) => {
      if (isTtl(flags)) {
        CreateTTLRequest.write(writer, { ...record, ttl: ttlMs });
      } else {
        CreateRequest.write(writer, record);
      }
    });
  }

  /** Queues a request whose record `write` encodes, and returns the promise of its result. */
  #send<T>(request: Request, write: (writer: JuteWriter) => void): Promise<T> {
    const promise = request.promise<T>();
    const writer = this.core.open(request);
    if (writer !== null) {
      write(writer);
      this.core.seal(request);
    }
    return promise;
  }
}

/** The operations of a client on nodes and watches, as `ZooKeeper.with` returns them. */
export type Operations = Pick<
  ZooKeeper,
  | "get"
  | "set"
  | "update"
  | "exists"
  | "getData"
  | "getChildren"
  | "getChildren2"
  | "getAcl"
  | "getAllChildrenNumber"
  | "getEphemerals"
  | "getConfig"
  | "whoAmI"
  | "multiRead"
  | "sync"
  | "create"
  | "create2"
  | "delete"
  | "deleteAll"
  | "setData"
  | "setAcl"
  | "check"
  | "multi"
  | "transaction"
  | "reconfig"
  | "addWatch"
  | "removeWatches"
>;

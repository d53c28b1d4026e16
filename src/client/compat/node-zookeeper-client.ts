/**
 * A drop-in replacement for the npm package node-zookeeper-client 1.1 ("the old client"),
 * implemented with this client. It has the same calls, arguments, events, error codes and messages,
 * in the same order. test/differential/node-zookeeper-client.test.ts compares the two under faults.
 *
 * Each method checks its arguments as the old client does, calls the promise API, and passes the
 * converted result to the callback. The old client's constants and value classes are in
 * legacy-values.ts.
 */
import { EventEmitter } from "node:events";
import type { SessionId } from "../../../spec/vocabulary.ts";
import { defer } from "../connection/completions.ts";
import {
  ANY_VERSION,
  ConnectionLoss,
  connect,
  type MultiResult,
  OpCode,
  type SessionState,
  type TransactionOp,
  type WatchedEvent,
  type Watcher,
  type ZooKeeper,
  type ZooKeeperError,
} from "../index.ts";
import { childPath } from "../paths.ts";
import { leaveOutFields, leaveOutMethods } from "./left-out.ts";
import {
  ACL,
  CreateMode,
  Event,
  Exception,
  fromAcl,
  Id,
  type LegacyStat,
  legacyStat,
  long,
  Permission,
  State,
  toAcl,
  toException,
} from "./legacy-values.ts";

export type { ExceptionError } from "./legacy-values.ts";
export type { LegacyStat as Stat, LegacyTransaction as Transaction };
export { ACL, CreateMode, Event, Exception, Id, Permission, State };

/** For `import zookeeper from …`, which modules use because the old package is CommonJS. */
export default { createClient, ACL, CreateMode, Event, Exception, Id, Permission, State };

/** The options of `createClient`. */
export interface Option {
  /** The session timeout in ms. Default 30000. */
  sessionTimeout: number;
  /** Upper bound of the delay between connection attempts in ms. Default 1000. */
  spinDelay: number;
  /** Number of retries of an operation whose answer was lost. Default 0. */
  retries: number;
  /** Together with `sessionPassword`: a session to continue instead of opening a new one. */
  sessionId?: Buffer;
  /** The password of that session. */
  sessionPassword?: Buffer;
}

/**
 * Gets the outcome of an operation. After an error there are no results; as in the old client's
 * types, that is not declared.
 */
export type Callback<Results extends unknown[] = []> = (
  error: Error | Exception | null,
  ...results: Results
) => void;

/** Gets the one event of a watch. */
export type LegacyWatcher = (event: Event) => void;

/**
 * An optional argument of `create`: the data, the ACL or the `CreateMode`. Each is recognised by
 * its type.
 */
export type CreateArgument = Buffer | readonly ACL[] | number | null | undefined;

type AnyCallback = (error: Error | null, ...results: never[]) => void;

/** The old client refuses more data than this. */
const MAX_BYTES = 1024 * 1024;

/** The delay before the first retry of an operation. It doubles with each further retry. */
const FIRST_RETRY_MS = 1000;

/** The members of the old client's `connectionManager`, apart from `state`. */
const OF_CONNECTION_MANAGER = `
  watcherManager connectionStringParser servers chrootPath nextServerIndex serverAttempts
  options spinDelay sessionTimeout connectTimeout pingTimeout connectTimeoutHandler xid
  sessionId sessionPassword credentials zxid pendingBuffer packetQueue pendingQueue
  updateTimeout findNextServer setState registerDataWatcher registerChildWatcher
  registerExistenceWatcher cleanupPendingQueue getSessionId getSessionPassword getSessionTimeout
  connect close onSocketClosed onSocketError onSocketConnectTimeout onSocketConnected
  onSocketTimeout onSocketData onSocketDrain onPacketQueueReadable addAuthInfo queue socket on
  once`
  .trim()
  .split(/\s+/);

/** The states through which the old client goes for each state of this client. */
const STATES: Readonly<Record<SessionState, readonly State[]>> = {
  Disconnected: [State.DISCONNECTED],
  SyncConnected: [State.SYNC_CONNECTED],
  ConnectedReadOnly: [State.CONNECTED_READ_ONLY],
  // After the end of the session, the old client also reports the end of the connection.
  AuthFailed: [State.AUTH_FAILED, State.DISCONNECTED],
  Expired: [State.EXPIRED, State.DISCONNECTED],
  Closed: [State.DISCONNECTED],
};

/** The event that a client emits when it enters each state. */
const STATE_EVENTS = new Map<State, string>([
  [State.DISCONNECTED, "disconnected"],
  [State.SYNC_CONNECTED, "connected"],
  [State.CONNECTED_READ_ONLY, "connectedReadOnly"],
  [State.EXPIRED, "expired"],
  [State.AUTH_FAILED, "authenticationFailed"],
]);

/** The numbers by which the old client's ConnectionManager knows these states. */
const CONNECTION_STATES = new Map<State, number>([
  [State.DISCONNECTED, 0],
  [State.SYNC_CONNECTED, 2],
  [State.CONNECTED_READ_ONLY, 3],
  [State.EXPIRED, -3],
  [State.AUTH_FAILED, -4],
]);

/** The old client's type and name of each watch event that it has. */
const EVENTS: Partial<Record<WatchedEvent["type"], readonly [type: number, name: string]>> = {
  NodeCreated: [Event.NODE_CREATED, "NODE_CREATED"],
  NodeDeleted: [Event.NODE_DELETED, "NODE_DELETED"],
  NodeDataChanged: [Event.NODE_DATA_CHANGED, "NODE_DATA_CHANGED"],
  NodeChildrenChanged: [Event.NODE_CHILDREN_CHANGED, "NODE_CHILDREN_CHANGED"],
};

/** Creates a client. It connects when `connect` or the first operation is called. */
export function createClient(connectionString: string, options: Partial<Option> = {}): Client {
  return new Client(connectionString, options);
}

/**
 * A client with one session. It emits "state" with each new `State`, and also one of "connected",
 * "connectedReadOnly", "disconnected", "expired" and "authenticationFailed".
 */
export class Client extends EventEmitter {
  /** The options, with the defaults filled in. */
  readonly options: Option;

  readonly #connectionString: string;

  /**
   * The wrapper of each of the program's watchers. Wrappers are reused, so that a watcher that is
   * set twice for the data or for the children of a node is called once.
   */
  readonly #watchers = {
    data: new WeakMap<LegacyWatcher, Watcher>(),
    children: new WeakMap<LegacyWatcher, Watcher>(),
  };

  #zk: ZooKeeper | null = null;
  #state: State = State.DISCONNECTED;

  constructor(connectionString: string, options: Partial<Option> = {}) {
    super();
    if (typeof connectionString !== "string" || connectionString === "") {
      throw new Error("connectionString must be an non-empty string.");
    }

    const { sessionTimeout = 30_000, spinDelay = 1000, retries = 0 } = options ?? {};
    this.#connectionString = connectionString;
    this.options = { ...options, sessionTimeout, spinDelay, retries };

    // Registered first, so that "connected" is emitted before the program's own listeners for
    // "state" are called.
    this.on("state", (state: State) => {
      const event = STATE_EVENTS.get(state);
      if (event !== undefined) this.emit(event);
    });
  }

  /** Begins to connect. */
  connect(): void {
    this.#client();
  }

  /** Closes the session. */
  close(): void {
    void this.#zk?.close();
  }

  /** Not part of the old client's API, but used by other packages (zookeeper-watcher). */
  get connectionManager(): { readonly state: number } {
    const manager = { state: CONNECTION_STATES.get(this.#state) ?? 0 };
    leaveOutFields(manager, "connectionManager", OF_CONNECTION_MANAGER);
    return manager;
  }

  /** The current state. */
  get state(): State {
    return this.#state;
  }

  /** Returns the current state. */
  getState(): State {
    return this.#state;
  }

  /** Returns the id of the session as 8 bytes, which are 0 before there is one. */
  getSessionId(): Buffer {
    return long(this.#zk?.sessionId ?? 0);
  }

  /** Returns a copy of the session's password. */
  getSessionPassword(): Buffer {
    return Buffer.from(this.#zk?.sessionPassword ?? Buffer.alloc(16));
  }

  /** Returns the session timeout in ms: the requested one, until a server has granted one. */
  getSessionTimeout(): number {
    return this.#zk?.sessionTimeoutMs ?? this.options.sessionTimeout;
  }

  /** Adds credentials to this and every later connection. */
  addAuthInfo(scheme: string, auth: Buffer): void {
    // If the credentials are refused, the state is AUTH_FAILED.
    this.#client()
      .addAuth(scheme, Buffer.from(auth))
      .catch(() => {});
  }

  /** Creates a node. The callback gets its path. */
  create(path: string, callback: Callback<[string]>): void;
  create(path: string, a: CreateArgument, callback: Callback<[string]>): void;
  create(path: string, a: CreateArgument, b: CreateArgument, callback: Callback<[string]>): void;
  create(
    path: string,
    a: CreateArgument,
    b: CreateArgument,
    c: CreateArgument,
    callback: Callback<[string]>,
  ): void;
  create(path: string, ...rest: readonly unknown[]): void {
    validatePath(path);
    const { data, options, callback } = createArguments(rest);
    this.#run(
      path,
      callback,
      (zk) => zk.create(path, data, options),
      (created) => [created],
    );
  }

  /** Like `create`, but also creates missing ancestors, with the same data, ACL and mode. */
  mkdirp(path: string, callback: Callback<[string]>): void;
  mkdirp(path: string, a: CreateArgument, callback: Callback<[string]>): void;
  mkdirp(path: string, a: CreateArgument, b: CreateArgument, callback: Callback<[string]>): void;
  mkdirp(
    path: string,
    a: CreateArgument,
    b: CreateArgument,
    c: CreateArgument,
    callback: Callback<[string]>,
  ): void;
  mkdirp(path: string, ...rest: readonly unknown[]): void {
    const { data, acls, mode, callback } = createArguments(rest);
    validate(path, callback);

    let current = "";
    const next = ([name, ...others]: readonly string[]): void => {
      if (name === undefined) {
        callback(null, current);
        return;
      }

      current += `/${name}`;
      this.create(current, data, acls, mode, (error) => {
        if (error && codeOf(error) !== Exception.NODE_EXISTS) {
          callback(error, current);
        } else {
          next(others);
        }
      });
    };
    next(path.split("/").slice(1));
  }

  /** Deletes a node, if it has the given version. */
  remove(path: string, callback: Callback): void;
  remove(path: string, version: number, callback: Callback): void;
  remove(path: string, ...rest: readonly unknown[]): void {
    const [version, callback] = parseVersionAndCallback<Callback>(rest);
    this.#run(
      path,
      callback,
      (zk) => zk.delete(path, version),
      () => [],
    );
  }

  /** Deletes a node and everything below it, leaves first. Each must have the given version. */
  removeRecursive(path: string, callback: Callback): void;
  removeRecursive(path: string, version: number, callback: Callback): void;
  removeRecursive(path: string, ...rest: readonly unknown[]): void {
    const [version, callback] = parseVersionAndCallback<Callback>(rest);
    validate(path, callback);

    const removeLast = (paths: string[]): void => {
      const last = paths.pop();
      if (last === undefined) {
        callback(null);
        return;
      }

      this.remove(last, version, (error) => {
        if (error && codeOf(error) !== Exception.NO_NODE) {
          callback(error);
        } else {
          removeLast(paths);
        }
      });
    };

    this.listSubTreeBFS(path, (error, paths) => {
      if (error) {
        callback(error);
      } else {
        removeLast(paths);
      }
    });
  }

  /** Lists the paths of a node and of everything below it, breadth first. */
  listSubTreeBFS(path: string, callback: Callback<[string[]]>): void {
    validate(path, callback);

    const found = [path];
    const listChildren = (index: number): void => {
      const parent = found[index];
      if (parent === undefined) {
        callback(null, found);
        return;
      }

      this.getChildren(parent, (error, names) => {
        if (error) {
          callback(error, undefined as never);
          return;
        }

        for (const name of names) found.push(childPath(parent, name));
        listChildren(index + 1);
      });
    };
    listChildren(0);
  }

  /** Replaces a node's data, if the node has the given version. */
  setData(path: string, data: Buffer | null, callback: Callback<[LegacyStat]>): void;
  setData(
    path: string,
    data: Buffer | null,
    version: number,
    callback: Callback<[LegacyStat]>,
  ): void;
  setData(path: string, data: Buffer | null, ...rest: readonly unknown[]): void {
    const [version, callback] = parseVersionAndCallback<AnyCallback>(rest);
    const bytes = copyOf(data);
    this.#run(
      path,
      callback,
      (zk) => zk.setData(path, bytes, version),
      (stat) => [legacyStat(stat)],
    );
  }

  /**
   * Reads a node's data and metadata. The watcher gets the next change of the data, or the
   * deletion.
   */
  getData(path: string, callback: Callback<[Buffer, LegacyStat]>): void;
  getData(
    path: string,
    watcher: LegacyWatcher | null | undefined,
    callback: Callback<[Buffer, LegacyStat]>,
  ): void;
  getData(path: string, ...rest: readonly unknown[]): void {
    const [watcher, callback] = this.#parseWatcherAndCallback("data", rest);
    this.#run(
      path,
      callback,
      (zk) => zk.getData(path, watcher),
      ({ data, stat }) => [data ?? undefined, legacyStat(stat)],
    );
  }

  /**
   * Reads a node's metadata, which is null if there is no such node. The watcher gets the next
   * creation, change or deletion.
   */
  exists(path: string, callback: Callback<[LegacyStat]>): void;
  exists(
    path: string,
    watcher: LegacyWatcher | null | undefined,
    callback: Callback<[LegacyStat]>,
  ): void;
  exists(path: string, ...rest: readonly unknown[]): void {
    const [watcher, callback] = this.#parseWatcherAndCallback("data", rest);
    this.#run(
      path,
      callback,
      (zk) => zk.exists(path, watcher),
      (stat) => [stat && legacyStat(stat)],
    );
  }

  /**
   * Lists the names of a node's children. The watcher gets the next change of that list, or the
   * deletion.
   */
  getChildren(path: string, callback: Callback<[string[], LegacyStat]>): void;
  getChildren(
    path: string,
    watcher: LegacyWatcher | null | undefined,
    callback: Callback<[string[], LegacyStat]>,
  ): void;
  getChildren(path: string, ...rest: readonly unknown[]): void {
    const [watcher, callback] = this.#parseWatcherAndCallback("children", rest);
    this.#run(
      path,
      callback,
      (zk) => zk.getChildren2(path, watcher),
      ({ children, stat }) => [children, legacyStat(stat)],
    );
  }

  /** Reads a node's access control list and metadata. */
  getACL(path: string, callback: Callback<[ACL[], LegacyStat]>): void {
    this.#run(
      path,
      callback,
      (zk) => zk.getAcl(path),
      ({ acl, stat }) => [fromAcl(acl), legacyStat(stat)],
    );
  }

  /** Replaces a node's access control list, if that list has the given version. */
  setACL(path: string, acls: readonly ACL[], callback: Callback<[LegacyStat]>): void;
  setACL(
    path: string,
    acls: readonly ACL[],
    version: number,
    callback: Callback<[LegacyStat]>,
  ): void;
  setACL(path: string, acls: readonly ACL[], ...rest: readonly unknown[]): void {
    const [version, callback] = parseVersionAndCallback<AnyCallback>(rest);
    if (!Array.isArray(acls) || acls.length === 0) {
      throw new Error("acls must be a non-empty array.");
    }

    this.#run(
      path,
      callback,
      (zk) => zk.setAcl(path, toAcl(acls), version),
      (stat) => [legacyStat(stat)],
    );
  }

  /** Begins a transaction. */
  transaction(): LegacyTransaction {
    return new LegacyTransaction(() => this.#client());
  }

  // ---- the bridge to this package's client

  /** Returns the client that does the work, and creates it on first use. */
  #client(): ZooKeeper {
    if (this.#zk !== null) return this.#zk;

    const { sessionTimeout, spinDelay, sessionId: id, sessionPassword: password } = this.options;
    this.#zk = connect(this.#connectionString, {
      sessionTimeoutMs: Math.trunc(Number(sessionTimeout)),
      backoff: { firstMs: Math.min(25, spinDelay), maxMs: spinDelay },
      // The old client has one session, which only a server can expire, and its calls wait for a
      // connection however long that takes.
      renewSession: false,
      localExpiry: false,
      holdsRequests: true,
      ...(id && password && { session: { id: id.readBigInt64BE() as SessionId, password } }),
    });

    this.#zk.onState((state) =>
      defer(() => {
        for (const oldState of STATES[state]) this.#enter(oldState);
      }),
    );
    return this.#zk;
  }

  #enter(state: State): void {
    if (this.#state === state) return;
    this.#state = state;
    this.emit("state", state);
  }

  /** Parses the arguments `(watcher, callback)` or `(callback)`, and wraps the watcher. */
  #parseWatcherAndCallback(
    kind: "data" | "children",
    [first, second]: readonly unknown[],
  ): [Watcher | undefined, AnyCallback] {
    if (!second || typeof first !== "function") {
      return [undefined, (second || first) as AnyCallback];
    }

    const oldWatcher = first as LegacyWatcher;
    const watcher = this.#watchers[kind].get(oldWatcher) ?? wrapWatcher(oldWatcher);
    this.#watchers[kind].set(oldWatcher, watcher);
    return [watcher, second as AnyCallback];
  }

  /**
   * Runs an operation, repeats it after a lost connection as often as `retries` allows, and calls
   * back.
   *
   * Callbacks, watchers and states all reach the program one microtask after they have reached this
   * layer. So they keep their order, and what a callback throws does not become a rejection.
   * @param results converts the operation's value to the arguments of the callback
   */
  #run<T>(
    path: string,
    callback: AnyCallback,
    operation: (zk: ZooKeeper) => Promise<T>,
    results: (value: T) => readonly unknown[],
    attempt = 0,
  ): void {
    validate(path, callback);
    const zk = this.#client();

    // Once the old client has reported the end of its connection, it no longer says why.
    if (zk.ended.aborted && this.#state === State.DISCONNECTED) {
      defer(() => {
        const error = Exception.create(Exception.CONNECTION_LOSS);
        callback(Object.assign(error, { cause: zk.ended.reason }));
      });
      return;
    }

    operation(zk).then(
      (value) => defer(() => callback(null, ...(results(value) as never[]))),
      (error: unknown) => {
        const isFinal = !(error instanceof ConnectionLoss) || attempt >= this.options.retries;
        if (isFinal) {
          defer(() => callback(toException(error)));
          return;
        }

        const delayMs = Math.min(FIRST_RETRY_MS * 2 ** attempt, this.getSessionTimeout());
        zk.after(delayMs, () => this.#run(path, callback, operation, results, attempt + 1));
      },
    );
  }
}

/** Collects writes, of which either all take effect or none. */
class LegacyTransaction {
  readonly #client: () => ZooKeeper;
  readonly #ops: TransactionOp[] = [];

  /** Programs call `Client.transaction` instead. @internal */
  constructor(client: () => ZooKeeper) {
    this.#client = client;
    leaveOutFields(this, "Transaction", ["ops", "connectionManager"]);
  }

  /** Adds the creation of a node. */
  create(path: string, a?: CreateArgument, b?: CreateArgument, c?: CreateArgument): this {
    validatePath(path);
    const { data, options } = createArguments([a, b, c]);
    this.#ops.push({ type: "create", path, data, options });
    return this;
  }

  /** Makes the transaction fail unless the node exists and has this version. */
  check(path: string, version = ANY_VERSION): this {
    validatePath(path);
    this.#ops.push({ type: "check", path, version });
    return this;
  }

  /** Adds a change of a node's data. */
  setData(path: string, data: Buffer | null | undefined, version = ANY_VERSION): this {
    validatePath(path);
    this.#ops.push({ type: "setData", path, data: copyOf(data), version });
    return this;
  }

  /** Adds the deletion of a node. */
  remove(path: string, version = ANY_VERSION): this {
    validatePath(path);
    this.#ops.push({ type: "delete", path, version });
    return this;
  }

  /** Sends the transaction. If one of its operations fails, the callback gets the results too. */
  commit(callback: Callback<[OpResult[]]>): void {
    validate("/", callback);

    const onSuccess = (results: readonly MultiResult[]): void => {
      const opResults = results.map(toOpResult);
      defer(() => callback(null, opResults));
    };

    const onFailure = (error: ZooKeeperError): void => {
      const exception = toException(error);
      const opResults = error.results?.map((err) => ({ type: OpCode.error, err }));
      if (opResults === undefined) {
        defer(() => (callback as AnyCallback)(exception));
      } else {
        defer(() => callback(exception, opResults));
      }
    };

    this.#client().multi(this.#ops).then(onSuccess, onFailure);
  }
}

/** The result of one operation of a transaction. */
export interface OpResult {
  /** The opcode of the operation; -1 if the transaction has failed. */
  readonly type: number;
  /** For a create: the path of the new node. */
  readonly path?: string;
  /** For a setData: the node's new metadata. */
  readonly stat?: LegacyStat;
  /** In a failed transaction: the error code of this operation. */
  readonly err?: number;
}

function toOpResult(result: MultiResult): OpResult {
  const type = OpCode[result.type];
  if (result.type === "create") return { type, path: result.path };
  if (result.type === "setData") return { type, stat: legacyStat(result.stat) };
  return { type };
}

function wrapWatcher(oldWatcher: LegacyWatcher): Watcher {
  return ({ type, path }) => {
    // The end of the session is reported as a state, not to watchers.
    const event = EVENTS[type];
    if (event === undefined) return;

    const [code, name] = event;
    defer(() => oldWatcher(new Event(code, name, path as string)));
  };
}

/**
 * Parses the arguments of `create` after the path: data, ACL, mode and callback. Any of them can be
 * omitted, so they are recognised by their types.
 */
function createArguments(given: readonly unknown[]) {
  const data = given.find((value) => Buffer.isBuffer(value)) as Buffer | undefined;
  const acls =
    (given.find((value) => Array.isArray(value)) as ACL[] | undefined) ?? ACL.OPEN_ACL_UNSAFE;
  const mode =
    (given.find((value) => typeof value === "number") as number | undefined) ??
    CreateMode.PERSISTENT;
  const callback = given.find((value) => typeof value === "function") as Callback<[string]>;
  if (acls.length === 0) throw new Error("acls must be a non-empty array.");

  const options = {
    acl: toAcl(acls),
    ephemeral: (mode & CreateMode.EPHEMERAL) !== 0,
    sequential: (mode & CreateMode.PERSISTENT_SEQUENTIAL) !== 0,
  };
  return { data: copyOf(data), acls, mode, options, callback };
}

/** Checks and copies data, because the program may change its buffer before a retry. */
function copyOf(data: Buffer | null | undefined): Buffer | null {
  if (data === null || data === undefined) return null;
  if (!Buffer.isBuffer(data)) throw new Error("data must be a valid buffer, null or undefined.");
  if (data.length > MAX_BYTES) {
    throw new Error(`data must be equal of smaller than ${MAX_BYTES} bytes.`);
  }
  return Buffer.from(data);
}

// Programs find the old client's methods with `for … in`, for example to add promises to them.
for (const { prototype } of [Client, LegacyTransaction]) {
  for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(prototype))) {
    const isMethod = typeof value === "function" && name !== "constructor";
    if (isMethod) Object.defineProperty(prototype, name, { enumerable: true });
  }
}
leaveOutMethods(Client.prototype, "Client", ["onConnectionManagerState"]);

/** Parses the arguments `(version, callback)` or `(callback)`. */
function parseVersionAndCallback<C>([first, second]: readonly unknown[]): [number, C] {
  if (!second) return [ANY_VERSION, first as C];
  if (typeof first !== "number") throw new Error("version must be a number.");
  return [first, second as C];
}

function codeOf(error: Error): number | undefined {
  return (error as Exception).code;
}

function validate(path: unknown, callback: unknown): void {
  validatePath(path);
  if (typeof callback !== "function") throw new Error("callback must be a function.");
}

/** Throws at the call, with the old client's messages. */
function validatePath(path: unknown): void {
  if (typeof path !== "string" || path === "") {
    throw new Error("Node path must be a non-empty string.");
  }
  if (!path.startsWith("/")) throw new Error("Node path must start with / character.");
  if (path.length > 1 && path.endsWith("/")) {
    throw new Error("Node path must not end with / character.");
  }
  if (path.includes("//")) throw new Error("Node path must not contain empty node name.");
  if (/\/\.\.?(\/|$)/.test(path)) throw new Error("Node path must not contain relative path(s).");
}

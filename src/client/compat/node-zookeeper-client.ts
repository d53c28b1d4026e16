/**
 * The API of the npm package node-zookeeper-client 1.1, implemented with this client: the same
 * calls, arguments, events and error codes, in the same order.
 * test/differential/node-zookeeper-client.test.ts compares the two under faults.
 */
import { EventEmitter } from "node:events";
import type { SessionId } from "../../../spec/vocabulary.ts";
import { soon } from "../connection/completions.ts";
import {
  ConnectionLoss,
  connect,
  type MultiResult,
  type SessionState,
  type WatchedEvent,
  type Watcher,
  type ZooKeeper,
  type ZooKeeperError,
} from "../index.ts";
import { childPath } from "../paths.ts";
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

export type { LegacyStat as Stat, LegacyTransaction as Transaction };
export { ACL, CreateMode, Event, Exception, Id, Permission, State };

/** For `import zookeeper from …`, which modules use because the old package is CommonJS. */
export default { createClient, ACL, CreateMode, Event, Exception, Id, Permission, State };

export interface Option {
  /** In ms. Default 30000. */
  sessionTimeout: number;
  /** Upper bound of the delay between connection attempts in ms. Default 1000. */
  spinDelay: number;
  /** Number of retries of an operation whose answer was lost. Default 0. */
  retries: number;
  /** With the password: continues that session. */
  sessionId?: Buffer;
  sessionPassword?: Buffer;
}

/** After an error there are no results. As in the old package's types, that is not declared. */
type Callback<Results extends unknown[] = []> = (
  error: Error | Exception | null,
  ...results: Results
) => void;
type AnyCallback = (error: Error | null, ...results: never[]) => void;
type OldWatcher = (event: Event) => void;
/** Data, ACL or mode, recognised by its type. */
type Part = Buffer | readonly ACL[] | number | null | undefined;

const MAX_BYTES = 1024 * 1024;

const STATES: Readonly<Record<SessionState, readonly State[]>> = {
  Disconnected: [State.DISCONNECTED],
  SyncConnected: [State.SYNC_CONNECTED],
  ConnectedReadOnly: [State.CONNECTED_READ_ONLY],
  // After the end of the session, the old client also reports the end of the connection.
  AuthFailed: [State.AUTH_FAILED, State.DISCONNECTED],
  Expired: [State.EXPIRED, State.DISCONNECTED],
  Closed: [State.DISCONNECTED],
};

const STATE_EVENTS = new Map<State, string>([
  [State.DISCONNECTED, "disconnected"],
  [State.SYNC_CONNECTED, "connected"],
  [State.CONNECTED_READ_ONLY, "connectedReadOnly"],
  [State.EXPIRED, "expired"],
  [State.AUTH_FAILED, "authenticationFailed"],
]);

const CONNECTION_STATES = new Map<State, number>([
  [State.DISCONNECTED, 0],
  [State.SYNC_CONNECTED, 2],
  [State.CONNECTED_READ_ONLY, 3],
  [State.EXPIRED, -3],
  [State.AUTH_FAILED, -4],
]);

const EVENTS: Partial<Record<WatchedEvent["type"], readonly [type: number, name: string]>> = {
  NodeCreated: [Event.NODE_CREATED, "NODE_CREATED"],
  NodeDeleted: [Event.NODE_DELETED, "NODE_DELETED"],
  NodeDataChanged: [Event.NODE_DATA_CHANGED, "NODE_DATA_CHANGED"],
  NodeChildrenChanged: [Event.NODE_CHILDREN_CHANGED, "NODE_CHILDREN_CHANGED"],
};

export function createClient(connectionString: string, options: Partial<Option> = {}): Client {
  return new Client(connectionString, options);
}

export class Client extends EventEmitter {
  readonly options: Option;
  readonly #connectionString: string;
  /**
   * By the program's function. One that is set twice for the data or for the children of a node is
   * called once.
   */
  readonly #watchers = {
    data: new WeakMap<OldWatcher, Watcher>(),
    children: new WeakMap<OldWatcher, Watcher>(),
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

  connect(): void {
    this.#client();
  }

  close(): void {
    void this.#zk?.close();
  }

  /** Not part of the old client's API, but used by other packages (zookeeper-watcher). */
  get connectionManager(): { readonly state: number } {
    return { state: CONNECTION_STATES.get(this.#state) ?? 0 };
  }

  get state(): State {
    return this.#state;
  }

  getState(): State {
    return this.#state;
  }

  getSessionId(): Buffer {
    return long(this.#zk?.sessionId ?? 0);
  }

  getSessionPassword(): Buffer {
    return Buffer.from(this.#zk?.sessionPassword ?? Buffer.alloc(16));
  }

  getSessionTimeout(): number {
    return this.#zk?.sessionTimeoutMs ?? this.options.sessionTimeout;
  }

  addAuthInfo(scheme: string, auth: Buffer): void {
    // If the credentials are refused, the state is AUTH_FAILED.
    this.#client()
      .addAuth(scheme, Buffer.from(auth))
      .catch(() => {});
  }

  create(path: string, callback: Callback<[string]>): void;
  create(path: string, a: Part, callback: Callback<[string]>): void;
  create(path: string, a: Part, b: Part, callback: Callback<[string]>): void;
  create(path: string, a: Part, b: Part, c: Part, callback: Callback<[string]>): void;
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

  /** Also creates missing ancestors, with the same data. */
  mkdirp(path: string, callback: Callback<[string]>): void;
  mkdirp(path: string, a: Part, callback: Callback<[string]>): void;
  mkdirp(path: string, a: Part, b: Part, callback: Callback<[string]>): void;
  mkdirp(path: string, a: Part, b: Part, c: Part, callback: Callback<[string]>): void;
  mkdirp(path: string, ...rest: readonly unknown[]): void {
    const { data, acls, mode, callback } = createArguments(rest);
    validate(path, callback);
    let current = "";
    const next = ([name, ...others]: readonly string[]): void => {
      if (name === undefined) return void callback(null, current);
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

  remove(path: string, callback: Callback): void;
  remove(path: string, version: number, callback: Callback): void;
  remove(path: string, ...rest: readonly unknown[]): void {
    const [version, callback] = versioned<Callback>(rest);
    this.#run(
      path,
      callback,
      (zk) => zk.delete(path, version),
      () => [],
    );
  }

  removeRecursive(path: string, callback: Callback): void;
  removeRecursive(path: string, version: number, callback: Callback): void;
  removeRecursive(path: string, ...rest: readonly unknown[]): void {
    const [version, callback] = versioned<Callback>(rest);
    validate(path, callback);
    const next = (paths: string[]): void => {
      const last = paths.pop();
      if (last === undefined) return callback(null);
      this.remove(last, version, (error) =>
        error && codeOf(error) !== Exception.NO_NODE ? callback(error) : next(paths),
      );
    };
    this.listSubTreeBFS(path, (error, paths) => (error ? callback(error) : next(paths)));
  }

  /** Paths from the top down (breadth first). */
  listSubTreeBFS(path: string, callback: Callback<[string[]]>): void {
    validate(path, callback);
    const found = [path];
    const next = (at: number): void => {
      const parent = found[at];
      if (parent === undefined) return callback(null, found);
      this.getChildren(parent, (error, names) => {
        if (error) return callback(error, undefined as never);
        for (const name of names) found.push(childPath(parent, name));
        next(at + 1);
      });
    };
    next(0);
  }

  setData(path: string, data: Buffer | null, callback: Callback<[LegacyStat]>): void;
  setData(
    path: string,
    data: Buffer | null,
    version: number,
    callback: Callback<[LegacyStat]>,
  ): void;
  setData(path: string, data: Buffer | null, ...rest: readonly unknown[]): void {
    const [version, callback] = versioned<AnyCallback>(rest);
    const bytes = copyOf(data);
    this.#run(
      path,
      callback,
      (zk) => zk.setData(path, bytes, version),
      (stat) => [legacyStat(stat)],
    );
  }

  getData(path: string, callback: Callback<[Buffer, LegacyStat]>): void;
  getData(
    path: string,
    watcher: OldWatcher | null | undefined,
    callback: Callback<[Buffer, LegacyStat]>,
  ): void;
  getData(path: string, ...rest: readonly unknown[]): void {
    const [watcher, callback] = this.#watched("data", rest);
    this.#run(
      path,
      callback,
      (zk) => zk.getData(path, watcher),
      ({ data, stat }) => [data ?? undefined, legacyStat(stat)],
    );
  }

  /** The Stat is null if there is no such node. */
  exists(path: string, callback: Callback<[LegacyStat]>): void;
  exists(
    path: string,
    watcher: OldWatcher | null | undefined,
    callback: Callback<[LegacyStat]>,
  ): void;
  exists(path: string, ...rest: readonly unknown[]): void {
    const [watcher, callback] = this.#watched("data", rest);
    this.#run(
      path,
      callback,
      (zk) => zk.exists(path, watcher),
      (stat) => [stat && legacyStat(stat)],
    );
  }

  getChildren(path: string, callback: Callback<[string[], LegacyStat]>): void;
  getChildren(
    path: string,
    watcher: OldWatcher | null | undefined,
    callback: Callback<[string[], LegacyStat]>,
  ): void;
  getChildren(path: string, ...rest: readonly unknown[]): void {
    const [watcher, callback] = this.#watched("children", rest);
    this.#run(
      path,
      callback,
      (zk) => zk.getChildren2(path, watcher),
      ({ children, stat }) => [children, legacyStat(stat)],
    );
  }

  getACL(path: string, callback: Callback<[ACL[], LegacyStat]>): void {
    this.#run(
      path,
      callback,
      (zk) => zk.getAcl(path),
      ({ acl, stat }) => [fromAcl(acl), legacyStat(stat)],
    );
  }

  setACL(path: string, acls: readonly ACL[], callback: Callback<[LegacyStat]>): void;
  setACL(
    path: string,
    acls: readonly ACL[],
    version: number,
    callback: Callback<[LegacyStat]>,
  ): void;
  setACL(path: string, acls: readonly ACL[], ...rest: readonly unknown[]): void {
    const [version, callback] = versioned<AnyCallback>(rest);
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

  transaction(): LegacyTransaction {
    return new LegacyTransaction(() => this.#client());
  }

  // ---- frames

  #client(): ZooKeeper {
    if (this.#zk !== null) return this.#zk;
    const { sessionTimeout, spinDelay, sessionId: id, sessionPassword: password } = this.options;
    this.#zk = connect(this.#connectionString, {
      sessionTimeoutMs: Math.trunc(Number(sessionTimeout)),
      backoff: { firstMs: Math.min(25, spinDelay), longestMs: spinDelay },
      renewSession: false,
      localExpiry: false,
      holdsRequests: true,
      ...(id && password && { session: { id: id.readBigInt64BE() as SessionId, password } }),
    });
    this.#zk.onState((state) =>
      soon(() => STATES[state].forEach((value) => void this.#enter(value))),
    );
    return this.#zk;
  }

  #enter(state: State): void {
    if (this.#state === state) return;
    this.#state = state;
    this.emit("state", state);
  }

  /** `(watcher, callback)` or `(callback)`. */
  #watched(
    kind: "data" | "children",
    [first, second]: readonly unknown[],
  ): [Watcher | undefined, AnyCallback] {
    if (!second || typeof first !== "function") {
      return [undefined, (second || first) as AnyCallback];
    }
    const old = first as OldWatcher;
    const watcher: Watcher =
      this.#watchers[kind].get(old) ??
      (({ type, path }) => {
        const event = EVENTS[type];
        // The end of the session is reported as a state, not to watchers.
        if (event !== undefined) soon(() => old(new Event(event[0], event[1], path as string)));
      });
    this.#watchers[kind].set(old, watcher);
    return [watcher, second as AnyCallback];
  }

  /**
   * Callbacks, watchers and states all reach the program one microtask after the client has told
   * this layer, so they keep their order, and what a callback throws does not become a rejection.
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
      return soon(() =>
        callback(
          Object.assign(Exception.create(Exception.CONNECTION_LOSS), { cause: zk.ended.reason }),
        ),
      );
    }
    operation(zk).then(
      (value) => soon(() => callback(null, ...(results(value) as never[]))),
      (error: unknown) => {
        if (!(error instanceof ConnectionLoss) || attempt >= this.options.retries) {
          return soon(() => callback(toException(error)));
        }
        const again = () => this.#run(path, callback, operation, results, attempt + 1);
        zk.after(Math.min(1000 * 2 ** attempt, this.getSessionTimeout()), again);
      },
    );
  }
}

/**
 * All operations take effect, or none. `commit` returns results in the old client's form: `type` is
 * the opcode.
 */
class LegacyTransaction {
  readonly #client: () => ZooKeeper;
  readonly #ops: Parameters<ZooKeeper["multi"]>[0][number][] = [];

  constructor(client: () => ZooKeeper) {
    this.#client = client;
  }

  create(path: string, a?: Part, b?: Part, c?: Part): this {
    validatePath(path);
    const { data, options } = createArguments([a, b, c]);
    this.#ops.push({ type: "create", path, data, options });
    return this;
  }

  check(path: string, version = -1): this {
    validatePath(path);
    this.#ops.push({ type: "check", path, version });
    return this;
  }

  setData(path: string, data: Buffer | null | undefined, version = -1): this {
    validatePath(path);
    this.#ops.push({ type: "setData", path, data: copyOf(data), version });
    return this;
  }

  remove(path: string, version = -1): this {
    validatePath(path);
    this.#ops.push({ type: "delete", path, version });
    return this;
  }

  commit(callback: Callback<[OpResult[]]>): void {
    validate("/", callback);
    const told = (error: Error | null, ...results: OpResult[][]) =>
      soon(() => callback(error, ...(results as [OpResult[]])));
    const resultOf = (result: MultiResult): OpResult => {
      const type = OPCODES[result.type];
      if (result.type === "create") return { type, path: result.path };
      return result.type === "setData" ? { type, stat: legacyStat(result.stat) } : { type };
    };
    this.#client()
      .multi(this.#ops)
      .then(
        (results) => told(null, results.map(resultOf)),
        (error: ZooKeeperError) =>
          told(
            toException(error),
            ...(error.results ? [error.results.map((err) => ({ type: ERROR_OPCODE, err }))] : []),
          ),
      );
  }
}

interface OpResult {
  readonly type: number;
  readonly path?: string;
  readonly stat?: LegacyStat;
  readonly err?: number;
}

const OPCODES = { create: 1, delete: 2, setData: 5, check: 13 } as const;
const ERROR_OPCODE = -1;

/**
 * Arguments of create are in this order, and any of them can be omitted; they are recognised by
 * their types.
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
  const options = { acl: toAcl(acls), ephemeral: (mode & 1) !== 0, sequential: (mode & 2) !== 0 };
  return { data: copyOf(data), acls, mode, options, callback };
}

/** The program may change its buffer before a retry. */
function copyOf(data: Buffer | null | undefined): Buffer | null {
  if (data === null || data === undefined) return null;
  if (!Buffer.isBuffer(data)) throw new Error("data must be a valid buffer, null or undefined.");
  if (data.length > MAX_BYTES) {
    throw new Error(`data must be equal of smaller than ${MAX_BYTES} bytes.`);
  }
  return Buffer.from(data);
}

/** `(version, callback)` or `(callback)`. */
function versioned<C>([first, second]: readonly unknown[]): [number, C] {
  if (!second) return [-1, first as C];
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

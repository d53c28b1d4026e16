/**
 * The API of the npm package node-zookeeper-client 1.1, implemented with this client: the same calls, arguments, events
 * and error codes. Existing programs run unchanged; in addition, they reconnect after a lost connection and are never
 * terminated by an error that they cannot catch.
 */
import { EventEmitter } from "node:events";
import {
  ConnectionLoss,
  connect,
  type SessionState,
  type WatchedEvent,
  type Watcher,
  type ZooKeeper,
} from "../index.ts";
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
  type StateValue,
  toAcl,
  toException,
} from "./legacy-values.ts";

export { ACL, CreateMode, Event, Exception, Id, Permission, State };

/** For `import zookeeper from …`, which modules use because the old package is CommonJS. */
export default { createClient, ACL, CreateMode, Event, Exception, Id, Permission, State };

export interface Options {
  /** In ms. Default 30000. */
  readonly sessionTimeout?: number;
  /** Upper bound of the delay between connection attempts in ms. Default 1000. */
  readonly spinDelay?: number;
  /** Number of retries of an operation after a lost connection. Default 0. */
  readonly retries?: number;
}

type Callback<Results extends unknown[] = []> = (error: Error | null | undefined, ...results: Partial<Results>) => void;
type AnyCallback = (error: Error | null | undefined, ...results: never[]) => void;
type OldWatcher = (event: Event) => void;

const STATES: Readonly<Record<SessionState, readonly StateValue[]>> = {
  Disconnected: [State.DISCONNECTED],
  SyncConnected: [State.SYNC_CONNECTED],
  ConnectedReadOnly: [State.CONNECTED_READ_ONLY],
  // After the end of the session, the old client also reports the end of the connection.
  AuthFailed: [State.AUTH_FAILED, State.DISCONNECTED],
  Expired: [State.EXPIRED, State.DISCONNECTED],
  Closed: [State.DISCONNECTED],
};

const STATE_EVENTS = new Map<StateValue, string>([
  [State.DISCONNECTED, "disconnected"],
  [State.SYNC_CONNECTED, "connected"],
  [State.CONNECTED_READ_ONLY, "connectedReadOnly"],
  [State.EXPIRED, "expired"],
  [State.AUTH_FAILED, "authenticationFailed"],
]);

const CONNECTION_STATES = new Map<StateValue, number>([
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

export function createClient(connectionString: string, options: Options = {}): Client {
  return new Client(connectionString, options);
}

export class Client extends EventEmitter {
  readonly #connectionString: string;
  readonly #options: Required<Options>;
  #zk: ZooKeeper | null = null;
  #state: StateValue = State.DISCONNECTED;

  constructor(connectionString: string, options: Options = {}) {
    super();
    if (typeof connectionString !== "string" || connectionString === "") {
      throw new Error("connectionString must be an non-empty string.");
    }
    this.#connectionString = connectionString;
    this.#options = { sessionTimeout: 30_000, spinDelay: 1000, retries: 0, ...options };
    // Registered first, so that "connected" is emitted before the program's own listeners for "state" are called.
    this.on("state", (state: StateValue) => {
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

  getState(): StateValue {
    return this.#state;
  }

  getSessionId(): Buffer {
    return long(this.#zk?.sessionId ?? 0);
  }

  getSessionPassword(): Buffer {
    return Buffer.from(this.#zk?.sessionPassword ?? Buffer.alloc(16));
  }

  getSessionTimeout(): number {
    return this.#zk?.sessionTimeoutMs ?? this.#options.sessionTimeout;
  }

  addAuthInfo(scheme: string, auth: Buffer): void {
    // If the credentials are refused, the state is AUTH_FAILED.
    this.#client()
      .addAuth(scheme, Buffer.from(auth))
      .catch(() => {});
  }

  /** (path, [data], [acls], [mode], callback) */
  create(path: string, ...rest: readonly unknown[]): void {
    const { data, acls, mode, callback } = createArguments(rest);
    const options = { acl: toAcl(acls), ephemeral: (mode & 1) !== 0, sequential: (mode & 2) !== 0 };
    this.#run(path, callback, async (zk) => [await zk.create(path, data, options)]);
  }

  /** Also creates missing ancestors, with the same data. (path, [data], [acls], [mode], callback) */
  mkdirp(path: string, ...rest: readonly unknown[]): void {
    const { data, acls, mode, callback } = createArguments(rest);
    let current = "";
    const next = (names: readonly string[]): void => {
      const [name, ...others] = names;
      if (name === undefined) return void callback(null, current);
      current += `/${name}`;
      this.create(current, data ?? undefined, acls, mode, (error?: Error | null) => {
        if (error && (error as { code?: number }).code !== Exception.NODE_EXISTS) callback(error, current);
        else next(others);
      });
    };
    next(path.split("/").slice(1));
  }

  /** (path, [version], callback) */
  remove(path: string, ...rest: readonly unknown[]): void {
    const [version, callback] = optional<number, Callback>(rest, -1);
    this.#run(path, callback, async (zk) => {
      await zk.delete(path, version);
      return [];
    });
  }

  /** (path, [version], callback) */
  removeRecursive(path: string, ...rest: readonly unknown[]): void {
    const [version, callback] = optional<number, Callback>(rest, -1);
    this.#run(path, callback, async (zk) => {
      for (const node of (await subtree(zk, path)).reverse()) {
        await zk.delete(node, version).catch((error: { code?: number }) => {
          if (error.code !== Exception.NO_NODE) throw error;
        });
      }
      return [];
    });
  }

  /** Paths from the top down (breadth first). */
  listSubTreeBFS(path: string, callback: Callback<[string[]]>): void {
    this.#run(path, callback, async (zk) => [await subtree(zk, path)]);
  }

  /** (path, data, [version], callback) */
  setData(path: string, data: Buffer | null | undefined, ...rest: readonly unknown[]): void {
    const [version, callback] = optional<number, Callback<[LegacyStat]>>(rest, -1);
    this.#run(path, callback, async (zk) => [legacyStat(await zk.setData(path, data ?? null, version))]);
  }

  /** (path, [watcher], callback) */
  getData(path: string, ...rest: readonly unknown[]): void {
    const [watcher, callback] = optional<OldWatcher | undefined, Callback<[Buffer | undefined, LegacyStat]>>(
      rest,
      undefined,
    );
    this.#run(path, callback, async (zk) => {
      const { data, stat } = await zk.getData(path, watching(watcher));
      return [data ?? undefined, legacyStat(stat)];
    });
  }

  /** (path, [watcher], callback) */
  exists(path: string, ...rest: readonly unknown[]): void {
    const [watcher, callback] = optional<OldWatcher | undefined, Callback<[LegacyStat | null]>>(rest, undefined);
    this.#run(path, callback, async (zk) => {
      const stat = await zk.exists(path, watching(watcher));
      return [stat === null ? null : legacyStat(stat)];
    });
  }

  /** (path, [watcher], callback) */
  getChildren(path: string, ...rest: readonly unknown[]): void {
    const [watcher, callback] = optional<OldWatcher | undefined, Callback<[readonly string[], LegacyStat]>>(
      rest,
      undefined,
    );
    this.#run(path, callback, async (zk) => {
      const { children, stat } = await zk.getChildren2(path, watching(watcher));
      return [children, legacyStat(stat)];
    });
  }

  getACL(path: string, callback: Callback<[ACL[], LegacyStat]>): void {
    this.#run(path, callback, async (zk) => {
      const { acl, stat } = await zk.getAcl(path);
      return [fromAcl(acl), legacyStat(stat)];
    });
  }

  /** (path, acls, [version], callback) */
  setACL(path: string, acls: readonly ACL[], ...rest: readonly unknown[]): void {
    const [version, callback] = optional<number, Callback<[LegacyStat]>>(rest, -1);
    this.#run(path, callback, async (zk) => [legacyStat(await zk.setAcl(path, toAcl(acls), version))]);
  }

  transaction(): LegacyTransaction {
    return new LegacyTransaction(() => this.#client());
  }

  // ---- frames

  #client(): ZooKeeper {
    if (this.#zk !== null) return this.#zk;
    const { sessionTimeout, spinDelay } = this.#options;
    const backoff = { firstMs: Math.min(25, spinDelay), longestMs: spinDelay };
    this.#zk = connect(this.#connectionString, { timeoutMs: sessionTimeout, backoff });
    this.#zk.onState((state) => {
      for (const value of STATES[state]) this.#enter(value);
    });
    return this.#zk;
  }

  #enter(state: StateValue): void {
    if (this.#state === state) return;
    this.#state = state;
    this.emit("state", state);
  }

  #run(path: string, callback: AnyCallback, operation: (zk: ZooKeeper) => Promise<readonly unknown[]>): void {
    validatePath(path);
    if (typeof callback !== "function") throw new Error("callback must be a function.");
    const told = callback as (...told: unknown[]) => void;
    this.#attempts(operation).then(
      // Called outside of the promise, so that errors thrown by the callback do not become rejections.
      (results) => queueMicrotask(() => told(null, ...results)),
      (error: unknown) => queueMicrotask(() => told(toException(error))),
    );
  }

  async #attempts<T>(operation: (zk: ZooKeeper) => Promise<T>): Promise<T> {
    const zk = this.#client();
    for (let attempt = 0; ; attempt++) {
      try {
        return await operation(zk);
      } catch (error) {
        if (!(error instanceof ConnectionLoss) || attempt >= this.#options.retries) throw error;
        await zk.wait(Math.min(1000 * 2 ** attempt, this.getSessionTimeout()));
      }
    }
  }
}

/** All operations take effect, or none. `commit` returns results in the old client's form: `type` is the opcode. */
class LegacyTransaction {
  readonly #client: () => ZooKeeper;
  readonly #ops: Parameters<ZooKeeper["multi"]>[0][number][] = [];

  constructor(client: () => ZooKeeper) {
    this.#client = client;
  }

  /** (path, [data], [acls], [mode]) */
  create(path: string, ...rest: readonly unknown[]): this {
    validatePath(path);
    const { data, acls, mode } = createArguments(rest);
    const options = { acl: toAcl(acls), ephemeral: (mode & 1) !== 0, sequential: (mode & 2) !== 0 };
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
    this.#ops.push({ type: "setData", path, data: data ?? null, version });
    return this;
  }

  remove(path: string, version = -1): this {
    validatePath(path);
    this.#ops.push({ type: "delete", path, version });
    return this;
  }

  commit(callback: Callback<[unknown[]]>): void {
    const told = (error: Error | undefined, results?: unknown[]) => queueMicrotask(() => callback(error, results));
    this.#client()
      .multi(this.#ops)
      .then(
        (results) =>
          told(
            undefined,
            results.map((result) => {
              const type = OPCODES[result.type];
              if (result.type === "create") return { type, path: result.path };
              return result.type === "setData" ? { type, stat: legacyStat(result.stat) } : { type };
            }),
          ),
        (error: { results?: readonly number[] | null }) =>
          told(
            toException(error),
            error.results?.map((err) => ({ type: ERROR_OPCODE, err })),
          ),
      );
  }
}

const OPCODES = { create: 1, delete: 2, setData: 5, check: 13 } as const;
const ERROR_OPCODE = -1;

/** Arguments of create are in this order, and any of them can be omitted; they are recognised by their types. */
function createArguments(given: readonly unknown[]) {
  const data = given.find((value) => Buffer.isBuffer(value)) as Buffer | undefined;
  const acls = (given.find((value) => Array.isArray(value)) as ACL[] | undefined) ?? ACL.OPEN_ACL_UNSAFE;
  const mode = (given.find((value) => typeof value === "number") as number | undefined) ?? CreateMode.PERSISTENT;
  const callback = given.find((value) => typeof value === "function") as Callback<[string]>;
  if (acls.length === 0) throw new Error("acls must be a non-empty array.");
  return { data: data ?? null, acls, mode, callback };
}

/** `(value, callback)` or `(callback)`. */
function optional<T, C>(given: readonly unknown[], missing: T): [T, C] {
  return given.length > 1 && given[1] !== undefined
    ? [(given[0] as T) ?? missing, given[1] as C]
    : [missing, given[0] as C];
}

function watching(watcher: OldWatcher | undefined): Watcher | undefined {
  if (typeof watcher !== "function") return undefined;
  return ({ type, path }) => {
    const event = EVENTS[type];
    // The end of the session is reported as a state, not to watchers.
    if (event !== undefined) watcher(new Event(event[0], event[1], path ?? undefined));
  };
}

async function subtree(zk: ZooKeeper, path: string): Promise<string[]> {
  const found = [path];
  for (const node of found) {
    const children = await zk.getChildren(node);
    for (const child of children) found.push(node === "/" ? `/${child}` : `${node}/${child}`);
  }
  return found;
}

function validatePath(path: unknown): void {
  if (typeof path !== "string" || path === "") throw new Error("Node path must be a non-empty string.");
  if (!path.startsWith("/")) throw new Error("Node path must start with / character.");
  if (path.length > 1 && path.endsWith("/")) throw new Error("Node path must not end with / character.");
  if (path.includes("//")) throw new Error("Node path must not contain empty node name.");
  if (/\/\.\.?(\/|$)/.test(path)) throw new Error("Node path must not contain relative path(s).");
}

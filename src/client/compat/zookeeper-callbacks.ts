/**
 * The callback API of the npm package zookeeper 7, implemented with this client. zookeeper.ts
 * builds that package's promise API on it.
 *
 * The names follow ZooKeeper's C client, which that package wraps. `a_` methods are asynchronous,
 * and with `watch` set they make this object emit the watch event. `aw_` methods take a function
 * for the watch event instead. Each returns 0 at once, and later calls its callback with an error
 * code, the text of that code, and its results.
 */
import { EventEmitter } from "node:events";
import type { Acl, SessionId } from "../../../spec/vocabulary.ts";
import { defer } from "../connection/completions.ts";
import {
  type ZooKeeper as Client,
  type ClientOptions,
  connect,
  type SessionState,
  type Stat,
  type WatchedEvent,
  type Watcher,
  ZooKeeperError,
} from "../index.ts";
import { leaveOutFields } from "./left-out.ts";
import { CONSTANTS, errorText } from "./zookeeper-constants.ts";

/** The options of a client. */
export interface Config {
  /** The connect string, `host:port,host:port/chroot`. */
  readonly connect: string;
  /** Session timeout in ms. */
  readonly timeout?: number;
  /** Together with `client_password`: the id of a session to continue, in hex. */
  readonly client_id?: string;
  /** The password of that session, in hex. */
  readonly client_password?: string;
  /** Whether data is read as a Buffer (the default) instead of as text. */
  readonly data_as_buffer?: boolean;
  /** The other options of the original package are accepted and ignored. */
  readonly [other: string]: unknown;
}

/** Gets the error code of an operation (0 for success), the text of that code, and the results. */
export type Callback = (rc: number, error: string, ...results: never[]) => void;

/** Gets the one event of a watch: a `ZOO_…_EVENT`, the state of the client, and the node's path. */
export type WatchCallback = (type: number, state: number, path: string) => void;

/** The data to write to a node. */
export type Data = string | Buffer | null | undefined;

/** One entry of an access control list. */
export interface LegacyAcl {
  /** The `ZOO_PERM_…` bits that the entry grants. */
  readonly perms?: number;
  /** Another spelling of `perms`. */
  readonly perm?: number;
  /** The scheme of authentication, such as "digest". */
  readonly scheme: string;
  /** The identity within the scheme. */
  readonly auth: string;
}

/** For each watch event: its type for a `WatchCallback`, and the name under which it is emitted. */
const EVENTS: Partial<Record<WatchedEvent["type"], readonly [type: number, name: string]>> = {
  NodeCreated: [CONSTANTS.ZOO_CREATED_EVENT, "created"],
  NodeDeleted: [CONSTANTS.ZOO_DELETED_EVENT, "deleted"],
  NodeDataChanged: [CONSTANTS.ZOO_CHANGED_EVENT, "changed"],
  NodeChildrenChanged: [CONSTANTS.ZOO_CHILD_EVENT, "child"],
};

const EPHEMERAL_FLAGS: readonly number[] = [
  CONSTANTS.ZOO_EPHEMERAL,
  CONSTANTS.ZOO_EPHEMERAL_SEQUENTIAL,
];

const SEQUENTIAL_FLAGS: readonly number[] = [
  CONSTANTS.ZOO_PERSISTENT_SEQUENTIAL,
  CONSTANTS.ZOO_EPHEMERAL_SEQUENTIAL,
  CONSTANTS.ZOO_PERSISTENT_SEQUENTIAL_WITH_TTL,
];

const TTL_FLAGS: readonly number[] = [
  CONSTANTS.ZOO_PERSISTENT_WITH_TTL,
  CONSTANTS.ZOO_PERSISTENT_SEQUENTIAL_WITH_TTL,
];

/**
 * A client with callbacks. It emits "connect", "connecting" and "close" for its session, and
 * "created", "deleted", "changed" and "child" for its watches.
 */
export class CallbackZooKeeper extends EventEmitter {
  /** The options that the constructor got. They take precedence over those of `init`. */
  config: Config | undefined;

  /** The encoding in which data is read as text; null to read it as a Buffer. */
  encoding: BufferEncoding | null = null;

  /** The function that `setLogger` has set. Only calls of `log` reach it. */
  logger: ((...text: unknown[]) => void) | undefined;

  #zk: Client | null = null;

  /** The `ZOO_…_STATE` with which the session has failed; 0 if it has not. */
  #failedState = 0;

  constructor(config?: Config | string) {
    super();
    this.config = typeof config === "string" ? { connect: config } : config;
    leaveOutFields(this, "ZooKeeper", ["native"]);
  }

  /** Sets `logger`: to this function, to one that emits "log", or to none. */
  setLogger(logger: boolean | ((...text: unknown[]) => void)): void {
    if (typeof logger === "function") {
      this.logger = logger;
    } else {
      this.logger = logger ? (text) => this.emit("log", text) : undefined;
    }
  }

  /** Passes its arguments to `logger`, if there is one. */
  log(...text: unknown[]): void {
    this.logger?.(...text);
  }

  /** Begins to connect, with a new session unless the options name one. */
  init(given?: Config | string | Record<string, never>): this {
    const config = {
      ...(typeof given === "string" ? { connect: given } : given),
      ...this.config,
    } as Config;
    if (typeof config.connect !== "string") throw new Error("ZK init: connect is missing");
    if (config.data_as_buffer !== undefined) this.data_as_buffer = config.data_as_buffer;

    const zk = connect(config.connect, clientOptionsOf(config));
    this.#zk = zk;
    this.#failedState = 0;
    zk.onState((state) => defer(() => this.#emitState(state)));
    return this;
  }

  /**
   * Like `init`, but calls back when the client is connected, or has ended without a connection.
   */
  connect(
    options: Config | ((error: unknown, zk?: this) => void),
    callback?: (error: unknown, zk?: this) => void,
  ): void {
    const done = typeof options === "function" ? options : callback;
    this.init(typeof options === "function" ? {} : options);

    const client = this.#client();
    client.connected({ timeoutMs: Number.POSITIVE_INFINITY }).then(
      () => defer(() => done?.(null, this)),
      (error: unknown) => defer(() => done?.(error)),
    );
  }

  /** Closes the session. */
  close(): void {
    void this.#zk?.close();
  }

  /** Creates a node of the kind that `flags` names, such as `ZOO_EPHEMERAL`. Result: its path. */
  a_create(path: string, data: Data, flags: number, callback: Callback): number {
    return this.a_createTtl(path, data, flags, 0, callback);
  }

  /** Like `a_create`, with a time to live in ms for the flags that need one. */
  a_createTtl(path: string, data: Data, flags: number, ttl: number, callback: Callback): number {
    const options = {
      ephemeral: EPHEMERAL_FLAGS.includes(flags),
      sequential: SEQUENTIAL_FLAGS.includes(flags),
      container: flags === CONSTANTS.ZOO_CONTAINER,
      ...(TTL_FLAGS.includes(flags) ? { ttlMs: ttl } : {}),
    };

    return this.#run(
      callback,
      (zk) => zk.create(path, data ?? null, options),
      (value) => [value],
    );
  }

  /** Reads a node's metadata. Result: the stat. A missing node is the error ZNONODE. */
  a_exists(path: string, watch: boolean, callback: Callback): number {
    return this.#exists(path, this.#emittingWatcher(watch), callback);
  }

  /** Like `a_exists`, with a function for the watch event. */
  aw_exists(path: string, watcher: WatchCallback, callback: Callback): number {
    return this.#exists(path, callingWatcher(watcher), callback);
  }

  /** Reads a node. Results: its stat and its data. */
  a_get(path: string, watch: boolean, callback: Callback): number {
    return this.#get(path, this.#emittingWatcher(watch), callback);
  }

  /** Like `a_get`, with a function for the watch event. */
  aw_get(path: string, watcher: WatchCallback, callback: Callback): number {
    return this.#get(path, callingWatcher(watcher), callback);
  }

  /** Lists a node's children. Result: their names. */
  a_get_children(path: string, watch: boolean, callback: Callback): number {
    return this.#run(
      callback,
      (zk) => zk.getChildren(path, this.#emittingWatcher(watch)),
      (value) => [value],
    );
  }

  /** Like `a_get_children`, with a function for the watch event. */
  aw_get_children(path: string, watcher: WatchCallback, callback: Callback): number {
    return this.#run(
      callback,
      (zk) => zk.getChildren(path, callingWatcher(watcher)),
      (value) => [value],
    );
  }

  /** Lists a node's children. Results: their names, and the node's stat. */
  a_get_children2(path: string, watch: boolean, callback: Callback): number {
    return this.#children2(path, this.#emittingWatcher(watch), callback);
  }

  /** Like `a_get_children2`, with a function for the watch event. */
  aw_get_children2(path: string, watcher: WatchCallback, callback: Callback): number {
    return this.#children2(path, callingWatcher(watcher), callback);
  }

  /** Replaces a node's data if it has this version; -1 matches any. Result: the new stat. */
  a_set(path: string, data: Data, version: number, callback: Callback): number {
    return this.#run(
      callback,
      (zk) => zk.setData(path, data ?? null, versionOf(version)),
      (stat) => [this.#stat(stat)],
    );
  }

  /** Deletes a node if it has this version; -1 matches any. */
  a_delete_(path: string, version: number, callback: Callback): number {
    return this.#run(
      callback,
      (zk) => zk.delete(path, versionOf(version)),
      () => [],
    );
  }

  /** Reads a node's access control list. Results: the list, and the node's stat. */
  a_get_acl(path: string, callback: Callback): number {
    return this.#run(
      callback,
      (zk) => zk.getAcl(path),
      ({ acl, stat }) => {
        return [
          acl.map(({ perms, scheme, id }) => ({ perms, scheme, auth: id })),
          this.#stat(stat),
        ];
      },
    );
  }

  /** Replaces a node's access control list if that list has this version; -1 matches any. */
  a_set_acl(path: string, version: number, acl: readonly LegacyAcl[], callback: Callback): number {
    const acls: Acl[] = acl.map(({ perms, perm, scheme, auth }) => ({
      perms: perms ?? perm ?? 0,
      scheme,
      id: auth,
    }));
    return this.#run(
      callback,
      (zk) => zk.setAcl(path, acls, versionOf(version)),
      () => [],
    );
  }

  /** Adds credentials to this and every later connection. */
  add_auth(scheme: string, auth: string, callback: Callback): number {
    return this.#run(
      callback,
      (zk) => zk.addAuth(scheme, auth),
      () => [],
    );
  }

  /** Waits until the client's server has caught up with the leader. Result: the path. */
  a_sync(path: string, callback: Callback): number {
    return this.#run(
      callback,
      (zk) => zk.sync(path),
      () => [path],
    );
  }

  /** Reads the configuration of the ensemble. Results: its stat and its data. */
  a_getconfig(watch: boolean, callback: Callback): number {
    return this.#runWithData(callback, (zk) => zk.getConfig(this.#emittingWatcher(watch)));
  }

  /** Like `a_getconfig`, with a function for the watch event. */
  aw_getconfig(watcher: WatchCallback, callback: Callback): number {
    return this.#runWithData(callback, (zk) => zk.getConfig(callingWatcher(watcher)));
  }

  /**
   * Changes the members of the ensemble. Each list is separated by commas. The results are those of
   * `a_getconfig`.
   */
  a_reconfig(
    joining: string | null,
    leaving: string | null,
    members: string | null,
    version: number,
    callback: Callback,
  ): number {
    const list = (name: string, text: string | null) =>
      text === null ? {} : { [name]: text.split(",") };
    const change = {
      ...list("joining", joining),
      ...list("leaving", leaving),
      ...list("members", members),
    };

    return this.#runWithData(callback, (zk) => zk.reconfig({ ...change, fromVersion: version }));
  }

  /** Replaces the list of servers, `host:port,host:port`. Returns an error code. */
  set_servers(servers: string): number {
    try {
      this.#client().updateServerList(servers);
      return CONSTANTS.ZOK;
    } catch (error) {
      return codeOf(error);
    }
  }

  /** Creates the missing nodes of a path. */
  mkdirp(path: string, callback: (error: Error | null, made?: boolean) => void): void {
    const make = async (): Promise<void> => {
      for (let end = path.indexOf("/", 1); ; end = path.indexOf("/", end + 1)) {
        const prefix = end < 0 ? path : path.slice(0, end);
        await this.#client()
          .create(prefix, "created by zk-mkdir-p")
          .catch((error: { code?: number }) => {
            if (error.code !== CONSTANTS.ZNODEEXISTS) throw error;
          });
        if (end < 0) return;
      }
    };

    make().then(
      () => defer(() => callback(null, true)),
      (error: unknown) => {
        const code = codeOf(error);
        defer(() => callback(new Error(`Zookeeper Error: code=${code}   ${errorText(code)}`)));
      },
    );
  }

  /** One of the `ZOO_…_STATE` constants; 0 before `init` and after `close`. */
  get state(): number {
    const state = this.#zk?.state;
    if (state === "connected" || state === "readOnly") return CONSTANTS.ZOO_CONNECTED_STATE;
    if (state === "connecting" || state === "disconnected") return CONSTANTS.ZOO_CONNECTING_STATE;
    return this.#failedState;
  }

  /** The session timeout in ms; 0 before `init`. */
  get timeout(): number {
    return this.#zk?.sessionTimeoutMs ?? 0;
  }

  /** The id of the session in hex, as `init` accepts it. */
  get client_id(): string {
    return BigInt.asUintN(64, this.#zk?.sessionId ?? 0n).toString(16);
  }

  /** The password of the session in hex, as `init` accepts it. */
  get client_password(): string {
    return (this.#zk?.sessionPassword ?? Buffer.alloc(16)).toString("hex");
  }

  /** ZINVALIDSTATE if the session has expired or its credentials were refused; otherwise 0. */
  get is_unrecoverable(): number {
    return this.#failedState === 0 ? 0 : CONSTANTS.ZINVALIDSTATE;
  }

  /** Sets `encoding`. */
  setEncoding(encoding: BufferEncoding | null): void {
    this.encoding = encoding;
  }

  /** Whether data is read as a Buffer. If it is set to false, data is read as UTF-8 text. */
  get data_as_buffer(): boolean {
    return this.encoding === null;
  }

  set data_as_buffer(asBuffer: boolean) {
    this.encoding = asBuffer ? null : "utf8";
  }

  // ---- the bridge to this package's client

  /** Returns the client that does the work, and creates it on first use. */
  #client(): Client {
    if (this.#zk === null) this.init();
    return this.#zk as Client;
  }

  /** Emits the event for a new state of the session. */
  #emitState(state: SessionState): void {
    if (state === "SyncConnected" || state === "ConnectedReadOnly") {
      this.emit("connect", this);
    } else if (state === "Disconnected") {
      this.emit("connecting", this);
    } else {
      if (state === "Expired") this.#failedState = CONSTANTS.ZOO_EXPIRED_SESSION_STATE;
      if (state === "AuthFailed") this.#failedState = CONSTANTS.ZOO_AUTH_FAILED_STATE;
      this.emit("close", this, this.#failedState);
    }
  }

  #exists(path: string, watcher: Watcher | undefined, callback: Callback): number {
    return this.#run(
      callback,
      (zk) => zk.exists(path, watcher),
      (stat) => (stat === null ? null : [this.#stat(stat)]),
    );
  }

  #get(path: string, watcher: Watcher | undefined, callback: Callback): number {
    return this.#runWithData(callback, (zk) => zk.getData(path, watcher));
  }

  #children2(path: string, watcher: Watcher | undefined, callback: Callback): number {
    return this.#run(
      callback,
      (zk) => zk.getChildren2(path, watcher),
      ({ children, stat }) => [children, this.#stat(stat)],
    );
  }

  /** Runs an operation whose results are a stat and data. */
  #runWithData(
    callback: Callback,
    read: (zk: Client) => Promise<{ data: Buffer | null; stat: Stat }>,
  ): number {
    return this.#run(callback, read, ({ data, stat }) => {
      const value = this.encoding === null || data === null ? data : data.toString(this.encoding);
      return [this.#stat(stat), value];
    });
  }

  /**
   * The watcher for an `a_` method: if a watch is wanted, one that makes this object emit its
   * event.
   */
  #emittingWatcher(watch: boolean): Watcher | undefined {
    return watch ? this.#emit : undefined;
  }

  /**
   * All watches of `a_` methods share this function, so that a watch that is set twice fires once.
   */
  readonly #emit: Watcher = ({ type, path }) => {
    const event = EVENTS[type];
    if (event === undefined) return;

    const [, name] = event;
    defer(() => this.emit(name, this, path));
  };

  /** Converts a node's metadata to the form of the original package. */
  #stat(stat: Stat) {
    return {
      czxid: stat.czxid,
      mzxid: stat.mzxid,
      pzxid: stat.pzxid,
      dataLength: stat.dataLength,
      numChildren: stat.numChildren,
      version: stat.version,
      cversion: stat.cversion,
      aversion: stat.aversion,
      ctime: new Date(stat.ctime),
      mtime: new Date(stat.mtime),
      ephemeralOwner: BigInt.asUintN(64, stat.ephemeralOwner).toString(16),
      createdInThisSession: stat.ephemeralOwner === this.#zk?.sessionId,
    };
  }

  /**
   * Runs an operation and calls back. Callbacks and events all reach the program one microtask
   * after they have reached this layer, so they keep their order.
   * @param results converts the operation's value to the results of the callback; null stands for
   * ZNONODE
   */
  #run<T>(
    callback: Callback,
    operation: (zk: Client) => Promise<T>,
    results: (value: T) => readonly unknown[] | null,
  ): number {
    const callBack = (code: number, values: readonly unknown[]) =>
      defer(() => callback(code, errorText(code), ...(values as never[])));

    operation(this.#client()).then(
      (value) => {
        const values = results(value);
        callBack(values === null ? CONSTANTS.ZNONODE : CONSTANTS.ZOK, values ?? []);
      },
      (error: unknown) => callBack(codeOf(error), []),
    );
    return CONSTANTS.ZOK;
  }
}

// The constants are also static properties, which the class with promises inherits.
Object.assign(CallbackZooKeeper, CONSTANTS);

function clientOptionsOf(config: Config): ClientOptions {
  const { timeout, client_id: id, client_password: password } = config;

  // The C client has one session, which only a server can expire.
  let options: ClientOptions = { renewSession: false, localExpiry: false };

  if (timeout !== undefined) {
    options = { ...options, sessionTimeoutMs: Math.trunc(Number(timeout)) };
  }

  if (id !== undefined && password !== undefined) {
    const session = {
      id: BigInt.asIntN(64, BigInt(`0x${id}`)) as SessionId,
      password: Buffer.from(password, "hex"),
    };
    options = { ...options, session };
  }
  return options;
}

/** The watcher for an `aw_` method: one that calls the program's function. */
function callingWatcher(watcher: WatchCallback): Watcher {
  return ({ type, path }) => {
    const event = EVENTS[type];
    if (event === undefined) return;

    const [code] = event;
    defer(() => watcher(code, CONSTANTS.ZOO_CONNECTED_STATE, path ?? ""));
  };
}

function codeOf(error: unknown): number {
  return error instanceof ZooKeeperError ? error.code : CONSTANTS.ZSYSTEMERROR;
}

/** The original package converts any value to an integer of 32 bits, even the text "-1". */
function versionOf(version = -1): number {
  return version | 0;
}

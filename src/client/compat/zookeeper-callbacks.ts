/**
 * The callbacks of the npm package zookeeper 7 (`a_get`, `aw_get`, …), its events and error codes.
 */
import { EventEmitter } from "node:events";
import type { Acl, SessionId } from "../../../spec/vocabulary.ts";
import { soon } from "../connection/completions.ts";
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
import { CONSTANTS, errorText } from "./zookeeper-constants.ts";

export interface Config {
  readonly connect: string;
  /** Session timeout in ms. */
  readonly timeout?: number;
  readonly client_id?: string;
  readonly client_password?: string;
  readonly data_as_buffer?: boolean;
  readonly [other: string]: unknown;
}

export type Callback = (rc: number, error: string, ...results: never[]) => void;
export type WatchCallback = (type: number, state: number, path: string) => void;
export type Data = string | Buffer | null | undefined;
export interface OldAcl {
  readonly perms?: number;
  readonly perm?: number;
  readonly scheme: string;
  readonly auth: string;
}

const EVENTS: Partial<Record<WatchedEvent["type"], readonly [type: number, name: string]>> = {
  NodeCreated: [CONSTANTS.ZOO_CREATED_EVENT, "created"],
  NodeDeleted: [CONSTANTS.ZOO_DELETED_EVENT, "deleted"],
  NodeDataChanged: [CONSTANTS.ZOO_CHANGED_EVENT, "changed"],
  NodeChildrenChanged: [CONSTANTS.ZOO_CHILD_EVENT, "child"],
};

export class CallbackZooKeeper extends EventEmitter {
  config: Config | undefined;
  encoding: BufferEncoding | null = null;
  logger: ((...text: unknown[]) => void) | undefined;
  #zk: Client | null = null;
  #end = 0;

  constructor(config?: Config | string) {
    super();
    this.config = typeof config === "string" ? { connect: config } : config;
  }

  setLogger(logger: boolean | ((...text: unknown[]) => void)): void {
    if (typeof logger === "function") {
      this.logger = logger;
    } else {
      this.logger = logger ? (text) => this.emit("log", text) : undefined;
    }
  }

  init(given?: Config | string | Record<string, never>): this {
    const config = {
      ...(typeof given === "string" ? { connect: given } : given),
      ...this.config,
    } as Config;
    if (typeof config.connect !== "string") throw new Error("ZK init: connect is missing");
    if (config.data_as_buffer !== undefined) this.data_as_buffer = config.data_as_buffer;
    const { client_id: id, client_password: password } = config;
    const session =
      id === undefined || password === undefined
        ? {}
        : {
            session: {
              id: BigInt.asIntN(64, BigInt(`0x${id}`)) as SessionId,
              password: Buffer.from(password, "hex"),
            },
          };
    const options: ClientOptions = {
      ...(config.timeout === undefined
        ? {}
        : { sessionTimeoutMs: Math.trunc(Number(config.timeout)) }),
      renewSession: false,
      localExpiry: false,
      ...session,
    };
    const zk = connect(config.connect, options);
    this.#zk = zk;
    this.#end = 0;
    zk.onState((state) => soon(() => this.#entered(state)));
    return this;
  }

  connect(
    options: Config | ((error: unknown, zk?: this) => void),
    callback?: (error: unknown, zk?: this) => void,
  ): void {
    const told = typeof options === "function" ? options : callback;
    this.init(typeof options === "function" ? {} : options);
    const client = this.#client();
    client.connected({ timeoutMs: Number.POSITIVE_INFINITY }).then(
      () => soon(() => told?.(null, this)),
      (error: unknown) => soon(() => told?.(error)),
    );
  }

  close(): void {
    void this.#zk?.close();
  }

  a_create(path: string, data: Data, flags: number, callback: Callback): number {
    return this.a_createTtl(path, data, flags, 0, callback);
  }

  a_createTtl(path: string, data: Data, flags: number, ttl: number, callback: Callback): number {
    const isTtl =
      flags === CONSTANTS.ZOO_PERSISTENT_WITH_TTL ||
      flags === CONSTANTS.ZOO_PERSISTENT_SEQUENTIAL_WITH_TTL;
    const options = {
      ephemeral: flags === 1 || flags === 3,
      sequential: flags === 2 || flags === 3 || flags === 6,
      container: flags === 4,
      ...(isTtl ? { ttlMs: ttl } : {}),
    };
    return this.#run(
      callback,
      (zk) => zk.create(path, data ?? null, options),
      (value) => [value],
    );
  }

  a_exists(path: string, watch: boolean, callback: Callback): number {
    return this.#exists(path, this.#emitting(watch), callback);
  }

  aw_exists(path: string, watcher: WatchCallback, callback: Callback): number {
    return this.#exists(path, calling(watcher), callback);
  }

  a_get(path: string, watch: boolean, callback: Callback): number {
    return this.#get(path, this.#emitting(watch), callback);
  }

  aw_get(path: string, watcher: WatchCallback, callback: Callback): number {
    return this.#get(path, calling(watcher), callback);
  }

  a_get_children(path: string, watch: boolean, callback: Callback): number {
    return this.#run(
      callback,
      (zk) => zk.getChildren(path, this.#emitting(watch)),
      (value) => [value],
    );
  }

  aw_get_children(path: string, watcher: WatchCallback, callback: Callback): number {
    return this.#run(
      callback,
      (zk) => zk.getChildren(path, calling(watcher)),
      (value) => [value],
    );
  }

  a_get_children2(path: string, watch: boolean, callback: Callback): number {
    return this.#children2(path, this.#emitting(watch), callback);
  }

  aw_get_children2(path: string, watcher: WatchCallback, callback: Callback): number {
    return this.#children2(path, calling(watcher), callback);
  }

  a_set(path: string, data: Data, version: number, callback: Callback): number {
    return this.#run(
      callback,
      (zk) => zk.setData(path, data ?? null, versionOf(version)),
      (stat) => [this.#stat(stat)],
    );
  }

  a_delete_(path: string, version: number, callback: Callback): number {
    return this.#run(
      callback,
      (zk) => zk.delete(path, versionOf(version)),
      () => [],
    );
  }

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

  a_set_acl(path: string, version: number, acl: readonly OldAcl[], callback: Callback): number {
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

  add_auth(scheme: string, auth: string, callback: Callback): number {
    return this.#run(
      callback,
      (zk) => zk.addAuth(scheme, auth),
      () => [],
    );
  }

  a_sync(path: string, callback: Callback): number {
    return this.#run(
      callback,
      (zk) => zk.sync(path),
      () => [path],
    );
  }

  a_getconfig(watch: boolean, callback: Callback): number {
    return this.#config(callback, (zk) => zk.getConfig(this.#emitting(watch)));
  }

  aw_getconfig(watcher: WatchCallback, callback: Callback): number {
    return this.#config(callback, (zk) => zk.getConfig(calling(watcher)));
  }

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
    return this.#config(callback, (zk) => zk.reconfig({ ...change, fromVersion: version }));
  }

  /** Creates the missing nodes of a path. */
  mkdirp(path: string, callback: (error: Error | null, made?: boolean) => void): void {
    const make = async (): Promise<void> => {
      for (let end = path.indexOf("/", 1); ; end = path.indexOf("/", end + 1)) {
        const part = end < 0 ? path : path.slice(0, end);
        await this.#client()
          .create(part, "created by zk-mkdir-p")
          .catch((error: { code?: number }) => {
            if (error.code !== CONSTANTS.ZNODEEXISTS) throw error;
          });
        if (end < 0) return;
      }
    };
    make().then(
      () => soon(() => callback(null, true)),
      (error: unknown) =>
        soon(() =>
          callback(
            new Error(`Zookeeper Error: code=${codeOf(error)}   ${errorText(codeOf(error))}`),
          ),
        ),
    );
  }

  get state(): number {
    const state = this.#zk?.state;
    if (state === "connected" || state === "readOnly") return CONSTANTS.ZOO_CONNECTED_STATE;
    if (state === "connecting" || state === "disconnected") return CONSTANTS.ZOO_CONNECTING_STATE;
    return this.#end;
  }

  get timeout(): number {
    return this.#zk?.sessionTimeoutMs ?? 0;
  }

  /** In hex, as accepted by `init`. */
  get client_id(): string {
    return BigInt.asUintN(64, this.#zk?.sessionId ?? 0n).toString(16);
  }

  get client_password(): string {
    return (this.#zk?.sessionPassword ?? Buffer.alloc(16)).toString("hex");
  }

  get is_unrecoverable(): number {
    return this.#end === 0 ? 0 : CONSTANTS.ZINVALIDSTATE;
  }

  setEncoding(encoding: BufferEncoding | null): void {
    this.encoding = encoding;
  }

  get data_as_buffer(): boolean {
    return this.encoding === null;
  }

  set data_as_buffer(asBuffer: boolean) {
    this.encoding = asBuffer ? null : "utf8";
  }

  // ---- frames

  #client(): Client {
    if (this.#zk === null) this.init();
    return this.#zk as Client;
  }

  #entered(state: SessionState): void {
    if (state === "SyncConnected" || state === "ConnectedReadOnly") {
      this.emit("connect", this);
    } else if (state === "Disconnected") {
      this.emit("connecting", this);
    } else {
      if (state === "Expired") this.#end = CONSTANTS.ZOO_EXPIRED_SESSION_STATE;
      if (state === "AuthFailed") this.#end = CONSTANTS.ZOO_AUTH_FAILED_STATE;
      this.emit("close", this, this.#end);
    }
  }

  #exists(path: string, watcher: Watcher | undefined, callback: Callback): number {
    return this.#run(
      callback,
      (zk) => zk.exists(path, watcher),
      (stat) => {
        return stat && [this.#stat(stat)];
      },
    );
  }

  #get(path: string, watcher: Watcher | undefined, callback: Callback): number {
    return this.#config(callback, (zk) => zk.getData(path, watcher));
  }

  #children2(path: string, watcher: Watcher | undefined, callback: Callback): number {
    return this.#run(
      callback,
      (zk) => zk.getChildren2(path, watcher),
      ({ children, stat }) => {
        return [children, this.#stat(stat)];
      },
    );
  }

  /** For operations that return data and a stat. */
  #config(
    callback: Callback,
    read: (zk: Client) => Promise<{ data: Buffer | null; stat: Stat }>,
  ): number {
    return this.#run(
      callback,
      (zk) => read(zk),
      ({ data, stat }) => {
        return [
          this.#stat(stat),
          this.encoding === null || data === null ? data : data.toString(this.encoding),
        ];
      },
    );
  }

  /** One-shot watches whose events this object emits with their path, for example "changed". */
  #emitting(watch: boolean): Watcher | undefined {
    return watch ? this.#emit : undefined;
  }

  /** One function, so that a watch that is set twice fires once. */
  readonly #emit: Watcher = ({ type, path }) => {
    const event = EVENTS[type];
    if (event !== undefined) soon(() => this.emit(event[1], this, path));
  };

  #stat(stat: Stat) {
    const {
      czxid,
      mzxid,
      pzxid,
      dataLength,
      numChildren,
      version,
      cversion,
      aversion,
      ctime,
      mtime,
      ephemeralOwner,
    } = stat;
    return {
      czxid,
      mzxid,
      pzxid,
      dataLength,
      numChildren,
      version,
      cversion,
      aversion,
      ctime: new Date(ctime),
      mtime: new Date(mtime),
      ephemeralOwner: BigInt.asUintN(64, ephemeralOwner).toString(16),
      createdInThisSession: ephemeralOwner === this.#zk?.sessionId,
    };
  }

  /**
   * Callbacks and events all reach the program one microtask after the client has told this layer,
   * so they keep their order.
   */
  #run<T>(
    callback: Callback,
    operation: (zk: Client) => Promise<T>,
    results: (value: T) => readonly unknown[] | null,
  ): number {
    const tell = (code: number, values: readonly unknown[]) =>
      soon(() => callback(code, errorText(code), ...(values as never[])));
    operation(this.#client()).then(
      (value) => {
        const values = results(value);
        tell(values === null ? CONSTANTS.ZNONODE : CONSTANTS.ZOK, values ?? []);
      },
      (error: unknown) => tell(codeOf(error), []),
    );
    return CONSTANTS.ZOK;
  }
}

function calling(watcher: WatchCallback): Watcher {
  return ({ type, path }) => {
    const event = EVENTS[type];
    if (event !== undefined) {
      soon(() => watcher(event[0], CONSTANTS.ZOO_CONNECTED_STATE, path ?? ""));
    }
  };
}

function codeOf(error: unknown): number {
  return error instanceof ZooKeeperError ? error.code : CONSTANTS.ZSYSTEMERROR;
}

/** The addon converts any value to 32 bits, such as "-1". */
function versionOf(version = -1): number {
  return version | 0;
}

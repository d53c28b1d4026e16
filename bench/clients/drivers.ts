/**
 * The ZooKeeper clients for JavaScript that `npm run bench -- --clients` compares. Each is wrapped
 * in the same small interface, a driver, so that all of them are measured alike.
 */
import { createRequire } from "node:module";
import { join } from "node:path";
import { connect } from "../../src/client/index.ts";

/** Measured requests: what is called, and how many replies may be outstanding. */
export interface Work {
  readonly kind: "get" | "set";
  readonly outstanding: number;
}

/** Result of one run of one client. */
export interface Speed {
  readonly perSecond: number;

  /** CPU time of the client's process, in µs. */
  readonly cpuPerOperation: number;
}

export const WORKS: readonly Work[] = [
  { kind: "get", outstanding: 1 },
  { kind: "get", outstanding: 100 },
  { kind: "set", outstanding: 1 },
  { kind: "set", outstanding: 100 },
];

export const DATA_BYTES = 100;

/** Each run has a warm-up, followed by the time that is measured. */
export const WARM_MS = 1000;
export const MEASURED_MS = 1500;

/**
 * A connected client. Both requests access the node `PATH`, and resolve when the reply arrives.
 */
interface Driver {
  get(): Promise<unknown>;
  set(data: Buffer): Promise<unknown>;
  close(): Promise<void>;
}

/** Connects to `address`. `folder`: where the other clients' packages are installed. */
export type Connect = (address: string, folder: string) => Promise<Driver>;

export const PATH = "/measured";

/** What this bench uses of node-zookeeper-client. */
interface CallbackClient {
  once(event: "connected", listener: () => void): void;
  connect(): void;
  close(): void;
  getData(path: string, done: (error: Error | null) => void): void;
  setData(path: string, data: Buffer, done: (error: Error | null) => void): void;
}

/** What this bench uses of the package `zookeeper`, which wraps ZooKeeper's C client. */
interface NativeClient {
  connect(options: object, done: () => void): void;
  close(): void;
  get(path: string, watch: boolean): Promise<unknown>;
  set(path: string, data: Buffer, version: number): Promise<unknown>;
}

/** The clients by the names of their packages. Ours is the first. */
export const DRIVERS: Readonly<Record<string, Connect>> = {
  zoetrope: async (address) => {
    const zk = connect(address);
    await zk.connected();
    return {
      get: () => zk.getData(PATH),
      set: (data) => zk.setData(PATH, data),
      close: () => zk.close(),
    };
  },

  "node-zookeeper-client": async (address, folder) => {
    const { createClient } = load(folder, "node-zookeeper-client") as {
      createClient(address: string): CallbackClient;
    };
    const zk = createClient(address);
    await new Promise<void>((resolve) => {
      zk.once("connected", resolve);
      zk.connect();
    });

    return {
      get: () => promised((done) => zk.getData(PATH, done)),
      set: (data) => promised((done) => zk.setData(PATH, data, done)),
      close: async () => zk.close(),
    };
  },

  zookeeper: async (address, folder) => {
    const { Promise: Client } = load(folder, "zookeeper") as { Promise: new () => NativeClient };
    const zk = new Client();
    await new Promise<void>((resolve) => {
      zk.connect(
        { connect: address, timeout: 10_000, debug_level: 1, host_order_deterministic: false },
        resolve,
      );
    });

    return {
      get: () => zk.get(PATH, false),
      set: (data) => zk.set(PATH, data, -1),
      close: async () => zk.close(),
    };
  },
};

/** Loads a CommonJS package that is installed in `folder`. */
function load(folder: string, name: string): unknown {
  return createRequire(join(folder, "package.json"))(name);
}

/** Turns a call with a Node-style callback into a promise. */
function promised(start: (done: (error: Error | null) => void) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    start((error) => (error === null || error === undefined ? resolve() : reject(error)));
  });
}

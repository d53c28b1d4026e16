/**
 * The API of the npm package zookeeper 7 (a native addon around the C client), implemented with
 * this client: promises, the older callbacks, events and error codes. No compilation is needed.
 */
import {
  type Callback,
  CallbackZooKeeper,
  type Data,
  type OldAcl,
  type WatchCallback,
} from "./zookeeper-callbacks.ts";
import { CONSTANTS } from "./zookeeper-constants.ts";

/**
 * The promise API, built on the callbacks. Promises reject with an Error such as "-101 no node",
 * whose `cause` has the details.
 */
class ZooKeeper extends CallbackZooKeeper {
  static readonly constants = CONSTANTS;

  on_connected(): Promise<this> {
    return new Promise((resolve) => this.once("connect", () => resolve(this)));
  }

  create(path: string, data: Data, flags: number, ttl?: number): Promise<string> {
    return promised((callback) => this.a_createTtl(path, data, flags, ttl ?? 0, callback));
  }

  exists(path: string, watch = false): Promise<unknown> {
    return promised((callback) => this.a_exists(path, watch, callback));
  }

  w_exists(path: string, watcher: WatchCallback): Promise<unknown> {
    return promised((callback) => this.aw_exists(path, watcher, callback));
  }

  pathExists(path: string, watch = false): Promise<boolean> {
    return this.exists(path, watch).then(Boolean, () => false);
  }

  w_pathExists(path: string, watcher: WatchCallback): Promise<boolean> {
    return this.w_exists(path, watcher).then(Boolean, () => false);
  }

  /** @returns [stat, data] */
  get(path: string, watch = false): Promise<[unknown, string | Buffer]> {
    return promised((callback) => this.a_get(path, watch, callback));
  }

  w_get(path: string, watcher: WatchCallback): Promise<[unknown, string | Buffer]> {
    return promised((callback) => this.aw_get(path, watcher, callback));
  }

  get_children(path: string, watch = false): Promise<string[]> {
    return promised((callback) => this.a_get_children(path, watch, callback));
  }

  w_get_children(path: string, watcher: WatchCallback): Promise<string[]> {
    return promised((callback) => this.aw_get_children(path, watcher, callback));
  }

  /** @returns [children, stat] */
  get_children2(path: string, watch = false): Promise<[string[], unknown]> {
    return promised((callback) => this.a_get_children2(path, watch, callback));
  }

  w_get_children2(path: string, watcher: WatchCallback): Promise<[string[], unknown]> {
    return promised((callback) => this.aw_get_children2(path, watcher, callback));
  }

  set(path: string, data: Data, version: number): Promise<unknown> {
    return promised((callback) => this.a_set(path, data, version, callback));
  }

  delete_(path: string, version: number): Promise<void> {
    return promised((callback) => this.a_delete_(path, version, callback));
  }

  get_acl(path: string): Promise<unknown> {
    return promised((callback) => this.a_get_acl(path, callback));
  }

  set_acl(path: string, version: number, acl: readonly OldAcl[]): Promise<void> {
    return promised((callback) => this.a_set_acl(path, version, acl, callback));
  }

  sync(path: string): Promise<void> {
    return promised((callback) => this.a_sync(path, callback));
  }

  getconfig(watch = false): Promise<unknown> {
    return promised((callback) => this.a_getconfig(watch, callback));
  }

  w_getconfig(watcher: WatchCallback): Promise<unknown> {
    return promised((callback) => this.aw_getconfig(watcher, callback));
  }

  reconfig(
    joining: string | null,
    leaving: string | null,
    members: string | null,
    version: number,
  ): Promise<unknown> {
    return promised((callback) => this.a_reconfig(joining, leaving, members, version, callback));
  }
}

// Older names of the package's class, and its constants as static properties.
Object.assign(ZooKeeper, CONSTANTS, {
  default: ZooKeeper,
  ZK: ZooKeeper,
  Promise: ZooKeeper,
  ZooKeeper: CallbackZooKeeper,
});

export default ZooKeeper;
/** What Node's `require` returns for this module. @internal */
export { ZooKeeper as "module.exports" };

function promised<T>(call: (callback: Callback) => number): Promise<T> {
  return new Promise((resolve, reject) => {
    call((rc: number, error: string, ...results: unknown[]) => {
      if (rc === CONSTANTS.ZOK) {
        resolve((results.length === 1 ? results[0] : results) as T);
      } else {
        reject(new Error(`${rc} ${error}`));
      }
    });
  });
}

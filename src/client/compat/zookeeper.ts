/**
 * A drop-in replacement for the npm package zookeeper 7, implemented with this client. That package
 * is a native addon around the C client; this one needs no compiler. This file has its promise API,
 * which wraps the callback API (zookeeper-callbacks.ts).
 */
import { LegacyPromise } from "./legacy-promise.ts";
import {
  type Callback,
  CallbackZooKeeper,
  type Config,
  type Data,
  type LegacyAcl,
  type WatchCallback,
} from "./zookeeper-callbacks.ts";
import { CONSTANTS } from "./zookeeper-constants.ts";

/**
 * A client with promises, and with the callbacks of its base class. Promises reject with an Error
 * such as "-101 no node". With `watch` set, the client emits the watch event; the `w_` methods take
 * a function for it instead.
 */
class ZooKeeper extends CallbackZooKeeper {
  /** Permissions, states, create flags, error codes and event types. */
  static readonly constants = CONSTANTS;

  /** Resolves at the next "connect" event. */
  on_connected(): Promise<this> {
    return new LegacyPromise((resolve) => this.once("connect", () => resolve(this)));
  }

  /** Creates a node of the kind that `flags` names, and resolves with its path. */
  create(path: string, data: Data, flags: number, ttl?: number): Promise<string> {
    return promisify((callback) => this.a_createTtl(path, data, flags, ttl ?? 0, callback));
  }

  /** Resolves with a node's stat, and rejects if there is no such node. */
  exists(path: string, watch = false): Promise<unknown> {
    return promisify((callback) => this.a_exists(path, watch, callback));
  }

  /** Like `exists`, with a function for the watch event. */
  w_exists(path: string, watcher: WatchCallback): Promise<unknown> {
    return promisify((callback) => this.aw_exists(path, watcher, callback));
  }

  /** Whether the node exists. Every error counts as false. */
  pathExists(path: string, watch = false): Promise<boolean> {
    return this.exists(path, watch).then(Boolean, () => false);
  }

  /** Like `pathExists`, with a function for the watch event. */
  w_pathExists(path: string, watcher: WatchCallback): Promise<boolean> {
    return this.w_exists(path, watcher).then(Boolean, () => false);
  }

  /** Resolves with a node's stat and data. */
  get(path: string, watch = false): Promise<[unknown, string | Buffer]> {
    return promisify((callback) => this.a_get(path, watch, callback));
  }

  /** Like `get`, with a function for the watch event. */
  w_get(path: string, watcher: WatchCallback): Promise<[unknown, string | Buffer]> {
    return promisify((callback) => this.aw_get(path, watcher, callback));
  }

  /** Resolves with the names of a node's children. */
  get_children(path: string, watch = false): Promise<string[]> {
    return promisify((callback) => this.a_get_children(path, watch, callback));
  }

  /** Like `get_children`, with a function for the watch event. */
  w_get_children(path: string, watcher: WatchCallback): Promise<string[]> {
    return promisify((callback) => this.aw_get_children(path, watcher, callback));
  }

  /** Resolves with the names of a node's children, and its stat. */
  get_children2(path: string, watch = false): Promise<[string[], unknown]> {
    return promisify((callback) => this.a_get_children2(path, watch, callback));
  }

  /** Like `get_children2`, with a function for the watch event. */
  w_get_children2(path: string, watcher: WatchCallback): Promise<[string[], unknown]> {
    return promisify((callback) => this.aw_get_children2(path, watcher, callback));
  }

  /** Replaces a node's data if it has this version (-1 matches any), and resolves with its stat. */
  set(path: string, data: Data, version: number): Promise<unknown> {
    return promisify((callback) => this.a_set(path, data, version, callback));
  }

  /** Deletes a node if it has this version; -1 matches any. */
  delete_(path: string, version: number): Promise<void> {
    return promisify((callback) => this.a_delete_(path, version, callback));
  }

  /** Resolves with a node's access control list and stat. */
  get_acl(path: string): Promise<unknown> {
    return promisify((callback) => this.a_get_acl(path, callback));
  }

  /** Replaces a node's access control list if that list has this version; -1 matches any. */
  set_acl(path: string, version: number, acl: readonly LegacyAcl[]): Promise<void> {
    return promisify((callback) => this.a_set_acl(path, version, acl, callback));
  }

  /** Resolves when the client's server has caught up with the leader. */
  sync(path: string): Promise<void> {
    return promisify((callback) => this.a_sync(path, callback));
  }

  /** Resolves with the stat and the data of the ensemble's configuration. */
  getconfig(watch = false): Promise<unknown> {
    return promisify((callback) => this.a_getconfig(watch, callback));
  }

  /** Like `getconfig`, with a function for the watch event. */
  w_getconfig(watcher: WatchCallback): Promise<unknown> {
    return promisify((callback) => this.aw_getconfig(watcher, callback));
  }

  /** Changes the members of the ensemble. Each list is separated by commas. */
  reconfig(
    joining: string | null,
    leaving: string | null,
    members: string | null,
    version: number,
  ): Promise<unknown> {
    return promisify((callback) => this.a_reconfig(joining, leaving, members, version, callback));
  }

  /** Calls a method of the callback API with these arguments, and returns a promise instead. */
  promisify<T>(method: (...args: never[]) => number, args: readonly unknown[]): Promise<T> {
    return promisify((callback) => Reflect.apply(method, this, [...args, callback]));
  }
}

// For `require`, the module is the class itself. So its types are exported as `ZooKeeper.Config`
// and so on.
declare namespace ZooKeeper {
  export type { Callback, CallbackZooKeeper, Config, Data, LegacyAcl, WatchCallback };
}

// Older names of the package's classes.
Object.assign(ZooKeeper, {
  default: ZooKeeper,
  ZK: ZooKeeper,
  Promise: ZooKeeper,
  ZooKeeper: CallbackZooKeeper,
});

export default ZooKeeper;
/** What Node's `require` returns for this module. @internal */
export { ZooKeeper as "module.exports" };

/** Runs a method of the callback API. The promise gets its one result, or an array of several. */
function promisify<T>(call: (callback: Callback) => number): Promise<T> {
  return new LegacyPromise((resolve, reject) => {
    call((rc: number, error: string, ...results: unknown[]) => {
      if (rc === CONSTANTS.ZOK) {
        resolve((results.length === 1 ? results[0] : results) as T);
      } else {
        reject(new Error(`${rc} ${error}`));
      }
    });
  });
}

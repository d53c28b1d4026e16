/**
 * The queue behind locks and elections. Each waiting client creates an ephemeral sequential node and watches only the
 * last node that blocks it, so that a release wakes one client instead of all (Hunt et al., ATC 2010, section 2.4).
 * Nodes are named as in Curator, and the order depends on the sequence numbers alone, so Curator and kazoo clients can
 * wait in the same queue.
 */
import type { Zxid } from "../../../spec/vocabulary.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import { ConnectionLoss, errorFor, NodeExists, NoNode, OperationTimeout } from "../errors.ts";
import type { Data } from "../operations.ts";
import type { Watcher } from "../watches.ts";
import type { ZooKeeper } from "../zookeeper.ts";

/** How long to wait for other clients. */
export interface WaitOptions {
  /** Stops waiting; the promise then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
  /** Time limit in ms; the promise then rejects with OperationTimeout. */
  readonly timeoutMs?: number;
}

/** One place in the queue. */
export interface Place {
  /** Full path of the node. */
  readonly path: string;
  /**
   * Zxid of the node's creation. It increases from holder to holder, so a store can refuse writes of earlier holders.
   */
  readonly fence: Zxid;
}

let places = 0;

/**
 * Joins the queue below `parent`, which is created if necessary. After a ConnectionLoss it is unknown whether the node
 * was created, so its name contains a unique id, and an existing node with this id is searched before another is
 * created.
 * @param name prefix of the sequence number, such as "lock-"
 */
export async function join(zk: ZooKeeper, parent: string, name: string, data: Data): Promise<Place> {
  await zk.connected();
  const prefix = `_c_${uniqueId(zk)}-${name}`;
  for (;;) {
    try {
      const created = await zk.create2(child(parent, prefix), data, { ephemeral: true, sequential: true });
      return { path: created.path, fence: created.stat.czxid };
    } catch (error) {
      if (error instanceof NoNode) {
        await ensurePath(zk, parent);
        continue;
      }
      if (!(error instanceof ConnectionLoss)) throw error;
    }
    // The lost request may have reached another server than the one read next; sync waits for everything that the
    // leader received before.
    await persistently(() => zk.sync(parent));
    const children = await persistently(() => zk.getChildren(parent)).catch(unlessThere);
    const made = children?.find((one) => one.startsWith(prefix));
    const stat = made === undefined ? null : await persistently(() => zk.exists(child(parent, made)));
    if (made !== undefined && stat !== null) return { path: child(parent, made), fence: stat.czxid };
  }
}

/** A unique id in the form of a UUID, by which Curator recognises its own nodes. */
export function uniqueId(zk: ZooKeeper): string {
  const session = BigInt.asUintN(64, zk.sessionId).toString(16).padStart(16, "0");
  const hex = session + (++places).toString(16).padStart(16, "0");
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

/**
 * Resolves when no earlier node blocks this place. Rejects with the error that ended the session, with NoNode if the
 * node was deleted, or with the signal's reason.
 * @param blocks whether an earlier node with this name must be deleted first
 */
export async function turn(
  zk: ZooKeeper,
  parent: string,
  place: Place,
  blocks: (name: string) => boolean,
  signal?: AbortSignal,
): Promise<void> {
  const own = place.path.slice(place.path.lastIndexOf("/") + 1);
  for (;;) {
    signal?.throwIfAborted();
    const queue = inOrder(await persistently(() => zk.getChildren(parent)));
    const position = queue.indexOf(own);
    if (position < 0) throw errorFor(ErrorCode.NONODE, place.path);
    const before = queue.slice(0, position).filter(blocks).at(-1);
    if (before === undefined) return;
    await changed((wake) => persistently(() => zk.exists(child(parent, before), wake)), isThere, signal);
  }
}

/** Leaves the queue. A missing node is not an error. */
export async function leave(zk: ZooKeeper, place: Pick<Place, "path">): Promise<void> {
  try {
    await persistently(() => zk.delete(place.path));
  } catch (error) {
    if (!(error instanceof NoNode) && !isOver(zk)) throw error;
  }
}

/**
 * Repeats an operation that is safe to repeat until a server answers. Each attempt has tried the whole list of servers.
 */
export async function persistently<T>(operation: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await operation();
    } catch (error) {
      if (!(error instanceof ConnectionLoss)) throw error;
    }
  }
}

/** Runs a waiting operation with one signal that combines the caller's signal and time limit. */
export async function patiently<T>(
  zk: ZooKeeper,
  { signal, timeoutMs }: WaitOptions,
  wait: (signal?: AbortSignal) => Promise<T>,
): Promise<T> {
  signal?.throwIfAborted();
  if (timeoutMs === undefined) return wait(signal);
  const patience = new AbortController();
  const stop = zk.after(timeoutMs, () => patience.abort(new OperationTimeout(timeoutMs)));
  try {
    return await wait(signal === undefined ? patience.signal : AbortSignal.any([signal, patience.signal]));
  } finally {
    stop();
  }
}

/** Sorts names by their sequence numbers, ignoring the prefixes. */
export function inOrder(names: readonly string[]): readonly string[] {
  const numbered = names.filter((name) => /\d{10}$/.test(name));
  return numbered.sort((a, b) => (a.slice(-10) < b.slice(-10) ? -1 : 1));
}

export function child(parent: string, name: string): string {
  return parent === "/" ? `/${name}` : `${parent}/${name}`;
}

/** Aborted when the session has ended for good. */
export function sessionSignal(zk: ZooKeeper): AbortSignal {
  const over = new AbortController();
  if (isOver(zk)) over.abort();
  const stop = zk.onState((state) => {
    if (state !== "Expired" && state !== "AuthFailed" && state !== "Closed") return;
    stop();
    over.abort();
  });
  return over.signal;
}

export function isOver(zk: ZooKeeper): boolean {
  return zk.state === "expired" || zk.state === "authFailed" || zk.state === "closing" || zk.state === "closed";
}

/** Creates a node and its missing ancestors. */
export async function ensurePath(zk: ZooKeeper, path: string): Promise<void> {
  for (let end = path.indexOf("/", 1); ; end = path.indexOf("/", end + 1)) {
    const part = end < 0 ? path : path.slice(0, end);
    try {
      await persistently(() => zk.create(part));
    } catch (error) {
      if (!(error instanceof NodeExists)) throw error;
    }
    if (end < 0) return;
  }
}

/**
 * Reads something and, if the result requires waiting, resolves when the watch or the signal fires.
 * @param look reads with this watcher
 * @returns the result of the read
 */
export async function changed<T>(
  look: (wake: Watcher) => Promise<T>,
  waits: (seen: T) => boolean,
  signal?: AbortSignal,
): Promise<T> {
  let wake: () => void = () => {};
  const woken = new Promise<void>((resolve) => {
    wake = resolve;
  });
  signal?.addEventListener("abort", wake, { once: true });
  try {
    const seen = await look(wake);
    if (waits(seen) && signal?.aborted !== true) await woken;
    signal?.throwIfAborted();
    return seen;
  } finally {
    signal?.removeEventListener("abort", wake);
  }
}

export function isThere(stat: unknown): boolean {
  return stat !== null;
}

/** For `catch`: returns null if the node does not exist, throws other errors. */
export function unlessThere(error: unknown): null {
  if (error instanceof NoNode) return null;
  throw error;
}

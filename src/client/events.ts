/**
 * Subscriptions: watches that last as long as the client, across connections and sessions. The
 * loops of `zk.watch` and the recipes are built on them.
 *
 * All subscribers of one path share one persistent watch on the server (`SharedWatch` in
 * watches.ts). A persistent watch does not report what happened while the client was disconnected.
 * So after each reconnect a subscriber gets an event of type None, which tells it to read again.
 */
import { ErrorCode } from "../common/protocol/error-codes.ts";
import { AddWatchMode, OpCode, WatcherType } from "../common/protocol/opcodes.ts";
import { AsyncQueue, type Loop } from "./async-queue.ts";
import { Request } from "./connection/request.ts";
import { BadArguments, ClientClosed, errorFor, type ZooKeeperError } from "./errors.ts";
import { onAbort, trackWaits } from "./limit.ts";
import { pathProblem } from "./operations.ts";
import { withChroot } from "./replies.ts";
import type { ClientSession } from "./session.ts";
import { type SharedWatch, WATCH_KINDS, type WatchedEvent, type Watcher } from "./watches.ts";

/** The options of `ZooKeeper.watch`. */
export interface WatchOptions {
  /**
   * Whether to receive events for the node and everything below it, instead of the node and its
   * list of children.
   */
  readonly recursive?: boolean | undefined;
  /** Ends the loop, which then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** A receiver of the events of one path. @internal */
export interface Subscriber {
  /** Whether it wants the events of all nodes below the path, too. */
  readonly recursive: boolean;
  /** Gets an event of type None when the watch is set, and whenever events may have been missed. */
  readonly watcher: Watcher;
  /** The watch has ended: a server refused it, or the client has ended. */
  failed(error: ZooKeeperError): void;
}

/** The shared watch of a path, with those who get its events. */
interface Subscription extends SharedWatch {
  readonly subscribers: Set<Subscriber>;
}

/** Tells a subscriber that it may have missed events. */
const READ_AGAIN: WatchedEvent = { type: "None", state: "SyncConnected", path: null };

/** After these errors, addWatch is sent again on the next connection. */
const CONNECTION_ERRORS: readonly number[] = [
  ErrorCode.CONNECTIONLOSS,
  ErrorCode.SESSIONEXPIRED,
  ErrorCode.SESSIONMOVED,
];

/** The events of a persistent watch. See `ZooKeeper.watch`. @internal */
export function watchEvents(
  zk: ClientSession,
  path: string,
  { recursive = false, signal }: WatchOptions,
): Loop<WatchedEvent> {
  const cleanups: (() => void)[] = [];
  const cleanUp = (): void => {
    for (const cleanup of cleanups.splice(0)) cleanup();
  };

  const events = new AsyncQueue<WatchedEvent>(cleanUp, trackWaits(zk));
  const end = (error: unknown): void => {
    cleanUp();
    // Closing the client is the normal end of a loop.
    events.abort(error instanceof ClientClosed ? undefined : error);
  };

  if (signal?.aborted) {
    end(signal.reason);
    return events;
  }

  if (signal !== undefined) cleanups.push(onAbort(signal, () => end(signal.reason)));
  cleanups.push(
    subscribe(zk, path, { recursive, watcher: (event) => events.push(event), failed: end }),
  );
  return events;
}

/**
 * Passes the events of a path to the subscriber, which is never called before this function
 * returns.
 * @returns a function that ends the subscription
 * @internal
 */
export function subscribe(zk: ClientSession, path: string, subscriber: Subscriber): () => void {
  const problem = pathProblem(path);
  if (problem !== null || zk.ended.aborted) {
    const error =
      problem === null ? errorFor(zk.ended.reason.code, path) : new BadArguments(path, problem);
    zk.completions.call(() => subscriber.failed(error));
    return () => {};
  }

  const shared = subscriptionOf(zk, path, subscriber.recursive);
  const { subscribers } = shared;
  subscribers.add(subscriber);
  shared.recursive ||= subscriber.recursive;

  const fail = (error: ZooKeeperError): void => {
    if (!subscribers.has(subscriber)) return;
    unsubscribe();
    subscriber.failed(error);
  };

  // A new connection restores the shared watch by itself, but reports neither a refusal nor the
  // events that were missed. So each subscriber sends addWatch until a server has accepted it, and
  // is told to read again on every later connection.
  let isAccepted = false;
  const onConnected = (): void => {
    if (!zk.core.isServing) return;
    if (isAccepted) {
      subscriber.watcher(READ_AGAIN);
      return;
    }

    const mode = shared.recursive ? AddWatchMode.persistentRecursive : AddWatchMode.persistent;
    send(zk, OpCode.addWatch, path, mode).then(
      () => {
        if (!isAccepted && subscribers.has(subscriber)) subscriber.watcher(READ_AGAIN);
        isAccepted = true;
      },
      (error: ZooKeeperError) => {
        if (!CONNECTION_ERRORS.includes(error.code)) fail(error);
      },
    );
  };

  const removeStateListener = zk.onState((state) => {
    if (state === "SyncConnected" || state === "ConnectedReadOnly") onConnected();
  });
  const removeEndListener = onAbort(zk.ended, () => fail(errorFor(zk.ended.reason.code, path)));

  const unsubscribe = (): void => {
    if (!subscribers.delete(subscriber)) return;
    removeStateListener();
    removeEndListener();
    removeIfUnused(zk, path, shared);
  };

  onConnected();
  return unsubscribe;
}

/** Returns the shared watch of a path, and creates it if there is none. */
function subscriptionOf(zk: ClientSession, path: string, recursive: boolean): Subscription {
  const { stream } = zk.core;
  const serverPath = withChroot(path, zk.chroot);
  const known = stream.watches.shared.get(serverPath);
  if (known !== undefined) return known as Subscription;

  // The shared watch may replace the application's own watch on the server, so it must be recursive
  // if that one is.
  const shared: Subscription = {
    subscribers: new Set(),
    recursive:
      stream.watches.has(serverPath, ["recursive"]) ||
      stream.pendingWatches(path).some(({ watchKind }) => watchKind === "recursive"),
    watcher: (event) => {
      for (const { recursive, watcher } of shared.subscribers) {
        // A subscriber gets only the events that a watch of its own kind would get.
        const isWanted = recursive ? event.type !== "NodeChildrenChanged" : event.path === path;
        if (isWanted) watcher(event);
      }
      removeIfUnused(zk, path, shared);
    },
  };
  stream.watches.shared.set(serverPath, shared);

  // A recursive watch is preceded by a persistent one. Newer servers keep both, and only the
  // persistent one reports changes of children that the client may not read.
  if ((recursive || shared.recursive) && zk.core.isServing) {
    send(zk, OpCode.addWatch, path, AddWatchMode.persistent).catch(() => {});
  }
  return shared;
}

/**
 * Removes a shared watch that nobody needs. Ordinary watchers of the path get their events through
 * it too, so it stays until they have had their events.
 */
function removeIfUnused(zk: ClientSession, path: string, shared: Subscription): void {
  const { stream, isServing } = zk.core;
  const serverPath = withChroot(path, zk.chroot);
  if (shared.subscribers.size > 0 || stream.watches.shared.get(serverPath) !== shared) return;

  const hasOrdinaryWatchers =
    stream.watches.has(serverPath, WATCH_KINDS) || stream.pendingWatches(path).length > 0;
  if (hasOrdinaryWatchers) return;

  stream.watches.shared.delete(serverPath);

  // Without a connection, the server has dropped the watch already.
  if (isServing && !zk.ended.aborted) {
    send(zk, OpCode.removeWatches, path, WatcherType.any).catch(() => {});
  }
}

/** Sends addWatch or removeWatches, without registering a watcher in the client. */
function send(
  { core, chroot }: ClientSession,
  op: number,
  path: string,
  mode: number,
): Promise<void> {
  const request = new Request(op, path);
  const promise = request.promise<void>();
  const writer = core.open(request);
  if (writer !== null) {
    writer.ustring(withChroot(path, chroot));
    writer.int(mode);
    core.seal(request);
  }
  return promise;
}

/** Watches that last as long as the client, across connections and sessions. */
import { ErrorCode } from "../common/protocol/error-codes.ts";
import { AddWatchMode, OpCode, WatcherType } from "../common/protocol/opcodes.ts";
import { AsyncQueue, type Loop } from "./async-queue.ts";
import { Request } from "./connection/request.ts";
import { BadArguments, ClientClosed, errorFor, type ZooKeeperError } from "./errors.ts";
import { awaitedBy, onAbort } from "./limit.ts";
import { pathProblem } from "./operations.ts";
import { withChroot } from "./replies.ts";
import type { Session } from "./session.ts";
import { type SharedWatch, WATCH_KINDS, type WatchedEvent, type Watcher } from "./watches.ts";

export interface WatchOptions {
  /**
   * Whether to receive events for the node and everything below it, instead of the node and its
   * list of children.
   */
  readonly recursive?: boolean | undefined;
  /** Ends the loop, which then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** @internal */
export interface Subscriber {
  readonly recursive: boolean;
  /** Gets an event of type None when the watch is set, and whenever events may have been missed. */
  readonly watcher: Watcher;
  /** The watch has ended: a server refused it, or the client has ended. */
  failed(error: ZooKeeperError): void;
}

interface Subscription extends SharedWatch {
  readonly subscribers: Set<Subscriber>;
}

const LOOK_AGAIN: WatchedEvent = { type: "None", state: "SyncConnected", path: null };
const CONNECTION_ERRORS: readonly number[] = [
  ErrorCode.CONNECTIONLOSS,
  ErrorCode.SESSIONEXPIRED,
  ErrorCode.SESSIONMOVED,
];

/** The events of a persistent watch. See `ZooKeeper.watch`. @internal */
export function watchEvents(
  zk: Session,
  path: string,
  { recursive = false, signal }: WatchOptions,
): Loop<WatchedEvent> {
  const stops: (() => void)[] = [];
  const stop = (): void => stops.splice(0).forEach((one) => void one());
  const inbox = new AsyncQueue<WatchedEvent>(stop, awaitedBy(zk));
  const end = (error: unknown): void => {
    stop();
    inbox.abort(error instanceof ClientClosed ? undefined : error);
  };
  if (signal?.aborted) {
    end(signal.reason);
  } else {
    if (signal !== undefined) stops.push(onAbort(signal, () => end(signal.reason)));
    stops.push(
      subscribe(zk, path, { recursive, watcher: (event) => inbox.push(event), failed: end }),
    );
  }
  return inbox;
}

/**
 * Never calls the subscriber before it returns.
 * @returns a function that ends the subscription @internal
 */
export function subscribe(zk: Session, path: string, subscriber: Subscriber): () => void {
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
  let isSet = false;
  const fail = (error: ZooKeeperError): void => {
    if (!subscribers.has(subscriber)) return;
    stop();
    subscriber.failed(error);
  };
  // A new connection restores the shared watch, but reports neither a refusal nor the events that
  // were missed.
  const connected = (): void => {
    if (!zk.core.serves) return;
    if (isSet) return subscriber.watcher(LOOK_AGAIN);
    const mode = shared.recursive ? AddWatchMode.persistentRecursive : AddWatchMode.persistent;
    send(zk, OpCode.addWatch, path, mode).then(
      () => {
        if (!isSet && subscribers.has(subscriber)) subscriber.watcher(LOOK_AGAIN);
        isSet = true;
      },
      (error: ZooKeeperError) => CONNECTION_ERRORS.includes(error.code) || fail(error),
    );
  };
  const stops = [
    zk.onState(
      (state) => (state === "SyncConnected" || state === "ConnectedReadOnly") && connected(),
    ),
    onAbort(zk.ended, () => fail(errorFor(zk.ended.reason.code, path))),
  ];
  const stop = (): void => {
    if (!subscribers.delete(subscriber)) return;
    for (const one of stops) one();
    removeIfUnused(zk, path, shared);
  };
  connected();
  return stop;
}

function subscriptionOf(zk: Session, path: string, recursive: boolean): Subscription {
  const { stream } = zk.core;
  const serverPath = withChroot(path, zk.chroot);
  const known = stream.watches.shared.get(serverPath);
  if (known !== undefined) return known as Subscription;
  const shared: Subscription = {
    subscribers: new Set(),
    recursive:
      stream.watches.has(serverPath, ["recursive"]) ||
      stream.watching(path).some(({ watchKind }) => watchKind === "recursive"),
    watcher: (event) => {
      for (const { recursive, watcher } of shared.subscribers) {
        if (recursive ? event.type !== "NodeChildrenChanged" : event.path === path) watcher(event);
      }
      removeIfUnused(zk, path, shared);
    },
  };
  stream.watches.shared.set(serverPath, shared);
  if ((recursive || shared.recursive) && zk.core.serves) {
    send(zk, OpCode.addWatch, path, AddWatchMode.persistent).catch(() => {});
  }
  return shared;
}

/**
 * Other watchers of the path get their events through the shared watch, so it stays until they have
 * had them.
 */
function removeIfUnused(zk: Session, path: string, shared: Subscription): void {
  const { stream, serves } = zk.core;
  const serverPath = withChroot(path, zk.chroot);
  if (shared.subscribers.size > 0 || stream.watches.shared.get(serverPath) !== shared) return;
  if (stream.watches.has(serverPath, WATCH_KINDS) || stream.watching(path).length > 0) return;
  stream.watches.shared.delete(serverPath);
  // A lost connection has the same effect.
  if (serves && !zk.ended.aborted) {
    send(zk, OpCode.removeWatches, path, WatcherType.any).catch(() => {});
  }
}

function send({ core, chroot }: Session, op: number, path: string, mode: number): Promise<void> {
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

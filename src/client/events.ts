/** Watches and session states as `for await` loops. */
import { ErrorCode } from "../common/protocol/error-codes.ts";
import { AsyncQueue } from "./async-queue.ts";
import { ConnectionLoss, errorFor } from "./errors.ts";
import type { SessionState, WatchedEvent, Watcher } from "./watches.ts";

export interface WatchOptions {
  /** Whether to receive events for the node and everything below it, instead of the node and its list of children. */
  readonly recursive?: boolean;
  /** Ends the loop, which then throws the signal's reason. */
  readonly signal?: AbortSignal;
}

interface Client {
  onState(listener: (state: SessionState) => void): () => void;
  addWatch(path: string, watcher: Watcher, options: { readonly recursive: boolean }): Promise<void>;
  removeWatches(path: string, kind: "any", watcher: Watcher): Promise<void>;
}

/** The events of a persistent watch. See `ZooKeeper.watch`. */
export function watchEvents(
  zk: Client,
  path: string,
  { recursive = false, signal }: WatchOptions,
): AsyncQueue<WatchedEvent> {
  const watcher: Watcher = (event) => {
    if (event.type !== "None") inbox.push(event);
    else inbox.end(event.state === "Closed" ? undefined : endOf(event.state));
  };
  const stopListening = zk.onState((state) => {
    // After a reconnect, servers restore persistent watches without reporting missed events.
    if (isSet && state === "SyncConnected") inbox.push(LOOK_AGAIN);
  });
  let isSet = false;
  const abort = (): void => {
    inbox.end(signal?.reason);
    void stop();
  };
  const stop = async (): Promise<void> => {
    stopListening();
    signal?.removeEventListener("abort", abort);
    // A lost connection or a missing watch has the same effect, so errors are ignored.
    if (isSet) await zk.removeWatches(path, "any", watcher).catch(() => {});
  };
  const inbox = new AsyncQueue<WatchedEvent>(stop);
  if (signal?.aborted === true) abort();
  else signal?.addEventListener("abort", abort, { once: true });
  const set = (): Promise<void> =>
    zk.addWatch(path, watcher, { recursive }).then(
      () => {
        isSet = true;
        inbox.push(LOOK_AGAIN);
      },
      (error: unknown) => (error instanceof ConnectionLoss ? set() : inbox.end(error)),
    );
  void set();
  return inbox;
}

const LOOK_AGAIN: WatchedEvent = { type: "None", state: "SyncConnected", path: null };

/** The states of a session, from the current to the last one. See `ZooKeeper.states`. */
export function sessionStates(zk: Pick<Client, "onState">, current: SessionState): AsyncQueue<SessionState> {
  const stop = zk.onState((state) => tell(state));
  const inbox = new AsyncQueue<SessionState>(() => void stop());
  const tell = (state: SessionState): void => {
    inbox.push(state);
    if (state !== "Expired" && state !== "AuthFailed" && state !== "Closed") return;
    stop();
    inbox.end();
  };
  tell(current);
  return inbox;
}

function endOf(state: SessionState): Error {
  return errorFor(state === "AuthFailed" ? ErrorCode.AUTHFAILED : ErrorCode.SESSIONEXPIRED, null);
}

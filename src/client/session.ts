/**
 * The half of a client that concerns its session: its state and identity, waiting for a connection,
 * closing, and the clock. `ZooKeeper` (zookeeper.ts) extends it with the operations on nodes. The
 * protocol itself is run by a `ConnectionCore`.
 */
import type { SessionId, Zxid } from "../../spec/vocabulary.ts";
import { ErrorCode } from "../common/protocol/error-codes.ts";
import {
  FUNCTION,
  MILLISECONDS,
  requireOptions,
  requireType,
  SIGNAL,
  WAIT_OPTIONS,
} from "./arguments.ts";
import type { Loop } from "./async-queue.ts";
import { AsyncQueue } from "./async-queue.ts";
import { type ClientPhase, SESSION_STATES } from "./connection/client-phase.ts";
import { type Completions, OrderedCompletions } from "./connection/completions.ts";
import { parseConnectString } from "./connection/connect-string.ts";
import type { ConnectionCore } from "./connection/connection-core.ts";
import { BadArguments, CLOSING, errorFor } from "./errors.ts";
import { Limit, onAbort, trackWaits, type WaitOptions } from "./limit.ts";
import type { SessionState, WatchedEvent, Watcher } from "./watches.ts";

/** Is called with each new state of a client's session. See `ZooKeeper.onState`. */
export type StateListener = (state: SessionState) => void;

/** The functions by which the connection reaches the application. @internal */
export interface CoreHooks {
  readonly deliver: (watchers: ReadonlySet<Watcher>, event: WatchedEvent) => void;
  readonly stateChanged: (state: SessionState) => void;
  readonly completions: Completions;
}

/** The states that can end a client, with the error code that `ended` then has. */
const END_CODES: Partial<Record<SessionState, number>> = {
  Expired: ErrorCode.SESSIONEXPIRED,
  AuthFailed: ErrorCode.AUTHFAILED,
  Closed: CLOSING,
};

/** The session of a client: the base class of `ZooKeeper`, with all but the operations on nodes. */
export abstract class ClientSession implements AsyncDisposable {
  /** @internal */
  readonly core: ConnectionCore;

  /** @internal */
  readonly completions = new OrderedCompletions();

  readonly #listeners = new Set<StateListener>();
  readonly #ended = new AbortController();

  // Background work for which `close` waits.
  readonly #backgroundWork = new Set<Promise<unknown>>();

  /**
   * Applications call `connect` instead. Tests and simulators pass a core with their own I/O.
   * @internal
   */
  constructor(createCore: (hooks: CoreHooks) => ConnectionCore) {
    const { completions } = this;
    this.core = createCore({
      completions,
      deliver: (watchers, event) => {
        for (const watcher of watchers) completions.call(() => watcher(event));
      },
      stateChanged: (state) => {
        if (this.#isFinal(state)) completions.call(() => this.#end(state));
        for (const listener of this.#listeners) {
          // The listener may be removed before its turn comes.
          completions.call(() => {
            if (this.#listeners.has(listener)) listener(state);
          });
        }
      },
    });

    this.core.start();
  }

  /** Whether the client ends with this state. */
  #isFinal(state: SessionState): boolean {
    return state === "Expired" ? !this.core.renewsSession : state in END_CODES;
  }

  #end(state: SessionState): void {
    this.#ended.abort(errorFor(END_CODES[state] as number, null));
  }

  /**
   * Aborted when the client has ended for good. The reason is ClientClosed or AuthFailed, or
   * SessionExpired if `renewSession` is false.
   */
  get ended(): AbortSignal {
    return this.#ended.signal;
  }

  /** What the client is doing now, for example "connecting" or "connected". */
  get state(): ClientPhase {
    return this.core.phase;
  }

  /** The id of the current session; 0n while there is none. */
  get sessionId(): SessionId {
    return this.core.connection.sessionId;
  }

  /**
   * With the id and this password, another client can continue the session
   * (`ClientOptions.session`).
   */
  get sessionPassword(): Buffer {
    return this.core.password;
  }

  /** The timeout granted by the server in ms. */
  get sessionTimeoutMs(): number {
    return this.core.sessionTimeoutMs;
  }

  /** The current server as "host:port"; "" while there is no connection. */
  get server(): string {
    return this.core.connection.server;
  }

  /** Number of connections that have served this client so far. */
  get generation(): number {
    return this.core.connection.generation;
  }

  /**
   * The path from the connect string that is put before all paths, such as "/app"; otherwise "".
   */
  get chroot(): string {
    return this.core.stream.chroot;
  }

  /** Zxid of the latest reply. */
  get lastZxid(): Zxid {
    return this.core.stream.lastZxid;
  }

  /**
   * The xid (request number) of the latest request. Read it right after a call, to relate that call
   * to what `ClientOptions.observer` gets.
   */
  get lastXid(): number {
    return this.core.stream.lastXid;
  }

  /**
   * Replaces the list of servers, for example after a reconfig. If the current server is not in the
   * new list, the session continues on another one, and operations without an answer reject with
   * ConnectionLoss.
   * @param connectString as for `connect`; the chroot cannot change
   * @throws BadArguments if the connect string is invalid or has another chroot
   */
  updateServerList(connectString: string): void {
    const { servers, chroot } = parseConnectString(connectString);
    if (chroot !== "" && chroot !== this.chroot) {
      throw new BadArguments(
        null,
        `The chroot of a session cannot change from "${this.chroot}" to "${chroot}"`,
      );
    }
    this.core.updateServers(servers);
  }

  /**
   * Calls the listener at each later change of the session's state.
   * @returns a function that removes the listener
   */
  onState(listener: StateListener): () => void {
    requireType("listener", listener, FUNCTION);
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * The client's states, starting with the current one, without omissions. The last one is "Closed"
   * or "AuthFailed", or "Expired" if `renewSession` is false.
   *
   * ```ts
   * for await (const state of zk.states()) console.log(state);
   * ```
   */
  states(): Loop<SessionState> {
    const removeListener = this.onState((state) => enqueue(state));
    const queue = new AsyncQueue<SessionState>(removeListener, trackWaits(this));

    const enqueue = (state: SessionState): void => {
      queue.push(state);
      if (this.#isFinal(state)) {
        removeListener();
        queue.end();
      }
    };

    enqueue(SESSION_STATES[this.state]);
    return queue;
  }

  /**
   * Resolves when a server serves the client, at once if one does. The client goes on trying after
   * a rejection.
   * @param options `timeoutMs` is by default the session timeout
   * @throws OperationTimeout, which says for each server why it does not serve; or the error with
   * which the client has ended
   */
  async connected(options: WaitOptions = {}): Promise<void> {
    requireOptions(options, WAIT_OPTIONS);
    const { signal, timeoutMs = this.sessionTimeoutMs } = options;
    if (this.core.isServing && !this.ended.aborted) return;

    const endWait = this.core.awaitState();
    try {
      await this.served(new Limit(this, { signal, timeoutMs }));
    } finally {
      endWait();
    }
  }

  /** Like `connected`, but within the limit of another call. @internal */
  async served(limit: Limit): Promise<void> {
    let stop = (): void => {};
    const served = new Promise<void>((resolve) => {
      const resolveIfServing = (): void => {
        if (this.core.isServing) resolve();
      };
      stop = this.onState(resolveIfServing);
      resolveIfServing();
    });

    try {
      await limit.race(served, null);
    } finally {
      stop();
    }
  }

  /**
   * Ends the session. If a server could be reached, its ephemeral nodes are deleted when this
   * resolves. Earlier operations are still answered; later ones reject with ClientClosed. Never
   * rejects. If `dequeue` is just taking an item or putting it back, the session stays open until
   * that is done, for at most a third of its timeout.
   */
  close(): Promise<void> {
    return new Promise((resolve) => {
      if (this.state === "closed") {
        resolve();
        return;
      }

      const endWait = this.core.awaitState();
      const stop = this.onState((state) => {
        if (state !== "Closed") return;
        stop();
        endWait();
        resolve();
      });

      // This client's holders of locks must stop before a server can give the locks to others.
      this.#end("Closed");

      if (this.#backgroundWork.size === 0) {
        this.core.close();
        return;
      }

      // Background work gets some time to finish, while the application's calls are refused.
      this.core.isDraining = true;
      const cancel = this.after(this.sessionTimeoutMs / 3, () => this.core.close());
      void Promise.all(this.#backgroundWork).then(() => {
        cancel();
        this.core.close();
      });
    });
  }

  /** Makes `close` wait for work that would lose data if the session ended first. @internal */
  finishBeforeClose(work: Promise<unknown>): void {
    const forget = () => this.#backgroundWork.delete(finished);
    const finished: Promise<unknown> = work.then(forget, forget);
    this.#backgroundWork.add(finished);
  }

  /** Closes the client at the end of the block of `await using zk = connect(…)`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Time in ms since 1970 by the client's clock. */
  now(): number {
    return this.core.environment.wallMs();
  }

  /**
   * Resolves after `ms` on the client's clock, which in a test is the ensemble's. Like a timer of
   * Node.js, it goes on when the client is closed.
   * @param options `signal` ends the wait early; pass `zk.ended` to end it with the client
   * @throws the reason of the signal
   */
  async wait(ms: number, options: Pick<WaitOptions, "signal"> = {}): Promise<void> {
    requireType("ms", ms, MILLISECONDS);
    requireOptions(options, { signal: SIGNAL });
    const { signal } = options;
    signal?.throwIfAborted();

    return new Promise((resolve, reject) => {
      const untilMs = this.core.environment.monotonicMs() + ms;
      const cleanups = [this.core.addWait({ untilMs, isSleep: true })];
      const finish = (settle: () => void): void => {
        for (const cleanup of cleanups) cleanup();
        settle();
      };

      cleanups.push(this.core.timers.after(ms, () => finish(resolve)));
      if (signal) cleanups.push(onAbort(signal, () => finish(() => reject(signal.reason))));
    });
  }

  /**
   * Calls back after `ms` on the client's clock.
   * @returns a function that cancels the timer
   */
  after(ms: number, callback: () => void): () => void {
    requireType("ms", ms, MILLISECONDS);
    requireType("callback", callback, FUNCTION);
    return this.core.timers.after(ms, callback);
  }
}

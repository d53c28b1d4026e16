/**
 * Time limits and cancellation for the calls of a client.
 *
 * Applications pass `Limits`, such as `{ timeoutMs, signal }`. Inside the client, each such call
 * has one `Limit`, which is much like a `context.Context` in Go: all requests and waits of the call
 * share it, and they all give up when it ends. A limit ends when its time has passed, its signal is
 * aborted, it is cancelled, or its parent ends.
 */
import { errorFor, OperationTimeout, WriteAborted, withUnknownOutcome } from "./errors.ts";
import type { Guard } from "./guard.ts";
import type { ClientEnvironment, Wait } from "./io.ts";

/**
 * Two ways to end a call early. Once a call has ended, none of its requests is sent any more,
 * except those that clean up.
 */
export interface WaitOptions {
  /**
   * Ends the call, which rejects with the signal's reason, or with WriteAborted if a write was
   * sent.
   */
  readonly signal?: AbortSignal | undefined;

  /**
   * Time in ms for the whole call, with or without a connection. It then rejects with
   * OperationTimeout.
   */
  readonly timeoutMs?: number | undefined;
}

/** The options of `ZooKeeper.with`, which apply to each call separately. */
export interface Limits extends WaitOptions {
  /**
   * Waits for a connection however long it takes, in the order of the calls. A read whose answer is
   * lost is sent again, also in a new session. A write is sent at most once, and rejects with
   * SessionExpired if its session ends first.
   */
  readonly retry?: boolean | undefined;

  /**
   * A read sees every write that was acknowledged to any client before the call. It costs a txn.
   */
  readonly linearizable?: boolean | undefined;
}

/** What only recipes add to the limits of a call. */
interface RecipeLimits extends Limits {
  /** Whether the call may still write after the session in which it began was replaced. */
  readonly spansSessions?: boolean;
  /** Whether the call's request overtakes those that the send window holds back. */
  readonly isUrgent?: boolean;
  /** The lock under which the call runs. Its writes fail once that lock is lost. */
  readonly guard?: Guard;
}

/** What a limit needs of its client. */
export interface LimitedClient {
  readonly ended: AbortSignal;
  readonly core: {
    readonly environment: ClientEnvironment;
    readonly outage: Error | undefined;
    readonly sessionRenewals: number;
    readonly timers: { at(untilMs: number, nowMs: number, fire: () => void): () => void };
    addWait(wait: Wait): () => void;
  };
  after(ms: number, callback: () => void): () => void;
}

/** The result of a race that the awaited promise has lost. */
const ENDED = Symbol("ended");

const CANCELLED = new Error("The work was cancelled.");

/**
 * The limit of one call, or of one piece of background work. It has a timer and a listener on its
 * signal only while somebody listens for its end, so it never has to be disposed of.
 */
export class Limit {
  readonly retry: boolean;
  readonly linearizable: boolean;
  readonly isUrgent: boolean;
  readonly guard: Guard | undefined;

  /** The deadline on the client's monotonic clock; infinite without a time limit. */
  readonly untilMs: number;

  readonly #client: LimitedClient;
  readonly #signal: AbortSignal | undefined;
  readonly #timeoutMs: number;

  /**
   * How many sessions the client had replaced when the call began, which identifies the call's
   * session. Null if the call may write in any session.
   */
  readonly #sessionRenewals: number | null;

  readonly #parent: Limit | null | undefined;
  readonly #listeners = new Set<() => void>();

  /** The functions that undo `#arm`. */
  #cleanups: (() => void)[] = [];

  /**
   * Set if the timer or `cancel` has ended the limit. The signal and the parent are asked directly.
   */
  #endedBy: "timer" | "cancelled" | null = null;

  /**
   * @param parent the limit of the call that this work is part of; null for background work, for
   * which nobody waits; omitted for a call of the application
   */
  constructor(client: LimitedClient, limits: RecipeLimits, parent?: Limit | null) {
    const { signal, timeoutMs = Number.POSITIVE_INFINITY, retry, linearizable } = limits;
    const isBoundToSession = !limits.spansSessions && parent === undefined;

    this.retry = Boolean(retry);
    this.linearizable = Boolean(linearizable);
    this.isUrgent = limits.isUrgent === true;
    this.guard = limits.guard;
    this.untilMs = client.core.environment.monotonicMs() + timeoutMs;

    this.#sessionRenewals = isBoundToSession ? client.core.sessionRenewals : null;
    this.#client = client;
    this.#signal = signal ?? undefined;
    this.#timeoutMs = timeoutMs;
    this.#parent = parent;
  }

  /**
   * Whether the call must give up. It reads the clock, so it is right even if the timer is late.
   */
  get hasEnded(): boolean {
    return (
      this.#endedBy !== null ||
      this.#signal?.aborted === true ||
      this.#parent?.hasEnded === true ||
      this.#leftMs() <= 0
    );
  }

  /**
   * False once the session in which the call began was replaced. The application's writes may rely
   * on the locks of that session, so they must not be sent in a later one.
   */
  get mayWrite(): boolean {
    return (
      this.#sessionRenewals === null || this.#sessionRenewals === this.#client.core.sessionRenewals
    );
  }

  /** Whether this is the limit of work for which no call of the application waits. */
  get isBackground(): boolean {
    return this.#parent === null;
  }

  /** Ends the limit now. */
  cancel(): void {
    this.#endedBy ??= "cancelled";
    this.#notifyListeners();
  }

  /**
   * Calls the listener once, when the limit ends. Check `hasEnded` first, because an end in the
   * past may not be reported.
   * @returns a function that removes the listener
   */
  onEnd(listener: () => void): () => void {
    if (this.#listeners.size === 0) this.#arm();
    this.#listeners.add(listener);
    return () => {
      const wasListening = this.#listeners.delete(listener);
      if (wasListening && this.#listeners.size === 0) this.#disarm();
    };
  }

  /**
   * The error with which the call rejects after the limit has ended.
   * @param outcomeUnknown whether the call has sent a write and got no reply
   */
  error(path: string | null, { outcomeUnknown = false } = {}): unknown {
    if (this.#parent?.hasEnded) return this.#parent.error(path, { outcomeUnknown });
    if (this.#endedBy === "cancelled") return CANCELLED;

    if (this.#signal?.aborted && this.#endedBy === null) {
      return outcomeUnknown
        ? withUnknownOutcome(new WriteAborted(path, this.#signal.reason))
        : this.#signal.reason;
    }

    const timeout = new OperationTimeout(path, this.#timeoutMs, this.#client.core.outage);
    return outcomeUnknown ? withUnknownOutcome(timeout) : timeout;
  }

  /** Throws the call's error if the limit or the client has ended. */
  throwIfEnded(path: string | null): void {
    const { ended } = this.#client;
    if (this.hasEnded) throw this.error(path);
    if (ended.aborted) throw errorFor(ended.reason.code, path);
  }

  /**
   * Settles like the promise, but rejects if the limit or the client ends first.
   * @param survivesClose whether to go on waiting after the client has ended. That suits the
   * promise of a request, because a closing client still gets replies.
   */
  async race<T>(
    promise: T | Promise<T>,
    path: string | null,
    { survivesClose = false } = {},
  ): Promise<T> {
    const removeListeners: (() => void)[] = [];
    try {
      const outcome = await new Promise<T | typeof ENDED>((resolve, reject) => {
        const { ended } = this.#client;
        const giveUp = () => resolve(ENDED);
        Promise.resolve(promise).then(resolve, reject);

        if (this.hasEnded || (ended.aborted && !survivesClose)) {
          giveUp();
          return;
        }

        removeListeners.push(this.onEnd(giveUp));
        if (!survivesClose) removeListeners.push(onAbort(ended, giveUp));
      });

      if (outcome === ENDED) this.throwIfEnded(path);
      return outcome as T;
    } finally {
      for (const removeListener of removeListeners) removeListener();
    }
  }

  /**
   * Resolves after `ms` on the client's clock, but rejects if the limit or the client ends first.
   */
  async sleep(ms: number, path: string | null): Promise<void> {
    let stop = (): void => {};
    const passed = new Promise<void>((resolve) => {
      stop = this.#client.after(ms, resolve);
    });
    await this.race(passed, path).finally(stop);
  }

  #leftMs(): number {
    return Number.isFinite(this.untilMs)
      ? this.untilMs - this.#client.core.environment.monotonicMs()
      : this.untilMs;
  }

  /** Starts to listen for all that can end the limit. */
  #arm(): void {
    const { core } = this.#client;
    const notify = () => this.#notifyListeners();
    const passed = (): void => {
      this.#endedBy ??= "timer";
      notify();
    };

    if (this.#signal !== undefined) this.#cleanups.push(onAbort(this.#signal, notify));
    if (Number.isFinite(this.untilMs)) {
      this.#cleanups.push(core.timers.at(this.untilMs, core.environment.monotonicMs(), passed));
    }
    if (this.#parent) this.#cleanups.push(this.#parent.onEnd(notify));

    // A test ensemble lets its clock advance while the application waits for a call.
    if (this.#parent === undefined) this.#cleanups.push(core.addWait(this));
  }

  #disarm(): void {
    for (const cleanup of this.#cleanups.splice(0)) cleanup();
  }

  #notifyListeners(): void {
    const listeners = [...this.#listeners];
    this.#listeners.clear();
    this.#disarm();
    for (const listener of listeners) listener();
  }
}

/**
 * Returns a wrapper for the waits of a `for await` loop. It registers each wait with the client, so
 * that a test ensemble knows that the application is waiting, and lets its clock advance.
 */
export function trackWaits(client: LimitedClient): (arrival: Promise<void>) => Promise<void> {
  return (arrival) => arrival.then(client.core.addWait({ untilMs: Number.POSITIVE_INFINITY }));
}

/**
 * The listeners of one signal, and the one function that is registered with the signal for them.
 */
interface AbortListeners {
  readonly listeners: Set<() => void>;
  readonly dispatch: () => void;
}

const listenersBySignal = new WeakMap<AbortSignal, AbortListeners>();

/**
 * Listens to a signal that is not aborted yet. Many calls may share a signal, and Node warns if it
 * has more than ten listeners. So only one listener is registered, which calls all the others.
 * @returns a function that removes the listener
 */
export function onAbort(signal: AbortSignal, listener: () => void): () => void {
  const { listeners, dispatch } = abortListenersOf(signal);
  if (listeners.size === 0) signal.addEventListener("abort", dispatch);
  listeners.add(listener);

  return () => {
    const wasListening = listeners.delete(listener);
    if (wasListening && listeners.size === 0) signal.removeEventListener("abort", dispatch);
  };
}

function abortListenersOf(signal: AbortSignal): AbortListeners {
  const known = listenersBySignal.get(signal);
  if (known !== undefined) return known;

  const listeners = new Set<() => void>();
  const dispatch = (): void => {
    for (const listener of listeners) listener();
  };
  const created = { listeners, dispatch };
  listenersBySignal.set(signal, created);
  return created;
}

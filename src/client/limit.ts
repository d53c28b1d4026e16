/** When a call gives up: its signal, its time limit, or the end of the call that it is part of. */
import { errorFor, OperationTimeout, WriteAborted, withUnknownOutcome } from "./errors.ts";
import type { Guard } from "./guard.ts";
import type { ClientEnvironment, Wait } from "./io.ts";

/**
 * After either of these has ended a call, none of its requests is sent any more, except to clean
 * up.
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
  /** Whether it may write in later sessions. */
  readonly anySession?: boolean;
  /** Whether its request overtakes those that the client holds back. */
  readonly isUrgent?: boolean;
  readonly guard?: Guard;
}

/** What a limit needs of its client. */
export interface LimitedClient {
  readonly ended: AbortSignal;
  readonly core: {
    readonly environment: ClientEnvironment;
    readonly outage: Error | undefined;
    readonly renewals: number;
    readonly timers: { at(untilMs: number, nowMs: number, fire: () => void): () => void };
    addWait(wait: Wait): () => void;
  };
  after(ms: number, callback: () => void): () => void;
}

const OVER = Symbol("over");
const CANCELLED = new Error("The work was cancelled.");

/**
 * It has a timer and listens to its signal only while somebody listens to it, so it needs no
 * cleaning up.
 */
export class Limit {
  readonly retry: boolean;
  readonly linearizable: boolean;
  readonly isUrgent: boolean;
  readonly guard: Guard | undefined;
  /** On the client's monotonic clock. */
  readonly untilMs: number;
  readonly #client: LimitedClient;
  readonly #signal: AbortSignal | undefined;
  readonly #timeoutMs: number;
  /** Identifies the session of the call; null for recipes that go on in later ones. */
  readonly #renewals: number | null;
  /** undefined: the application waits for this call. null: it runs in the background. */
  readonly #parent: Limit | null | undefined;
  readonly #listeners = new Set<() => void>();
  #disarm: (() => void)[] = [];
  #end: "timer" | "cancelled" | null = null;

  constructor(client: LimitedClient, limits: RecipeLimits, parent?: Limit | null) {
    const { signal, timeoutMs = Number.POSITIVE_INFINITY, retry, linearizable } = limits;
    this.isUrgent = limits.isUrgent === true;
    this.guard = limits.guard;
    this.#renewals = limits.anySession || parent !== undefined ? null : client.core.renewals;
    this.retry = Boolean(retry);
    this.linearizable = Boolean(linearizable);
    this.untilMs = client.core.environment.monotonicMs() + timeoutMs;
    this.#client = client;
    this.#signal = signal ?? undefined;
    this.#timeoutMs = timeoutMs;
    this.#parent = parent;
  }

  get isOver(): boolean {
    return (
      this.#end !== null ||
      this.#signal?.aborted === true ||
      this.#parent?.isOver === true ||
      this.#leftMs() <= 0
    );
  }

  /** The application's writes may rely on the locks of the session in which it has called them. */
  get mayWrite(): boolean {
    return this.#renewals === null || this.#renewals === this.#client.core.renewals;
  }

  get isBackground(): boolean {
    return this.#parent === null;
  }

  cancel(): void {
    this.#end ??= "cancelled";
    this.#tell();
  }

  /** The listener is called once. Ask `isOver` first. @returns a function that removes it */
  onOver(listener: () => void): () => void {
    if (this.#listeners.size === 0) this.#arm();
    this.#listeners.add(listener);
    return () => {
      if (this.#listeners.delete(listener) && this.#listeners.size === 0) this.#rest();
    };
  }

  /** What the call rejects with when it is over. */
  error(path: string | null, outcomeUnknown = false): unknown {
    if (this.#parent?.isOver) return this.#parent.error(path, outcomeUnknown);
    if (this.#end === "cancelled") return CANCELLED;
    if (this.#signal?.aborted && this.#end === null) {
      return outcomeUnknown
        ? withUnknownOutcome(new WriteAborted(path, this.#signal.reason))
        : this.#signal.reason;
    }
    const timeout = new OperationTimeout(path, this.#timeoutMs, this.#client.core.outage);
    return outcomeUnknown ? withUnknownOutcome(timeout) : timeout;
  }

  /** @throws if the limit is over or the client has ended */
  check(path: string | null): void {
    const { ended } = this.#client;
    if (this.isOver) throw this.error(path);
    if (ended.aborted) throw errorFor(ended.reason.code, path);
  }

  /**
   * Settles like the promise, unless the limit is over or the client ends first. A closing client
   * still gets `answers`.
   */
  async race<T>(
    promise: T | Promise<T>,
    path: string | null,
    { answers = false } = {},
  ): Promise<T> {
    const stops: (() => void)[] = [];
    try {
      const outcome = await new Promise<T | typeof OVER>((resolve, reject) => {
        const { ended } = this.#client;
        const over = () => resolve(OVER);
        Promise.resolve(promise).then(resolve, reject);
        if (this.isOver || (ended.aborted && !answers)) return over();
        stops.push(this.onOver(over));
        if (!answers) stops.push(onAbort(ended, over));
      });
      if (outcome === OVER) this.check(path);
      return outcome as T;
    } finally {
      for (const stop of stops) stop();
    }
  }

  /** Waits by the client's clock. */
  async pause(ms: number, path: string | null): Promise<void> {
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

  #arm(): void {
    const { core } = this.#client;
    const tell = () => this.#tell();
    const passed = (): void => {
      this.#end ??= "timer";
      tell();
    };
    if (this.#signal !== undefined) this.#disarm.push(onAbort(this.#signal, tell));
    if (Number.isFinite(this.untilMs)) {
      this.#disarm.push(core.timers.at(this.untilMs, core.environment.monotonicMs(), passed));
    }
    if (this.#parent) this.#disarm.push(this.#parent.onOver(tell));
    if (this.#parent === undefined) this.#disarm.push(core.addWait(this));
  }

  #rest(): void {
    for (const disarm of this.#disarm.splice(0)) disarm();
  }

  #tell(): void {
    const listeners = [...this.#listeners];
    this.#listeners.clear();
    this.#rest();
    for (const listener of listeners) listener();
  }
}

/** Lets a test ensemble know that the application waits for the next value of a loop. */
export function awaitedBy(client: LimitedClient): (arrival: Promise<void>) => Promise<void> {
  return (arrival) => arrival.then(client.core.addWait({ untilMs: Number.POSITIVE_INFINITY }));
}

const listenersBySignal = new WeakMap<
  AbortSignal,
  { readonly all: Set<() => void>; readonly tell: () => void }
>();

/**
 * Listens to a signal that is not aborted yet. All calls share one listener, because Node warns of
 * more than ten.
 * @returns a function that removes the listener
 */
export function onAbort(signal: AbortSignal, listener: () => void): () => void {
  let known = listenersBySignal.get(signal);
  if (known === undefined) {
    const all = new Set<() => void>();
    known = { all, tell: () => all.forEach((one) => void one()) };
    listenersBySignal.set(signal, known);
  }
  const { all, tell } = known;
  if (all.size === 0) signal.addEventListener("abort", tell);
  all.add(listener);
  return () => {
    if (all.delete(listener) && all.size === 0) signal.removeEventListener("abort", tell);
  };
}

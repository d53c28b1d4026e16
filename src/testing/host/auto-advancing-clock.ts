/**
 * The clock of a `TestEnsemble`, which runs its events by itself. Events that need no time
 * (messages, replies, watch events) happen at once. Time advances only when somebody waits for it:
 *
 * - the test, with `untilOrTimeout`
 * - a client's call that needs an answer from a server
 * - a client's "wait": a call that needs more than an answer, such as acquiring a lock. The test
 *   may be about to end such a wait itself, so time advances only once the test seems idle.
 */

import { defer } from "../../client/connection/completions.ts";
import type { ClientInputs, Wait } from "../../client/io.ts";
import { afterRealTime, turnOfEventLoop } from "../system/real-time.ts";
import { VirtualClock } from "./clock.ts";

/** A call of `untilOrTimeout` that has not returned yet. */
interface Waiter {
  isFulfilled(): boolean;
  readonly untilMs: number;
  /** Ends the call, with an error if one is given. */
  readonly settle: (error?: unknown) => void;
}

/** How far time advances for a call without a time limit. */
const MAX_ADVANCE_MS = 600_000;

/**
 * A test that has done nothing for this long, in real ms, is taken to wait for a lock or a loop.
 */
const IDLE_MS = 100;

/** More events than this at one moment indicate an endless loop. */
const MAX_EVENTS_AT_ONE_TIME = 1_000_000;

/**
 * Lets a timer fire even if rounding has put it just after the end of the wait that it belongs to.
 */
const ROUNDING_MARGIN_MS = 1e-6;

/** A virtual clock that nobody has to drive. */
export class AutoAdvancingClock extends VirtualClock {
  /**
   * Is set when a client has received something, or a waiter was settled. The application's promise
   * callbacks then run before time advances any further.
   */
  applicationMayReact = false;

  readonly #clients: ReadonlySet<ClientInputs>;
  readonly #advancesForWaits: boolean;
  readonly #waiters = new Set<Waiter>();

  /** Whether events are being run, or that is scheduled. */
  #isRunning = false;
  #areWaitsAbandoned = false;

  /** How far time may advance for calls that need an answer. */
  #answerLimitMs = 0;

  /** The clients' waits since the test last did something. */
  #waits: readonly object[] = [];

  /** How far time may advance for these waits; null until the test has been idle. */
  #waitLimitMs: number | null = null;
  #stopIdleTimer = (): void => {};

  /** `clients` is the changing set of the clients whose calls make time advance. */
  constructor(
    clients: ReadonlySet<ClientInputs>,
    { advancesForWaits }: { advancesForWaits: boolean },
  ) {
    super();
    this.#clients = clients;
    this.#advancesForWaits = advancesForWaits;
  }

  /** The test has done something that may let a wait end, so it does not count as idle. */
  disturb(): void {
    this.#waits = [];
    this.#waitLimitMs = null;
    this.#stopIdleTimer();
    this.#wake();
  }

  /** From now on, a recipe under way keeps neither the clock nor the process running. */
  abandonWaits(): void {
    this.#areWaitsAbandoned = true;
    this.#answerLimitMs = this.nowMs + MAX_ADVANCE_MS;
    this.disturb();
  }

  override after(delayMs: number, run: () => void): ReturnType<VirtualClock["after"]> {
    const event = super.after(delayMs, run);
    this.#wake();
    return event;
  }

  /**
   * Advances time until the condition holds, but at most by `withinMs`.
   *
   * @returns whether the condition holds
   */
  async untilOrTimeout(isFulfilled: () => boolean, withinMs: number): Promise<boolean> {
    await new Promise<void>((resolve, reject) => {
      const settle = (error?: unknown) => (error === undefined ? resolve() : reject(error));
      this.#waiters.add({ isFulfilled, untilMs: this.nowMs + withinMs, settle });
      this.disturb();
    });
    return isFulfilled();
  }

  /**
   * Like `untilOrTimeout`, but no application can react meanwhile. For use before clients exist.
   */
  untilOrTimeoutSync(isFulfilled: () => boolean, withinMs: number): boolean {
    const untilMs = this.nowMs + withinMs;

    this.#isRunning = true;
    try {
      while (!isFulfilled()) {
        if (!this.next(untilMs)) return isFulfilled();
      }
      return true;
    } finally {
      this.#isRunning = false;
      this.#wake();
    }
  }

  /** Makes sure that `#run` runs soon. */
  #wake(): void {
    if (this.#isRunning) return;

    this.#isRunning = true;
    defer(() => void this.#run());
  }

  /** Runs events and advances time, for as long as somebody waits for that. */
  async #run(): Promise<void> {
    this.#renewAnswerLimit();

    try {
      for (;;) {
        this.#runDueEvents();

        // What the application does with an answer must happen at the time of that answer.
        if (
          this.applicationMayReact &&
          (this.#waiters.size > 0 || this.#limitForClientsMs() > this.nowMs)
        ) {
          this.applicationMayReact = false;
          this.#renewAnswerLimit();
          await turnOfEventLoop();
          continue;
        }

        if (this.#settleWaiters()) continue;

        // While a test advances the clock, it moves no further than the test has asked.
        const deadlines = [...this.#waiters].map(({ untilMs }) => untilMs);
        const untilMs = deadlines.length > 0 ? Math.min(...deadlines) : this.#limitForClientsMs();
        if (untilMs <= this.nowMs) break;
        this.next(untilMs);
      }
    } catch (error) {
      // An assertion in a server failed: reject the promises of all waiting callers, or throw if
      // there are none.
      const waiters = [...this.#waiters];
      this.#waiters.clear();
      if (waiters.length === 0) throw error;
      for (const waiter of waiters) waiter.settle(error);
    } finally {
      this.#isRunning = false;
    }
  }

  #renewAnswerLimit(): void {
    if (!this.#areWaitsAbandoned) this.#answerLimitMs = this.nowMs + MAX_ADVANCE_MS;
  }

  /** Runs all events that need no time to pass. */
  #runDueEvents(): void {
    for (let count = 0; this.next(this.nowMs); count++) {
      if (count > MAX_EVENTS_AT_ONE_TIME) {
        throw new Error(
          "The test ensemble seems to be in an endless loop: it has handled more than " +
            `${MAX_EVENTS_AT_ONE_TIME} events without any simulated time passing.`,
        );
      }
    }
  }

  /** Settles the waiters that are fulfilled or out of time, and returns whether there were any. */
  #settleWaiters(): boolean {
    const due = [...this.#waiters].filter(
      (waiter) => this.nowMs >= waiter.untilMs || waiter.isFulfilled(),
    );
    if (due.length === 0) return false;

    for (const waiter of due) {
      this.#waiters.delete(waiter);
      waiter.settle();
    }
    this.applicationMayReact = true;
    return true;
  }

  /** How far time may advance for the calls of the clients. */
  #limitForClientsMs(): number {
    const clients = [...this.#clients];
    if (clients.some(({ pending }) => pending)) return this.#answerLimitMs;

    const considersWaits = this.#advancesForWaits && !this.#areWaitsAbandoned;
    const waits = considersWaits ? clients.flatMap((client) => [...client.waits]) : [];

    // Only time can end a sleep, so there is no need to see whether the test is idle.
    const sleep = waits.find(({ isSleep }) => isSleep);
    if (sleep !== undefined) return Math.max(sleep.untilMs, this.nowMs) + ROUNDING_MARGIN_MS;

    const haveWaitsChanged =
      waits.length !== this.#waits.length ||
      waits.some((wait, index) => wait !== this.#waits[index]);
    if (haveWaitsChanged) this.#restartIdleTimer(waits);

    return this.#waitLimitMs ?? this.nowMs;
  }

  /** Unless the test does something within IDLE_MS, time may advance to the end of all waits. */
  #restartIdleTimer(waits: readonly Wait[]): void {
    this.disturb();
    this.#waits = waits;
    if (waits.length === 0) return;

    const endsMs = waits.map(({ untilMs }) =>
      Number.isFinite(untilMs) ? untilMs : this.nowMs + MAX_ADVANCE_MS,
    );
    this.#stopIdleTimer = afterRealTime(IDLE_MS, () => {
      this.#waitLimitMs = endsMs.reduce((a, b) => Math.max(a, b));
      this.#wake();
    });
  }
}

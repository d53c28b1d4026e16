/**
 * The clock of an in-memory ensemble. Events that need no time (messages, replies, watch events)
 * happen at once. Time advances when a test asks for it, and otherwise only while the application
 * waits for a client.
 */

import { defer } from "../../client/connection/completions.ts";
import type { ClientInputs } from "../../client/io.ts";
import { afterRealTime, turnOfEventLoop } from "../system/real-time.ts";
import { VirtualClock } from "./clock.ts";

/** A condition that may need time to pass. */
interface Wish {
  fulfilled(): boolean;
  readonly untilMs: number;
  readonly settle: (error?: unknown) => void;
}

/** Longest time to advance for a call without a time limit, in ms. */
const PATIENCE_MS = 600_000;
/** A test that has done nothing for so long, in real ms, is taken to wait for a lock or a loop. */
const IDLE_MS = 100;
/** More events than this at one moment indicate an endless loop. */
const MAX_AT_ONCE = 1_000_000;

export class AutoAdvancingClock extends VirtualClock {
  /** A client has received something; the application may react before time advances. */
  told = false;
  readonly #clients: ReadonlySet<ClientInputs>;
  readonly #wishes = new Set<Wish>();
  #passing = false;
  #patienceEndsMs = 0;
  readonly #servesWaits: boolean;
  #stopped = false;
  /**
   * The waits of the clients since the test last did something, and how far time may advance for
   * them.
   */
  #waits: readonly object[] = [];
  #idleUntilMs: number | null = null;
  #stopIdleTimer = (): void => {};

  /** @param servesWaits whether time also advances for calls that wait for more than an answer */
  constructor(clients: ReadonlySet<ClientInputs>, servesWaits: boolean) {
    super();
    this.#clients = clients;
    this.#servesWaits = servesWaits;
  }

  /** The test has done something that may let a wait end. */
  disturb(): void {
    this.#waits = [];
    this.#idleUntilMs = null;
    this.#stopIdleTimer();
    this.#wake();
  }

  /** From now on, a recipe under way keeps neither the clock nor the process running. */
  abandonWaits(): void {
    this.#stopped = true;
    this.#patienceEndsMs = this.nowMs + PATIENCE_MS;
    this.disturb();
  }

  override after(delayMs: number, run: () => void): ReturnType<VirtualClock["after"]> {
    const happening = super.after(delayMs, run);
    this.#wake();
    return happening;
  }

  /** Advances time until the condition holds, at most by `withinMs`. @returns whether it holds */
  async untilOrTimeout(fulfilled: () => boolean, withinMs: number): Promise<boolean> {
    await new Promise<void>((resolve, reject) => {
      const settle = (error?: unknown) => (error === undefined ? resolve() : reject(error));
      this.#wishes.add({ fulfilled, untilMs: this.nowMs + withinMs, settle });
      this.disturb();
    });
    return fulfilled();
  }

  /** The same within the present turn of the event loop, for use before there are clients. */
  untilOrTimeoutSync(fulfilled: () => boolean, withinMs: number): boolean {
    const untilMs = this.nowMs + withinMs;
    this.#passing = true;
    try {
      while (!fulfilled()) if (!this.next(untilMs)) return fulfilled();
      return true;
    } finally {
      this.#passing = false;
      this.#wake();
    }
  }

  #wake(): void {
    if (this.#passing) return;
    this.#passing = true;
    defer(() => void this.#pass());
  }

  async #pass(): Promise<void> {
    if (!this.#stopped) this.#patienceEndsMs = this.nowMs + PATIENCE_MS;
    try {
      for (;;) {
        this.#atOnce();
        if (this.told && (this.#wishes.size > 0 || this.#awaitedUntilMs() > this.nowMs)) {
          this.told = false;
          if (!this.#stopped) this.#patienceEndsMs = this.nowMs + PATIENCE_MS;
          await turnOfEventLoop();
          continue;
        }
        if (this.#settleWishes()) continue;
        // While a test advances the clock, it moves no further than the test has asked.
        const wished = [...this.#wishes].map(({ untilMs }) => untilMs);
        const untilMs = wished.length > 0 ? Math.min(...wished) : this.#awaitedUntilMs();
        if (untilMs <= this.nowMs) break;
        this.next(untilMs);
      }
    } catch (error) {
      // An assertion in a server failed: reject the promises of all waiting callers, or throw if
      // there are none.
      const wishes = [...this.#wishes];
      this.#wishes.clear();
      if (wishes.length === 0) throw error;
      for (const wish of wishes) wish.settle(error);
    } finally {
      this.#passing = false;
    }
  }

  /** Runs all events that are due now. */
  #atOnce(): void {
    for (let count = 0; this.next(this.nowMs); count++) {
      if (count > MAX_AT_ONCE) {
        throw new Error("The ensemble is busy for ever without time passing.");
      }
    }
  }

  /** @returns whether one was settled */
  #settleWishes(): boolean {
    const due = [...this.#wishes].filter((wish) => this.nowMs >= wish.untilMs || wish.fulfilled());
    if (due.length === 0) return false;
    for (const wish of due) {
      this.#wishes.delete(wish);
      wish.settle();
    }
    this.told = true;
    return true;
  }

  /** How far time may advance for the application. */
  #awaitedUntilMs(): number {
    const clients = [...this.#clients];
    if (clients.some(({ pending }) => pending)) return this.#patienceEndsMs;
    const waits =
      this.#servesWaits && !this.#stopped ? clients.flatMap((client) => [...client.waits]) : [];
    const sleep = waits.find(({ isSleep }) => isSleep);
    // A timer that is due has a moment to fire, even if rounding has put it just after its wait.
    if (sleep !== undefined) return Math.max(sleep.untilMs, this.nowMs) + 1e-6;
    if (
      waits.length !== this.#waits.length ||
      waits.some((wait, index) => wait !== this.#waits[index])
    ) {
      this.disturb();
      this.#waits = waits;
      const endsMs = waits.map(({ untilMs }) =>
        Number.isFinite(untilMs) ? untilMs : this.nowMs + PATIENCE_MS,
      );
      const idle = (): void => {
        this.#idleUntilMs = endsMs.reduce((a, b) => Math.max(a, b));
        this.#wake();
      };
      if (waits.length > 0) this.#stopIdleTimer = afterRealTime(IDLE_MS, idle);
    }
    return this.#idleUntilMs ?? this.nowMs;
  }
}

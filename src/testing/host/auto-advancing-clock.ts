/**
 * The clock of an in-memory ensemble. Events that need no time (messages, replies, watch events) happen at once. Time
 * advances only while a client's promise is pending, or when a test requests it.
 */

import { turnOfEventLoop } from "../system/real-time.ts";
import { VirtualClock } from "./clock.ts";

/** A condition that may need time to pass. */
interface Wish {
  fulfilled(): boolean;
  readonly untilMs: number;
  readonly settle: (error?: unknown) => void;
}

/** Longest time to advance while no client receives anything, in ms. */
const PATIENCE_MS = 600_000;
/** More events than this at one moment indicate an endless loop. */
const MOST_AT_ONCE = 1_000_000;

export class AutoAdvancingClock extends VirtualClock {
  /** A client has received something; the application may react before time advances. */
  told = false;
  readonly #awaited: () => boolean;
  readonly #wishes = new Set<Wish>();
  #passing = false;
  #patienceEndsMs = 0;

  /** @param awaited whether the application waits for a promise that requires time to advance */
  constructor(awaited: () => boolean) {
    super();
    this.#awaited = awaited;
  }

  override after(delayMs: number, run: () => void): ReturnType<VirtualClock["after"]> {
    const happening = super.after(delayMs, run);
    this.#wake();
    return happening;
  }

  /** Advances time until the condition holds, at most by `withinMs`. @returns whether it holds */
  async until(fulfilled: () => boolean, withinMs: number): Promise<boolean> {
    await new Promise<void>((resolve, reject) => {
      const settle = (error?: unknown) => (error === undefined ? resolve() : reject(error));
      this.#wishes.add({ fulfilled, untilMs: this.nowMs + withinMs, settle });
      this.#wake();
    });
    return fulfilled();
  }

  /** The same within the present turn of the event loop, for use before there are clients. */
  untilNow(fulfilled: () => boolean, withinMs: number): boolean {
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
    queueMicrotask(() => void this.#pass());
  }

  async #pass(): Promise<void> {
    this.#patienceEndsMs = this.nowMs + PATIENCE_MS;
    try {
      for (;;) {
        this.#atOnce();
        if (this.told && (this.#wishes.size > 0 || this.#awaited())) {
          this.told = false;
          this.#patienceEndsMs = this.nowMs + PATIENCE_MS;
          await turnOfEventLoop();
          continue;
        }
        const untilMs = this.#wanted();
        if (untilMs === null) break;
        this.next(untilMs);
      }
    } catch (error) {
      // An assertion in a server failed: reject the promises of all waiting callers, or throw if there are none.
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
      if (count > MOST_AT_ONCE) throw new Error("The ensemble is busy for ever without time passing.");
    }
  }

  /** How far time may advance; null if nobody waits. */
  #wanted(): number | null {
    for (const wish of this.#wishes) {
      if (this.nowMs < wish.untilMs && !wish.fulfilled()) continue;
      this.#wishes.delete(wish);
      wish.settle();
    }
    let untilMs = this.#awaited() ? this.#patienceEndsMs : this.nowMs;
    for (const wish of this.#wishes) untilMs = Math.max(untilMs, wish.untilMs);
    return untilMs > this.nowMs ? untilMs : null;
  }
}

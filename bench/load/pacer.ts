/**
 * An open loop: requests are sent on a schedule that does not depend on the answers, and their
 * latency counts from the time at which they were due. A stall of the server thus affects all
 * requests that fall into it (no coordinated omission).
 */
import { createHistogram } from "node:perf_hooks";
import { recordLatency } from "./latencies.ts";
import type { LoadSession } from "./load-session.ts";

/**
 * Precision of the platform's timers. A request that is late by less counts from the time when it
 * was sent.
 */
const TIMER_MS = 2;

export class Pacer {
  /** For each request, the µs of its latency that had passed before it was sent. */
  readonly lateness = createHistogram();

  /** Number of requests that could not be sent because too many were unanswered. */
  dropped = 0;

  readonly #sessions: readonly LoadSession[];
  readonly #perMs: number;
  #next = 0;
  #sent = 0;
  #startMs = 0;
  #timer: NodeJS.Timeout | null = null;

  constructor(sessions: readonly LoadSession[], perSecond: number) {
    this.#sessions = sessions;
    this.#perMs = perSecond / 1000;
  }

  start(): void {
    this.#startMs = performance.now();
    this.#timer = setInterval(() => this.#tick(), 1);
  }

  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = null;
  }

  /** Sends all requests that have become due, to one session after the other. */
  #tick(): void {
    const nowMs = performance.now();
    const due = Math.floor((nowMs - this.#startMs) * this.#perMs);
    for (; this.#sent < due; this.#sent++) {
      const plannedMs = this.#startMs + (this.#sent + 1) / this.#perMs;
      const session = this.#sessions[this.#next] as LoadSession;
      this.#next = (this.#next + 1) % this.#sessions.length;

      const dueMs = nowMs - plannedMs > TIMER_MS ? plannedMs : nowMs;
      recordLatency(this.lateness, (nowMs - dueMs) * 1000);
      if (!session.offer(dueMs)) this.dropped++;
    }

    // With a system call for each request, a generator that is late would fall further behind.
    for (const session of this.#sessions) session.flush();
  }
}

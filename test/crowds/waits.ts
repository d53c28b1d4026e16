/**
 * Measures how long requests wait for one server. The limit applies to the clock of the case, which
 * also runs while a server hangs. The printed figures are the server's CPU time, which is finer.
 */

import { BYSTANDER_TIMEOUT_MS, MAX_WAIT_MS } from "./case.ts";

export type WaitKind = "read" | "write" | "ping" | "connect";

/** The longest wait of each kind, in ms of the server's CPU time. */
export type LongestWaits = Record<WaitKind, number>;

export const noWaits = (): LongestWaits => ({ read: 0, write: 0, ping: 0, connect: 0 });

/** A Java client that knows one server waits for a new session for its whole timeout. */
export const limitMsOf = (kind: WaitKind): number =>
  kind === "connect" ? BYSTANDER_TIMEOUT_MS : MAX_WAIT_MS;

/** A reading of all clocks. */
interface Instant {
  readonly cpuMs: number;
  readonly realMs: number;
  readonly caseMs: number;
}

/**
 * The moment at which this process handles an answer says little, because the process may have had
 * to wait for a core. So `sample` reads the server's CPU time first, and then lets Node handle all
 * answers that have arrived. A request that is still open has waited at least until that reading.
 */
export class Waits {
  longest = noWaits();

  /** The kinds of requests that have waited for longer than the limit. */
  readonly overdue = new Set<WaitKind>();

  readonly #cpuMs: () => number;
  readonly #caseMs: () => number;
  readonly #open = new Set<{ readonly kind: WaitKind; since: Instant }>();

  /** `cpuMs` reads the CPU time of the server, and `caseMs` the clock of the case. */
  constructor(cpuMs: () => number, caseMs: () => number) {
    this.#cpuMs = cpuMs;
    this.#caseMs = caseMs;
  }

  /** Whether all requests are answered, or one has waited for too long. */
  get isDecided(): boolean {
    return this.#open.size === 0 || this.overdue.size > 0;
  }

  /** Measures the wait for the answer to a request that has just been sent. */
  async measure<Answer>(kind: WaitKind, answer: Promise<Answer>): Promise<Answer> {
    const wait = { kind, since: this.#now() };
    this.#open.add(wait);
    return answer.finally(() => this.#open.delete(wait));
  }

  /** Call this from a timer, every few ms. */
  async sample(): Promise<void> {
    if (this.#open.size === 0) return;

    const now = this.#now();
    await new Promise(setImmediate);

    // The threads of a JVM can together use more CPU time than has passed.
    for (const { kind, since } of this.#open) {
      const waitedMs = Math.min(now.cpuMs - since.cpuMs, now.realMs - since.realMs);
      this.longest[kind] = Math.max(this.longest[kind], waitedMs);
      if (now.caseMs - since.caseMs > limitMsOf(kind)) this.overdue.add(kind);
    }
  }

  /** Counts the open waits as if they had begun now. */
  restartOpenWaits(): void {
    const now = this.#now();
    for (const wait of this.#open) wait.since = now;
  }

  #now(): Instant {
    return { cpuMs: this.#cpuMs(), realMs: performance.now(), caseMs: this.#caseMs() };
  }
}

/**
 * Waits in real time, for tests and tools that depend on another process. Each wait has a time
 * limit, after which it rejects with a description of what it has waited for. The limits stretch on
 * a busy machine.
 */
import { patientClock, setPatientTimeout } from "./patient-clock.ts";

/**
 * The limit in real time for a program that a test runs. It only ends one that hangs, so it must be
 * long enough for the busiest machine. A whole test has twice as long.
 */
export const HANG_MS = 300_000;

export interface UntilOptions {
  readonly timeoutMs?: number;

  /** The pause between two tries. */
  readonly everyMs?: number;

  /** The clock with which `timeoutMs` is measured. */
  readonly nowMs?: () => number;
}

/**
 * Calls the function repeatedly until its result is neither null, undefined nor false. Rejects with
 * a description when the time is up.
 */
export async function until<T>(
  what: string,
  ask: () => Promise<T | null | undefined | false> | T | null | undefined | false,
  { timeoutMs = 20_000, everyMs = 50, nowMs = patientClock() }: UntilOptions = {},
): Promise<T> {
  const deadline = nowMs() + timeoutMs;
  for (;;) {
    const answer = await ask();
    if (answer !== null && answer !== undefined && answer !== false) return answer;
    if (nowMs() > deadline)
      throw new Error(`Gave up after ${timeoutMs} ms of waiting for: ${what}`);
    await sleep(everyMs);
  }
}

export function sleep(ms: number): Promise<void> {
  return new Promise((wake) => setTimeout(wake, ms));
}

/** Returns the promise's result, or rejects if that takes longer than `timeoutMs`. */
export function within<T>(timeoutMs: number, what: string, promise: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const cancel = setPatientTimeout(
      () => reject(new Error(`Gave up after ${timeoutMs} ms of waiting for: ${what}`)),
      timeoutMs,
    );
    promise.then(resolve, reject).finally(cancel);
  });
}

/** What the conversation programs in TypeScript share: their settings, and the loop over steps. */

import { createInterface } from "node:readline";

export const SERVER = process.env["MATRIX_SERVER"]!;
export const HOME = process.env["MATRIX_HOME"]!;
export const SESSION_TIMEOUT_MS = 30_000;
export const LARGE = "0123456789".repeat(100_000);
export const PIPELINED_VALUES = Array.from({ length: 200 }, (_, number) => String(number));

/** Runs each step whose name arrives on the standard input. A wrong answer ends the process. */
export async function runSteps(steps: Record<string, () => Promise<void>>): Promise<void> {
  process.stdout.write("ready\n");
  for await (const step of createInterface({ input: process.stdin })) {
    await steps[step]!();
    process.stdout.write(`ok ${step}\n`);
  }
}

/** A watcher, and the promise of the first event that it gets. */
export function nextEvent<Event>(): { watcher: (event: Event) => void; event: Promise<Event> } {
  let watcher!: (event: Event) => void;
  const event = new Promise<Event>((resolve) => {
    watcher = resolve;
  });
  return { watcher, event };
}

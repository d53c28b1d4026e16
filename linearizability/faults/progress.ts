/**
 * Shows the progress of `npm run faults`: the number of operations, the throughput and the roles of
 * the servers. A terminal gets one status line that is updated in place; any other output gets a
 * new line every few seconds.
 */
import type { Testbed } from "../../harness/processes/testbed.ts";
import type { Recorder } from "../recording/recorder.ts";

const TERMINAL_INTERVAL_MS = 500;
const PLAIN_INTERVAL_MS = 5000;

/** A carriage return, and the ANSI code that erases the line. */
const ERASE_LINE = "\r\x1b[K";

export class Progress {
  readonly #isTerminal = process.stdout.isTTY;
  readonly #startedMs = performance.now();
  #timer: NodeJS.Timeout | null = null;
  #hasStatusLine = false;

  /** Prints a permanent line. */
  say(text: string): void {
    this.#clear();
    const seconds = ((performance.now() - this.#startedMs) / 1000).toFixed(1);
    process.stdout.write(`${seconds.padStart(6)}s  ${text}\n`);
  }

  /** Shows the status regularly, until `end` is called. */
  watch(recorder: Recorder, cluster: Testbed): void {
    this.#timer = setInterval(
      () => this.#show(recorder, cluster),
      this.#isTerminal ? TERMINAL_INTERVAL_MS : PLAIN_INTERVAL_MS,
    );
  }

  end(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#clear();
  }

  #show({ counts, tally }: Recorder, cluster: Testbed): void {
    const servers = cluster.servers.map((member) => {
      if (!member.running) return `${member.id}:down`;
      return `${member.id}:${member.healthy ? cluster.role(member) : "paused"}`;
    });
    const text =
      `${counts.invoked} operations, ${Math.round(tally.throughput)}/s completed, ` +
      `${counts.info} unknown, ${tally.leaderChanges} leader changes  [${servers.join(" ")}]`;

    if (!this.#isTerminal) {
      this.say(text);
      return;
    }

    // A line that wraps could not be erased.
    this.#clear();
    process.stdout.write(text.slice(0, Math.max(20, (process.stdout.columns ?? 80) - 1)));
    this.#hasStatusLine = true;
  }

  #clear(): void {
    if (this.#hasStatusLine) process.stdout.write(ERASE_LINE);
    this.#hasStatusLine = false;
  }
}

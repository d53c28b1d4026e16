/**
 * Changes recorded traces as a bug would have done: lines are moved, removed, added and modified.
 * With them, tampering.test.ts shows that each rule of the trace check can fail.
 */

import type { TraceLine } from "../../src/common/telemetry/trace.schema.ts";
import type { TraceSource } from "./check.ts";

type LinePredicate = (line: TraceLine) => boolean;

/**
 * A server's trace to be changed. Lines are numbered again afterwards, so that only their content
 * reveals the change.
 */
export class Tampered {
  readonly file: string;
  readonly lines: TraceLine[];

  constructor({ file, lines }: TraceSource) {
    this.file = file;
    this.lines = [...lines].map((line) => JSON.parse(line) as TraceLine);
  }

  /** Index of the first matching line at or after `from`. */
  find(matches: LinePredicate, from = 0): number {
    const at = this.lines.findIndex((line, index) => index >= from && matches(line));
    if (at < 0) throw new Error(`${this.file} has no such line: ${matches}`);
    return at;
  }

  /** Index of the last matching line. */
  last(matches: LinePredicate): number {
    const at = this.lines.findLastIndex(matches);
    if (at < 0) throw new Error(`${this.file} has no such line: ${matches}`);
    return at;
  }

  remove(at: number): void {
    this.lines.splice(at, 1);
  }

  removeAll(matches: LinePredicate): void {
    this.lines.splice(0, this.lines.length, ...this.lines.filter((line) => !matches(line)));
  }

  /** Inserts a line with these fields, which begin with its kind. */
  insert(at: number, ...rest: readonly unknown[]): void {
    this.lines.splice(at, 0, [0, ...rest] as unknown as TraceLine);
  }

  /** Moves a line to before the one that is at `to` now. */
  move(from: number, to: number): void {
    const [line] = this.lines.splice(from, 1) as [TraceLine];
    this.lines.splice(to > from ? to - 1 : to, 0, line);
  }

  /** Sets one field of a line. */
  change(at: number, index: number, value: unknown): void {
    const line = [...(this.lines[at] as readonly unknown[])];
    line[index] = value;
    this.lines[at] = line as unknown as TraceLine;
  }

  /** The changed trace, with the lines of each life numbered from 1. */
  source(): TraceSource {
    let n = 0;
    const numbered = this.lines.map((line) => {
      n = line[1] === "server" ? 1 : n + 1;
      return JSON.stringify([n, ...line.slice(1)]);
    });
    return { file: this.file, lines: numbered };
  }
}

// Predicates that select lines by their kind and content.

export const packet =
  (kind: "in" | "out", name: string, zxid?: number): LinePredicate =>
  (line) =>
    line[1] === kind && line[3] === name && (zxid === undefined || line[4] === zxid);

export const step =
  (chart: string, event: string): LinePredicate =>
  (line) =>
    line[1] === "step" && line[2] === chart && line[4].type === event;

export const disk =
  (fact: string, detail?: unknown): LinePredicate =>
  (line) =>
    line[1] === "disk" && line[2] === fact && (detail === undefined || line[3] === detail);

export const txn =
  (kind: "log" | "apply", zxid?: number): LinePredicate =>
  (line) =>
    line[1] === kind && (zxid === undefined || line[2] === zxid);

/** A history in memory, as used by the checkers and the report. */
import type { Connection, Digest, Fault, Phase, ServerLine, WatchEvent } from "./format.ts";
import type { Operations } from "./operations.ts";

/** An event on a client's connection, with its line number. */
export type Noted<T> = T & { readonly line: number };

export interface History {
  readonly operations: Operations;
  readonly events: readonly Noted<WatchEvent>[];
  readonly connections: readonly Noted<Connection>[];
  readonly faults: readonly Noted<Fault>[];
  readonly servers: readonly Noted<ServerLine>[];
  readonly phases: readonly Noted<Phase>[];
  readonly digests: readonly Noted<Digest>[];
  /** Wall clock in ms since 1970 at t = 0; 0 if unknown. */
  readonly startedAt: number;
  /** Time of the last line in µs. */
  readonly endedAt: number;
  readonly lines: number;
  /**
   * cut off: the `end` line is missing. lines missing: the number of lines differs from the one in
   * `end`.
   */
  readonly ending: "whole" | "cut off" | "lines missing";
}

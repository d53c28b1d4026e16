/**
 * A history in memory: everything that was recorded during a run, sorted by the kind of line.
 * `read-history.ts` builds it from the lines that `format.ts` defines, and the checkers and the
 * report read it.
 */

import type { Connection, Digest, Fault, Phase, ServerLine, WatchEvent } from "./format.ts";
import type { Operations } from "./operations.ts";

/** A record together with its line number in the history file, counted from 0. */
export type WithLine<T> = T & { readonly line: number };

export interface History {
  /** The clients' requests with their answers, in the order of the requests. */
  readonly operations: Operations;

  /** The watch events that clients received. */
  readonly events: readonly WithLine<WatchEvent>[];

  /** The changes in the state of the clients' connections. */
  readonly connections: readonly WithLine<Connection>[];

  /** The injected faults and their repairs. */
  readonly faults: readonly WithLine<Fault>[];

  /** The starts, exits and role changes of the servers. */
  readonly servers: readonly WithLine<ServerLine>[];

  readonly phases: readonly WithLine<Phase>[];
  readonly digests: readonly WithLine<Digest>[];

  /** Wall clock in ms since 1970 at t = 0; 0 if unknown. */
  readonly startedAt: number;

  /** false if the file has no times. They are then made up from the order of its lines. */
  readonly hasTimes: boolean;

  /** The names of the optional fields that the file leaves out (optional-fields.ts). */
  readonly omitted: ReadonlySet<string>;

  /** What the header says of the tree (format.ts). */
  readonly beginsEmpty: boolean;
  readonly hasOtherWriters: boolean;

  /** Time of the last line in µs. */
  readonly endedAt: number;

  /** Number of lines in the file. */
  readonly lines: number;

  /**
   * Whether the file is complete. "cut off": the `end` line is missing. "lines missing": the number
   * of lines differs from the count in the `end` line.
   */
  readonly ending: "whole" | "cut off" | "lines missing";
}

/** Whether every write to the history's znodes is in the history. */
export function hasAllWrites({ beginsEmpty, hasOtherWriters }: History): boolean {
  return beginsEmpty && !hasOtherWriters;
}

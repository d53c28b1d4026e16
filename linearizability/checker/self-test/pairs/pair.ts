/**
 * The form of the checker's test cases. Each is a pair of histories, written as one script: a legal
 * one, which the checker must accept, and one that violates exactly one rule. The other files of
 * this folder list the pairs; the tables below let them vary a script over many operations.
 */

import type { Property } from "../../findings/violation.ts";

export interface Pair {
  readonly name: string;

  /** Id of the violated property, such as "C1". */
  readonly property: PropertyId;

  /** See script.ts. */
  readonly script: string;

  /**
   * The property that is reported in black-box mode, without the servers' logs; default: the same.
   * null: the violation is not visible then.
   */
  readonly black?: PropertyId | null;

  /** Whether the search rejects the invalid history too. */
  readonly search?: boolean;
}

type PropertyId = Property extends infer P
  ? P extends `${infer Id} ${string}`
    ? Id
    : never
  : never;

/** Writes that succeed after `create /a 0` by client 1, with reads that show their effect. */
export const WRITES: Readonly<Record<string, string>> = {
  set: "set /a x",
  cas: "set /a x v0",
  create: "create /b x",
  ephemeral: "create /e x ephemeral",
  sequential: "create /n- x sequential",
  delete: "delete /a",
  "delete if": "delete /a v0",
  setACL: "setACL /a",
  multi: "multi set /a x; create /b y",
};

/** Writes that the tree refuses, and that still have a position in the order. */
export const REFUSED: Readonly<Record<string, string>> = {
  "refused cas": "set /a x v7",
  "refused set": "set /zz x",
  "refused create": "create /a x",
  "refused delete": "delete /a v7",
  "refused multi": "multi set /a x; check /a v7",
};

/** Writes to /a whose effect is visible in a read of /a. */
export const SEEN: Readonly<Record<string, string>> = {
  set: "set /a x",
  cas: "set /a x v0",
  delete: "delete /a",
  multi: "multi check /a v0; set /a x",
};

export const READS: readonly string[] = ["get", "exists", "ls", "acl"];

/** Creates one pair per entry. */
export function each<T>(
  table: Readonly<Record<string, T>>,
  pair: (name: string, value: T) => Pair,
): Pair[] {
  return Object.entries(table).map(([name, value]) => pair(name, value));
}

/**
 * Hand-written runs of the abstract protocol (spec/proof) from its initial state, which
 * `check:proof` evaluates in the small structure of interpretation.ts. One run shows that every
 * action can occur. The others show that known bugs break a theorem.
 *
 * The parameters are named as in the proof: s is a server, l a leader, d and e are epochs, h is a
 * history, q a set of servers, r a round of the election, x a session and t a time.
 */

import type { ActionName } from "../../spec/abstract-actions.ts";
import { PROTOCOL } from "../../spec/proof/protocol.ts";
import { findViolation, withoutGuard } from "./counterexample.ts";
import { describeBindings } from "./describe.ts";
import { EMPTY } from "./histories.ts";
import { setOf } from "./interpretation.ts";
import { type Interpretation, State } from "./state.ts";
import { claimsOf } from "./terms.ts";

/** A value for each parameter of the action with this name. */
export type ArgumentsOf<Name extends ActionName> = Record<
  keyof (typeof PROTOCOL.actions)[Name]["params"],
  number
>;
type Step = { [Name in ActionName]: readonly [Name, ArgumentsOf<Name>] }[ActionName];

export interface Run {
  readonly steps: readonly Step[];
  /** These actions do not wait until the leader's history is on the disk. */
  readonly withoutDiskGuard?: readonly ActionName[];
}

/** The histories [1.1] and [1.1 1.2]. */
const ONE = 1;
const TWO = 2;

/**
 * The leader l, whose history is h, begins epoch e with the promise of s. The current epoch of s is
 * d, and its history is `promised`.
 */
const discovery = (
  l: number,
  e: number,
  h: number,
  s: number,
  d: number,
  promised: number,
): Step[] => [
  ["acceptEpoch", { s: l, e }],
  ["acceptEpoch", { s, e }],
  ["promise", { s, e, l, d, h: promised }],
  ["lead", { l, e, q: setOf([l, s]), h }],
];

/** The server s completes its synchronization in epoch e. */
const join = (s: number, e: number): Step[] => [
  ["enterEpoch", { s, e }],
  ["ackNewLeader", { s, e }],
];

const q = setOf([1, 2]);

/** s1 leads s2 in epoch 1, and logs a txn. */
const PROPOSAL: Step[] = [
  ...discovery(1, 1, EMPTY, 2, 0, EMPTY),
  ["synchronize", { l: 1, e: 1, s: 2, h: EMPTY }],
  ...join(1, 1),
  ...join(2, 1),
  ["establish", { l: 1, e: 1, q }],
  ["propose", { l: 1, e: 1, h: ONE }],
  ["append", { s: 1, e: 1, h: ONE }],
];

/** s2 logs that txn too, and s1 commits and applies it. */
const COMMIT: Step[] = [
  ["append", { s: 2, e: 1, h: ONE }],
  ["ack", { s: 1, e: 1, h: ONE }],
  ["ack", { s: 2, e: 1, h: ONE }],
  ["commit", { l: 1, e: 1, h: ONE, q }],
  ["deliver", { s: 1, e: 1, h: ONE }],
];

const ballot = { r: 1, l: 1, d: 0, h: EMPTY };

/** A run in which every action occurs. */
export const TOUR: Run = {
  steps: [
    ["stand", { s: 1, d: 0, h: EMPTY }],
    ["vote", { s: 1, ...ballot }],
    ["vote", { s: 2, ...ballot }],
    ["elect", { s: 1, ...ballot, q }],
    ...PROPOSAL,
    ...COMMIT,
    // A session lives and expires.
    ["track", { l: 1, e: 1, x: 0 }],
    ["grantLease", { s: 2, e: 1, x: 0, t: 0, q }],
    ["wait", { t: 200 }],
    ["touch", { l: 1, e: 1, x: 0 }],
    ["follow", { s: 1, e: 1 }],
    ["follow", { s: 2, e: 1 }],
    ["renewLease", { s: 2, e: 1, x: 0, t: 200, q }],
    ["answer", { s: 2, x: 0 }],
    ["wait", { t: 1400 }],
    ["expire", { l: 1, e: 1, x: 0 }],
    ["propose", { l: 1, e: 1, h: TWO }],
    ["append", { s: 1, e: 1, h: TWO }],
    // s3 crashes in a DIFF.
    ["acceptEpoch", { s: 3, e: 1 }],
    ["synchronize", { l: 1, e: 1, s: 3, h: ONE }],
    ["append", { s: 3, e: 1, h: ONE }],
    ["leave", { s: 3 }],
    ["catchUpEpoch", { s: 3, e: 1 }],
    // The next leader truncates s1 and repairs s3.
    ...discovery(2, 2, ONE, 3, 1, ONE),
    ["acceptEpoch", { s: 1, e: 2 }],
    ["synchronize", { l: 2, e: 2, s: 1, h: ONE }],
    ["truncate", { s: 1, e: 2, h: ONE }],
    ["loseHistory", { s: 3, h: EMPTY }],
    ["synchronize", { l: 2, e: 2, s: 3, h: ONE }],
    ["installSnapshot", { s: 3, e: 2, h: ONE }],
    ...join(3, 2),
  ],
};

/** Bugs of Apache ZooKeeper, by their issues. Each of these runs loses an acknowledged write. */
export const KNOWN_BUGS: Readonly<Record<string, Run>> = {
  "ZOOKEEPER-4643": {
    withoutDiskGuard: ["enterEpoch"],
    steps: [
      ...PROPOSAL,
      ...COMMIT,
      ...discovery(1, 2, ONE, 3, 0, EMPTY),
      ["synchronize", { l: 1, e: 2, s: 3, h: ONE }],
      ["enterEpoch", { s: 3, e: 2 }],
      ["leave", { s: 3 }],
      ...discovery(3, 3, EMPTY, 2, 1, ONE),
    ],
  },
  "ZOOKEEPER-3911": {
    withoutDiskGuard: ["enterEpoch", "ackNewLeader"],
    steps: [
      ...PROPOSAL,
      ...discovery(1, 2, ONE, 2, 1, EMPTY),
      ["synchronize", { l: 1, e: 2, s: 2, h: ONE }],
      ...join(1, 2),
      ...join(2, 2),
      ["establish", { l: 1, e: 2, q }],
      ["deliver", { s: 1, e: 2, h: ONE }],
      ["leave", { s: 2 }],
      ...discovery(2, 3, EMPTY, 3, 0, EMPTY),
    ],
  },
};

/**
 * Takes the steps of a run. The result has a line for each step, the guard that has `refused` a
 * step and so ended the run, if any, and a theorem that is `broken` at the end, if any.
 */
export function play(
  { steps, withoutDiskGuard = [] }: Run,
  interpretation: Interpretation,
): { lines: string[]; refused: string | null; broken: string | null } {
  const state = new State(interpretation);
  const lines: string[] = [];

  for (const [name, args] of steps) {
    const action = PROTOCOL.actions[name];
    lines.push(`${name}: ${describeBindings(interpretation, Object.values(action.params), args)}`);
    const refused = state.take(
      withoutDiskGuard.includes(name)
        ? withoutGuard(action, "the leader's history is on the disk")
        : action,
      { ...args },
    );
    if (refused !== null) return { lines, refused, broken: null };
  }

  return { lines, refused: null, broken: findViolation(state, claimsOf(PROTOCOL, "theorems")) };
}

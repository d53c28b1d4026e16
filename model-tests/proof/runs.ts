/** Runs of the abstract protocol from its start, in the small world of interpretation.ts. */

import type { ActionName } from "../../spec/abstract-actions.ts";
import { PROTOCOL } from "../../spec/proof/protocol.ts";
import { violation, withoutGuard } from "./counterexample.ts";
import { describeBindings } from "./describe.ts";
import { EMPTY } from "./histories.ts";
import { setOf } from "./interpretation.ts";
import { type Interpretation, State } from "./state.ts";
import { claimsOf } from "./terms.ts";

export type ArgumentsOf<Name extends ActionName> = Record<
  keyof (typeof PROTOCOL.actions)[Name]["params"],
  number
>;
type Step = { [Name in ActionName]: readonly [Name, ArgumentsOf<Name>] }[ActionName];

export interface Run {
  readonly steps: readonly Step[];
  /** These actions do not wait until the leader's history is on the disk. */
  readonly hasty?: readonly ActionName[];
}

/** The histories [1.1] and [1.1 1.2]. */
const ONE = 1;
const TWO = 2;

/** l, which has `h`, begins e with the promise of s, which has `d` and `has`. */
const discovery = (l: number, e: number, h: number, s: number, d: number, has: number): Step[] => [
  ["acceptEpoch", { s: l, e }],
  ["acceptEpoch", { s, e }],
  ["promise", { s, e, l, d, h: has }],
  ["lead", { l, e, q: setOf([l, s]), h }],
];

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

const COMMIT: Step[] = [
  ["append", { s: 2, e: 1, h: ONE }],
  ["ack", { s: 1, e: 1, h: ONE }],
  ["ack", { s: 2, e: 1, h: ONE }],
  ["commit", { l: 1, e: 1, h: ONE, q }],
  ["deliver", { s: 1, e: 1, h: ONE }],
];

const ballot = { r: 1, l: 1, d: 0, h: EMPTY };

/** Has every action. */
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

/** Each loses an acknowledged write. */
export const KNOWN_BUGS: Readonly<Record<string, Run>> = {
  "ZOOKEEPER-4643": {
    hasty: ["enterEpoch"],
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
    hasty: ["enterEpoch", "ackNewLeader"],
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
 * `refused`: the guard that has ended the run. `broken`: a theorem that does not hold at its end.
 */
export function play(
  { steps, hasty = [] }: Run,
  world: Interpretation,
): { lines: string[]; refused: string | null; broken: string | null } {
  const state = new State(world);
  const lines: string[] = [];
  for (const [name, args] of steps) {
    const action = PROTOCOL.actions[name];
    lines.push(`${name}: ${describeBindings(world, Object.values(action.params), args)}`);
    const refused = state.take(
      hasty.includes(name) ? withoutGuard(action, "the leader's history is on the disk") : action,
      { ...args },
    );
    if (refused !== null) return { lines, refused, broken: null };
  }
  return { lines, refused: null, broken: violation(state, claimsOf(PROTOCOL, "theorems")) };
}

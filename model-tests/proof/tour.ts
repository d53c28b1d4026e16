/**
 * A run of the abstract protocol (spec/proof), with two endings, in which every action occurs.
 * `npm run check -- proof` evaluates it in the small structure of interpretation.ts, to show that
 * no action is impossible.
 *
 * The parameters are named as in the proof: s is a server, l a leader, d and e are epochs, g and h
 * are histories, q and w are sets of servers, r is a round of the election, x a session and t a
 * time.
 */

import { describeBindings } from "../../linearizability/refinement/abstract-state/describe.ts";
import { EMPTY } from "../../linearizability/refinement/abstract-state/histories.ts";
import { setOf } from "../../linearizability/refinement/abstract-state/interpretation.ts";
import {
  type Interpretation,
  State,
} from "../../linearizability/refinement/abstract-state/state.ts";
import { claimsOf } from "../../linearizability/refinement/abstract-state/terms.ts";
import type { ArgumentsOf } from "../../linearizability/refinement/actor.ts";
import type { ActionName } from "../../spec/abstract-actions.ts";
import { PROTOCOL } from "../../spec/proof/protocol.ts";
import { findViolation } from "./counterexample.ts";

type Step = { [Name in ActionName]: readonly [Name, ArgumentsOf<Name>] }[ActionName];

/** The histories [1.1] and [1.1 1.2]. The first txn is a reconfig after which s2 decides alone. */
const ONE = 1;
const TWO = 2;

/** The history [1.1 2.1], which ends in a write of the session. */
const WRITE = 4;

/** A quorum of the first configuration, and also of the second. */
const q = setOf([2, 3]);

/**
 * s3 promises the epoch e to s2, and s2 begins it. Both have the history h from the epoch before.
 */
const discovery = (e: number, h: number): Step[] => [
  ["acceptEpoch", { s: 2, e }],
  ["connect", { s: 3, l: 2, d: e - 1 }],
  ["acceptEpoch", { s: 3, e }],
  ["promise", { s: 3, e, l: 2, d: e - 1, h }],
  ["reportZxid", { s: 3, e, h }],
  ["win", { l: 2, e, h, q, w: q }],
  ["lead", { l: 2, e, h }],
];

/** The server s completes its synchronization in epoch e. */
const join = (s: number, e: number): Step[] => [
  ["enterEpoch", { s, e }],
  ["ackNewLeader", { s, e }],
];

const ballot = { r: 1, l: 2, d: 0, h: EMPTY };

const TOUR: readonly Step[] = [
  // s2 is elected, and leads s3.
  ["stand", { s: 2, d: 0, h: EMPTY }],
  ["vote", { s: 2, ...ballot }],
  ["vote", { s: 3, ...ballot }],
  ["elect", { s: 2, ...ballot, q }],
  ...discovery(1, EMPTY),
  ["sendDiff", { l: 2, e: 1, s: 3, g: EMPTY, h: EMPTY }],
  ...join(2, 1),
  ...join(3, 1),
  ["establish", { l: 2, e: 1, q }],

  // A session lives and expires.
  ["track", { l: 2, e: 1, x: 0 }],
  ["grantLease", { s: 3, e: 1, x: 0, t: 0, q }],
  ["wait", { t: 200 }],
  ["touch", { l: 2, e: 1, x: 0 }],
  ["follow", { s: 2, e: 1 }],
  ["follow", { s: 3, e: 1 }],
  ["renewLease", { s: 3, e: 1, x: 0, t: 200, q }],
  ["answer", { s: 3, x: 0 }],
  ["wait", { t: 1400 }],
  ["expire", { l: 2, e: 1, x: 0 }],

  // They commit a reconfig, and the leader proposes the expiry.
  ["propose", { l: 2, e: 1, h: ONE }],
  ["append", { s: 2, g: ONE, h: ONE }],
  ["append", { s: 3, g: ONE, h: ONE }],
  ["ack", { s: 2, e: 1, h: ONE }],
  ["ack", { s: 3, e: 1, h: ONE }],
  ["commit", { l: 2, e: 1, h: ONE, q }],
  ["deliver", { s: 2, e: 1, h: ONE }],
  ["attach", { s: 2, c: ONE }],
  ["forward", { s: 2, e: 1, c: ONE, g: ONE }],
  ["propose", { l: 2, e: 1, h: TWO }],

  // s1 joins late, is the only one to log the expiry, and crashes before it writes currentEpoch.
  ["connect", { s: 1, l: 2, d: 0 }],
  ["acceptEpoch", { s: 1, e: 1 }],
  ["reportZxid", { s: 1, e: 1, h: EMPTY }],
  ["sendDiff", { l: 2, e: 1, s: 1, g: EMPTY, h: ONE }],
  ["append", { s: 1, g: ONE, h: ONE }],
  ["append", { s: 1, g: TWO, h: TWO }],
  ["leave", { s: 1 }],
  ["catchUpEpoch", { s: 1, e: 1 }],

  // The next epoch truncates that txn.
  ...discovery(2, ONE),
  ["connect", { s: 1, l: 2, d: 1 }],
  ["acceptEpoch", { s: 1, e: 2 }],
  ["reportZxid", { s: 1, e: 2, h: TWO }],
  ["sendTrunc", { l: 2, e: 2, s: 1, h: ONE }],
  ["truncate", { s: 1, h: ONE }],

  // s1 has a false alarm, and then real damage, which is repaired.
  ["raiseAlarm", { s: 1 }],
  ["withdrawAlarm", { s: 1 }],
  ["damage", { s: 1 }],
  ["hearWitnesses", { s: 1, q }],
  ["giveUpFiles", { s: 1 }],
  ["connect", { s: 1, l: 2, d: 2 }],
  ["askForTree", { s: 1, e: 2 }],
  ["sendSnap", { l: 2, e: 2, s: 1, h: ONE }],
  ["installSnapshot", { s: 1, h: ONE }],
  ...join(1, 2),
];

/** From this step of the tour on, the expiry is committed after all, and its client is told. */
const BEFORE_CRASH = TOUR.findIndex(([name]) => name === "leave");
const EXPIRY: readonly Step[] = [
  ...TOUR.slice(0, BEFORE_CRASH),
  ["append", { s: 2, g: TWO, h: TWO }],
  ["ack", { s: 2, e: 1, h: TWO }],
  ["commit", { l: 2, e: 1, h: TWO, q: setOf([2]) }],
  ["deliver", { s: 2, e: 1, h: TWO }],
  ["reportExpired", { s: 2, e: 1, g: TWO, h: TWO }],
];

/** The session has outlived its leader, and writes. */
const SURVIVAL: readonly Step[] = [
  ...TOUR,
  ...join(2, 2),
  ["sendDiff", { l: 2, e: 2, s: 3, g: ONE, h: ONE }],
  ...join(3, 2),
  ["establish", { l: 2, e: 2, q }],
  ["forward", { s: 3, e: 2, c: ONE, g: ONE }],
  ["admit", { l: 2, e: 2, c: ONE, g: ONE, h: WRITE }],
  ["propose", { l: 2, e: 2, h: WRITE }],

  // s3 loses its disk, and copies a txn before it has a currentEpoch again.
  ["dropPromise", { s: 3, e: 2, l: 1 }],
  ["loseDisk", { s: 3, d: 2 }],
  ["connect", { s: 3, l: 2, d: 2 }],
  ["reportZxid", { s: 3, e: 2, h: EMPTY }],
  ["sendDiff", { l: 2, e: 2, s: 3, g: EMPTY, h: ONE }],
  ["append", { s: 3, g: ONE, h: ONE }],
];

const RUNS = [SURVIVAL, EXPIRY];

/** Takes the steps of the tour, and returns what is wrong with it; an empty list if nothing is. */
export function problemsOfTour(interpretation: Interpretation): string[] {
  const missing = Object.keys(PROTOCOL.actions)
    .filter((name) => !RUNS.flat().some(([taken]) => taken === name))
    .map((name) => `${name} does not occur`);
  return [...RUNS.flatMap((run) => problemsOfRun(run, interpretation)), ...missing];
}

function problemsOfRun(run: readonly Step[], interpretation: Interpretation): string[] {
  const state = new State(interpretation);

  for (const [name, args] of run) {
    const action = PROTOCOL.actions[name];
    const refusal = state.take(action, { ...args });
    if (refusal === null) continue;

    const values = describeBindings(interpretation, Object.values(action.params), args);
    return [`${name}(${values}) needs "${refusal}"`];
  }

  const broken = findViolation(state, claimsOf(PROTOCOL, "theorems"));
  return broken === null ? [] : [`the last state breaks ${broken}`];
}

/** What can get in the way of any step. */
const DISTURBANCES: readonly Step[] = [1, 2, 3].flatMap((s): Step[] => [
  ["raiseAlarm", { s }],
  ["acceptEpoch", { s, e: 2 }],
  ["leave", { s }],
]);

/** The states through which the tour goes, and then those with one disturbance more. */
export function statesNearTour(interpretation: Interpretation): State[] {
  const after = (state: State, [name, args]: Step): State => {
    const copy = new State(interpretation, state.cells);
    copy.take(PROTOCOL.actions[name], { ...args });
    return copy;
  };

  const states = [new State(interpretation)];
  for (const step of SURVIVAL) states.push(after(states.at(-1)!, step));

  const disturbed = states.flatMap((state) => DISTURBANCES.map((step) => after(state, step)));
  return [...states, ...disturbed];
}

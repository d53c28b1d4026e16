/**
 * Well-known ways to get Zab wrong, as changes of the abstract protocol. `npm run check -- proof`
 * must find a run for each that breaks a theorem. That shows that the theorems are about what
 * matters, and that the search for counterexamples is strong enough to explain a failed proof.
 */
import type { ActionName } from "../../spec/abstract-actions.ts";
import { e, each, l, q, zxidAtMost } from "../../spec/proof/axioms.ts";
import { type Actions, equal, type Formula, or, TRUE } from "../../spec/proof/logic.ts";
import { history, reportedHistory } from "../../spec/proof/zab-state.ts";

export interface Mistake {
  /** What the faulty servers do, as a sentence without its full stop. */
  readonly about: string;
  /** Guards that are deleted, or replaced by another formula. */
  readonly changes: readonly (readonly [
    action: ActionName,
    guard: string,
    replacement?: Formula,
  ])[];
  /** The theorem that a run must break. */
  readonly breaks: string;
  /** The seed of a run that has broken it. The search begins there, which only saves time. */
  readonly seed?: number;
}

const IS_ON_DISK = "all that was sent before NEWLEADER is on the disk";
const OF_PREVIOUS = "q is a quorum of the one before too, unless the last one is committed";
const WITNESSES_OF_LAST = "the servers outside w are no quorum of the last configuration";
const WITNESSES_OF_PREVIOUS =
  "the servers outside w are no quorum of the one before, unless the last one is committed";

/** By the name that `--why` takes. */
export const MISTAKES: Readonly<Record<string, Mistake>> = {
  "zxid-only": {
    about: "Leaders are compared by their last zxid, without currentEpoch",
    changes: [
      [
        "win",
        "none of them has reported a more recent history",
        each(q, (other) => or(equal(other, l), zxidAtMost(reportedHistory(other, e), history(l)))),
      ],
    ],
    breaks: "NoTxnReturns",
  },
  "ZOOKEEPER-4643": {
    about: "A learner writes currentEpoch before it has stored the leader's history",
    changes: [["enterEpoch", IS_ON_DISK]],
    breaks: "LeaderCompleteness",
    seed: 695,
  },
  "ZOOKEEPER-3911": {
    about: "A learner acknowledges NEWLEADER before it has stored the leader's history",
    changes: [
      ["enterEpoch", IS_ON_DISK],
      ["ackNewLeader", IS_ON_DISK],
    ],
    breaks: "Durability",
  },
  "always-diff": {
    about: "A leader answers with a DIFF, whatever zxid the learner has reported",
    changes: [["sendDiff", "g has the zxid that s has reported"]],
    breaks: "SynchronizedMeansEqual",
  },
  "trunc-into-snapshot": {
    about: "A leader sends TRUNC to a learner that may have the unwanted txns in a snapshot",
    changes: [["sendTrunc", "s had accepted no epoch after that of its last txn"]],
    breaks: "TruncIsExact",
    seed: 4732,
  },
  "repair-at-once": {
    about: "A server gives up its files as soon as it takes them for damaged",
    changes: [["giveUpFiles", "s has heard from a quorum since, or has given up its files before"]],
    breaks: "LastCopyIsKept",
  },
  "lead-with-new-quorum": {
    about: "A server leads with a quorum of a configuration that is not committed",
    changes: [
      ["win", OF_PREVIOUS],
      ["win", WITNESSES_OF_PREVIOUS],
    ],
    breaks: "LeaderCompleteness",
    seed: 2019,
  },
  "lead-with-old-quorum": {
    about: "A server leads without a quorum of the last configuration that it has logged",
    changes: [
      ["win", "q is a quorum of the last configuration in the history"],
      ["win", WITNESSES_OF_LAST],
    ],
    breaks: "LeaderCompleteness",
  },
  "commit-with-new-quorum": {
    about: "A leader commits a reconfig without a quorum of the old configuration",
    changes: [["commit", "q is a quorum of the configuration before the txn"]],
    breaks: "LeaderCompleteness",
  },
  "two-reconfigs": {
    about: "A leader proposes a reconfig while another one is not committed",
    changes: [["propose", "if it is a reconfig, the reconfig before it is committed"]],
    breaks: "NoTxnReturns",
    seed: 743,
  },
  "no-witnesses": {
    about: "A server leads with any quorum, although a disk may have been lost",
    changes: [
      ["win", WITNESSES_OF_LAST],
      ["win", WITNESSES_OF_PREVIOUS],
    ],
    breaks: "LeaderCompleteness",
  },
  "forgotten-epoch": {
    about: "An emptied server goes back to an earlier epoch, which the proof assumes it does not",
    changes: [
      ["loseDisk", "no promise of s for an epoch after d can count"],
      ["loseDisk", "s has joined no epoch after d"],
    ],
    breaks: "LeaderCompleteness",
  },
};

/**
 * A copy of the actions with the changes of a mistake.
 * @throws Error if one of its guards does not exist
 */
export function withChanges(actions: Actions, changes: Mistake["changes"]): Actions {
  const changed = { ...actions };
  for (const [name, guard, replacement = TRUE] of changes) {
    const action = changed[name]!;
    if (!Object.hasOwn(action.guards, guard)) throw new Error(`${name} has no guard "${guard}".`);

    changed[name] = { ...action, guards: { ...action.guards, [guard]: replacement } };
  }
  return changed;
}

/**
 * Faulty variants of the translated Zab.tla, each with the invariant that detects it first (its
 * `killer`) and the length of the shortest counterexample (`depth`). Together they show that no
 * invariant is vacuous. Some are known bugs of the protocol or its description.
 */

import type { Model } from "../../checker/model.ts";
import { ZAB_INVARIANTS } from "./zab-invariants.ts";
import { createModel, MAX_EPOCH } from "./zab-model.ts";
import { SPECIFIED, type ZabRules } from "./zab-rules.ts";

export interface ZabMutant {
  readonly name: string;
  /** What was changed, and why that is wrong. */
  readonly story: string;
  readonly killer: string;
  /** Number of states in the shortest counterexample, including the initial one. */
  readonly depth: number;
  readonly load: () => Model<unknown>;
}

const mutant = (
  name: string,
  [servers, txns, timeouts, restarts]: readonly [number, number, number, number],
  change: Partial<ZabRules>,
  {
    story,
    killer,
    depth,
    checksKillerOnly = false,
  }: { story: string; killer: string; depth: number; checksKillerOnly?: boolean },
): ZabMutant => {
  const zabBounds = { servers, txns, timeouts, restarts, epochs: MAX_EPOCH };
  const rules = { ...SPECIFIED, ...change };
  const invariants = checksKillerOnly
    ? ZAB_INVARIANTS.filter((invariant) => invariant.name === killer)
    : ZAB_INVARIANTS;
  const load = () => createModel({ bounds: zabBounds, rules, invariants });
  return { name, story, killer, depth, load };
};

export const ZAB_MUTANTS: readonly ZabMutant[] = [
  mutant(
    "zab-tla: PROPOSE to synced followers only",
    [3, 2, 1, 0],
    { proposeTo: "ackldRecv" },
    {
      story:
        "A follower that is between NEWLEADER and its ack misses a proposal, " +
        "and is told later to commit it.",
      killer: "ShouldNotBeTriggered",
      depth: 22,
    },
  ),
  mutant(
    "zab-tla: a redundant PROPOSE is fatal",
    [3, 2, 1, 0],
    { redundantPropose: "error" },
    {
      story: "A txn that went out with NEWLEADER's history is proposed again to the same follower.",
      killer: "ShouldNotBeTriggered",
      depth: 18,
    },
  ),
  mutant(
    "zab-tla: COMMITLD carries the ack's zxid",
    [3, 2, 1, 0],
    { lateCommitLdCarries: "ackedZxid" },
    {
      story:
        "What was committed while a follower synced is not in its COMMITLD, " +
        "and the next COMMIT finds a gap.",
      killer: "ShouldNotBeTriggered",
      depth: 26,
    },
  ),
  mutant(
    "zab-tla: a new leader skips discovery",
    [2, 1, 1, 0],
    { newLeaderStartsIn: "synchronization" },
    {
      story:
        "Two servers that the oracle names one after the other both count as " +
        "established in epoch 0.",
      killer: "Leadership1",
      depth: 3,
    },
  ),
  mutant(
    "zab-tla: acceptedEpoch is not persisted",
    [3, 1, 2, 2],
    { acceptedEpochSurvivesRestart: false },
    {
      story:
        "A server forgets the epoch that it promised, " +
        "and helps a second leader to establish the same one.",
      killer: "Leadership2",
      depth: 14,
    },
  ),
  mutant(
    "zab-tla: a leader logs before what is committed",
    [2, 2, 1, 0],
    { leaderLogs: "beforeTheLast" },
    {
      story: "The new txn takes the place of a committed one in the leader's log.",
      killer: "PrefixConsistency",
      depth: 16,
    },
  ),
  mutant(
    "zab-tla: discovery picks the least recent history",
    [3, 2, 1, 0],
    { initialHistory: "leastRecent" },
    {
      story: "A committed txn is missing from the history that the new leader imposes.",
      killer: "Integrity",
      depth: 22,
    },
  ),
  mutant(
    "zab-tla: NEWLEADER's history is no broadcast",
    [2, 2, 2, 0],
    { newLeaderIsBroadcast: false },
    {
      story:
        "A txn that only ever travelled inside NEWLEADER is delivered without " +
        "having been broadcast.",
      killer: "Integrity",
      depth: 20,
    },
  ),
  mutant(
    "zab-tla: the least recent history, checked by Agreement alone",
    [3, 2, 1, 0],
    { initialHistory: "leastRecent" },
    {
      story:
        "Agreement follows from PrefixConsistency, which fails earlier; alone, it notices too.",
      killer: "Agreement",
      depth: 24,
      checksKillerOnly: true,
    },
  ),
  mutant(
    "zab-tla: a follower appends NEWLEADER's history",
    [2, 2, 2, 0],
    { newLeaderHistory: "isAppended", commitLdCommits: "wholeLog" },
    {
      story: "The follower delivers a b a b: b before a, which the leader does not.",
      killer: "TotalOrder",
      depth: 20,
    },
  ),
  mutant(
    "zab-tla: a leader logs before what is uncommitted",
    [2, 2, 2, 0],
    { leaderLogs: "beforeUncommitted" },
    {
      story: "All servers agree, on the wrong order of one primary's txns.",
      killer: "LocalPrimaryOrder",
      depth: 20,
    },
  ),
  mutant(
    "zab-tla: epochs of zxids count down",
    [2, 2, 2, 0],
    { zxidEpoch: "countsDown", followerLogs: "everyNew" },
    {
      story:
        "The later leader's txns have the smaller epoch: " +
        "all servers agree, and deliver in the wrong order.",
      killer: "GlobalPrimaryOrder",
      depth: 32,
    },
  ),
  mutant(
    "zab-tla: an established leader has committed nothing",
    [2, 2, 2, 0],
    { establishedCommits: "nothing" },
    {
      story:
        "The leader serves before it has delivered what its follower delivers of the epoch before.",
      killer: "PrimaryIntegrity",
      depth: 20,
    },
  ),
];

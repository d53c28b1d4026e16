/** What a history is worth, for each state of the standing chart (standing.machine.ts). */
import type { StateOf } from "../chart-states.ts";
import type { Vote, Zxid } from "../vocabulary.ts";
import type { standingMachine } from "./standing.machine.ts";

export type Standing = StateOf<typeof standingMachine>;

interface Worth {
  /** Whom the server helps to elect, by its votes and by its heartbeats. */
  readonly votesFor: "anybody" | "own history" | "nobody";

  /**
   * - "none": the tree is empty or incomplete, and no client may read it.
   * - "own": the tree is whole, but the server may have lost what it acknowledged as a member.
   * - "witness": the server has every txn that it has acknowledged and that was committed.
   */
  readonly history: "none" | "own" | "witness";

  /**
   * Which part of the rule in witnesses.ts the server's operator has waived. A history that was
   * written alone has no other voter, so it needs no witness if its server leads.
   */
  readonly waives: "nothing" | "a part" | "all, if it leads" | "all";
}

export const WORTH: Readonly<Record<Standing, Worth>> = {
  empty: { votesFor: "anybody", history: "none", waives: "nothing" },
  declaredNew: { votesFor: "anybody", history: "none", waives: "a part" },
  forced: { votesFor: "anybody", history: "own", waives: "all" },
  ranAlone: { votesFor: "anybody", history: "own", waives: "all, if it leads" },
  restored: { votesFor: "own history", history: "own", waives: "nothing" },
  onlyVoter: { votesFor: "anybody", history: "witness", waives: "nothing" },
  unconfirmed: { votesFor: "anybody", history: "witness", waives: "nothing" },
  member: { votesFor: "anybody", history: "witness", waives: "nothing" },
  lost: { votesFor: "nobody", history: "none", waives: "nothing" },
};

export function isStanding(name: string): name is Standing {
  return Object.hasOwn(WORTH, name);
}

/** The standing of a server that does not name it, such as Apache's, from its history. */
export function standingShownBy({ peerEpoch, zxid }: Pick<Vote, "peerEpoch" | "zxid">): Standing {
  if (zxid < 0) return "lost";
  if (peerEpoch > 0) return "member";
  return zxid > 0 ? "ranAlone" : "empty";
}

/** Whether a server helps to elect anybody, if its vote or its heartbeat names this history. */
export function hasVote(history: Pick<Vote, "peerEpoch" | "zxid">): boolean {
  return WORTH[standingShownBy(history)].votesFor !== "nobody";
}

/**
 * Whether a server takes notice of a vote or a heartbeat for this candidate. (One that votes for
 * nobody must still answer them.) A restored server does not vote for the history that the operator
 * wants to replace. It follows that history only if other servers have elected it, which shows that
 * the restored servers are a minority.
 *
 * A late epoch does not show that the candidate continues this restore, because an earlier restore
 * may have chosen the same epoch. So a candidate that an ensemble has accepted must have no txn
 * that this server lacks.
 */
export function mayVoteFor(
  standing: Standing,
  lastZxid: Zxid,
  { peerEpoch, zxid }: Pick<Vote, "peerEpoch" | "zxid">,
): boolean {
  const mayBeReplaced = peerEpoch > 0 && zxid !== lastZxid;
  return WORTH[standing].votesFor !== "own history" || !mayBeReplaced;
}

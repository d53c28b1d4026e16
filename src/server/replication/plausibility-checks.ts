/**
 * Detects impossible numbers. Any process that can connect to the ports between servers can send
 * any epoch, round or zxid; if such a number were written to disk, it could disable the ensemble
 * for good. Each function returns the problem as a clause for the operator's log, or null.
 */
import { MAX_ROUND } from "../../../spec/election/election.machine.ts";
import {
  type Epoch,
  epochOf,
  formatZxid,
  MAX_EPOCH,
  type Vote,
  type Zxid,
} from "../../../spec/vocabulary.ts";

/**
 * A failed epoch takes its server about 100 ms, so this limit corresponds to a quarter of an hour
 * of failed epochs that the leader does not know of.
 */
export const MAX_EPOCHS_AHEAD = 10_000;

/** A server without a vote may have learned of epochs that failed, one for each failed leader. */
const MAX_EPOCHS_AHEAD_WITHOUT_VOTE = 16;

export function implausibleVote({ electionEpoch, peerEpoch }: Vote): string | null {
  if (electionEpoch > MAX_ROUND) return `no election can have reached round ${electionEpoch}`;
  if (peerEpoch > MAX_EPOCH) return `no ensemble can have reached epoch ${peerEpoch}`;
  return null;
}

/** For a learner that introduces itself to a leader whose own acceptedEpoch is `ours`. */
export function implausibleAcceptedEpoch(
  theirs: Epoch,
  ours: Epoch,
  voter: boolean,
): string | null {
  if (theirs < 0) return `${theirs} is no epoch`;
  const ahead = voter ? MAX_EPOCHS_AHEAD : MAX_EPOCHS_AHEAD_WITHOUT_VOTE;
  if (theirs <= ours + ahead) return null;
  return (
    `it names epoch ${theirs}${voter ? "" : " without having a vote"}, ` +
    `and this ensemble is at ${ours}`
  );
}

/** A learner cannot have been in a later epoch than the one it promises, nor have txns of one. */
export function implausibleHistory(
  currentEpoch: number,
  lastZxid: Zxid,
  promised: Epoch,
): string | null {
  if (currentEpoch > promised) {
    return `it promises epoch ${promised} and says that it was in ${currentEpoch}`;
  }
  if (epochOf(lastZxid) > promised) {
    return `it promises epoch ${promised} and has zxid ${formatZxid(lastZxid)}`;
  }
  return null;
}

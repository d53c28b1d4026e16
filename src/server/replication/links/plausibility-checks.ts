/**
 * Detects impossible numbers in the messages of other servers; the election port and the leader
 * refuse such messages. Any process that can connect to the ports between servers can send any
 * epoch, round or zxid; if such a number were written to disk, it could disable the ensemble for
 * good. Each function returns the problem as a clause for the operator's log, or null.
 */
import { MAX_ROUND } from "../../../../spec/election/election.machine.ts";
import {
  type Epoch,
  epochOf,
  formatZxid,
  MAX_EPOCH,
  type Vote,
  type Zxid,
} from "../../../../spec/vocabulary.ts";

/**
 * How far a voter's acceptedEpoch may be ahead of its leader's. A failed epoch takes its server
 * about 100 ms, so this limit corresponds to a quarter of an hour of failed epochs that the leader
 * does not know of.
 */
export const MAX_EPOCHS_AHEAD = 10_000;

/** A server without a vote may have learned of epochs that failed, one for each failed leader. */
const MAX_EPOCHS_AHEAD_WITHOUT_VOTE = 16;

/** Checks the round and the epoch in a vote. */
export function implausibleVote({ electionEpoch, peerEpoch }: Vote): string | null {
  if (electionEpoch > MAX_ROUND)
    return (
      `its vote is for election round ${electionEpoch}, which is higher than any ` +
      "that an ensemble can reach"
    );
  if (peerEpoch > MAX_EPOCH)
    return `its vote has the epoch ${peerEpoch}, which no ensemble can reach`;
  return null;
}

/**
 * Checks the acceptedEpoch with which a learner introduces itself to a leader, whose own is `ours`.
 * The leader's next epoch will be larger than `theirs`, so a forged number could use up all epochs.
 */
export function implausibleAcceptedEpoch(
  theirs: Epoch,
  ours: Epoch,
  { isVoter }: { readonly isVoter: boolean },
): string | null {
  if (theirs < 0) return `it reports the negative epoch ${theirs}`;

  const maxAhead = isVoter ? MAX_EPOCHS_AHEAD : MAX_EPOCHS_AHEAD_WITHOUT_VOTE;
  if (theirs <= ours + maxAhead) return null;

  return (
    `it reports the epoch ${theirs}, which is too far ahead of this ensemble's epoch ` +
    `${ours}${isVoter ? "" : " for a server without a vote"}`
  );
}

/**
 * Checks an ACKEPOCH. A learner cannot have been in a later epoch than the one that it promises,
 * nor have txns of one.
 */
export function implausibleHistory(
  currentEpoch: number,
  lastZxid: Zxid,
  promised: Epoch,
): string | null {
  if (currentEpoch > promised) {
    return (
      `it reports the current epoch ${currentEpoch}, which is later than the new epoch ` +
      `${promised} that it has just accepted`
    );
  }
  if (epochOf(lastZxid) > promised) {
    return (
      `it reports the last zxid ${formatZxid(lastZxid)}, which is from a later epoch than ` +
      `the new epoch ${promised} that it has just accepted`
    );
  }
  return null;
}

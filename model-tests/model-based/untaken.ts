/**
 * The transitions that no model-based test takes, each with the reason. A test fails unless this is
 * exactly the set of those transitions, so the diagrams can rely on it.
 *
 * Most of them only ignore an event. A chart has them so that it need not rely on the order in
 * which the surrounding code closes its links and finishes its writes.
 */

const NO_LOG_WRITE =
  "A role begins only when all log writes have ended, and it appends txns only in states that " +
  "have their own transition for LOG_APPENDED.";

const NO_EPOCH_WRITE =
  "A role begins only when all writes of epochs have ended. A learner writes its epoch in a " +
  "state that has its own transition for the answer, and stays there until it comes.";

/** Chart → transition ("state EVENT#index"; the root state's name is empty) → reason. */
export const UNTAKEN: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  peer: {
    "recovering LEARNER_LEFT#0":
      "A leader reads its disk again only after TREE_DIFFERS. It then waits for a write in the " +
      "state settling, and all its learners' links report their end before that write does.",
    "settling QUORUM_LOST#0":
      "Everything that sends QUORUM_LOST needs the leader's role, which is removed when the " +
      "chart leaves the state leading.",
    "settling SNAPSHOT_RECEIVED#0":
      "A learner stops reading from its leader when its role ends, so the rest of a snapshot " +
      "never arrives.",
    "settling SNAPSHOT_TAKEN#0":
      "The state settling waits for the log and the epoch files, but not for a leader's " +
      "snapshot, which the recovery then cancels. The snapshot could end first only if an " +
      "unrelated write of an epoch file were under way. The harness does not arrange that; only " +
      "the walks of the check `compiled-charts` take this transition, on the chart alone.",
    "leading LEARNER_CAUGHT_UP#0":
      "A learner's handler passes this event on only if the leader is in the broadcast phase, " +
      "which has its own transition for it.",
    "leading.synchronization LEARNER_PING#0":
      "A learner's handler passes a ping on only if the leader is in the broadcast phase. " +
      "It drops an earlier one without telling the chart.",
    "leading LOG_APPENDED#0": NO_LOG_WRITE,
    "following LOG_APPENDED#0": NO_LOG_WRITE,
    "observing LOG_APPENDED#0": NO_LOG_WRITE,
    "following ACCEPTED_EPOCH_WRITTEN#0": NO_EPOCH_WRITE,
    "following CURRENT_EPOCH_WRITTEN#0": NO_EPOCH_WRITE,
    "observing ACCEPTED_EPOCH_WRITTEN#0": NO_EPOCH_WRITE,
    "observing CURRENT_EPOCH_WRITTEN#0": NO_EPOCH_WRITE,
  },
  "learner-handler": {
    "awaitingNewLeaderAck ACK#2":
      "Every zxid satisfies one of the two guards before this transition. It closes the link if " +
      "a change ever makes one of them wrong.",
  },
  "server-connection": {
    "draining OVERFLOWED#0":
      "The server sends OVERFLOWED only to a connection whose session it serves. If a draining " +
      "connection uses too much memory, the server destroys its socket without that event.",
    "draining ENDED#0":
      "A connection loses its session and its pending requests when it begins to drain, so a " +
      "second reason to end it no longer finds it.",
  },
};

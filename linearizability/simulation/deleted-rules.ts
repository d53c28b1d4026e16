/** Rules of production's code, each as the edit that deletes it, with the action at which the refinement check must object. */
import type { Edit } from "../../model-tests/mutants/edited-build.ts";

const PEER = "spec/peer/setup.js";
const LEARNER = "spec/peer/learner.states.js";
const RECOVERY = "spec/storage/recovery-setup.js";
const COUNTING = "spec/election/counting.js";
const REPLICATION = "src/server/replication";
const PERSISTENCE = "src/server/persistence";
const LEASES = "src/server/requests/connection/leases.js";
const TRACKER = "src/server/sessions/session-tracker.js";

// biome-ignore format: one line per rule
const RULES: readonly (readonly [rule: string, actions: string, file: string, before: string | RegExp, after: string, from?: number])[] = [
  // Election and discovery
  ["votes are ordered by epoch", "vote", "spec/election/vote-order.js", "challenger.peerEpoch !== incumbent.peerEpoch", "false", 2],
  ["votes are ordered by zxid", "vote", "spec/election/vote-order.js", "challenger.zxid !== incumbent.zxid", "false", 2],
  ["only equal votes count", "elect", COUNTING, "(vote) => sameVote(vote, context.proposal)", "() => true", 4],
  ["a server without a history does not vote", "vote", COUNTING, "initialVote.zxid === NO_ZXID", "false", 4],
  ["a vote includes uncommitted txns", "stand", `${REPLICATION}/peer.js`, "Math.max(lastLogged, world.state.lastProcessed)", "world.state.lastProcessed"],
  ["a vote waits for the disk", "stand|acceptEpoch|enterEpoch", `${REPLICATION}/peer.js`, "!world.log.isQuiet ||", "", 2],
  ["acceptedEpoch only grows", "acceptEpoch", PEER, "event.epoch > context.acceptedEpoch", "event.epoch !== context.acceptedEpoch"],
  ["a leader of an older epoch is refused", "enterEpoch|ackNewLeader|truncate|installSnapshot|append", PEER, "event.epoch === context.acceptedEpoch", "event.epoch <= context.acceptedEpoch", 8],
  ["an epoch is promised once", "promise", LEARNER, "epoch: -1", "epoch: context.currentEpoch"],
  ["only new promises count", "lead", PEER, "isNewPromise(event) &&", "", 8],
  ["a leader yields to a later currentEpoch", "lead", PEER, "event.currentEpoch > context.currentEpoch", "false", 15],
  ["a leader yields to a longer history", "lead", PEER, "event.lastZxid > context.lastZxid", "false", 7],
  ["a leader waits for its own acceptedEpoch", "lead", PEER, "context.acceptedEpoch === context.newEpoch &&", "", 2],
  ["a leader waits for promises", "lead", PEER, "reached(context, context.epochAcked)", "true"],
  // Synchronization
  ["a longer history is truncated", "synchronize", "spec/ensemble/sync-plan.js", "p === lastProcessed", "p >= lastProcessed", 4],
  ["a DIFF follows a shared txn", "synchronize", "spec/ensemble/sync-plan.js", "zxids.includes(p)", "isInRange", 2],
  ["a SNAP cuts the log", "installSnapshot|enterEpoch|ackNewLeader", `${PERSISTENCE}/storage.js`, "!isAhead ||", "true ||", 9],
  ["the history is durable before currentEpoch", "enterEpoch|catchUpEpoch|ackNewLeader", `${REPLICATION}/learner/learner-history.js`, "last === undefined", "true", 2],
  ["all of a DIFF is durable before currentEpoch", "enterEpoch|catchUpEpoch|ackNewLeader", `${REPLICATION}/learner/learner-history.js`, "upTo < this.#loggingUpTo", "false", 2],
  ["an interrupted SNAP is no history", "stand", PEER, "=> context.treeInDoubt", "=> false", 9],
  ["a leader waits for its own currentEpoch", "establish", PEER, "context.currentEpoch === context.newEpoch &&", "", 6],
  ["a leader waits for the acks of NEWLEADER", "establish", PEER, "reached(context, context.synced)", "true"],
  ["UPTODATE waits for a quorum", "deliver", "spec/ensemble/learner-handler.machine.js", "=> context.serving", "=> true", 6],
  // Commit
  ["an ack waits for the disk", "ack", `${REPLICATION}/learner/learner-broadcast.js`, "zxid > upTo", "false"],
  ["a commit needs a majority", "commit", "spec/quorum.js", "Math.floor(voters.length / 2) + 1", "Math.floor(voters.length / 2)"],
  ["the acks of a lost learner are forgotten", "commit", `${REPLICATION}/leader/leader-broadcast.js`, "this.#ackedUpTo.delete(link.sid)", "", 64],
  ["a follower applies only commits", "deliver", `${REPLICATION}/learner/learner-role.js`, "i < rest.committed", "i < rest.entries.length"],
  // Recovery
  ["epoch files are synced", "promise|lead", `${PERSISTENCE}/epoch-files.js`, "sync: true, patient", "sync: false, patient"],
  ["recovery cuts and syncs the end of the log", "stand|append|enterEpoch|ackNewLeader", `${PERSISTENCE}/log/log-replay.js`, "tail !== null && tail.file.zxid <= this.#last", "false", 4],
  ["a short log is damage", "truncate|stand", RECOVERY, "event.lastZxid < event.committed", "false", 4],
  ["a repair revokes the vote", "truncate|installSnapshot", `${PERSISTENCE}/recovery.js`, 'yield* this.#writeEpoch("currentEpoch", NO_EPOCH)', '{ type: "EPOCH_WRITTEN" }', 4],
  ["a server under repair has no currentEpoch", "enterEpoch", RECOVERY, 'context.origin === "repair" ||', "", 4],
  ["currentEpoch catches up with the log only", "enterEpoch", RECOVERY, "acceptedEpoch >= epoch ? epoch", "acceptedEpoch >= epoch ? acceptedEpoch", 38],
  // Leases
  ["an old lease holds answers back", "answer", LEASES, "timeoutMs * ANSWER_UNTIL", "timeoutMs", 5],
  ["the owner of ephemeral nodes gets no late event", "answer", LEASES, "this.#options.database.ownsEphemerals(sessionId)", "false", 69],
  ["a lease counts from when the client was heard", "renewLease", LEASES, "fromMs = connection.lease.reportedMs", "fromMs = nowMs"],
  ["a lease that has run out is not renewed", "renewLease", LEASES, "nowMs < connection.lease.fromMs + connection.timeoutMs", "true", 34],
  ["a confirmation needs a quorum", "renewLease|grantLease", `${REPLICATION}/leader/leadership-proof.js`, "!this.#proven()", "false"],
  ["a new leader starts all timeouts again", "expire", `${REPLICATION}/leader/primary.js`, "sessions, this.establishedAtMs", "sessions, 0"],
  ["an expired session is not resumed", "grantLease", `${REPLICATION}/leader/primary.js`, "this.syncFor(() => answer(valid))", "this.syncFor(() => answer(true))", 5],
  ["a report starts the whole timeout again", "expire", `${REPLICATION}/leader/leader-role.js`, "reader.int64(), reader.int())", "reader.int64(), reader.int() * 0)", 5],
  ["an expiry leaves a margin", "expire", TRACKER, "1 + EXPIRY_MARGIN", "1", 33],
  // The charts' own word
  ["a transition names its action", "lead", "spec/peer/leading.states.js", 'implementing("lead")', "{}"],
  ["a transition names no other action", "commit", LEARNER, 'implementing("promise")', 'implementing("promise", "commit")'],
];

/** `actions`: a regular expression. `from`: the first seed to try; it only saves time. */
export const DELETED_RULES: readonly (Edit & {
  readonly rule: string;
  readonly actions: string;
  readonly from: number;
})[] = RULES.map(([rule, actions, file, before, after, from = 1]) => ({ rule, actions, file, before, after, from }));

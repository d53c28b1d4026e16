/**
 * What the diagrams show about Zab but cannot read from the charts, because it happens in the code
 * of src/server/replication. These tables are kept by hand.
 */
import type { Message } from "../../src/web/viewer/atlas.ts";

/** `caused` maps an effect or handler of the view `from` to the events that it causes in `to`. */
const between = (
  from: string,
  to: string,
  caused: Readonly<Record<string, readonly string[]>>,
): Message[] => Object.entries(caused).map(([effect, events]) => [from, effect, to, events]);

/** Packets that arrive as the event of the same name. */
const packets = (...names: readonly string[]) =>
  Object.fromEntries(names.map((name) => [`packet.send ${name}`, [name]]));

/**
 * Which effects and handlers of a leader, its learner handler and a follower cause events in one of
 * the others. The viewer marks them when the three stand side by side.
 */
export const MESSAGES: readonly Message[] = [
  ...between("follower", "learner-handler", {
    ...packets("FOLLOWERINFO", "ACKEPOCH", "ACK"),
    "packet.send ACKEPOCH -1": ["ACKEPOCH"],
    "learner.appended": ["ACK"],
    "learner.ping": ["PING"],
    "leader.disconnect": ["LINK_CLOSED"],
  }),
  ...between("learner-handler", "follower", {
    ...packets("LEADERINFO", "NEWLEADER", "UPTODATE"),
    "history.send": ["DIFF", "TRUNC", "SNAP"],
    "link.close": ["LEADER_LOST"],
  }),
  ...between("learner-handler", "leader", {
    "leader.tellAcceptedEpoch": ["LEARNER_JOINED"],
    "leader.tellPromise": ["EPOCH_ACKED"],
    "leader.tellHistoryStored": ["NEWLEADER_ACKED"],
    "leader.tellUpToDate": ["LEARNER_CAUGHT_UP"],
    "learnerHandler.ack": ["ACK"],
    "learnerHandler.request": ["REQUEST"],
    "learnerHandler.ping": ["LEARNER_PING"],
    "learnerHandler.revalidate": ["LEARNER_REVALIDATE"],
  }),
  ...between("leader", "learner-handler", {
    "learners.announceEpoch": ["EPOCH_ANNOUNCED"],
    "learners.synchronize": ["SYNCHRONIZE"],
    "broadcast.open": ["SERVING"],
  }),
  ...between("leader", "follower", {
    "leader.request": ["PROPOSAL", "SYNC"],
    "leader.ack": ["COMMIT"],
    "leader.revalidate": ["REVALIDATE"],
    "learners.close": ["LEADER_LOST"],
  }),
];

/** What the handlers of Zab's broadcast do, by their names (LeaderBroadcast, LearnerBroadcast). */
export const BROADCAST: Readonly<Record<string, string>> = {
  "leader.request": "/ give a write the next zxid, append it to the log, send PROPOSAL",
  "leader.appended": "/ count it as this server's own ACK",
  "leader.ack":
    "[a quorum has acknowledged the oldest uncommitted zxid] / send COMMIT to followers and " +
    "INFORM to observers, apply it",
  "learner.proposal": "/ append it to the log",
  "learner.inform": "/ append it to the log, apply it",
  "learner.appended": "[this server votes] / send ACK for each durable proposal",
  "learner.commit": "[it names the oldest uncommitted proposal] / apply it",
};

/** The same for a synchronization, in which all states after the plan take these packets. */
export const SYNCHRONIZATION: Readonly<Record<string, string>> = {
  "history.proposal": "/ add it to the history",
  "history.commit": "/ mark it as committed",
};

/** Effects whose names say too little for a reader of the pictures. */
export const SPELLED_OUT: Readonly<Record<string, string>> = {
  "packet.send ACKEPOCH -1": "send ACKEPOCH(-1), which is no promise",
  "history.send": "send DIFF, TRUNC or SNAP, and the missing txns",
  "learners.announceEpoch": "announce an epoch above all that the quorum has accepted",
};

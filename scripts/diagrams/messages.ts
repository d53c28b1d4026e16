/**
 * How the charts of a leader and a follower talk to each other. The viewer cannot read that from
 * the charts, because it happens in the code of src/server/replication, so this table is kept by
 * hand.
 */
import type { Message } from "../../src/web/viewer/chart-data.ts";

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

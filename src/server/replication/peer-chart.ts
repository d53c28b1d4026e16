/** Functions for the peer chart's hot events: each calls the role that handles the event. */
import type { PeerHot, peerMachine } from "../../../spec/peer/peer.machine.ts";
import type { Zxid } from "../../../spec/vocabulary.ts";
import type { RunningChart } from "../../common/charts/chart-runners.ts";
import type { HandlersOf } from "../../common/charts/hot-handlers.ts";
import type { QuorumPacket } from "../../common/protocol/quorum/quorum-packet.ts";
import type { LeaderRole } from "./leader/leader-role.ts";
import type { LearnerHandler } from "./leader/learner-handler.ts";
import type { Primary } from "./leader/primary.ts";
import type { LearnerRole } from "./learner/learner-role.ts";

/** Signature of the handlers by hot event. Packets are valid only during the call. */
export interface PeerFunctions {
  /** Everything up to this zxid is durable in this server's log. */
  LOG_APPENDED(upTo: Zxid): void;
  // From the leader.
  PROPOSAL(packet: QuorumPacket): void;
  COMMIT(packet: QuorumPacket): void;
  INFORM(packet: QuorumPacket): void;
  PING(packet: QuorumPacket): void;
  SYNC(packet: QuorumPacket): void;
  REVALIDATE(packet: QuorumPacket): void;
  // From a learner.
  ACK(learner: LearnerHandler, zxid: Zxid): void;
  REQUEST(learner: LearnerHandler, packet: QuorumPacket): void;
  LEARNER_PING(learner: LearnerHandler, packet: QuorumPacket): void;
  LEARNER_REVALIDATE(learner: LearnerHandler, packet: QuorumPacket): void;
  LEARNER_CAUGHT_UP(learner: LearnerHandler): void;
}

export type PeerChart = RunningChart<typeof peerMachine, PeerFunctions>;

/** The role that the peer chart has opened; the others are null. */
export interface Roles {
  standalone: Primary | null;
  leader: LeaderRole | null;
  learner: LearnerRole | null;
}

/** A state names the handlers of a role only while that role exists. */
export function peerHandlers(roles: Roles): HandlersOf<PeerHot, PeerFunctions> {
  return {
    "standalone.appended": (upTo) => roles.standalone!.broadcast.commitUpTo(upTo),
    "leader.appended": (upTo) => roles.leader!.broadcast!.appended(upTo),
    "leader.ack": (learner, zxid) => roles.leader!.ack(learner, zxid),
    "leader.caughtUp": (learner) => roles.leader!.ack(learner, learner.highestAck),
    "leader.request": (learner, packet) => roles.leader!.request(learner, packet),
    "leader.ping": (_, packet) => roles.leader!.touched(packet),
    "leader.revalidate": (learner, packet) => roles.leader!.revalidate(learner, packet),
    "history.appended": (upTo) => roles.learner!.history!.appended(upTo),
    "history.proposal": (packet) => roles.learner!.history!.proposal(packet.zxid, roles.learner!.entryOf(packet)),
    "history.commit": (packet) => roles.learner!.history!.commit(packet.zxid),
    "history.inform": (packet) => roles.learner!.history!.inform(packet.zxid, roles.learner!.entryOf(packet)),
    "learner.appended": (upTo) => roles.learner!.broadcast!.appended(upTo),
    "learner.proposal": (packet) => roles.learner!.broadcast!.proposal(packet.zxid, roles.learner!.entryOf(packet)),
    "learner.commit": (packet) => roles.learner!.broadcast!.commit(packet.zxid),
    "learner.inform": (packet) => roles.learner!.broadcast!.inform(packet.zxid, roles.learner!.entryOf(packet)),
    "learner.ping": (packet) => roles.learner!.pinged(packet.zxid),
    "learner.sync": () => roles.learner!.synced(),
    "learner.revalidate": (packet) => roles.learner!.revalidated(packet),
  };
}

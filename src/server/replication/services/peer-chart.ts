/**
 * The type of the running peer chart (spec/peer), which knows the phase of a server: election,
 * discovery, synchronization or broadcast. Roles ask the chart for the phase and send it events.
 *
 * Frequent events that leave the phase as it is are "hot": they skip the statechart interpreter.
 * `chart.hot.COMMIT` is the function that handles a COMMIT in the current state, or undefined if
 * that state has none.
 */
import type { peerMachine } from "../../../../spec/peer/peer.machine.ts";
import type { Zxid } from "../../../../spec/vocabulary.ts";
import type { RunningChart } from "../../../common/charts/chart-runners.ts";
import type { QuorumPacket } from "../../../common/protocol/quorum/quorum-packet.ts";

/** The peer chart's hot events that come from a learner. Packets are valid only during the call. */
export interface LearnerFunctions<Learner> {
  ACK(learner: Learner, zxid: Zxid): void;
  REQUEST(learner: Learner, packet: QuorumPacket): void;
  LEARNER_PING(learner: Learner, packet: QuorumPacket): void;
  LEARNER_REVALIDATE(learner: Learner, packet: QuorumPacket): void;
  LEARNER_CAUGHT_UP(learner: Learner): void;
}

/** The signature of the function for each hot event. Packets are valid only during the call. */
export interface PeerFunctions<Learner> extends LearnerFunctions<Learner> {
  /** Everything up to this zxid is durable in this server's log. */
  LOG_APPENDED(upTo: Zxid): void;

  // The packets that a learner receives from its leader.
  PROPOSAL(packet: QuorumPacket): void;
  COMMIT(packet: QuorumPacket): void;
  INFORM(packet: QuorumPacket): void;
  PING(packet: QuorumPacket): void;
  SYNC(packet: QuorumPacket): void;
  REVALIDATE(packet: QuorumPacket): void;
}

/** `Learner` is the object by which a leader knows a learner. Other users need not name it. */
export type PeerChart<Learner = never> = RunningChart<typeof peerMachine, PeerFunctions<Learner>>;

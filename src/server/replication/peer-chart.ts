/** The running peer chart, as the roles see it. */
import type { peerMachine } from "../../../spec/peer/peer.machine.ts";
import type { Zxid } from "../../../spec/vocabulary.ts";
import type { RunningChart } from "../../common/charts/chart-runners.ts";
import type { QuorumPacket } from "../../common/protocol/quorum/quorum-packet.ts";
import type { LearnerFunctions } from "./leader/learner-handler.ts";

/** Signature of the handlers by hot event. Packets are valid only during the call. */
export interface PeerFunctions extends LearnerFunctions {
  /** Everything up to this zxid is durable in this server's log. */
  LOG_APPENDED(upTo: Zxid): void;
  // From the leader.
  PROPOSAL(packet: QuorumPacket): void;
  COMMIT(packet: QuorumPacket): void;
  INFORM(packet: QuorumPacket): void;
  PING(packet: QuorumPacket): void;
  SYNC(packet: QuorumPacket): void;
  REVALIDATE(packet: QuorumPacket): void;
}

export type PeerChart = RunningChart<typeof peerMachine, PeerFunctions>;

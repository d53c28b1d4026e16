/**
 * The state of a server between two steps of the Zab model, and the events that can happen to it.
 * All of it is plain data, so that states can be compared; member.ts restores production's objects
 * from it for each step. A `History` is a list of txns.
 */

import type {
  LearnerHandlerEffect,
  learnerHandlerMachine,
} from "../../../../spec/ensemble/learner-handler.machine.ts";
import type { reconfigMachine } from "../../../../spec/ensemble/reconfig.machine.ts";
import type { Standing } from "../../../../spec/ensemble/standing.ts";
import type { History } from "../../../../spec/invariants/zab-view.ts";
import type { peerMachine } from "../../../../spec/peer/peer.machine.ts";
import type { PeerEffect } from "../../../../spec/peer/setup.ts";
import type { ServerId, Zxid } from "../../../../spec/vocabulary.ts";
import type { LeaderBroadcastState } from "../../../../src/server/replication/leader/leader-broadcast.ts";
import type { KnownOfLearner } from "../../../../src/server/replication/leader/leader-role.ts";
import type { LearnerBroadcastState } from "../../../../src/server/replication/learner/learner-broadcast.ts";
import type { LearnerHistoryState } from "../../../../src/server/replication/learner/learner-history.ts";
import type { LearnerRole } from "../../../../src/server/replication/learner/learner-role.ts";
import type { ChartMachine, ChartState } from "../../../model-checker/chart-machine.ts";
import type { MembersState } from "./members.ts";
import type { DiskState, RecoveryChart } from "./model-disk.ts";
import type { LogState } from "./model-log.ts";
import type { TreeState } from "./model-state.ts";
import type { Slot } from "./outputs.ts";
import type { DownPacket, UpPacket } from "./values.ts";

/**
 * The states of the roles (src/server/replication), with txns instead of entries, and links
 * identified by the server at the other end.
 */
export interface LeaderState {
  /** By server and slot. */
  readonly learners: readonly LearnerLinkState[];
  readonly broadcast:
    | (Omit<LeaderBroadcastState, "outstanding"> & { readonly outstanding: History })
    | null;
}

/** What a leader knows about one connection of a learner. */
export interface LearnerLinkState {
  readonly from: ServerId;
  readonly slot: Slot;
  readonly chart: ChartState;
  readonly forwarded: boolean;
  readonly highestAck: Zxid;
  readonly known: KnownOfLearner;
}

/** A learner's state: `history` during synchronization, `broadcast` afterwards. */
export interface LearnerState {
  readonly leader: ServerId;
  readonly known: LearnerRole["state"]["known"];
  readonly history: (Omit<LearnerHistoryState, "waiting"> & { readonly waiting: History }) | null;
  readonly broadcast:
    | (Omit<LearnerBroadcastState, "proposals"> & { readonly proposals: History })
    | null;
}

export interface ServerState extends TreeState, LogState {
  readonly self: ServerId;
  /** The state of the peer chart. */
  readonly peer: ChartState;
  readonly standing: Standing;
  readonly disk: DiskState;
  /** Txns that the last role has logged but not applied. */
  readonly uncommitted: History;
  readonly leader: LeaderState | null;
  readonly learner: LearnerState | null;
  /** The configurations that the server knows; null if they never change. */
  readonly members: MembersState | null;
  /** The server has stopped because of a violation. */
  readonly stopped: boolean;
}

/** The chart does not exist before the first step. */
export type StartingServer = Omit<ServerState, "peer"> & { readonly peer: null };

/** The events that can happen to a server. */
export type ServerEvent =
  | { readonly type: "START" }
  | { readonly type: "ELECTED"; readonly leader: ServerId }
  /** The leader that the server has elected will not be established. */
  | { readonly type: "OUTVOTED" }
  | { readonly type: "CONNECTED" | "CONNECT_FAILED" | "LEADER_GONE" }
  | { readonly type: "ACCEPT" | "LEARNER_GONE"; readonly from: ServerId; readonly slot: Slot }
  /** The learner's connection has moved to the other slot. */
  | { readonly type: "RENUMBERED"; readonly from: ServerId }
  | { readonly type: "FROM_LEADER"; readonly packet: DownPacket }
  | {
      readonly type: "FROM_LEARNER";
      readonly from: ServerId;
      readonly slot: Slot;
      readonly packet: UpPacket;
    }
  | {
      readonly type: "LOG_SYNCED" | "EPOCH_WRITTEN" | "TRUNCATED" | "SNAPSHOT_STEP";
    }
  | { readonly type: "PROPOSE"; readonly value: number }
  | { readonly type: "QUORUM_CHECK" | "INIT_LIMIT" | "RECONFIG_TIMER" }
  /** `kept`: the number of unsynced txns that survive. */
  | { readonly type: "CRASH"; readonly kept: number }
  /** The server returns with an empty directory. */
  | { readonly type: "WIPE" }
  /** A crash after which the log cannot be read. */
  | { readonly type: "DAMAGE" };

/** The memoised charts, which all servers of a model share. */
export interface Charts {
  readonly peer: ChartMachine<typeof peerMachine, PeerEffect>;
  readonly handler: ChartMachine<typeof learnerHandlerMachine, LearnerHandlerEffect>;
  readonly reconfig: ChartMachine<typeof reconfigMachine>;
  readonly recovery: RecoveryChart;
}

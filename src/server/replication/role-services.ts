/**
 * Everything that a server's roles need from their environment. `EnsembleMember` implements it with
 * storage, tree, clients and sockets; the model checker with plain data (model-tests/models/zab),
 * so that the exhaustive search executes the same roles.
 */

import type { Identity, Promises } from "../../../spec/ensemble/identity.ts";
import type { QuorumConfig } from "../../../spec/quorum.ts";
import type {
  Epoch,
  LearnerKind,
  PeerState,
  ServerId,
  SessionId,
  Vote,
  Zxid,
} from "../../../spec/vocabulary.ts";
import type { Charts } from "../../common/charts/chart-runners.ts";
import type { Logger } from "../../common/io/environment.ts";
import type { ServerCounters } from "../../common/telemetry/counters.ts";
import type { Tracer } from "../../common/telemetry/tracer.ts";
import type { EpochStore } from "../persistence/epoch-store.ts";
import type { TxnLog } from "../persistence/log/txn-log.ts";
import type { Snapshots } from "../persistence/snapshot/snapshots.ts";
import type { Storage } from "../persistence/storage.ts";
import type { Upstream } from "../requests/upstream.ts";
import type { LeaderBroadcast } from "./leader/leader-broadcast.ts";
import type { Leadership, Primary } from "./leader/primary.ts";
import type { PacketLink } from "./packet-link.ts";
import type { RoleState } from "./replica.ts";

/** `Parts`: the classes that a role creates. The model checker's mutants replace one of them. */
export interface RoleServices<Parts = unknown> {
  readonly self: ServerId;
  readonly kind: LearnerKind;
  readonly standalone: boolean;
  /** Whether observers may learn from this server while it follows (`observerMasterPort`). */
  readonly servesObservers: boolean;
  readonly limits: RoleLimits;
  /**
   * The quorum rule, and the text of NEWLEADER. Both must be read each time, since they can change
   * during a role.
   */
  readonly quorum: QuorumConfig;
  readonly configText: string;
  readonly membership: RoleMembership;
  /** null: the server behaves like one of Apache's, which knows no id of its ensemble. */
  readonly identity: RoleIdentity | null;
  readonly log: RoleLog;
  readonly storage: RoleStorage;
  readonly state: RoleState;
  readonly links: RoleLinks;
  readonly clients: RoleClients;
  readonly election: RoleElection;
  readonly charts: Charts;
  readonly parts: Parts;
  readonly counters: ServerCounters;
  readonly logger: Logger;
  readonly tracer: Tracer | null;
  /** Monotonic time in ms. */
  nowMs(): number;
  /**
   * Recovery or a leader's snapshot has replaced the tree: nodes that were not created by a txn
   * must be written again.
   */
  treeReplaced(): void;
  /** Ends the server's process. */
  exit(code: number, reason: string): void;
}

/**
 * The configurations that have decided epochs: see
 * src/server/replication/membership/joint-configuration.ts.
 */
export interface RoleMembership {
  /**
   * Version of the present configuration: zxid of the txn that established it, 0 for a
   * configuration from a file.
   */
  readonly version: number;
  /**
   * `epochMetadata`: the second line of `currentEpoch`.
   * @returns why this server must not continue with this directory, or null
   */
  recovered(epochMetadata: string | null): string | null;
  /**
   * The new epoch metadata for `currentEpoch`, when this server leads or has its leader's whole
   * history.
   */
  epochMetadataFor(role: "leader" | "learner"): string | null;
  /** Called at NEWLEADER, whose text contains the configuration that decides its epoch. */
  follows(newLeaderText: string): void;
  established(epoch: Epoch): void;
  roleEnded(): void;
  /** Why a leader must not replace this server's history, or null. */
  readonly refusalToJoin: string | null;
}

/** For ensembles whose configuration never changes and is the same on all servers. */
export const FIXED_MEMBERSHIP: RoleMembership = {
  version: 0,
  recovered: () => null,
  epochMetadataFor: () => null,
  follows: () => {},
  established: () => {},
  roleEnded: () => {},
  refusalToJoin: null,
};

/** The id of the ensemble: see spec/ensemble/identity.ts. */
export interface RoleIdentity {
  readonly stored: Identity | null;
  /** Whether the write of `stored` has ended. */
  readonly isDurable: boolean;
  /** What the learners of this epoch are told: the decision, or this epoch's proposal. */
  of(epoch: Epoch): Identity | null;
  /** This server leads, and these `followers` have accepted its epoch. */
  propose(epoch: Epoch, followers: Promises): void;
  /** This server leads, and these `followers` have acknowledged NEWLEADER. */
  established(epoch: Epoch, followers: Promises): void;
  /**
   * This server leads these `followers`. If its election has decided no id, that is tried again.
   */
  catchUp(epoch: Epoch, followers: Promises): void;
  /** Stores what the leader has sent. */
  told(identity: Identity | null): void;
  /**
   * Whether that server belongs to another ensemble, which is reported. `ours`: by default the
   * decided id.
   */
  refuses(sid: ServerId, address: string, theirs: string | null, ours?: string | null): boolean;
}

interface RoleLimits {
  readonly tickTimeMs: number;
  /** Time limits before a learner is synchronized, and afterwards. */
  readonly initLimitMs: number;
  readonly syncLimitMs: number;
  /** Maximum size of a client's request forwarded by a synchronized learner. */
  readonly maxPacketBytes: number;
  /** Maximum number of bytes that wait for one learner. */
  readonly learnerMemoryBytes: number;
  /** A server that has found no leader for so long serves read-only clients; null: it does not. */
  readonly readOnlyAfterMs: number | null;
}

/** The txn log. `Peer.appended` is notified when txns have become durable. */
export type RoleLog = Pick<
  TxnLog,
  "logsTxns" | "append" | "flush" | "markCommitted" | "committed" | "readLog"
>;

/** The rest of the disk. `Peer.fact` is notified when an operation has ended. */
export interface RoleStorage
  extends Pick<Storage, "recover" | "truncate" | "repair" | "distrust" | "isQuiet"> {
  readonly epochs: Pick<EpochStore, "writeEpoch">;
  readonly snapshots: Pick<Snapshots, "storeReceivedTree">;
}

export type LearnerPort = "quorum" | "observerMaster";

export interface RoleLinks {
  /**
   * Opens a connection to the leader, or to a follower that serves observers in its place; null if
   * the address is unknown.
   */
  connect(leader: ServerId): PacketLink | null;
  close(link: PacketLink): void;
  /** Opens the port for a leader's learners, or the one for a follower's observers. */
  listen(port: LearnerPort): void;
  unlisten(port: LearnerPort): void;
}

export interface RoleClients {
  /**
   * From now on, requests of this server's clients are passed to `upstream`. Everything applied so
   * far is committed. `proposedUpTo`: the last txn that is known and not applied yet, if there is
   * one.
   */
  open(upstream: Upstream, epoch: Epoch, proposedUpTo?: Zxid): void;
  /** Clients that allow read-only servers read this server's tree; no client can write. */
  openReadOnly(): void;
  /**
   * The role ends: clients keep their connections until the next `open`, at most for so many ms.
   */
  suspend(keepMs: number): void;
  /** Disconnects all clients. */
  close(): void;
  synced(): void;
  revalidated(sessionId: SessionId, valid: boolean): void;
  renewed(): void;
  /** Creates the object that turns requests into txns and has them broadcast. */
  primary(broadcast: LeaderBroadcast, leadership: Leadership): Primary;
}

/** This server's part in elections. */
export interface RoleElection {
  /** The server has no leader; its own history is the content of its vote. */
  look(zxid: Zxid, currentEpoch: Epoch): void;
  /** The server serves in this epoch. */
  established(epoch: Epoch): void;
}

/** Additional functions that elections need. They do not exist in models with an oracle. */
export interface ElectionServices extends Pick<RoleServices, "self" | "quorum" | "charts"> {
  readonly notifications: RoleNotifications;
  /** This server has elected a leader, which may be itself. */
  elected(leader: ServerId): void;
  /** The elected leader will not be established, so this server must start a new election. */
  outvoted(): void;
  /**
   * Whether the role from the last election has ended, and the next election waits for the disk.
   */
  isBetweenRoles?(): boolean;
}

/**
 * Notifications between servers in elections. Only the latest one to each server matters and
 * replaces earlier ones.
 */
export interface RoleNotifications {
  /** Opens a channel if there is none. */
  connect(to: ServerId): void;
  send(to: ServerId, state: PeerState, vote: Vote): void;
}

/**
 * Everything that a server's roles (leader, learner, standalone) need from their environment.
 * `EnsembleMember` implements these interfaces with the real storage, tree, clients and sockets.
 * The model checker implements them with plain data (model-tests/models/zab), so that its
 * exhaustive search executes the same roles as production.
 */

import type { Comparison, Sender } from "../../../../spec/ensemble/histories.ts";
import type { Identity, Promises } from "../../../../spec/ensemble/identity.ts";
import type { Lineage } from "../../../../spec/ensemble/lineage.ts";
import type { SessionSecret } from "../../../../spec/ensemble/session-secret.ts";
import type { Standing } from "../../../../spec/ensemble/standing.ts";
import type { PastVoters } from "../../../../spec/ensemble/witnesses.ts";
import type { QuorumConfig } from "../../../../spec/quorum.ts";
import type {
  Epoch,
  LearnerKind,
  PeerState,
  ServerId,
  SessionId,
  Vote,
  Zxid,
} from "../../../../spec/vocabulary.ts";
import type { Charts } from "../../../common/charts/chart-runners.ts";
import type { Logger } from "../../../common/io/environment.ts";
import type { ServerCounters } from "../../../common/telemetry/counters.ts";
import type { Tracer } from "../../../common/telemetry/tracer.ts";
import type { EpochStore } from "../../persistence/epoch-store.ts";
import type { TxnLog } from "../../persistence/log/txn-log.ts";
import type { Snapshots } from "../../persistence/snapshot/snapshots.ts";
import type { Storage } from "../../persistence/storage.ts";
import type { RecoveredFact, StorageFailure } from "../../persistence/storage-facts.ts";
import type { ExpiryFloor } from "../../sessions/floor.ts";
import type { Upstream } from "../../sessions/upstream.ts";
import type { PacketLink } from "../links/packet-link.ts";
import type { RoleState } from "../replica/replica.ts";
import type { OwnStanding } from "./own-standing.ts";

export interface RoleServices {
  readonly self: ServerId;

  /** Whether this server votes or observes in its next role. */
  readonly kind: LearnerKind;

  /** Whether this is the only server, which needs no elections. */
  readonly standalone: boolean;

  /** Whether observers may learn from this server while it follows (`observerMasterPort`). */
  readonly servesObservers: boolean;

  readonly limits: RoleLimits;

  /**
   * The quorum rule, and the text of the configuration for NEWLEADER. Both must be read each time,
   * since they can change during a role.
   */
  readonly quorum: QuorumConfig;
  readonly configText: string;

  readonly membership: RoleMembership;
  readonly standing: OwnStanding;
  readonly identity: RoleIdentity;
  readonly secret: RoleSecret;
  readonly history: RoleHistory;
  readonly floor: ExpiryFloor;

  readonly log: RoleLog;
  readonly storage: RoleStorage;
  readonly state: RoleState;
  readonly links: RoleLinks;
  readonly clients: RoleClients;
  readonly election: RoleElection;

  /** Runs statecharts, and has their timers. */
  readonly charts: Charts;

  readonly counters: ServerCounters;
  readonly logger: Logger;
  readonly tracer: Tracer | null;

  /** Monotonic time in ms. */
  nowMs(): number;

  /**
   * Recovery or a leader's snapshot has replaced the tree. What was not written by a txn, such as
   * the configuration in /zookeeper/config, must be written again, and no earlier move of a
   * session is known.
   */
  treeReplaced(): void;

  /** Ends the server's process. */
  exit(code: number, reason: string): void;
}

/**
 * Keeps track of the configurations (lists of servers) whose quorums an epoch needs. They are
 * stored as "epoch metadata" in the second line of the file `currentEpoch`; see
 * membership/joint-configuration.ts.
 */
export interface RoleMembership {
  /**
   * Version of the current configuration: the zxid at which it was established, or 0 for a
   * configuration from a file.
   */
  readonly version: number;

  /** The configurations that may have acknowledged writes; none if they never change. */
  readonly deciding: readonly PastVoters[];

  /** The disk has been read. */
  recovered(epochMetadata: string | null): void;

  /** The epoch metadata to store when this server leads, or has its leader's whole history. */
  epochMetadataFor(role: "leader" | "learner"): string | null;

  /** Called at NEWLEADER, whose text contains the configurations that decide its epoch. */
  follows(newLeaderText: string): void;

  /** The role begins to serve: a quorum has the epoch. */
  established(epoch: Epoch): void;

  roleEnded(): void;
}

/** For ensembles whose configuration never changes and is the same on all servers. */
export const FIXED_MEMBERSHIP: RoleMembership = {
  version: 0,
  deciding: [],
  recovered: () => {},
  epochMetadataFor: () => null,
  follows: () => {},
  established: () => {},
  roleEnded: () => {},
};

/**
 * The random id by which the servers of one ensemble know each other. A leader proposes it with
 * NEWLEADER, and it is decided once a quorum has stored it; see spec/ensemble/identity.ts.
 * `followers`: what each of them has stored.
 */
export interface RoleIdentity {
  /** The proposed or decided id that this server has stored; null if there is none. */
  readonly stored: Identity | null;

  /** Whether the write of `stored` has ended. */
  readonly isDurable: boolean;

  /** What the learners of this epoch are told: the decision, or this epoch's proposal. */
  forEpoch(epoch: Epoch): Identity | null;

  /** This server leads, and these `followers` have accepted its epoch. */
  propose(epoch: Epoch, followers: Promises): void;

  /** This server leads, and these `followers` have acknowledged NEWLEADER. */
  established(epoch: Epoch, followers: Promises): void;

  /**
   * This server leads these `followers`. If its election has decided no id, that is tried again.
   */
  retryAgreement(epoch: Epoch, followers: Promises): void;

  /** Stores what the leader has sent. */
  store(identity: Identity | null): void;

  /**
   * Whether the server with the decided id `theirs` belongs to another ensemble, which is logged.
   * @param ours by default this server's decided id
   */
  refuses(sid: ServerId, address: string, theirs: string | null, ours?: string | null): boolean;
}

/** The secret for the passwords of sessions; see spec/ensemble/session-secret.ts. */
export interface RoleSecret {
  readonly stored: SessionSecret | null;

  /** This server begins to lead, or to run standalone: it stores the secret of its epoch. */
  choose(ofFollowers: readonly (SessionSecret | null)[]): void;

  /** This server leads: it decides again whether new sessions depend on the secret. */
  reviewUse(apacheLearners: readonly ServerId[]): void;

  /** Stores what the leader has sent; null if the leader has no secret, as Apache's. */
  store(received: SessionSecret | null): void;
}

/** Protects histories that an operator has touched; see spec/ensemble/histories.ts. */
export interface RoleHistory {
  /** That of this server's tree. */
  readonly lineage: Lineage;

  /** The lineage that this server shows to a leader, and compares with the leader's. */
  readonly lineageAsLearner: Lineage;

  /**
   * The disk has been read.
   * @returns why this server must not continue with this directory, or null
   */
  recovered(fact: RecoveredFact): string | null;

  /** This server has taken a leader's history, or a quorum has stored this server's. */
  accepted(): void;

  /**
   * This server has caught up with its leader. If it has been repaired, it raises an alarm unless
   * it has got back every txn that it knew to be committed.
   */
  checkRepair(epoch: Epoch, options: { readonly isObserver: boolean }): void;

  /** What this learner would lose by the TRUNC or SNAP of a sender in this epoch. */
  compareWith(sender: Sender, epoch: Epoch): Comparison;

  /** Makes this server vote for another one for a while, because that leader would cause a loss. */
  avoid(leader: ServerId, loss: Comparison): void;

  /** This server cannot join the leader, because it has accepted a later epoch than `epoch`. */
  leaderIsOutdated(leader: ServerId, epoch: Epoch, currentEpoch: Epoch): void;

  /** The reasons for a stop, with advice for the operator. */
  explainLoss(loss: Comparison): string;
  explainFailure(failure: StorageFailure): string;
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

  /** A server that has found no leader for this time serves read-only clients; null: never. */
  readonly readOnlyAfterMs: number | null;
}

/** The txn log. `Peer.appended` is notified when txns have become durable. */
export type RoleLog = Pick<
  TxnLog,
  "logsTxns" | "append" | "flush" | "markCommitted" | "committed" | "lacksMark" | "readLog"
>;

/** The rest of the disk. `Peer.fact` is notified when an operation has ended. */
export interface RoleStorage
  extends Pick<Storage, "recover" | "truncate" | "repair" | "distrust" | "isQuiet"> {
  readonly epochs: Pick<EpochStore, "writeEpoch">;
  readonly snapshots: Pick<Snapshots, "storeReceivedTree">;
}

/** The port for a leader's learners, or the one for a follower's observers. */
export type LearnerPort = "quorum" | "observerMaster";

/** The connections between a leader and its learners. */
export interface RoleLinks {
  /**
   * Opens a connection to the leader, or to a follower that serves observers in its place; null if
   * the address is unknown.
   */
  connect(leader: ServerId): PacketLink | null;

  close(link: PacketLink): void;
  listen(port: LearnerPort): void;
  unlisten(port: LearnerPort): void;
}

/** The part of the server that talks to clients. */
export interface RoleClients {
  /**
   * From now on, the clients' requests are passed to `upstream`. Everything applied so far is
   * committed.
   * @param proposedUpTo the last txn that is known and not applied yet, if there is one
   */
  open(upstream: Upstream, epoch: Epoch, proposedUpTo?: Zxid): void;

  /** Clients that allow read-only servers may read this server's tree; no client can write. */
  openReadOnly(): void;

  /** The role ends. Clients stay connected until the next `open`, but for at most `keepMs`. */
  suspend(keepMs: number): void;

  /** Disconnects all clients. */
  close(): void;

  /** The leader has answered the oldest sync. */
  synced(): void;

  /** The leader has answered whether a client may resume this session. */
  revalidated(sessionId: SessionId, valid: boolean): void;

  /** The leader has confirmed the oldest report of active sessions, and may name expired ones. */
  renewed(expiring: readonly SessionId[] | null): void;
}

/** This server's part in elections. */
export interface RoleElection {
  /** The server has no leader: begins an election, with this history in its vote. */
  look(zxid: Zxid, currentEpoch: Epoch): void;

  /** The server serves in this epoch. */
  established(epoch: Epoch): void;

  /** Whether the votes alone show that the elected leader has enough witnesses. */
  showsWitnesses(own: Standing): boolean;
}

/** What `ElectionRole` needs. Models in which an oracle chooses the leader do not provide it. */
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
 * Sends votes to other servers. A vote replaces all earlier ones, so only the latest one for each
 * server is sure to be sent.
 */
export interface RoleNotifications {
  /** Opens a connection to the server's election port, if there is none that works. */
  connect(to: ServerId): void;

  send(to: ServerId, state: PeerState, vote: Vote): void;
}

/**
 * The parts of the peer chart: its context, events and effects, and the conditions of its guards.
 */
import { setup } from "xstate";
import { chartActions } from "../chart-actions.ts";
import { isQuorum, type QuorumConfig } from "../quorum.ts";
import type { Epoch, LearnerKind, ServerId, Zxid } from "../vocabulary.ts";
import { MAX_EPOCH, NO_EPOCH, NO_ZXID, ZERO_ZXID } from "../vocabulary.ts";

export interface PeerInput {
  readonly self: ServerId;
  readonly kind: LearnerKind;
  /** A server without an ensemble, which needs no election and no epochs. */
  readonly standalone: boolean;
  readonly quorum: QuorumConfig;
  readonly initLimitMs: number;
}

export interface PeerContext extends PeerInput {
  /**
   * The values on disk (`acceptedEpoch`, `currentEpoch`, the last logged txn). Promises to other
   * servers never exceed them. `currentEpoch` NO_EPOCH: the history was lost, and no leader's
   * history was acknowledged since.
   */
  readonly acceptedEpoch: Epoch;
  readonly currentEpoch: Epoch;
  readonly lastZxid: Zxid;
  /** The server that this one follows; for a leader, itself. */
  readonly leader: ServerId | null;
  /** The epoch that is being established. */
  readonly newEpoch: Epoch;
  /**
   * Synchronization has replaced the tree in memory, and it is not durable yet, so it must not be
   * reported in elections (M11, M12).
   */
  readonly treeInDoubt: boolean;
  /**
   * The files are damaged and have not been set aside yet. The server has no history (decision 14).
   */
  readonly damaged: boolean;
  readonly connectAttempts: number;
  /**
   * Only for a leader: voters that have reported their acceptedEpoch, that have acknowledged the
   * new epoch, and that have its initial history.
   */
  readonly joined: readonly ServerId[];
  readonly epochAcked: readonly ServerId[];
  readonly synced: readonly ServerId[];
}

export type PeerEvent =
  // storage
  | {
      readonly type: "RECOVERED";
      readonly lastZxid: Zxid;
      readonly acceptedEpoch: Epoch;
      readonly currentEpoch: Epoch;
      readonly damaged?: true;
    }
  /** A quorum of other servers has had another tree than this one after the txn `zxid`. */
  | { readonly type: "TREE_DIFFERS"; readonly zxid: Zxid }
  | { readonly type: "STORAGE_FAILED"; readonly code: string; readonly message: string }
  | { readonly type: "ACCEPTED_EPOCH_WRITTEN"; readonly epoch: Epoch }
  | { readonly type: "CURRENT_EPOCH_WRITTEN"; readonly epoch: Epoch }
  /** The truncation may have corrected a currentEpoch that was behind the log. */
  | { readonly type: "LOG_TRUNCATED"; readonly lastZxid: Zxid; readonly currentEpoch: Epoch }
  | { readonly type: "SNAPSHOT_RECEIVED"; readonly zxid: Zxid }
  /**
   * The received snapshot is on disk. (Snapshots taken while serving are handled by the storage
   * alone.)
   */
  | { readonly type: "SNAPSHOT_TAKEN"; readonly zxid: Zxid }
  /**
   * Every committed txn of the new epoch's initial history is durable in the log and applied to the
   * tree.
   */
  | { readonly type: "HISTORY_LOGGED" }
  /** All pending writes are complete. `lastZxid`: the last zxid in the log. */
  | { readonly type: "SETTLED"; readonly lastZxid: Zxid }
  | { readonly type: "LOG_APPENDED"; readonly upTo: Zxid }
  /** The set of voters has changed. */
  | {
      readonly type: "MEMBERSHIP_CHANGED";
      readonly quorum: QuorumConfig;
      readonly kind: LearnerKind;
    }
  // election
  /**
   * `countsOnSelf`: this server is a voter in a configuration of which that leader needs a quorum.
   */
  | { readonly type: "ELECTED"; readonly leader: ServerId; readonly countsOnSelf?: true }
  /**
   * No leader was found for long, and everything in this server's tree is committed. Only with
   * readonlymode.enabled.
   */
  | { readonly type: "LEADER_MISSED" }
  // learner side
  | { readonly type: "LEADER_CONNECTED" }
  | { readonly type: "LEADER_CONNECT_FAILED" }
  /** The link broke, was silent for longer than its limit, or carried an invalid packet. */
  | { readonly type: "LEADER_LOST"; readonly reason: string }
  | { readonly type: "LEADERINFO"; readonly epoch: Epoch }
  | { readonly type: "DIFF"; readonly zxid: Zxid }
  | { readonly type: "TRUNC"; readonly zxid: Zxid }
  | { readonly type: "SNAP"; readonly zxid: Zxid }
  | { readonly type: "NEWLEADER"; readonly epoch: Epoch }
  | { readonly type: "UPTODATE" }
  | { readonly type: "PROPOSAL" | "COMMIT" | "INFORM" | "PING" | "SYNC" | "REVALIDATE" }
  // leader side: facts from the learner handlers
  | {
      readonly type: "LEARNER_JOINED";
      readonly from: ServerId;
      readonly voter: boolean;
      readonly acceptedEpoch: Epoch;
    }
  | {
      readonly type: "EPOCH_ACKED";
      readonly from: ServerId;
      readonly voter: boolean;
      /**
       * -1 if the learner had accepted this epoch before; its history is then not compared, and it
       * does not count.
       */
      readonly currentEpoch: number;
      readonly lastZxid: Zxid;
    }
  | { readonly type: "NEWLEADER_ACKED"; readonly from: ServerId; readonly voter: boolean }
  | { readonly type: "LEARNER_LEFT"; readonly from: ServerId }
  | { readonly type: "LISTEN_FAILED"; readonly message: string }
  | { readonly type: "QUORUM_LOST" }
  | { readonly type: "COUNTER_EXHAUSTED" }
  /** A server without a role has accepted this later epoch, so it refuses this leader. */
  | { readonly type: "EPOCH_OVERTAKEN"; readonly epoch: Epoch }
  /** A follower has all of this leader's txns and one more, so it wins the next election. */
  | { readonly type: "LEADERSHIP_TRANSFERRED"; readonly successor: ServerId }
  | {
      readonly type:
        | "ACK"
        | "REQUEST"
        | "LEARNER_PING"
        | "LEARNER_REVALIDATE"
        | "LEARNER_CAUGHT_UP";
    };

export type PeerEffect =
  | { readonly type: "storage.recover" }
  /** Close all clients. The next recovery takes the files for damaged. */
  | { readonly type: "storage.distrust"; readonly zxid: Zxid }
  /** Like `storage.recover`, and set the damaged files aside. */
  | { readonly type: "storage.repair" }
  | { readonly type: "acceptedEpoch.write"; readonly epoch: Epoch }
  | { readonly type: "currentEpoch.write"; readonly epoch: Epoch }
  | { readonly type: "log.truncate"; readonly zxid: Zxid }
  | { readonly type: "snapshot.receive"; readonly zxid: Zxid }
  | { readonly type: "snapshot.take"; readonly zxid: Zxid }
  | { readonly type: "election.start"; readonly zxid: Zxid; readonly currentEpoch: Epoch }
  /**
   * The role has ended: stop serving and wait until pending writes are complete, which SETTLED
   * reports.
   */
  | { readonly type: "role.settle" }
  /**
   * Apply the txns that the last role has logged but not committed. The next leader either has them
   * or truncates them.
   */
  | { readonly type: "uncommitted.apply" }
  | { readonly type: "readOnly.open" }
  | { readonly type: "readOnly.close" }
  | { readonly type: "leader.connect"; readonly leader: ServerId }
  | { readonly type: "leader.disconnect" }
  | {
      readonly type: "packet.send";
      readonly packet: "FOLLOWERINFO" | "OBSERVERINFO";
      readonly epoch: Epoch;
    }
  | {
      readonly type: "packet.send";
      readonly packet: "ACKEPOCH";
      readonly epoch: number;
      readonly zxid: Zxid;
    }
  | { readonly type: "packet.send"; readonly packet: "ACK"; readonly epoch: Epoch }
  /** Buffer the proposals and commits after `after`; nothing is logged or applied yet. */
  | { readonly type: "history.open"; readonly after: Zxid }
  | { readonly type: "history.log" }
  /** Log the txns that are still buffered, and serve clients. */
  | { readonly type: "learner.open"; readonly epoch: Epoch }
  | { readonly type: "learner.close" }
  | { readonly type: "learners.listen" }
  | { readonly type: "learners.close" }
  /**
   * The epoch is chosen: announce it to learners (LEADERINFO), while this server writes it to its
   * own disk.
   */
  | { readonly type: "learners.announceEpoch"; readonly epoch: Epoch }
  /** A quorum has acknowledged the epoch: synchronize learners. */
  | { readonly type: "learners.synchronize"; readonly epoch: Epoch }
  | { readonly type: "broadcast.open"; readonly epoch: Epoch }
  /**
   * `followed`: whether the other servers still follow this leader, so that a new leader will be
   * elected at once.
   */
  | { readonly type: "broadcast.close"; readonly followed: boolean }
  | { readonly type: "standalone.open" }
  | { readonly type: "standalone.close" }
  | { readonly type: "server.exit"; readonly code: number; readonly reason: string };

/**
 * Half a second in total, as in Apache ZooKeeper (Learner.connectToLeader: five attempts, 100 ms
 * apart). But the first attempts follow each other after 1, 2, 4, 8 and 16 ms, because a leader
 * that was elected a moment after its follower listens within milliseconds, and no client is served
 * until then.
 */
export const MAX_CONNECT_ATTEMPTS = 28;
const LONGEST_CONNECT_RETRY_MS = 20;

export const including = (ids: readonly ServerId[], id: ServerId): readonly ServerId[] =>
  ids.includes(id) ? ids : [...ids, id];

/** Whether these servers are a quorum together with the leader itself. */
const reached = ({ quorum, self }: PeerContext, ids: readonly ServerId[]): boolean =>
  isQuorum(quorum, (id) => id === self || ids.includes(id));

/**
 * The last zxid that a server reports. A tree received from a leader counts only after
 * `currentEpoch` was written: a server that lost its disk may have received less than it had
 * acknowledged before, from a leader that no other server follows any more.
 */
export const standing = (context: PeerContext): Zxid =>
  context.currentEpoch === NO_EPOCH ? NO_ZXID : context.lastZxid;

type EpochAcked = Extract<PeerEvent, { type: "EPOCH_ACKED" }>;

/**
 * Whether the learner has made this promise only now. It must also remember its earlier promises: a
 * server whose disk came back empty (NO_ZXID) may have promised this same epoch to another leader.
 */
const isNewPromise = (event: PeerEvent): event is EpochAcked =>
  event.type === "EPOCH_ACKED" && event.currentEpoch !== -1 && event.lastZxid !== NO_ZXID;

type PeerTag =
  /** The server leads, follows or observes, in any phase. */
  | "hasRole"
  /** A learner has no connection to its leader yet. */
  | "unconnected"
  /** A learner's attempt to connect is under way. */
  | "dialing"
  /** A learner has had no packet from its leader yet. */
  | "unanswered"
  /** A leader has chosen its epoch. */
  | "epochAnnounced"
  /** A quorum has accepted the leader's epoch. */
  | "epochAccepted"
  /** The server is in the broadcast phase of an epoch. */
  | "established"
  /** Clients can read and write. */
  | "serving";

export const peerSetup = setup({
  types: {
    context: {} as PeerContext,
    events: {} as PeerEvent,
    input: {} as PeerInput,
    tags: {} as PeerTag,
  },
  actions: chartActions<PeerEffect>(),
  guards: {
    standalone: ({ context }) => context.standalone,
    electedSelf: ({ context, event }) => event.type === "ELECTED" && event.leader === context.self,
    // A leader that has not heard of the commit of a reconfig still needs the voters of the old
    // configuration.
    observer: ({ context, event }) =>
      context.kind === "observer" && !(event.type === "ELECTED" && event.countsOnSelf),
    treeInDoubt: ({ context }) => context.treeInDoubt,
    damaged: ({ context }) => context.damaged,
    newerEpoch: ({ context, event }) =>
      event.type === "LEADERINFO" && event.epoch > context.acceptedEpoch,
    /**
     * This server was already in this epoch and lost the link; its promise must not count twice.
     */
    sameEpoch: ({ context, event }) =>
      event.type === "LEADERINFO" && event.epoch === context.acceptedEpoch,
    mayReconnect: ({ context }) => context.connectAttempts < MAX_CONNECT_ATTEMPTS,
    wantedAccepted: ({ context, event }) =>
      event.type === "ACCEPTED_EPOCH_WRITTEN" && event.epoch === context.newEpoch,
    wantedCurrent: ({ context, event }) =>
      event.type === "CURRENT_EPOCH_WRITTEN" && event.epoch === context.newEpoch,
    wantedEpoch: ({ context, event }) =>
      event.type === "NEWLEADER" && event.epoch === context.newEpoch,
    quorumJoined: ({ context }) => reached(context, context.joined),
    /**
     * A server that could lead has a more recent history than this leader, so committed txns could
     * be lost (Zab phase 1; Leader.waitForEpochAck). Observers are excluded: one may have accepted
     * an epoch that no quorum accepted, and would report it after every election.
     */
    moreRecent: ({ context, event }) =>
      event.type === "EPOCH_ACKED" &&
      event.voter &&
      event.currentEpoch !== -1 &&
      (event.currentEpoch > context.currentEpoch ||
        (event.currentEpoch === context.currentEpoch && event.lastZxid > context.lastZxid)),
    countsForEpoch: ({ event }) => isNewPromise(event) && event.voter,
    quorumAcceptedEpoch: ({ context }) =>
      context.acceptedEpoch === context.newEpoch && reached(context, context.epochAcked),
    quorumSynced: ({ context }) =>
      context.currentEpoch === context.newEpoch && reached(context, context.synced),
    epochsExhausted: ({ context }) => context.newEpoch > MAX_EPOCH,
  },
  delays: {
    initLimit: ({ context }) => context.initLimitMs,
    connectRetry: ({ context }) =>
      Math.min(LONGEST_CONNECT_RETRY_MS, 2 ** (context.connectAttempts - 1)),
  },
});

export const initialContext = (input: PeerInput): PeerContext => ({
  ...input,
  acceptedEpoch: 0 as Epoch,
  currentEpoch: 0 as Epoch,
  lastZxid: ZERO_ZXID,
  leader: null,
  newEpoch: 0 as Epoch,
  treeInDoubt: false,
  damaged: false,
  connectAttempts: 0,
  joined: [],
  epochAcked: [],
  synced: [],
});

/** After a role, the server keeps only the values that are on its disk. */
export const forgetRole = peerSetup.assign({
  leader: null,
  newEpoch: 0 as Epoch,
  connectAttempts: 0,
  joined: [],
  epochAcked: [],
  synced: [],
});

export const treeDiffers = {
  target: "#peer.settling",
  description: "A quorum has another tree. This server gives up its own, and is repaired.",
  actions: [
    peerSetup.assign({ treeInDoubt: true }),
    {
      type: "storage.distrust",
      params: ({ event }: { event: Extract<PeerEvent, { type: "TREE_DIFFERS" }> }) => ({
        zxid: event.zxid,
      }),
    },
  ],
} as const;

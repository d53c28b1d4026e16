/**
 * The declarations of the peer chart (peer.machine.ts), which takes a server through election and
 * Zab's three phases: its context, events, effects, guards and delays.
 *
 * Zab keeps two epochs on disk. `acceptedEpoch` is a *promise*: the server follows no leader of an
 * older epoch. `currentEpoch` is the epoch of the last leader whose history the server has stored.
 * A *learner* is a follower or an observer, and a *role* is one term as a leader or a learner.
 */
import { setup } from "xstate";
import { chartActions } from "../chart-actions.ts";
import type { Comparison } from "../ensemble/histories.ts";
import { type Standing, WORTH } from "../ensemble/standing.ts";
import { hasWitnesses, type PastVoters, type Standings } from "../ensemble/witnesses.ts";
import { isQuorum, type QuorumConfig } from "../quorum.ts";
import type { Epoch, LearnerKind, ServerId, Zxid } from "../vocabulary.ts";
import { MAX_EPOCH, NO_EPOCH, NO_ZXID, ZERO_ZXID } from "../vocabulary.ts";

/** What the peer chart is started with. */
export interface PeerInput {
  readonly self: ServerId;

  /** Whether the configuration lists this server as a voter ("participant") or as an observer. */
  readonly kind: LearnerKind;

  /** Whether this server has no ensemble, and so needs no election and no epochs. */
  readonly standalone: boolean;

  readonly quorum: QuorumConfig;

  /** How long a new leader waits for a quorum, in discovery and again in synchronization. */
  readonly initLimitMs: number;
}

/** The variables of the peer chart. */
export interface PeerContext extends PeerInput {
  /** The newest epoch that this server has promised to follow. It is set once it is on disk. */
  readonly acceptedEpoch: Epoch;

  /**
   * The newest epoch whose initial history this server has stored. It is set once it is on disk.
   * NO_EPOCH if the server has lost its history, and has acknowledged no leader's history since.
   */
  readonly currentEpoch: Epoch;

  /** The last txn on disk. The chart does not follow single appends; SETTLED updates it. */
  readonly lastZxid: Zxid;

  /** The server that this one follows; for a leader, itself. null while it looks for one. */
  readonly leader: ServerId | null;

  /** The epoch that the leader is establishing, or has established. */
  readonly newEpoch: Epoch;

  /**
   * Whether the tree in memory may differ from what the disk holds, because a TRUNC or SNAP is
   * under way, or because a quorum has another tree. If the role ends now, the server must read its
   * disk again before it votes.
   */
  readonly treeInDoubt: boolean;

  /**
   * Whether recovery has found damaged files, which have not been set aside yet. The server then
   * has no history (docs/design/repair.md).
   */
  readonly damaged: boolean;

  /** How many roles in a row have ended within `BRIEF_ROLE_MS` of the start of their election. */
  readonly briefRoles: number;

  /**
   * At a learner: whether its promise may count. That of an empty server must not, unless the votes
   * have shown that the leader has its witnesses, or the leader checks that itself.
   */
  readonly trustsLeader: boolean;

  /** At a learner: how many attempts to connect to its leader have failed. */
  readonly connectAttempts: number;

  /** At a leader: whether its role has ended because it could not open its quorum port. */
  readonly cannotListen: boolean;

  /** At a leader: the configurations that may have acknowledged writes before its epoch. */
  readonly pastVoters: readonly PastVoters[];

  /** At a leader: its own standing, and that of each voter that has introduced itself. */
  readonly standings: Standings;

  /** At a leader: the voters that have reported their acceptedEpoch (FOLLOWERINFO). */
  readonly joined: readonly ServerId[];

  /** At a leader: the voters that have promised to follow the new epoch (ACKEPOCH). */
  readonly epochAcked: readonly ServerId[];

  /** At a leader: the voters that have stored the epoch's initial history (ACK of NEWLEADER). */
  readonly synced: readonly ServerId[];
}

/**
 * What ACKEPOCH carries in place of `currentEpoch` if the learner had accepted the epoch before. No
 * leader counts such a promise.
 */
export const EPOCH_ALREADY_ACCEPTED = -1;

export type PeerEvent =
  // --- From the storage
  /** The tree is loaded from disk. The fields say what the disk holds. */
  | {
      readonly type: "RECOVERED";
      readonly lastZxid: Zxid;
      readonly acceptedEpoch: Epoch;
      readonly currentEpoch: Epoch;
      readonly damaged?: true;
    }
  /** The files belong to an ensemble, and this server was started without one. */
  | { readonly type: "STANDALONE_REFUSED"; readonly message: string }
  /** After the txn `zxid`, a quorum of other servers had a different tree than this server. */
  | { readonly type: "TREE_DIFFERS"; readonly zxid: Zxid }
  | { readonly type: "STORAGE_FAILED"; readonly code: string; readonly message: string }
  | { readonly type: "ACCEPTED_EPOCH_WRITTEN"; readonly epoch: Epoch }
  | { readonly type: "CURRENT_EPOCH_WRITTEN"; readonly epoch: Epoch }
  /** A TRUNC is done. The truncation may have corrected a currentEpoch that was behind the log. */
  | { readonly type: "LOG_TRUNCATED"; readonly lastZxid: Zxid; readonly currentEpoch: Epoch }
  /** The whole tree of a SNAP has arrived. */
  | { readonly type: "SNAPSHOT_RECEIVED"; readonly zxid: Zxid }
  /** The received tree is on disk. (The periodic snapshots do not concern this chart.) */
  | { readonly type: "SNAPSHOT_TAKEN"; readonly zxid: Zxid }
  /**
   * Every committed txn of the new epoch's initial history is durable in the log and applied to the
   * tree.
   */
  | { readonly type: "HISTORY_LOGGED" }
  /**
   * All pending writes are complete. `lastZxid`: the last zxid in the log. `sinceElectionMs`: the
   * time since this server began its last election.
   */
  | { readonly type: "SETTLED"; readonly lastZxid: Zxid; readonly sinceElectionMs: number }
  /** The log is durable up to this txn. */
  | { readonly type: "LOG_APPENDED"; readonly upTo: Zxid }
  /** The set of voters has changed. */
  | {
      readonly type: "MEMBERSHIP_CHANGED";
      readonly quorum: QuorumConfig;
      readonly kind: LearnerKind;
    }

  // --- From the election
  /** The election has ended. `doubtsLeader`: see `trustsLeader` in the context. */
  | {
      readonly type: "ELECTED";
      readonly leader: ServerId;
      readonly standing: Standing;
      readonly pastVoters: readonly PastVoters[];
      readonly doubtsLeader?: true;
      /**
       * The leader needs a quorum of a configuration in which this server is a voter, so this
       * server must follow even if it is listed as an observer.
       */
      readonly countsOnSelf?: true;
    }
  /**
   * No leader has been found for a long time, and everything in this server's tree is committed. It
   * is sent only with readonlymode.enabled.
   */
  | { readonly type: "LEADER_MISSED" }

  // --- At a learner: from the connection to its leader. Packets keep their names.
  | { readonly type: "LEADER_CONNECTED" }
  | { readonly type: "LEADER_CONNECT_FAILED" }
  /** The link broke, was silent for longer than its limit, or carried an invalid packet. */
  | { readonly type: "LEADER_LOST"; readonly reason: string }
  /** Apache's leader does not check for witnesses, nor does one of an earlier version. */
  | { readonly type: "LEADERINFO"; readonly epoch: Epoch; readonly checksWitnesses: boolean }
  | { readonly type: "DIFF"; readonly zxid: Zxid }
  /** The learner's role adds the `comparison` to what its connection reports. */
  | { readonly type: "TRUNC"; readonly zxid: Zxid; readonly comparison?: Comparison }
  | { readonly type: "SNAP"; readonly zxid: Zxid; readonly comparison?: Comparison }
  | { readonly type: "NEWLEADER"; readonly epoch: Epoch }
  | { readonly type: "UPTODATE" }
  | { readonly type: "PROPOSAL" | "COMMIT" | "INFORM" | "PING" | "SYNC" | "REVALIDATE" }

  // --- At a leader: from the handlers of its learners, and from its broadcast
  /** A learner has introduced itself with FOLLOWERINFO or OBSERVERINFO. */
  | {
      readonly type: "LEARNER_JOINED";
      readonly from: ServerId;
      readonly voter: boolean;
      readonly acceptedEpoch: Epoch;
      readonly standing: Standing;
    }
  /** A learner has sent ACKEPOCH, with the end of its history. */
  | {
      readonly type: "EPOCH_ACKED";
      readonly from: ServerId;
      readonly voter: boolean;
      /** The learner's currentEpoch, or EPOCH_ALREADY_ACCEPTED. */
      readonly currentEpoch: number;
      readonly lastZxid: Zxid;
    }
  | { readonly type: "NEWLEADER_ACKED"; readonly from: ServerId; readonly voter: boolean }
  | { readonly type: "LEARNER_LEFT"; readonly from: ServerId }
  /** The quorum port could not be opened. */
  | { readonly type: "LISTEN_FAILED"; readonly message: string }
  /** Too few followers are in contact with this leader. */
  | { readonly type: "QUORUM_LOST" }
  /** Another server has the votes of a quorum, or leads already. */
  | { readonly type: "OUTVOTED" }
  /** This leader's disk is full, hangs or is far behind, and a quorum can do without it. */
  | { readonly type: "DISK_UNUSABLE" }
  /** The epoch has no zxids left. */
  | { readonly type: "COUNTER_EXHAUSTED" }
  /** A server without a role has accepted this later epoch, so it refuses this leader. */
  | { readonly type: "EPOCH_OVERTAKEN"; readonly epoch: Epoch }
  /** A follower has all of this leader's txns and one more, so it wins the next election. */
  | { readonly type: "LEADERSHIP_TRANSFERRED"; readonly successor: ServerId }
  /** The frequent events of the broadcast phase, which change no state. */
  | {
      readonly type:
        | "ACK"
        | "REQUEST"
        | "LEARNER_PING"
        | "LEARNER_REVALIDATE"
        | "LEARNER_CAUGHT_UP";
    };

/** What the chart asks its server to do. */
export type PeerEffect =
  /** Loads the tree from disk. RECOVERED follows. */
  | { readonly type: "storage.recover" }
  /** Disconnects all clients. The next recovery treats the files as damaged. */
  | { readonly type: "storage.distrust"; readonly zxid: Zxid }
  /** Like `storage.recover`, but sets the damaged files aside. */
  | { readonly type: "storage.repair" }
  | { readonly type: "acceptedEpoch.write"; readonly epoch: Epoch }
  | { readonly type: "currentEpoch.write"; readonly epoch: Epoch }
  | { readonly type: "log.truncate"; readonly zxid: Zxid }
  | { readonly type: "snapshot.receive"; readonly zxid: Zxid }
  | { readonly type: "snapshot.take"; readonly zxid: Zxid }
  | { readonly type: "election.start"; readonly zxid: Zxid; readonly currentEpoch: Epoch }
  /** Waits until the pending writes of the role that has ended are complete. SETTLED follows. */
  | { readonly type: "role.settle" }
  /**
   * Applies the txns that the last role has logged but not committed. The next leader either has
   * them or truncates them.
   */
  | { readonly type: "uncommitted.apply" }
  | { readonly type: "readOnly.open" }
  | { readonly type: "readOnly.close" }
  | { readonly type: "leader.connect"; readonly leader: ServerId }
  | { readonly type: "leader.disconnect" }
  /** Ignores all votes for this leader for a while, and tells the operator why. */
  | { readonly type: "leader.avoid"; readonly leader: ServerId; readonly comparison: Comparison }
  /** Ends the process with its files unchanged, and tells the operator what is at stake. */
  | { readonly type: "history.keep"; readonly comparison: Comparison }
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
  /** Starts to buffer the proposals and commits after `after`; nothing is logged or applied yet. */
  | { readonly type: "history.open"; readonly after: Zxid }
  /** Logs and applies the buffered txns that are committed. HISTORY_LOGGED follows. */
  | { readonly type: "history.log" }
  /** Logs the txns that are still buffered, and starts to serve clients. */
  | { readonly type: "learner.open"; readonly epoch: Epoch }
  | { readonly type: "learner.close" }
  | { readonly type: "learners.listen" }
  | { readonly type: "learners.close" }
  /** Announces the new epoch to the learners (LEADERINFO). */
  | { readonly type: "learners.announceEpoch"; readonly epoch: Epoch }
  /** Starts to send the learners the history that they lack. */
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
 * How often a learner tries again to connect to its leader. The attempts take half a second in
 * total, like the five of Apache's Learner.connectToLeader. But the first ones follow each other
 * after 1, 2, 4, 8 and 16 ms: a leader that was elected a moment after its follower listens within
 * milliseconds, and all writes wait until then.
 */
export const MAX_CONNECT_ATTEMPTS = 28;
const MAX_CONNECT_RETRY_MS = 20;

/**
 * A role is *brief* if it ends this soon after its election began. Whether it has served does not
 * matter, because a leader can also drop a learner right after each synchronization.
 *
 * A follower waits half a second for an elected server that does not lead. That role must not
 * count: under a partial partition it repeats until heartbeats decide the election, which they
 * cannot do for a server that backs off.
 */
const BRIEF_ROLE_MS = 400;

/**
 * The wait before the next election, by the number of brief roles in a row. An ordinary failover
 * does not wait, although its first elections may name a server that has just died or is outvoted.
 * The longest wait is short, because the other servers may need this one's vote at any time.
 */
const BACKOFF_MS = [0, 0, 0, 0, 25, 50, 100, 200, 400] as const;

/**
 * A leader that cannot open its port would win the next election too. So it stays out for long
 * enough that its followers give it up and elect another one.
 */
const BACKOFF_WITHOUT_PORT_MS = 4000;

/** The number of brief roles in a row, including the role that has just settled. */
export function briefRolesAfter(context: PeerContext, event: PeerEvent): number {
  if (event.type !== "SETTLED") return context.briefRoles;

  // A role that has waited for initLimit has not ended early, however short that limit is.
  const isBrief = event.sinceElectionMs < Math.min(BRIEF_ROLE_MS, context.initLimitMs);
  return isBrief ? Math.min(context.briefRoles + 1, BACKOFF_MS.length - 1) : 0;
}

/** Adds a server to a list, unless the list has it already. */
export function withServer(ids: readonly ServerId[], id: ServerId): readonly ServerId[] {
  return ids.includes(id) ? ids : [...ids, id];
}

/** Whether these servers are a quorum together with the leader itself. */
function isQuorumWithSelf({ quorum, self }: PeerContext, ids: readonly ServerId[]): boolean {
  return isQuorum(quorum, (id) => id === self || ids.includes(id));
}

/** Whether the leader and these voters include a witness of every acknowledged write. */
function includesWitnesses(context: PeerContext, ids: readonly ServerId[]): boolean {
  const { self, pastVoters, standings } = context;
  const present = Object.fromEntries([self, ...ids].map((id) => [id, standings[id] ?? "empty"]));
  return hasWitnesses(self, pastVoters, present);
}

/** What a new leader needs for each step: a quorum that misses no acknowledged write. */
function isQuorumWithWitnesses(context: PeerContext, ids: readonly ServerId[]): boolean {
  return isQuorumWithSelf(context, ids) && includesWitnesses(context, ids);
}

/** Whether a leader has a quorum in discovery, and waits only for witnesses. */
export function lacksWitnesses(context: PeerContext): boolean {
  return isQuorumWithSelf(context, context.joined) && !includesWitnesses(context, context.joined);
}

/** Whether the leader has no history, and a voter that has introduced itself may have one. */
function mayHaveWrongLeader({ self, standings }: PeerContext): boolean {
  const hasHistory = (standing: Standing = "empty") => WORTH[standing].history !== "none";
  return !hasHistory(standings[self]) && Object.values(standings).some(hasHistory);
}

/**
 * The standings after a voter's FOLLOWERINFO or ACKEPOCH. Apache's servers are taken for witnesses
 * until their ACKEPOCH shows that they have no leader's history.
 */
export function standingsAfter(
  { standings, epochAcked }: PeerContext,
  event: PeerEvent,
): Standings {
  if (event.type === "LEARNER_JOINED" && event.voter) {
    // A FOLLOWERINFO from before a loss may arrive after the promise of the emptied server.
    if (epochAcked.includes(event.from)) return standings;
    return { ...standings, [event.from]: event.standing };
  }
  if (event.type !== "EPOCH_ACKED") return standings;

  const isWitness = WORTH[standings[event.from] ?? "empty"].history === "witness";
  const hasNoHistory = event.currentEpoch === 0 || event.lastZxid === NO_ZXID;
  return isWitness && hasNoHistory ? { ...standings, [event.from]: "empty" } : standings;
}

/**
 * The last zxid that a server reports in its vote, its ACKEPOCH and its heartbeats.
 *
 * A server that has lost its history reports none until it has written `currentEpoch`, even if it
 * has received a tree meanwhile. That tree may hold less than the server had acknowledged before
 * the loss, if it came from a leader that no other server follows any more.
 */
export function reportedZxid(context: PeerContext): Zxid {
  return context.currentEpoch === NO_EPOCH ? NO_ZXID : context.lastZxid;
}

type EpochAcked = Extract<PeerEvent, { type: "EPOCH_ACKED" }>;

/**
 * Whether a learner's ACKEPOCH shows that it has promised this epoch to no other leader. Two
 * leaders can choose the same epoch, and only one of them may get a quorum for it. So the learner
 * must have accepted the epoch only now, and must remember its earlier promises, which a server
 * that has lost its history (NO_ZXID) may not.
 */
function isNewPromise(event: PeerEvent): event is EpochAcked {
  return (
    event.type === "EPOCH_ACKED" &&
    event.currentEpoch !== EPOCH_ALREADY_ACCEPTED &&
    event.lastZxid !== NO_ZXID
  );
}

/** Whether the learner's history is more recent than this server's: by epoch, then by zxid. */
function hasMoreRecentHistory(context: PeerContext, event: EpochAcked): boolean {
  if (event.currentEpoch === EPOCH_ALREADY_ACCEPTED) return false;
  if (event.currentEpoch === context.currentEpoch) return event.lastZxid > context.lastZxid;
  return event.currentEpoch > context.currentEpoch;
}

/**
 * Whether a TRUNC or SNAP would remove an acknowledged change of a node. Zab never asks for that,
 * so an operator has replaced files, and this server may have the last copy of the change.
 */
function dropsAcknowledgedWrites(event: PeerEvent): boolean {
  const comparison = comparisonIn(event);
  return comparison !== undefined && comparison.lastAcknowledged > comparison.lastCommon;
}

export function comparisonIn(event: PeerEvent): Comparison | undefined {
  return event.type === "TRUNC" || event.type === "SNAP" ? event.comparison : undefined;
}

/** The params of the guard `quorumHasLogged`: may the txns up to `zxid` be committed? */
export interface CommitQuestion {
  readonly zxid: Zxid;
  readonly quorum: QuorumConfig;

  /** The last zxid that each voter has acknowledged. An ack covers all earlier txns. */
  readonly ackedUpTo: ReadonlyMap<ServerId, Zxid>;
}

/** What code can ask the chart with `hasTag`, without naming its states. */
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
  /** Only clients that allow read-only mode are served. */
  | "readOnly"
  /** Clients can read and write. */
  | "serving";

/** xstate's `setup`, shared by the three files that contain the states of the chart. */
export const peerSetup = setup({
  types: {
    context: {} as PeerContext,
    events: {} as PeerEvent,
    input: {} as PeerInput,
    tags: {} as PeerTag,
  },
  actions: chartActions<PeerEffect>(),
  guards: {
    // After recovery, election and the end of a role
    isStandalone: ({ context }) => context.standalone,
    filesAreDamaged: ({ context }) => context.damaged,
    treeMayDifferFromDisk: ({ context }) => context.treeInDoubt,
    mustBackOff: ({ context, event }) =>
      context.cannotListen || BACKOFF_MS[briefRolesAfter(context, event)]! > 0,
    electedSelf: ({ context, event }) => event.type === "ELECTED" && event.leader === context.self,
    /**
     * A server that a reconfig has made an observer still follows a leader that has not heard of
     * the commit of that reconfig, because that leader needs the voters of the old configuration.
     */
    isObserver: ({ context, event }) =>
      context.kind === "observer" && !(event.type === "ELECTED" && event.countsOnSelf),

    // Answers of the disk. A write of any other epoch is not the one that the chart waits for.
    acceptedEpochIsNewEpoch: ({ context, event }) =>
      event.type === "ACCEPTED_EPOCH_WRITTEN" && event.epoch === context.newEpoch,
    currentEpochIsNewEpoch: ({ context, event }) =>
      event.type === "CURRENT_EPOCH_WRITTEN" && event.epoch === context.newEpoch,

    // At a learner
    mayReconnect: ({ context }) => context.connectAttempts < MAX_CONNECT_ATTEMPTS,
    epochAboveAccepted: ({ context, event }) =>
      event.type === "LEADERINFO" && event.epoch > context.acceptedEpoch,
    epochEqualsAccepted: ({ context, event }) =>
      event.type === "LEADERINFO" && event.epoch === context.acceptedEpoch,
    namesAcceptedEpoch: ({ context, event }) =>
      event.type === "NEWLEADER" && event.epoch === context.newEpoch,
    leaderLacksWrites: ({ event }) => dropsAcknowledgedWrites(event),
    establishedLeaderLacksWrites: ({ event }) =>
      dropsAcknowledgedWrites(event) && comparisonIn(event)!.isLeaderEstablished,

    // At a leader
    epochsExhausted: ({ context }) => context.newEpoch > MAX_EPOCH,
    /**
     * A leader that waits for witnesses uses up no epochs. But an empty one goes on if a voter has
     * a history, so that it gives way to that voter.
     */
    quorumReportedEpochs: ({ context }) =>
      isQuorumWithSelf(context, context.joined) &&
      (includesWitnesses(context, context.joined) || mayHaveWrongLeader(context)),
    /**
     * A server that could lead has a more recent history than this leader, so committed txns could
     * be lost (Zab phase 1; Leader.waitForEpochAck). Observers are excluded: one may have accepted
     * an epoch that no quorum accepted, and would report it after every election.
     */
    voterHasNewerHistory: ({ context, event }) =>
      event.type === "EPOCH_ACKED" && event.voter && hasMoreRecentHistory(context, event),
    voterLeftWhileWaiting: ({ context, event }) =>
      event.type === "LEARNER_LEFT" &&
      context.joined.includes(event.from) &&
      lacksWitnesses(context),
    isNewPromiseOfVoter: ({ event }) => isNewPromise(event) && event.voter,
    /** The leader counts itself, so its own disk must have the epoch too. */
    quorumAcceptedEpoch: ({ context }) =>
      context.acceptedEpoch === context.newEpoch &&
      isQuorumWithWitnesses(context, context.epochAcked),
    /**
     * Again, the leader counts only once its own disk has the epoch. It needs witnesses again,
     * because a server that was emptied meanwhile has forgotten any promise to a later leader.
     */
    quorumStoredHistory: ({ context }) =>
      context.currentEpoch === context.newEpoch && isQuorumWithWitnesses(context, context.synced),
    /**
     * Zab's commit rule: a txn is committed only when a quorum has it in its logs. Every later
     * leader hears from a quorum, and so from a server that has the txn. The leader counts like any
     * other voter, once its own disk has the txn.
     */
    quorumHasLogged: (_, { zxid, quorum, ackedUpTo }: CommitQuestion) =>
      isQuorum(quorum, (id) => (ackedUpTo.get(id) ?? NO_ZXID) >= zxid),
  },
  delays: {
    initLimit: ({ context }) => context.initLimitMs,
    backoff: ({ context }) =>
      context.cannotListen ? BACKOFF_WITHOUT_PORT_MS : BACKOFF_MS[context.briefRoles]!,
    connectRetry: ({ context }) =>
      Math.min(MAX_CONNECT_RETRY_MS, 2 ** (context.connectAttempts - 1)),
  },
});

/** The context before the disk has been read. */
export const initialContext = (input: PeerInput): PeerContext => ({
  ...input,
  acceptedEpoch: 0 as Epoch,
  currentEpoch: 0 as Epoch,
  lastZxid: ZERO_ZXID,
  leader: null,
  newEpoch: 0 as Epoch,
  treeInDoubt: false,
  damaged: false,
  briefRoles: 0,
  trustsLeader: true,
  connectAttempts: 0,
  cannotListen: false,
  pastVoters: [],
  standings: {},
  joined: [],
  epochAcked: [],
  synced: [],
});

/** After a role, the server keeps only the values that are on its disk, and `briefRoles`. */
export const forgetRole = peerSetup.assign({
  leader: null,
  newEpoch: 0 as Epoch,
  trustsLeader: true,
  connectAttempts: 0,
  cannotListen: false,
  pastVoters: [],
  standings: {},
  joined: [],
  epochAcked: [],
  synced: [],
});

/** The transition of a leader or a learner that finds that its tree is the wrong one. */
export const treeDiffers = {
  target: "#peer.settling",
  description: "A quorum has a different tree. This server gives up its own, and is repaired.",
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

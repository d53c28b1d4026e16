/**
 * What the overviews say about a chart but cannot read from it: which way through it is the normal
 * one, which states mean that it has given up, and what the code around the chart does for its
 * effects and hot events.
 *
 * These tables are not generated. annotations.test.ts checks each name against the charts, and the
 * normal ways against a simulated run.
 */

/** The annotations of one view. */
export interface Annotations {
  /** The chart's rule in a few sentences. It stands above or beside the picture. */
  readonly rule?: string;

  /** The names of the views in which its story goes on. The viewer links to them. */
  readonly related?: readonly string[];

  /**
   * The paths of the innermost states that the chart goes through when nothing fails, in order.
   * They are drawn in one column with bold arrows.
   */
  readonly normalWay?: readonly string[];

  /** The paths of the states that are entered to give up. Arrows to them are grey. */
  readonly givingUp?: readonly string[];

  /** Transitions that give up although their target is no such state, by keys as in `remarks`. */
  readonly alsoGivingUp?: readonly string[];

  /** The names of the states whose boxes show their description. */
  readonly described?: readonly string[];

  /** Words for effects, by the effect's name. */
  readonly effects?: Readonly<Record<string, string>>;

  /** What a hot handler does when the guard that it checks holds, by the guard's name. */
  readonly checkedGuards?: Readonly<Record<string, string>>;

  /**
   * Words for transitions, by "state EVENT" or "state EVENT [guard]". "state" is the last part of
   * the state's path, and is left out for the chart itself. For an arrow the words are added to its
   * label. A transition that stays in its state becomes a row in the state's box.
   *
   * The words are drawn in italics. By convention, "(…)" explains the event, and "/ …" says what is
   * done. They have no brackets, which are for guards that run.
   */
  readonly remarks?: Readonly<Record<string, string>>;

  /**
   * Transitions that get a row which names their target, in place of an arrow, by keys as in
   * `remarks`. This keeps a list of alternatives from becoming one long label. The view must have
   * `staysOpen`, because a closed box has no rows.
   */
  readonly asRows?: readonly string[];

  /** Whether the viewer cannot close its boxes, because that would hide the chart's rule. */
  readonly staysOpen?: true;

  /** Whether the viewer makes it fit on the screen at first, and closes boxes if it must. */
  readonly opensWhole?: true;

  /** The boxes that the viewer closes at first, if it must not choose them by their size. */
  readonly closedAtFirst?: readonly string[];

  /** The path of a tall phase that a wide screen shows to the right of the other states. */
  readonly besideColumn?: string;

  /** The name of a similar view. Whatever differs from that view is marked. */
  readonly comparedWith?: string;
}

const TWO_EPOCHS =
  "A server stores two epochs: acceptedEpoch is the last one that it has promised to follow, and " +
  "currentEpoch is the last one whose history it has.";

const LEADER: Annotations = {
  rule:
    "The winner of the election may serve only after a quorum has promised to follow its new " +
    "epoch, and a quorum has stored its history. The leader counts as a member of both. " +
    TWO_EPOCHS,
  opensWhole: true,
  normalWay: [
    "looking",
    "leading.discovery.awaitingFollowers",
    "leading.discovery.awaitingEpochAcks",
    "leading.synchronization",
    "leading.broadcast",
  ],
  givingUp: ["settling", "failed"],
  described: ["settling"],
  effects: {
    "acceptedEpoch.write": "store acceptedEpoch",
    "currentEpoch.write": "store currentEpoch",
    "learners.announceEpoch": "send LEADERINFO with the new epoch",
    "learners.synchronize":
      "send each follower what it lacks of this server's history (DIFF, TRUNC or SNAP), " +
      "then NEWLEADER",
    "broadcast.open": "send UPTODATE: the leader is established, and its history is committed",
  },
  checkedGuards: {
    quorumHasLogged: "/ commit: send COMMIT to followers and INFORM to observers, apply it",
  },
  remarks: {
    "awaitingFollowers LEARNER_JOINED":
      "(FOLLOWERINFO has come) / count the follower, and choose a new epoch above its " +
      "acceptedEpoch",
    "awaitingEpochAcks ACCEPTED_EPOCH_WRITTEN [acceptedEpochIsNewEpoch]": "/ count itself",
    "awaitingEpochAcks EPOCH_ACKED [isNewPromiseOfVoter]":
      "(ACKEPOCH has come) / count the follower's promise to follow no older epoch",
    "synchronization CURRENT_EPOCH_WRITTEN [currentEpochIsNewEpoch]": "/ count itself",
    "synchronization NEWLEADER_ACKED": "/ count the follower: it has the history on disk",
    "discovery after initLimit": "(no quorum in time)",
    "synchronization after initLimit": "(no quorum in time)",
    "broadcast REQUEST": "/ give the write the next zxid, append it to the log, send PROPOSAL",
    "broadcast ACK": "/ note how far the follower has logged",
    "broadcast LOG_APPENDED": "/ count it as this server's own ACK",
    "broadcast LEARNER_CAUGHT_UP": "/ count the ACKs of a follower that has just joined",
    MEMBERSHIP_CHANGED: "/ count by the new quorum",
  },
};

/** What a follower and an observer have in common. `role` is the state of their role. */
function learner(role: "following" | "observing") {
  return {
    opensWhole: true,

    // Most of discovery is about retrying the connection. DIFF, TRUNC and SNAP matter more.
    closedAtFirst: [`${role}.discovery`],
    besideColumn: `${role}.synchronization`,
    normalWay: [
      "looking",
      `${role}.discovery.connecting`,
      `${role}.discovery.awaitingLeaderInfo`,
      `${role}.discovery.persistingAcceptedEpoch`,
      `${role}.synchronization.awaitingPlan`,
      `${role}.synchronization.receivingHistory`,
      `${role}.synchronization.loggingHistory`,
      `${role}.synchronization.persistingCurrentEpoch`,
      `${role}.synchronization.awaitingUpToDate`,
      `${role}.broadcast`,
    ],
    givingUp: ["settling", "refusing", "failed"],
    described: ["settling"],
    effects: {
      "acceptedEpoch.write": "store acceptedEpoch",
      "currentEpoch.write": "store currentEpoch",
      "log.truncate": "cut the log",
      "history.keep": "keep the files, and exit",
      "leader.avoid": "vote for another leader",
      "snapshot.take": "store the snapshot",
      "history.log": "log the missing txns",
      "packet.send ACKEPOCH": "send ACKEPOCH with its last zxid",
      "packet.send ACKEPOCH -1":
        "send ACKEPOCH without a promise, since it has given one for this epoch before",
    },
    remarks: {
      "awaitingLeaderInfo LEADERINFO [else]": "(an older epoch)",
      "awaitingPlan DIFF": "(only txns are missing)",
      "awaitingPlan TRUNC [else]": "(it has txns that the leader lacks)",
      "awaitingPlan SNAP [else]": "(it is far behind)",
      "receivingHistory PROPOSAL": "/ add it to the history",
      "receivingHistory COMMIT": "/ mark it as committed (both also in the states around)",
    },
  } satisfies Annotations;
}

const FOLLOWER: Annotations = {
  ...learner("following"),
  rule:
    "A follower acknowledges only what is on its disk: first the leader's epoch, then the " +
    "leader's history, then each txn (a write). It serves reads itself, and sends its clients' " +
    `writes to the leader. ${TWO_EPOCHS}`,
  remarks: {
    ...learner("following").remarks,
    "broadcast PROPOSAL": "/ append it to the log",
    "broadcast LOG_APPENDED": "/ send ACK for each proposal that is on disk",
    "broadcast COMMIT": "/ apply the oldest uncommitted proposal",
  },
};

const OBSERVER: Annotations = {
  ...learner("observing"),
  rule:
    "An observer joins like a follower, but no quorum counts it. It does not acknowledge " +
    "writes, and gets each one only when it is committed (INFORM).",
  remarks: {
    ...learner("observing").remarks,
    "receivingHistory INFORM": "/ add it as committed",
    "broadcast INFORM": "/ append it to the log, apply it",
    "broadcast LOG_APPENDED": "/ nothing: an observer acknowledges no txn",
  },
  comparedWith: "follower",
};

const ELECTION: Annotations = {
  rule:
    "A vote names a candidate. Votes compare by the candidate's epoch (the last one whose " +
    "history it has), then by its last zxid, then by its server id; the larger one is better. " +
    "Each server votes for itself and adopts every better vote that it receives (NOTIFICATION). " +
    "When a quorum votes alike, the server has decided: it begins to lead or to follow. A round " +
    "is no epoch: it only numbers the elections, so that delayed votes of an earlier one do not " +
    "count.",
  staysOpen: true,
  opensWhole: true,
  normalWay: [
    "idle",
    "looking.collecting",
    "looking.finalizing",
    "settled.awaitingEpoch",
    "settled.established",
  ],
  described: ["finalizing", "awaitingEpoch"],
  effects: { "notification.broadcast": "send its vote to all" },
  asRows: [
    "looking NOTIFICATION [voteOfNewerRound]",
    "looking NOTIFICATION [betterVoteOfThisRound]",
    "looking NOTIFICATION [quorumAgreesAfterVote]",
    "looking NOTIFICATION [otherConfigurationHasLeader]",
    "looking NOTIFICATION [quorumFollowsALeader]",
    "looking APPOINTED",
    "settled LOOK",
  ],
  remarks: {
    "idle LOOK": "(it votes for itself)",
    "collecting after resendInterval": "/ send its vote again",
    "collecting [quorumReached]": "(a quorum votes alike)",
    "finalizing [noBetterVoteExpected]": "(all voters agree, or are down)",
    "looking NOTIFICATION [voteOfNewerRound]": "(enter that round)",
    "looking NOTIFICATION [voteOfOlderRound]": "/ reply with its own vote",
    "looking NOTIFICATION [betterVoteOfThisRound]": "(by epoch, zxid, id: adopt it)",
    "looking NOTIFICATION [senderMissedOurVote]": "/ count it, and repeat its own vote",
    "looking NOTIFICATION [quorumAgreesAfterVote]": "/ count it, and check again",
    "looking NOTIFICATION [voteOfThisRound]": "/ count it",
    "looking NOTIFICATION [otherConfigurationHasLeader]": "(after a reconfig)",
    "looking NOTIFICATION [otherConfigurationUnconfirmed]": "/ ask that leader and its voters",
    "looking NOTIFICATION [countsOnlyInOtherConfiguration]": "/ remember it",
    "looking NOTIFICATION [quorumFollowsALeader]": "(it comes late)",
    "looking APPOINTED": "(votes have failed, and heartbeats decide)",
    "awaitingEpoch NOTIFICATION [leaderOutvoted]": "/ give up the role",
    "settled NOTIFICATION [senderIsLooking]": "/ reply with the leader",
    "settled LOOK": "(the role has ended)",
    CHANNEL_DOWN: "/ expect no better vote from that server",
    CHANNEL_UP: "/ expect its vote again",
    MEMBERSHIP_CHANGED: "/ count by the new quorum",
  },
};

const LEARNER_HANDLER: Annotations = {
  rule:
    "The leader runs one of these charts for each follower or observer. Before each of its three " +
    "replies, it waits until a quorum has come as far.",
  normalWay: [
    "awaitingInfo",
    "awaitingEpoch",
    "awaitingAckEpoch",
    "awaitingSynchronization",
    "sendingHistory",
    "awaitingNewLeaderAck",
    "awaitingStart",
    "streaming",
  ],
  givingUp: ["closed"],
  effects: { "history.send": "send DIFF, TRUNC or SNAP, and the missing txns" },
  remarks: {
    "streaming ACK": "/ pass it to the leader",
    "streaming REQUEST": "/ pass it to the leader",
    EPOCH_ANNOUNCED: "/ note that the leader has chosen its epoch",
    SYNCHRONIZE: "/ note that a quorum has accepted the epoch",
    SERVING: "/ note that the leader is established",
  },
};

const SESSION: Annotations = {
  rule:
    "A session lives while its client is heard, through any server; an idle client sends pings. " +
    "It ends when the client closes it, or when the leader has heard nothing for the session's " +
    "timeout. A lost connection does not end it: the client moves to another server. Nor does a " +
    "failover, because a new leader starts all timeouts again. Its ephemeral nodes, such as " +
    "locks, are deleted when it ends.",
  related: ["write-access", "forwarded-write", "lease-renewal", "client-connection"],
  normalWay: ["unknown", "live", "closing", "closed"],
  staysOpen: true,
  described: ["live", "expiring", "closing", "closed"],
  effects: {
    "close.propose": "propose closeSession",
    "expiry.announce": "tell the client's server",
  },
  remarks: {
    "live TOUCHED": "(a ping or a request) / start the timeout again",
    "live after lifetime": "(the timeout and half a tick)",
    "live CLOSE_PROPOSED": "(the client closes the session)",
    "live RESUMED": "(the client has moved to a new connection)",
    "live FLOOR_RAISED": "(after a failover) / outlast the old leader's leases",
    "unknown INHERITED": "(by the new leader, after a failover)",
    "unknown KEPT_LOCAL": "(with localSessionsEnabled)",
    "private UPGRADED": "(before its first ephemeral node)",
    "closing SESSION_CLOSED": "(closeSession is committed)",
  },
};

const SUSPICION: Annotations = {
  rule:
    "What starts an election? A follower whose connection to the leader closes starts one at " +
    "once (NO_LEADER). If the connection stays open, a server suspects its leader when the " +
    "failure detector has heard nothing for zoetrope.suspectAfter (2 s), when the leader's check " +
    "quorum finds that it hears no quorum, or when the leader's disk has failed. The server then " +
    "only casts a pre-vote, and keeps its role. The election starts when a quorum has cast " +
    "pre-votes.",
  staysOpen: true,
  normalWay: [
    "leader.trusting.recent",
    "leader.suspecting.holdingOff",
    "leader.suspecting.preVoting",
    "leader.suspecting.leaving",
    "leader.leaderless.electing",
  ],
  described: ["holdingOff", "preVoting", "leaving", "electing"],
  effects: {
    "role.end": "start an election",
    "sessions.prolong": "under the next leader, keep all sessions until syncLimit from now",
    "election.appoint": "let heartbeats decide the election",
    "epoch.skip": "start an election, for a later epoch",
  },
  remarks: {
    "trusting LEADER_SUSPECTED":
      "(failure detector: the leader is silent; check quorum: it hears no quorum; " +
      "or its disk has failed)",
    "leader NO_LEADER": "(the connection to the leader has closed)",
    "leader PAUSE_ENDED [wasPauseOfLeader]": "/ next time, wait a little longer than that",
    "suspecting LEADER_WORKS": "(a false alarm)",
  },
};

const CLIENT_CONNECTION: Annotations = {
  rule:
    "A session outlives its connections. With T as the session timeout, the client sends a ping " +
    "every T/3. If its server is silent for 2T/3, the client gives up that connection (the grey " +
    "lines to disconnected), connects to the next server, and goes on with the same session " +
    "there. The session has expired if a server rejects it, or if none has replied for 4T/3.",
  staysOpen: true,
  normalWay: [
    "connecting.opening",
    "connecting.handshaking",
    "served.connected",
    "closing",
    "closed",
  ],
  givingUp: ["disconnected", "expired", "authFailed"],
  alsoGivingUp: [
    "connecting CLOSE_REQUESTED",
    "connecting SERVERS_CHANGED [serverRemoved]",
    "served SERVERS_CHANGED [serverRemoved]",
    "readOnly WRITABLE_SERVER_FOUND",
    "disconnected CLOSE_REQUESTED",
    "expired CLOSE_REQUESTED",
    "authFailed CLOSE_REQUESTED",
  ],
  asRows: ["loggingIn SESSION_ESTABLISHED [isReadOnly]", "loggingIn SESSION_ESTABLISHED [else]"],
  effects: {
    "socket.open": "connect to the next server",
    "handshake.send": "send ConnectRequest",
    "login.begin": "authenticate",
    "closeSession.send": "send closeSession",
    "backoff.start": "wait for a random time",
    "requests.fail SESSIONEXPIRED": "fail all requests",
    "requests.fail AUTHFAILED": "fail all requests",
  },
  remarks: {
    "connecting SEND": "/ let the request wait",
    "served SEND": "/ send the request",
    "served REPLY": "/ return the result",
    "served WATCH_EVENT": "/ call the watcher",
    "served after readTimeout": "(2T/3)",
    "connected after pingInterval": "(T/3) / send a ping",
    "readOnly after pingInterval": "/ ping, seek a writable server",
    "connecting EXPIRY_PASSED": "(4T/3)",
    "disconnected EXPIRY_PASSED": "(4T/3)",
    "expired RENEWAL_REQUESTED": "(a new session)",
  },
};

/** The annotations by the name of the view. A view that is missing here has none. */
export const ANNOTATIONS: Readonly<Record<string, Annotations>> = {
  leader: LEADER,
  follower: FOLLOWER,
  observer: OBSERVER,
  election: ELECTION,
  "learner-handler": LEARNER_HANDLER,
  session: SESSION,
  suspicion: SUSPICION,
  peer: {
    givingUp: ["settling", "refusing", "failed"],
    checkedGuards: { quorumHasLogged: "/ commit the write" },
    remarks: {
      "voting LEADER_MISSED": "(only with readonlymode.enabled)",
      MEMBERSHIP_CHANGED: "/ count by the new quorum",
    },
  },
  login: { givingUp: ["closed"] },
  recovery: { givingUp: ["failed"] },
  storage: {
    givingUp: ["failed"],
    remarks: { "open PURGE_DUE": "/ purge as soon as that is possible" },
  },
  "forwarded-write": { givingUp: ["dropped", "orphaned"] },
  "client-connection": CLIENT_CONNECTION,
  contender: { givingUp: ["lost"] },
};

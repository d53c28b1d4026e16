/**
 * The decisions of ZooKeeper's Zab.tla that mutants change. Each field lists the specified value
 * and the mutants' alternatives; a mutant is `{ ...SPECIFIED, field: other }`.
 */

export interface ZabRules {
  /**
   * Whether a restart also requires that the budget of timeouts is not used up. Apache's Zab.tla
   * says so; the version with which the published state counts were computed considers only
   * `MaxRestarts`. In both, a restart uses a timeout.
   */
  readonly restartNeedsTimeoutBudget: boolean;

  /** Whether a new leader starts in DISCOVERY, or wrongly considers itself established. */
  readonly newLeaderStartsIn: "discovery" | "synchronization";
  readonly acceptedEpochSurvivesRestart: boolean;

  /** Which history a leader adopts in discovery. */
  readonly initialHistory: "mostRecent" | "leastRecent";

  /**
   * Whether the history sent with NEWLEADER counts as broadcast, or only txns sent with PROPOSE.
   */
  readonly newLeaderIsBroadcast: boolean;

  /** What a follower does with NEWLEADER's history. */
  readonly newLeaderHistory: "replaces" | "isAppended";

  /** What a leader considers committed when a quorum has acknowledged NEWLEADER. */
  readonly establishedCommits: "wholeHistory" | "nothing";

  /**
   * Content of a COMMITLD that answers a late ACKLD: the leader's last committed zxid, or that of
   * the ACKLD.
   */
  readonly lateCommitLdCarries: "leaderCommitted" | "ackedZxid";

  /** What a follower commits at COMMITLD. */
  readonly commitLdCommits: "upToItsZxid" | "wholeLog";

  /** Epoch in the zxid of a new txn: the leader's, or one that decreases from epoch to epoch. */
  readonly zxidEpoch: "current" | "countsDown";

  /**
   * Where a leader inserts a new txn into its log: at the end, before the last uncommitted one, or
   * before the last one.
   */
  readonly leaderLogs: "atTheEnd" | "beforeUncommitted" | "beforeTheLast";

  /** Which PROPOSE a follower logs: only the next one, or every one that it does not have. */
  readonly followerLogs: "theNext" | "everyNew";

  /**
   * Recipients of PROPOSE: followers that were sent NEWLEADER, or only those that acknowledged it.
   */
  readonly proposeTo: "ackeRecv" | "ackldRecv";

  /** Whether a PROPOSE of a txn that is already in the log is ignored, or is an error. */
  readonly redundantPropose: "dropped" | "error";

  /** The acks that a leader needs in order to commit. */
  readonly commitNeeds: "majority" | "leaderAlone";
}

export const SPECIFIED: ZabRules = {
  restartNeedsTimeoutBudget: true,
  newLeaderStartsIn: "discovery",
  acceptedEpochSurvivesRestart: true,
  initialHistory: "mostRecent",
  newLeaderIsBroadcast: true,
  newLeaderHistory: "replaces",
  establishedCommits: "wholeHistory",
  lateCommitLdCarries: "leaderCommitted",
  commitLdCommits: "upToItsZxid",
  zxidEpoch: "current",
  leaderLogs: "atTheEnd",
  followerLogs: "theNext",
  proposeTo: "ackeRecv",
  redundantPropose: "dropped",
  commitNeeds: "majority",
};

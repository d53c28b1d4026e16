/**
 * The rules that the simulator's oracle enforces, and the verdict that collects their violations.
 * "The reference tree" is a simple model of the znodes (spec/models), to which the oracle applies
 * every txn. A run counts how often it has evaluated each rule, so that a search can report rules
 * that never applied.
 */
import { describeBreach, SERVER_RULES } from "../../../linearizability/server-rules/rules.ts";
import { SESSION_GUARANTEES } from "../../../spec/invariants/session.invariants.ts";

/** Each rule by name, with the sentence that the message of its violation begins with. */
export const RULES = {
  ...SERVER_RULES,
  ...SESSION_GUARANTEES,
  TxnHasRequest:
    "A txn is of a request that its server has received, " +
    "or of a kind that a leader makes by itself.",
  TxnFollowsModel: "A txn is what the reference tree makes of its request after all earlier txns.",
  AnswerFollowsModel: "An answer is that of the reference tree at the answer's zxid.",
  EventsFollowModel:
    "A connection gets exactly the events of its watches, in order, and before any later answer.",
  MonitoringFollowsModel:
    "The four-letter words show the nodes, sessions and watches of the reference tree, " +
    "and the probes show whether a server serves.",
  RepliesInOrder: "A connection's requests are answered once and in their order.",
  WritesInOrder:
    "A write takes effect at most once, in its session's order, and never without those before it.",
  NoWriteOvertakes: "No response shows a write that its client has sent after the request.",
  AcknowledgedIsCommitted: "The answer to a write names the txn of this very write.",
  OnlyCommittedIsSeen: "No answer or event shows a txn that is not committed.",
  Durability: "Every later history has what was committed.",
  ZxidNeverFalls: "A client never sees an older tree than before.",
  SyncSeesAcknowledgedWrites: "After a sync, a client sees all that was committed before it.",
  SyncAsksQuorum:
    "Between a sync and its answer, a quorum has been at work in the epoch of its server.",
  OnlyVotersPropose: "A leader makes no txn after the reconfig that takes its vote.",
  NewVotersElect:
    "A server that has logged a reconfig wins an election only with a quorum of the new voters.",
  GroupsDecide: "With groups, a leader has a weight, and commits only what a quorum has logged.",
  EnsemblesStayApart: "A wrong address neither ends a server of another ensemble, nor changes it.",
  LargeRequestsFit:
    "A server takes no request above largeRequestMaxBytes, and refuses none while all fit.",
  HandshakeFollowsModel:
    "A client gets the session, timeout and mode that its request and the settings decide.",
  TimeoutIsKept: "A session lives for the timeout that a server has granted, whatever comes later.",
  RemovalNotLate: "Without faults, such a node is removed at the next check.",
  AnswerNotLate: "Without faults, every request is answered promptly.",
  EventNotLate: "Without faults, an event is sent as soon as its txn is applied.",
  NoLossWithoutFault:
    "Without faults, a server closes a connection only for a reason that its client has given.",
  StopFailsNoRequest:
    "Without other faults, a server that is stopped answers all requests that it has received.",
  Calm: "Without faults, no voter stops serving.",
  LeaderlessServerLetsGo:
    "A voter that knows that it has no leader keeps its clients for a second at most.",
  Progress: "A quorum that works takes writes, and after the faults all servers serve.",
  NothingLeaks: "When all clients are gone, a server comes to hold nothing for them.",
  LogsAreWhole:
    "The logs can be read, begin as their names say, and have the txns as they were proposed.",
  SnapshotStandsAlone:
    "A snapshot file is right by itself, before any log is replayed: it has the sessions of its " +
    "zxid, the ACLs of its nodes, and each node as it was while the file was written.",
  SnapshotsRestore: "Each snapshot on a disk gives the reference tree, together with the logs.",
  SnapshotsAreTaken: "Without faults, a snapshot begins at least every snapCount txns.",
  PurgeKeepsEnough: "A purge keeps the newest snapshots with their logs, and nothing older.",
  DamageIsMended: "The scrubber replaces a damaged file, and then finds all files whole.",
  WrongTreeIsReplaced:
    "Without other faults, a server whose tree differs from a quorum's gets a right one.",
  TreeIsSentOnlyIfNeeded:
    "A learner gets a whole tree only if its master cannot send the txns that it lacks.",
  HungDiskIsReported: "A server logs an error if a txn has waited for its disk for seconds.",
  MuteConnectionEnds: "A server closes a connection that does not ask for a session in time.",
  ClientRecovers:
    "After a mishap, production's client works again, unless its credentials are wrong.",
  MarksAreTrue:
    "The epoch files name the epoch of a serving voter, and lastCommitted names a committed txn.",
  RestoreBeginsAnew:
    "A backup restores the committed tree, and old clients are told that their sessions are gone.",
} as const;
export type Rule = keyof typeof RULES;

export interface Failure {
  /** The rule; failures with the same name count as the same when a schedule is shrunk. */
  readonly name: string;
  readonly detail: string;
}

/** The findings of one run. */
export class Verdict {
  /** In the order in which they occurred, so causes come first. */
  readonly failures: Failure[] = [];

  /** How often each rule, tolerated error, operation, and request with its result has occurred. */
  readonly counts = new Map<string, number>();

  /**
   * Records a failure unless the rule holds, and returns `holds`. `facts` completes a sentence that
   * begins with "But".
   */
  require(rule: Rule, holds: boolean, facts: () => string): boolean {
    this.count(rule);
    if (!holds) this.fail(rule, describeBreach(RULES[rule], facts()));
    return holds;
  }

  count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }

  /** Records a failure, which need not be of one of the `RULES`. */
  fail(name: string, detail: string): void {
    this.failures.push({ name, detail });
  }
}

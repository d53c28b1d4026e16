/**
 * For each action of the proof and each rule about servers: the functions that decide whether the
 * server keeps it. The call stack of a wrong step shows where the server has acted, but the
 * decision is often an earlier one. So a report names these functions too, as places to look first.
 *
 * The lists are not derived from the code. A test checks that the functions exist.
 */
import { groups } from "d3-array";
import type { ActionName } from "../../spec/abstract-actions.ts";
import type { ServerRule } from "../server-rules/rules.ts";

/** A file, and some of its functions, guards or states. */
type Decider = readonly [file: string, ...names: string[]];

const SESSIONS = "src/server/sessions";
const LEADER = "src/server/replication/leader";
const LEARNER = "src/server/replication/learner";
const PERSISTENCE = "src/server/persistence";

const RECOVERY: readonly Decider[] = [
  [`${PERSISTENCE}/recovery.ts`, "#loadSnapshot", "#replayLogs", "#readEpochs"],
  [`${PERSISTENCE}/log/log-replay.ts`, "#readLogs", "#replayRecord"],
  ["spec/storage/recovery-setup.ts", "requiredCurrentEpoch"],
];

const OWN_VOTE: readonly Decider[] = [
  ["spec/peer/peer.machine.ts", "settling", "looking"],
  ["spec/peer/learner.states.ts", "persistingCurrentEpoch"],
  ["spec/peer/setup.ts", "reportedZxid"],
  ...RECOVERY,
];

const ELECTION: readonly Decider[] = [
  ["spec/election/vote-order.ts", "beats"],
  ["spec/election/counting.ts", "afterVote", "quorumAgrees"],
];

const PROMISE: readonly Decider[] = [
  ["spec/peer/setup.ts", "epochAboveAccepted", "epochEqualsAccepted"],
  [`${PERSISTENCE}/epoch-files.ts`, "write", "#finishWrite"],
];

const DISCOVERY: readonly Decider[] = [
  ["spec/peer/setup.ts", "quorumReportedEpochs", "quorumAcceptedEpoch", "hasMoreRecentHistory"],
];

const PLAN: readonly Decider[] = [
  ["spec/ensemble/sync-plan.ts", "planSync", "planWithin"],
  [`${LEADER}/history-sender.ts`, "#execute", "#sendRecentTxns", "#continueLog", "#startSnapshot"],
  ["src/server/replication/replica/committed-log.ts", "after", "clear"],
];

const LEARNERS_HISTORY: readonly Decider[] = [
  [`${LEARNER}/learner-role.ts`, "logHistory", "receiveSnapshot", "acknowledgeNewLeader"],
  [`${LEARNER}/learner-history.ts`, "commit", "logCommitted", "takeRest"],
  [`${PERSISTENCE}/log/log-cut.ts`, "cutLogAfter"],
  ["spec/peer/learner.states.ts", "synchronization"],
];

const COMMIT: readonly Decider[] = [
  ["spec/peer/setup.ts", "quorumHasLogged"],
  [`${LEADER}/leader-broadcast.ts`, "ack", "#commitPoint"],
];

const DEADLINE: readonly Decider[] = [
  ["spec/session/session.machine.ts", "marginMs", "lifetimeMs"],
  [`${SESSIONS}/session-tracker.ts`, "add", "touch", "resume", "handlersFor"],
  [`${SESSIONS}/expiry-queue.ts`, "takeDue"],
];

const FLOOR: Decider = [`${SESSIONS}/floor.ts`, "remainingMs", "#raise"];

const EXPIRY: readonly Decider[] = [
  [`${SESSIONS}/authority.ts`, "constructor", "tick", "expireDue"],
  FLOOR,
  ...DEADLINE,
];

const REPORT: readonly Decider[] = [
  [`${SESSIONS}/leases.ts`, "#requestRenewal", "tick", "#sendReport", "serve"],
  [`${LEARNER}/learner-role.ts`, "renew", "reportSessions"],
  [`${LEADER}/leader-role.ts`, "pingReceived"],
];

const CONFIRMATION: Decider = [`${LEADER}/read-index.ts`, "confirm", "pinged", "#isRoundAnswered"];

const TREE: readonly Decider[] = [
  ["src/server/tree/database.ts", "#applyOne", "#closeSession", "beginLoading", "finishLoading"],
  [`${PERSISTENCE}/snapshot/snapshot-writer.ts`, "writeSnapshot"],
  ["src/server/tree/tree-snapshotter.ts", "writeHead", "#writeNode"],
  ["src/server/tree/tree-loader.ts", "#readSession", "#readNode", "#insert", "#indexNodes"],
  ...RECOVERY,
];

/** The ids of the history checker's properties about sessions that no step check covers. */
type SessionProperty = "S3" | "S8" | "P4";

const OWNERSHIP: readonly Decider[] = [
  [`${SESSIONS}/authority.ts`, "#move"],
  ["spec/session/session.machine.ts", "comesFromNewestConnection"],
  [`${SESSIONS}/session-tracker.ts`, "check", "resume", "moved"],
  [`${SESSIONS}/write-access.ts`, "resumed", "moved"],
];

export const DECIDERS: Partial<
  Record<ActionName | ServerRule | SessionProperty, readonly Decider[]>
> = {
  stand: OWN_VOTE,
  vote: ELECTION,
  elect: ELECTION,

  connect: [...PROMISE, ...RECOVERY],
  acceptEpoch: PROMISE,
  promise: [...PROMISE, ...OWN_VOTE],
  reportZxid: OWN_VOTE,
  win: DISCOVERY,
  lead: DISCOVERY,
  catchUpEpoch: RECOVERY,

  sendDiff: PLAN,
  sendTrunc: PLAN,
  sendSnap: PLAN,
  truncate: [...LEARNERS_HISTORY, ...RECOVERY],
  installSnapshot: LEARNERS_HISTORY,
  append: LEARNERS_HISTORY,
  enterEpoch: [...LEARNERS_HISTORY, ...RECOVERY],
  ackNewLeader: LEARNERS_HISTORY,
  establish: [["spec/peer/setup.ts", "quorumStoredHistory"]],

  ack: [
    [`${LEARNER}/learner-broadcast.ts`, "proposal", "appended"],
    [`${PERSISTENCE}/log/log-writer.ts`, "#groupWritten"],
  ],
  commit: COMMIT,
  deliver: [[`${LEARNER}/learner-broadcast.ts`, "commit"], ...LEARNERS_HISTORY],

  track: [
    [`${SESSIONS}/authority.ts`, "constructor"],
    [`${SESSIONS}/session-tracker.ts`, "add"],
    ...TREE,
  ],
  expire: DEADLINE,
  propose: [[`${SESSIONS}/authority.ts`, "expireDue", "closeLostSessions"]],
  grantLease: [
    [`${SESSIONS}/gate.ts`, "resume", "revalidated", "#attach", "#answerBeforeMove"],
    [`${SESSIONS}/authority.ts`, "#move", "confirm"],
    [`${SESSIONS}/session-tracker.ts`, "resume"],
    [`${SESSIONS}/leases.ts`, "#extend"],
    ...REPORT,
    CONFIRMATION,
  ],
  renewLease: [
    [`${SESSIONS}/leases.ts`, "#extend"],
    [`${SESSIONS}/authority.ts`, "confirm", "touch"],
    ...REPORT,
    CONFIRMATION,
  ],
  answer: [[`${SESSIONS}/leases.ts`, "holdsOutput", "isFresh", "#needsLease"]],
  attach: OWNERSHIP,
  forward: OWNERSHIP,
  admit: OWNERSHIP,
  reportExpired: [
    [`${SESSIONS}/authority.ts`, "#move"],
    [`${SESSIONS}/gate.ts`, "revalidated", "#refuse", "#localSessionExpired"],
  ],

  TreeFollowsModel: TREE,
  SessionIdsAreNew: [
    [`${SESSIONS}/session-ids.ts`, "constructor", "next"],
    [`${SESSIONS}/gate.ts`, "#repeatRequest"],
  ],
  SessionExpiresOnce: [
    [`${SESSIONS}/session-tracker.ts`, "send", "expireNext"],
    [`${SESSIONS}/expiry-queue.ts`, "remove", "takeDue"],
  ],
  ExpiryNotEarly: [...REPORT, [`${SESSIONS}/gate.ts`, "heard", "markActive"], FLOOR, ...DEADLINE],
  DeadlinesAreKept: EXPIRY,
  RemovalNotEarly: [[`${LEADER}/container-manager.ts`, "removable"]],
  CommitNotLate: COMMIT,
  NoPacketIsRejected: [...PLAN, ...LEARNERS_HISTORY],

  S3: OWNERSHIP,
  P4: OWNERSHIP,
  S8: EXPIRY,
};

/**
 * The lines of a report about the action, rule or property with this name; none if it has no list.
 */
export function describeDeciders(name: string): string[] {
  const deciders = DECIDERS[name as keyof typeof DECIDERS];
  if (deciders === undefined) return [];

  const lines = groups(deciders, ([file]) => file).map(
    ([file, ofFile]) => `  ${ofFile.flatMap(([, ...names]) => names).join(", ")} in ${file}`,
  );
  return ["These functions decide it, so look at them first:", ...lines];
}

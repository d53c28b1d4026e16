/**
 * The zxid check, one of the checker's two algorithms. Every reply of ZooKeeper carries a zxid, so
 * the servers themselves state the order of the operations. That order only has to be verified, not
 * searched for. This takes O(n log n) for a whole history with all znodes.
 *
 * This file builds the order (the timeline) and runs rules 1 to 11 of
 * docs/reference/checker-rules.md. Each folder uses only those before it:
 *
 * - `requests`: what a recorded request asks for, and as whom it was sent.
 * - `logs`: reads the servers' logs, and merges them into one.
 * - `timeline`: the order of all writes, taken from the logs or else from the answers.
 * - `order`: that order must respect real time, syncs and each session's own order.
 * - `watches`: each event must match a change, and each change of a watched znode an event.
 * - `answers`: each answer must match the tree. whole-tree.ts keeps a complete reference tree, and
 *   leaves to uncertain-znodes.ts what an unanswered write may have changed. partly-known-tree.ts
 *   takes their place if the tree was not empty, or has other users.
 * - `sessions`: sessions must begin and end when they should.
 */

import { QUOTAS } from "../../../spec/models/znode-tree.ts";
import type { RunManifest } from "../../history/format.ts";
import type { History } from "../../history/history.ts";
import { isRead } from "../../history/operations.ts";
import { tooLongTestOf } from "../../history/too-long.ts";
import { type Doubt, Findings, type LeftOut, type Violation } from "../findings/violation.ts";
import { checkPartially } from "./answers/partly-known-tree.ts";
import type { TreeSettings } from "./answers/tree-settings.ts";
import { checkWholeTree } from "./answers/whole-tree.ts";
import { checkInvariants } from "./invariants.ts";
import { checkDigests } from "./logs/digests.ts";
import { lowerBound, type MergedLog, mergeLogs } from "./logs/merged-log.ts";
import type { ServerLog } from "./logs/server-log.ts";
import { checkRealTime, checkSync } from "./order/real-time.ts";
import {
  checkBrokenConnections,
  checkLastZxidSeen,
  checkServersBehind,
  checkSessionOrder,
} from "./order/session-order.ts";
import { Logins } from "./requests/logins.ts";
import { checkOverdueSessions } from "./sessions/overdue-sessions.ts";
import { checkSessions } from "./sessions/sessions.ts";
import { resolveWithoutLogs } from "./timeline/from-answers.ts";
import { resolveByLog } from "./timeline/from-logs.ts";
import { HiddenTxns } from "./timeline/hidden-txns.ts";
import { Fate, type Timeline } from "./timeline/timeline.ts";
import { WatchedChanges } from "./watches/watched-changes.ts";
import { checkWatches } from "./watches/watches.ts";

export interface ZxidCheckOptions {
  /** The servers' logs; null: only the clients' view is known. */
  readonly logs: readonly ServerLog[] | null;
  readonly tickTimeMs: number;

  /** The servers' syncLimit. Default: the usual 5. */
  readonly syncLimitTicks?: number | undefined;

  /** The servers' jute.maxbuffer in bytes; default: ZooKeeper's. */
  readonly juteMaxBuffer?: number | undefined;

  /** The servers' settings for ACLs and quotas. Without them, permissions are not judged. */
  readonly access?: RunManifest["access"];

  /**
   * Whether a session is a txn only once it has created an ephemeral node (`localSessionsEnabled`).
   */
  readonly localSessions?: boolean | undefined;

  /** The znode below which the run has stayed, if the ensemble has other users too. */
  readonly root?: RunManifest["root"];

  /** Whether the load is somebody's program, which may run into any limit of the servers. */
  readonly hasProgram?: boolean | undefined;
}

const DEFAULT_JUTE_MAX_BUFFER = 0xfffff;

export interface ZxidCheckVerdict {
  readonly violations: readonly Violation[];

  /** Number of violations by anomaly, including those that are not listed. */
  readonly counts: ReadonlyMap<string, number>;

  readonly doubts: readonly Doubt[];

  /** How often each kind of thing could not be judged. */
  readonly leftOut: ReadonlyMap<LeftOut, number>;

  /** Whether only the partial zxid check has judged the answers. */
  readonly isPartial: boolean;

  /** The order that was found, which the report shows. */
  readonly timeline: Timeline;

  /** The servers' logs, merged; null without logs. */
  readonly log: MergedLog | null;
}

/** Judges a history in which the answers have zxids. */
export function checkByZxids(history: History, options: ZxidCheckOptions): ZxidCheckVerdict {
  const {
    logs,
    root,
    tickTimeMs,
    syncLimitTicks = 5,
    localSessions = false,
    hasProgram = false,
    juteMaxBuffer = DEFAULT_JUTE_MAX_BUFFER,
  } = options;

  // Without logs, the effects of writes are taken from their answers. Those of Keeper's writes do
  // not say whether anything has changed, so they are like the writes of somebody else.
  const hidesEffects = logs === null && history.operations.countOfKeeper() > 0;
  const hasOtherWriters = history.hasOtherWriters || hidesEffects;
  const isPartial = hasOtherWriters || !history.beginsEmpty;
  const findings = new Findings();

  // The reference tree does not know the limits of the servers, for which they say BADARGUMENTS.
  const believed = new Set(hasProgram ? ["UNIMPLEMENTED", "BADARGUMENTS"] : ["UNIMPLEMENTED"]);
  const mayBeTooLong = tooLongTestOf(history.operations, juteMaxBuffer);

  // Rules 1 to 3: the logs agree with each other, and each write finds its place in the order.
  const log =
    logs === null ? null : mergeLogs(logs, answeredIn(history), findings, root !== undefined);
  const timeline =
    log === null
      ? resolveWithoutLogs(history, findings, { localSessions, mayBeTooLong, isPartial })
      : resolveByLog(history, log, findings, { localSessions, mayBeTooLong, believed });
  const observers = sortedByZxid(history, timeline, (op) => timeline.fate[op] === Fate.observed);
  const reads = readsToJudge(history, observers, { hasLogs: logs !== null }, findings);

  // Rules 6 to 8: that order respects real time, syncs, and each client's own order.
  checkRealTime(history, timeline, observers, findings);
  checkSync(history, timeline, findings);
  checkSessionOrder(history, timeline, findings);
  checkLastZxidSeen(history, findings);
  if (!findings.counts.has("zxid goes back")) checkServersBehind(history, findings);
  checkBrokenConnections(history, findings);

  // Rules 4, 5 and 9: answers and events match the tree.
  const access = logs === null ? undefined : options.access;
  const logins = new Logins(history.operations, access?.clientAddress);
  const evidence = { history, timeline, reads, logins, findings };
  const doubts = isPartial
    ? checkPartialHistory(evidence, { hasOtherWriters })
    : checkWholeHistory(evidence, { juteMaxBuffer, localSessions, access, logins, root, believed });

  // Rules 10 and 11: sessions, and the invariants of the specification.
  checkSessions(history, timeline, log, { tickTimeMs, localSessions }, findings);
  if (isPartial) {
    doubts.push(...doubtsAboutSessions(history, timeline));
  } else {
    const syncLimitMs = syncLimitTicks * tickTimeMs;
    checkOverdueSessions(history, timeline, { localSessions, syncLimitMs }, findings);
  }
  checkInvariants(history, timeline, findings);

  // The log of a shared ensemble need not start with an empty tree, so its digests are not checked.
  checkDigests(history, root === undefined ? log : null, findings);

  for (const summary of log?.gaps ?? []) doubts.push({ reason: "incomplete logs", summary });

  const { violations, counts, leftOut } = findings;
  return { violations, counts, doubts, leftOut, isPartial, timeline, log };
}

/** Without logs, nobody knows which writes the usage of a quota counts. */
function readsToJudge(
  { operations }: History,
  observers: Int32Array,
  { hasLogs }: { readonly hasLogs: boolean },
  findings: Findings,
): Int32Array {
  const reads = observers.filter((i) => isRead(operations.op[i]!));
  if (hasLogs) return reads;

  const isOfQuota = (path: string) => path.startsWith(QUOTAS) && path.endsWith("/zookeeper_stats");
  const judged = reads.filter((i) => !isOfQuota(operations.path[i]!));
  findings.leaveOut("quota usage", reads.length - judged.length);
  return judged;
}

/** What the rules of answers and events work on. `reads` are sorted by their zxid. */
interface Evidence {
  readonly history: History;
  readonly timeline: Timeline;
  readonly reads: Int32Array;
  readonly logins: Logins;
  readonly findings: Findings;
}

/** Executes a history that begins with an empty tree, and has all requests to its znodes. */
function checkWholeHistory(evidence: Evidence, settings: TreeSettings): Doubt[] {
  const { history, timeline, reads, logins, findings } = evidence;
  const changes = new WatchedChanges(history, timeline, null);

  // Watches can be judged only if the zxid check has seen all changes.
  const hasExecutedAll = checkWholeTree(history, timeline, reads, changes, findings, settings);
  if (hasExecutedAll) {
    const { access } = settings;
    const known = { checksAcls: access?.skipAcl === false, isZoetrope: access !== undefined };
    checkWatches(history, timeline, changes, logins, findings, known);
  }

  // Without logs, the zxid check cannot predict the answers about uncertain znodes. They can still
  // contradict each other.
  if (!timeline.uncertain.isEmpty && findings.total === 0) {
    const hidden = new HiddenTxns(history.operations, timeline);
    const found = new Findings();
    checkPartially({
      ...evidence,
      hidden,
      hasOtherWriters: true,
      findings: found,
      changed: () => {},
    });
    for (const violation of found.violations) findings.add(violation);
  }
  return [];
}

function checkPartialHistory(
  evidence: Evidence,
  options: { readonly hasOtherWriters: boolean },
): Doubt[] {
  const { history, timeline, logins, findings } = evidence;
  const hidden = new HiddenTxns(history.operations, timeline);
  const changes = new WatchedChanges(history, timeline, hidden);

  const changed = changes.record.bind(changes);
  const { vanished, writes, reads } = checkPartially({ ...evidence, ...options, hidden, changed });
  checkWatches(history, timeline, changes, logins, findings);
  findings.leaveOut("write of Keeper", writes);
  findings.leaveOut("subtree read", reads);

  if (vanished.length === 0) return [];
  const others = vanished.length > 1 ? ` ${vanished.length - 1} more znodes are gone too.` : "";
  const summary =
    `${vanished[0]}${others} Either a client that was not recorded deleted it, or the ` +
    "servers lost a write.";
  return [{ reason: "not checked", summary, concerns: ["C5 durability"] }];
}

/** A session that outlives its recorded client may have gone on where it was not recorded. */
function doubtsAboutSessions(history: History, timeline: Timeline): Doubt[] {
  const found = new Findings();
  checkOverdueSessions(history, timeline, { localSessions: false, syncLimitMs: 0 }, found);

  return found.violations.slice(0, 1).map(({ summary, property }) => ({
    reason: "not checked",
    summary:
      `${summary} Either the client used a connection that was not ` +
      "recorded, or this is a violation.",
    concerns: [property],
  }));
}

/**
 * Returns a function that gives the largest zxid up to a limit that any client received in an
 * answer or an event. It is needed only if logs are incomplete, so it sorts on its first call.
 */
function answeredIn({ operations, events }: History): (upTo: number) => number {
  let sorted: Float64Array | null = null;
  return (upTo) => {
    sorted ??= Float64Array.from([
      ...operations.zxid.subarray(0, operations.count).filter((zxid) => zxid > 0),
      ...events.map(({ zxid }) => zxid).filter((zxid) => zxid > 0),
    ]).sort();
    return sorted[lowerBound(sorted, upTo + 1) - 1] ?? -1;
  };
}

/** The indices of the `wanted` operations, sorted by their zxid. */
function sortedByZxid(
  { operations }: History,
  { orderedAt }: Timeline,
  wanted: (i: number) => boolean,
): Int32Array {
  const chosen: number[] = [];
  for (let i = 0; i < operations.count; i++) if (wanted(i)) chosen.push(i);
  return Int32Array.from(chosen).sort((a, b) => orderedAt[a]! - orderedAt[b]! || a - b);
}

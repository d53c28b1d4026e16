/**
 * Writes the headline of the live page: who leads, since when, and why the last election took
 * place. The evidence is what each server (a "source") has reported: its status, the transitions of
 * its peer chart, and its messages. Some servers may not answer, and their last reports may be out
 * of date.
 */

import { peerStates } from "../../../spec/peer/peer.machine.ts";
import type { RecordedStep } from "../../common/incidents/chart-history.ts";
import { isSilence } from "../../common/incidents/incidents.ts";
import { CAUSE_PHRASES, clause } from "../../common/incidents/sentences.ts";
import type { MessageRecord } from "./exchange.ts";
import { NOT_ASKED, type Source, UNREACHABLE } from "./source.ts";

/** Descriptions of the events that end a role. */
const CAUSES: Readonly<Record<string, string>> = {
  LEADER_LOST: "it lost its leader",
  QUORUM_LOST: "it was the leader and lost its quorum of followers",
  OUTVOTED: "it was elected, but a quorum preferred another leader",
  DISK_UNUSABLE: "it was the leader, and its disk was full or too slow",
  TRUNC: "the elected leader lacked some of its writes",
  SNAP: "the elected leader lacked some of its writes",
  LEADER_CONNECT_FAILED: "it could not connect to the leader that was elected",
  COUNTER_EXHAUSTED: "the epoch had used up its transaction numbers",
  LEADERSHIP_TRANSFERRED:
    "it transferred the leadership, as an operator had ordered or because it was stopped",
  LISTEN_FAILED: "it was elected and could not listen on its quorum port",
  initLimit: "synchronization took longer than initLimit",
  RECOVERED: "it had just started",
};

/** Ends of roles within this time belong to the same election. */
const ONE_ELECTION_MS = 1000;

/** How far the clocks of two sources may differ, since each is read over the network. */
const CLOCK_ERROR_MS = 100;

/** A leader counts its followers once in a tick, which usually is this long. */
const LAST_TICK_MS = 2000;

/** What the headline needs to know about a server. */
type ServerReport = Pick<
  Source,
  | "status"
  | "problem"
  | "chartHistory"
  | "completeSinceMs"
  | "wallMs"
  | "formatTime"
  | "messageRecords"
>;

/**
 * The transition by which a server gave up its role, or began to look for a leader at its start.
 */
interface RoleEnd {
  readonly source: ServerReport;
  readonly step: RecordedStep;
  /** When it happened, in ms since 1970 and as text. */
  readonly atMs: number;
  readonly time: string;
}

/** One or two sentences about the ensemble. */
export function headlineOf(sources: readonly ServerReport[]): string {
  // The last status of a server that has ended may say that it leads.
  const answering = sources.filter(({ problem }) => problem === null);

  // So may the status of a frozen server. Of several leaders, the newest is the real one.
  const leaders = answering.filter(
    ({ status }) => status?.mode === "leader" || status?.mode === "standalone",
  );
  const [leader] = leaders.sort((a, b) => b.wallMs(sinceOf(b) ?? 0) - a.wallMs(sinceOf(a) ?? 0));
  if (leader?.status == null) return headlineWithoutLeader(sources, answering);

  const { server, mode } = leader.status;
  if (mode === "standalone") return `Server ${server} runs alone.`;

  const sinceMs = sinceOf(leader);
  if (sinceMs === undefined) return `Server ${server} leads.`;

  const reason = reasonOf(sources, leader.wallMs(sinceMs));
  return `Server ${server} has led since ${leader.formatTime(sinceMs)}.${reason}`;
}

/** None of the servers that answer the page leads. They may still know of a leader. */
function headlineWithoutLeader(
  sources: readonly ServerReport[],
  answering: readonly ServerReport[],
): string {
  const leaderId = answering.find(({ status }) => status?.leader != null)?.status?.leader;
  const leader = sources.find(({ status }) => status !== null && status.server === leaderId);
  if (leader?.problem != null) {
    return `Server ${leaderId} was the leader, but does not respond to this page.`;
  }
  if (leader !== undefined) return "The leader is changing.";
  if (leaderId != null) {
    return `Server ${leaderId} leads.${reasonOf(sources, Number.POSITIVE_INFINITY)}`;
  }

  const awaitsFirstAnswer = sources.some(
    ({ problem, status }) => problem === NOT_ASKED || (problem === null && status === null),
  );
  if (awaitsFirstAnswer) return "Asking the servers …";
  if (answering.length === 0) return "No server responds.";

  const reason = reasonOf(sources, Number.POSITIVE_INFINITY, "The election began");
  return `There is no leader, so no writes are accepted.${reason}`;
}

/** When the server entered its state, by its own clock; undefined if it has not said so. */
function sinceOf({ status, chartHistory }: ServerReport): number | undefined {
  if (status === null) return undefined;
  return chartHistory.historyOf(status.server)?.charts.get("peer")?.sinceMs;
}

/**
 * The events that explain least come last: a server that has lost its leader, then one that has
 * just started.
 */
const VAGUE_EVENTS = ["LEADER_LOST", "RECOVERED"];

/**
 * Why the election before `ledSinceMs` took place, with a space before it; "" if that is unknown.
 */
function reasonOf(
  sources: readonly ServerReport[],
  ledSinceMs: number,
  opening = "The last election took place",
): string {
  const ends = roleEndsOfElection(sources, ledSinceMs);

  // The most telling event explains the election, and of equal ones the earliest.
  const vagueness = ({ step }: RoleEnd): number => VAGUE_EVENTS.indexOf(step.event.type);
  const [cause] = ends.sort((a, b) => vagueness(a) - vagueness(b) || a.atMs - b.atMs);
  if (cause === undefined) return "";

  // A step that a server no longer has may have been the real cause.
  const hasForgotten = ({ completeSinceMs, wallMs }: ServerReport): boolean =>
    completeSinceMs > 0 && wallMs(completeSinceMs) > cause.atMs - ONE_ELECTION_MS;
  if (sources.some(hasForgotten)) return "";

  return ` ${opening} because ${describeCause(cause, ends, sources)}.`;
}

/** The ends of roles that led to the last election before `ledSinceMs`, at most one per server. */
function roleEndsOfElection(sources: readonly ServerReport[], ledSinceMs: number): RoleEnd[] {
  const ends = sources.flatMap((source): RoleEnd[] => {
    const { status, chartHistory, wallMs, formatTime } = source;
    const steps = (status && chartHistory.historyOf(status.server)?.steps) ?? [];
    const step = steps.findLast(
      (candidate) => isRoleEnd(candidate) && wallMs(candidate.atMs) <= ledSinceMs + CLOCK_ERROR_MS,
    );
    if (step === undefined) return [];
    return [{ source, step, atMs: wallMs(step.atMs), time: formatTime(step.atMs) }];
  });

  // The last report of a server that does not answer may be about an earlier election.
  const upToDate = ends.filter(({ source }) => source.problem === null);

  // A server that starts after the others have lost their leader did not cause that loss.
  const losses = upToDate.filter(({ step }) => step.event.type !== "RECOVERED");
  const latestMs = Math.max(...(losses.length > 0 ? losses : upToDate).map(({ atMs }) => atMs));

  return ends.filter(({ atMs }) => Math.abs(atMs - latestMs) < ONE_ELECTION_MS);
}

/** The clause after "because". `ends` are all ends of roles that belong to the election. */
function describeCause(
  cause: RoleEnd,
  ends: readonly RoleEnd[],
  sources: readonly ServerReport[],
): string {
  const { source, step, atMs, time } = cause;

  const gone = step.event.type === "QUORUM_LOST" ? goneSince(sources, atMs - LAST_TICK_MS) : [];
  if (gone.length > 0) {
    return `${clause("ended", gone, null)}, and server ${step.server} lost its quorum at ${time}`;
  }

  const leaderId =
    step.event.type === "LEADER_LOST" ? formerLeader(source.messageRecords(), atMs) : undefined;
  if (leaderId !== undefined) {
    return `server ${leaderId}, the leader, ${describeLeadersFate(leaderId, cause, ends, sources)}`;
  }

  // The event of a timeout is named after its delay.
  const trigger = step.event.type.replace(/^xstate\.after\.(\w+)\..*/, "$1");
  const description = CAUSES[trigger] ?? `of ${step.event.type}`;
  return `server ${step.server} began to look for a leader at ${time}: ${description}`;
}

/** What has happened to the leader that a learner has lost, as far as the reports show. */
function describeLeadersFate(
  leaderId: number,
  { step, atMs: lostMs, time }: RoleEnd,
  ends: readonly RoleEnd[],
  sources: readonly ServerReport[],
): string {
  if (isSilence(step)) {
    const causes = "it was paused or cut off, or its machine failed";
    return `fell silent, and was given up at ${time}: ${causes}`;
  }

  const leader = sources.find(({ status }) => status?.server === leaderId);
  const startedMs = leader?.wallMs(0) ?? Number.NEGATIVE_INFINITY;
  const isRestarted = startedMs > lostMs - CLOCK_ERROR_MS;

  // A server that has died does not vote before its next start, so such a vote shows that it lived.
  const untilMs = Math.min(
    lostMs + ONE_ELECTION_MS,
    isRestarted ? startedMs : Number.POSITIVE_INFINITY,
  );
  const votes = ends.flatMap(({ source }) =>
    source.messageRecords().filter((record) => isVoteOf(leaderId, record)),
  );
  if (votes.some(({ atMs }) => atMs > lostMs - CLOCK_ERROR_MS && atMs < untilMs)) {
    return `was stopped or stepped down at ${time}`;
  }

  // The id of a server that has never answered this page is unknown, so it may be the leader.
  const candidates = leader ? [leader] : sources.filter(({ status }) => status === null);
  const isGone = candidates.some(({ problem }) => problem === UNREACHABLE);
  if (isRestarted || isGone) return `${CAUSE_PHRASES.killed[0]} at ${time}`;

  return `lost its connections at ${time}, as if it was killed or had crashed`;
}

/** The servers that refuse this page's connections, or have been started since. */
function goneSince(sources: readonly ServerReport[], sinceMs: number): number[] {
  const gone = sources.filter(
    ({ problem, wallMs }) => problem === UNREACHABLE || wallMs(0) > sinceMs,
  );
  return gone.flatMap(({ status }) => status?.server ?? []).sort((a, b) => a - b);
}

/** The server with which a learner last synchronized before `lostMs`, by the learner's records. */
function formerLeader(records: readonly MessageRecord[], lostMs: number): number | undefined {
  return records.findLast(({ sent, name, atMs }) => !sent && name === "UPTODATE" && atMs < lostMs)
    ?.peer;
}

function isVoteOf(server: number, { sent, peer, name }: MessageRecord): boolean {
  return !sent && peer === server && name.startsWith("votes for");
}

function isRoleEnd({ chart, from, to }: RecordedStep): boolean {
  if (chart !== "peer") return false;

  // The server left a role, or found no leader after its start.
  return (
    (peerStates.matches(to, "settling") && from !== to) ||
    (peerStates.matches(from, "recovering") && peerStates.matches(to, "looking"))
  );
}

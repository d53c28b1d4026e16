/** The first sentence for an operator: who leads, since when, and why the last election took place. */
import type { Step } from "../../common/incidents/chart-history.ts";
import type { Heard } from "./exchange.ts";
import { NOT_ASKED, type Source } from "./source.ts";

/** Descriptions of the events that end a role. */
const CAUSES: Readonly<Record<string, string>> = {
  LEADER_LOST: "it lost its leader",
  QUORUM_LOST: "it led and no quorum of followers answered any more",
  LEADER_CONNECT_FAILED: "it could not connect to the leader that was elected",
  COUNTER_EXHAUSTED: "the epoch had used up its transaction numbers",
  LEADERSHIP_TRANSFERRED: "it transferred the leadership, as an operator had ordered or because it was stopped",
  LISTEN_FAILED: "it was elected and could not listen on its quorum port",
  initLimit: "synchronization took longer than initLimit",
  RECOVERED: "it had just started",
};

/** Ends of roles within this time belong to the same election. */
const ONE_ELECTION_MS = 1000;
/** How far the clocks of two sources may differ, since each is read over the network. */
const CLOCK_ERROR_MS = 100;

type Told = Pick<Source, "status" | "silence" | "film" | "wallMs" | "momentText" | "heard">;

export function headlineOf(sources: readonly Told[]): string {
  // The last status of a server that has ended may say that it leads.
  const answering = sources.filter(({ silence }) => silence === null);
  const leader = answering.find(({ status }) => status?.mode === "leader" || status?.mode === "standalone");
  if (leader?.status == null) {
    const known = answering.find(({ status }) => status?.leader != null)?.status?.leader;
    if (known != null) return `Server ${known} leads.`;
    if (sources.some(({ silence, status }) => silence === NOT_ASKED || (silence === null && status === null)))
      return "Asking the servers …";
    if (answering.length === 0) return "No server answers.";
    return "Nobody leads: no writes are accepted.";
  }
  const { server, mode } = leader.status;
  if (mode === "standalone") return `Server ${server} runs alone.`;
  const since = leader.film.story(server)?.charts.get("peer")?.sinceMs ?? 0;
  const reason = reasonOf(sources, leader.wallMs(since));
  return `Server ${server} has led since ${leader.momentText(since)}.${reason === "" ? "" : ` ${reason}`}`;
}

/**
 * Why the election before `ledSinceMs` took place. A server that only lost its leader explains less than one with
 * another reason to look for a leader.
 */
function reasonOf(sources: readonly Told[], ledSinceMs: number): string {
  const ends = sources.flatMap((source) => {
    const { status, film, wallMs, momentText } = source;
    const isBefore = ({ atMs }: Step): boolean => wallMs(atMs) <= ledSinceMs + CLOCK_ERROR_MS;
    const step = status && film.story(status.server)?.steps.findLast((each) => isEnd(each) && isBefore(each));
    return step ? [{ step, ms: wallMs(step.atMs), time: momentText(step.atMs), heard: source.heard() }] : [];
  });
  const latestMs = Math.max(...ends.map(({ ms }) => ms));
  const together = ends.filter(({ ms }) => ms > latestMs - ONE_ELECTION_MS).sort((a, b) => a.ms - b.ms);
  const first = together.find(({ step }) => step.event.type !== "LEADER_LOST") ?? together[0];
  if (first === undefined) return "";
  const { step, time, ms } = first;
  if (step.event.type === "LEADER_LOST") {
    const former = formerLeader(first.heard, ms);
    // A server that has died does not vote.
    const hasVoted = together.some(({ heard }) => heard.some((each) => each.peer === former && isVote(each, ms)));
    if (hasVoted)
      return `The last election took place because server ${former} was stopped or stepped down at ${time}.`;
  }
  const cause = CAUSES[step.event.type.replace(/^xstate\.after\.(\w+)\..*/, "$1")] ?? `of ${step.event.type}`;
  return `The last election took place because server ${step.server} began to look for a leader at ${time}: ${cause}.`;
}

/** The server whose history this one received last. */
function formerLeader(heard: readonly Heard[], lostMs: number): number | undefined {
  return heard.findLast(({ sent, name, atMs }) => !sent && name === "UPTODATE" && atMs < lostMs)?.peer;
}

function isVote({ sent, name, atMs }: Heard, lostMs: number): boolean {
  return !sent && name.startsWith("votes for") && Math.abs(atMs - lostMs) < ONE_ELECTION_MS;
}

function isEnd({ chart, from, to }: Step): boolean {
  if (chart !== "peer") return false;
  // The server left a role, or found no leader after its start.
  return (to.startsWith("settling") && from !== to) || (from === "recovering" && to.startsWith("looking"));
}

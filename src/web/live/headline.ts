/**
 * The first sentence for an operator: who leads, since when, and why the last election took place.
 */

import { peerStates } from "../../../spec/peer/peer.machine.ts";
import type { RecordedStep } from "../../common/incidents/chart-history.ts";
import { isSilence } from "../../common/incidents/incidents.ts";
import { CAUSE_PHRASES, clause } from "../../common/incidents/sentences.ts";
import type { Heard } from "./exchange.ts";
import { NOT_ASKED, REFUSES, type Source } from "./source.ts";

/** Descriptions of the events that end a role. */
const CAUSES: Readonly<Record<string, string>> = {
  LEADER_LOST: "it lost its leader",
  QUORUM_LOST: "it led and no quorum of followers answered any more",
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

type Told = Pick<Source, "status" | "silence" | "film" | "wallMs" | "momentText" | "heard">;

export function headlineOf(sources: readonly Told[]): string {
  // The last status of a server that has ended may say that it leads.
  const answering = sources.filter(({ silence }) => silence === null);
  // So may that of a frozen one, which has led for longer.
  const leaders = answering.filter(
    ({ status }) => status?.mode === "leader" || status?.mode === "standalone",
  );
  const [leader] = leaders.sort((a, b) => b.wallMs(sinceOf(b)) - a.wallMs(sinceOf(a)));
  if (leader?.status == null) {
    const known = answering.find(({ status }) => status?.leader != null)?.status?.leader;
    const own = sources.find(({ status }) => status !== null && status.server === known);
    if (own?.silence != null) return `Server ${known} has led, and does not answer this page.`;
    if (own !== undefined) return "The leader is changing.";
    if (known != null) {
      return `Server ${known} leads.${reasonOf(sources, Number.POSITIVE_INFINITY)}`;
    }
    if (
      sources.some(
        ({ silence, status }) => silence === NOT_ASKED || (silence === null && status === null),
      )
    ) {
      return "Asking the servers …";
    }
    if (answering.length === 0) return "No server answers.";
    return (
      "Nobody leads: no writes are " +
      `accepted.${reasonOf(sources, Number.POSITIVE_INFINITY, "The election began")}`
    );
  }
  const { server, mode } = leader.status;
  if (mode === "standalone") return `Server ${server} runs alone.`;
  const since = sinceOf(leader);
  return (
    `Server ${server} has led since ` +
    `${leader.momentText(since)}.${reasonOf(sources, leader.wallMs(since))}`
  );
}

/** When the server entered its state, by its own clock. */
function sinceOf({ status, film }: Told): number {
  return (status && film.historyOf(status.server)?.charts.get("peer")?.sinceMs) ?? 0;
}

/**
 * The events that explain least come last: a server that has lost its leader, then one that has
 * just started.
 */
const VAGUE = ["LEADER_LOST", "RECOVERED"];

/**
 * Why the election before `ledSinceMs` took place, with a space before it; "" if that is unknown.
 */
function reasonOf(
  sources: readonly Told[],
  ledSinceMs: number,
  opening = "The last election took place",
): string {
  const ends = sources.flatMap((source) => {
    const { status, film, wallMs, momentText } = source;
    const isBefore = ({ atMs }: RecordedStep): boolean =>
      wallMs(atMs) <= ledSinceMs + CLOCK_ERROR_MS;
    const step =
      status &&
      film.historyOf(status.server)?.steps.findLast((each) => isEnd(each) && isBefore(each));
    return step
      ? [
          {
            step,
            ms: wallMs(step.atMs),
            time: momentText(step.atMs),
            heard: source.heard(),
            source,
          },
        ]
      : [];
  });
  // A server that starts after the others have lost their leader did not cause that.
  // What a silent server has said last may be about an earlier election.
  const present = ends.filter(({ source }) => source.silence === null);
  const losses = present.filter(({ step }) => step.event.type !== "RECOVERED");
  const latestMs = Math.max(...(losses.length > 0 ? losses : present).map(({ ms }) => ms));
  const together = ends.filter(({ ms }) => Math.abs(ms - latestMs) < ONE_ELECTION_MS);
  const [first] = together.sort(
    (a, b) => VAGUE.indexOf(a.step.event.type) - VAGUE.indexOf(b.step.event.type) || a.ms - b.ms,
  );
  if (first === undefined) return "";
  const { step, time, ms } = first;
  const gone = step.event.type === "QUORUM_LOST" ? goneSince(sources, ms - LAST_TICK_MS) : [];
  if (gone.length > 0) {
    return (
      ` ${opening} because ${clause("ended", gone, null)}, ` +
      `and server ${step.server} lost its quorum at ${time}.`
    );
  }
  const former = step.event.type === "LEADER_LOST" ? formerLeader(first.heard, ms) : undefined;
  if (former === undefined) {
    const cause =
      CAUSES[step.event.type.replace(/^xstate\.after\.(\w+)\..*/, "$1")] ?? `of ${step.event.type}`;
    return ` ${opening} because server ${step.server} began to look for a leader at ${time}: ${cause}.`;
  }
  const because = ` ${opening} because server ${former}, the leader,`;
  if (isSilence(step)) {
    return `${because} was silent until ${time}: it was paused or cut off, or its machine failed.`;
  }
  const own = sources.find(({ status }) => status?.server === former);
  const beganMs = own?.wallMs(0) ?? Number.NEGATIVE_INFINITY;
  const isRestarted = beganMs > ms - CLOCK_ERROR_MS;
  // A server that has died does not vote before its next start.
  const untilMs = Math.min(ms + ONE_ELECTION_MS, isRestarted ? beganMs : Number.POSITIVE_INFINITY);
  const votes = together.flatMap(({ heard }) => heard.filter((each) => isVoteOf(former, each)));
  if (votes.some(({ atMs }) => atMs > ms - CLOCK_ERROR_MS && atMs < untilMs)) {
    return `${because} was stopped or stepped down at ${time}.`;
  }
  // A server that has never answered this page has not told its id.
  const isGone = (own ? [own] : sources.filter(({ status }) => status === null)).some(
    ({ silence }) => silence === REFUSES,
  );
  if (isRestarted || isGone) return `${because} ${CAUSE_PHRASES.killed[0]} at ${time}.`;
  return `${because} lost its connections at ${time}, as if it was killed or had crashed.`;
}

/** The servers that refuse this page's connections, or have been started since. */
function goneSince(sources: readonly Told[], sinceMs: number): number[] {
  const gone = sources.filter(({ silence, wallMs }) => silence === REFUSES || wallMs(0) > sinceMs);
  return gone.flatMap(({ status }) => status?.server ?? []).sort((a, b) => a - b);
}

/** The server whose history this one received last. */
function formerLeader(heard: readonly Heard[], lostMs: number): number | undefined {
  return heard.findLast(({ sent, name, atMs }) => !sent && name === "UPTODATE" && atMs < lostMs)
    ?.peer;
}

function isVoteOf(server: number, { sent, peer, name }: Heard): boolean {
  return !sent && peer === server && name.startsWith("votes for");
}

function isEnd({ chart, from, to }: RecordedStep): boolean {
  if (chart !== "peer") return false;
  // The server left a role, or found no leader after its start.
  return (
    (peerStates.matches(to, "settling") && from !== to) ||
    (peerStates.matches(from, "recovering") && peerStates.matches(to, "looking"))
  );
}

/**
 * The decision of `zoetrope check-migration` in a rolling migration between Apache ZooKeeper and
 * Zoetrope: which server of the ensemble is replaced next, and whether that is safe now.
 */
import type { Member, Software, Survey } from "./survey.ts";

export interface Plan {
  /** Sentences about what must be done first; empty if the next server can be replaced. */
  readonly problems: readonly string[];
  /** The server to replace; null if none is left, or if there are problems. */
  readonly next: Member | null;
  /** Sentences about what happens when it is replaced. */
  readonly remarks: readonly string[];
}

/** Versions of Apache ZooKeeper that Zoetrope is tested with in one ensemble. */
const TESTED_VERSIONS = /^3\.(8|9|10)\./;

/**
 * The order of replacement, by mode. The leader comes last, because each change of the leader
 * interrupts the clients of Apache's servers.
 */
const ORDER: readonly (string | null)[] = ["observer", "follower", "standalone", "leader"];

/**
 * @param to the software that all servers shall run in the end
 * @param chosen the id of the server that the operator wants to replace; null if any will do
 */
export function planFor(survey: Survey, to: Software, chosen: number | null): Plan {
  const { members } = survey;

  // The ensemble as a whole can be judged only if each of its servers has answered properly.
  const memberProblems = members.flatMap((member) => problemOfMember(member) ?? []);
  if (memberProblems.length > 0) return notReady(memberProblems);

  const ensembleProblem = problemOfEnsemble(survey);
  if (ensembleProblem !== null) return notReady([ensembleProblem]);

  const remaining = members
    .filter(({ software }) => software !== to)
    .sort((a, b) => ORDER.indexOf(a.mode) - ORDER.indexOf(b.mode));
  const wanted = remaining.find(({ id }) => id === chosen);
  if (wanted?.mode === "leader" && remaining.length > 1) {
    const first = remaining[0] as Member;
    return notReady([`${nameOf(wanted)} leads: replace it last. ${nameOf(first)} is next.`]);
  }

  const next = wanted ?? remaining[0] ?? null;
  return { problems: [], next, remarks: next === null ? [] : remarksOn(next, members) };
}

function notReady(problems: readonly string[]): Plan {
  return { problems, next: null, remarks: [] };
}

function problemOfMember(member: Member): string | null {
  const { problem, software, version } = member;
  if (problem !== null) return `${nameOf(member)} ${problem}.`;

  if (software === "ZooKeeper" && !TESTED_VERSIONS.test(version ?? "")) {
    return (
      `${nameOf(member)} runs ZooKeeper ${version}. ` +
      "Zoetrope is tested only with 3.8, 3.9 and 3.10: move to one of these versions first."
    );
  }
  return null;
}

/** Checks that the addresses are those of one whole ensemble, and that it has a leader. */
function problemOfEnsemble({ members, listed }: Survey): string | null {
  const missing = listed.filter((id) => !members.some((member) => member.id === id));
  if (missing.length > 0) {
    const pronoun = missing.length > 1 ? "them" : "it";
    return `The ensemble has ${serverNames(missing)} too: add ${pronoun} to the addresses.`;
  }

  const repeated = members.find(({ id }, at) => members.findIndex((other) => other.id === id) < at);
  if (listed.length > 0 && repeated !== undefined) {
    return `Several of the addresses belong to server ${repeated.id}: give only one.`;
  }

  const leaders = members.filter(({ mode }) => mode === "leader" || mode === "standalone");
  if (leaders.length === 0) return "None of these servers is the leader.";
  if (leaders.length > 1) return "These servers belong to different ensembles.";
  return null;
}

/** What clients will notice while this server is replaced. */
function remarksOn(next: Member, members: readonly Member[]): string[] {
  if (next.software === "Zoetrope" && members.some(({ usesSecret }) => usesSecret)) {
    return [
      "SESSIONS WILL END: their passwords depend on a secret, which ZooKeeper cannot check. To " +
        'keep them, first follow "Roll back" in docs/guide/move-from-zookeeper.md.',
    ];
  }

  const voters = members.filter(({ mode }) => mode !== "observer").length;
  if (next.mode !== "observer" && voters < 3) {
    return [
      "Clients wait until the new server runs, because the other servers do not " +
        "form a quorum without it.",
    ];
  }

  if (next.mode !== "leader") {
    return ["Its clients connect to another server and keep their sessions."];
  }

  return next.software === "Zoetrope"
    ? ["It transfers the leadership when it is stopped."]
    : ["When it stops, another server is elected. Writes wait for about a second."];
}

/** "Server 2 (zk2:2181)". */
export function nameOf({ id, address }: Member): string {
  return id === null ? address : `Server ${id} (${address})`;
}

/** "server 1", or "servers 1, 2 and 3". */
function serverNames(ids: readonly number[]): string {
  return ids.length === 1
    ? `server ${ids[0]}`
    : `servers ${ids.slice(0, -1).join(", ")} and ${ids.at(-1)}`;
}

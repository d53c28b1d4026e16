/** Decides which server of an ensemble is replaced next, and whether that is possible now. */
import type { Member, Software, Survey } from "./survey.ts";

export interface Plan {
  /** Sentences about what must be done first; empty if the next server can be replaced. */
  readonly problems: readonly string[];
  /** Null if nothing is left, or if there are problems. */
  readonly next: Member | null;
  /** Sentences about what happens when it is replaced. */
  readonly remarks: readonly string[];
}

/** Versions of Apache ZooKeeper that Zoetrope is tested with in one ensemble. */
const TESTED = /^3\.[89]\./;

/**
 * Observers first, the leader last: each change of the leader interrupts clients of Apache's
 * servers.
 */
const ORDER: readonly (string | null)[] = ["observer", "follower", "standalone", "leader"];

/**
 * @param chosen the id of the server that the operator wants to replace; null if any will do
 */
export function planFor({ members, listed }: Survey, to: Software, chosen: number | null): Plan {
  const problems: string[] = [];
  for (const member of members) {
    const { problem, software, version } = member;
    if (problem !== null) {
      problems.push(`${nameOf(member)} ${problem}.`);
    } else if (software === "ZooKeeper" && !TESTED.test(version ?? "")) {
      problems.push(
        `${nameOf(member)} runs ZooKeeper ${version}. ` +
          "Zoetrope is tested beside 3.8 and 3.9: upgrade ZooKeeper first.",
      );
    }
  }
  const missing = listed.filter((id) => !members.some((member) => member.id === id));
  if (problems.length === 0 && missing.length > 0) {
    problems.push(
      `The ensemble has ${serverNames(missing)} too: ` +
        `add ${missing.length > 1 ? "them" : "it"} to the addresses.`,
    );
  }
  const repeated = members.find(({ id }, i) => members.findIndex((member) => member.id === id) < i);
  if (problems.length === 0 && listed.length > 0 && repeated !== undefined) {
    problems.push(`Several of the addresses belong to server ${repeated.id}: give only one.`);
  }
  const leaders = members.filter(({ mode }) => mode === "leader" || mode === "standalone");
  if (problems.length === 0 && leaders.length !== 1) {
    problems.push(
      leaders.length === 0 ? "No server leads." : "These servers belong to different ensembles.",
    );
  }
  const left = members
    .filter(({ software }) => software !== to)
    .sort((a, b) => ORDER.indexOf(a.mode) - ORDER.indexOf(b.mode));
  const wanted = left.find(({ id }) => id === chosen) ?? null;
  if (problems.length === 0 && wanted?.mode === "leader" && left.length > 1) {
    problems.push(
      `${nameOf(wanted)} leads: replace it last. ${nameOf(left[0] as Member)} is next.`,
    );
  }
  const next = problems.length === 0 ? (wanted ?? left[0] ?? null) : null;
  return { problems, next, remarks: next === null ? [] : remarksOn(next, members) };
}

function remarksOn(next: Member, members: readonly Member[]): string[] {
  const voters = members.filter(({ mode }) => mode !== "observer").length;
  if (next.mode !== "observer" && voters < 3) {
    return ["Clients wait until the new server runs, because the others are no quorum without it."];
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

function serverNames(ids: readonly number[]): string {
  return ids.length === 1
    ? `server ${ids[0]}`
    : `servers ${ids.slice(0, -1).join(", ")} and ${ids.at(-1)}`;
}

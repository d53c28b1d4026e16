/** Turns the outages that incidents.ts has found into sentences for an operator. */

import type { Cause } from "./incarnations.ts";
import type { Fault, Incident } from "./incidents.ts";

/** The predicate of a sentence about each cause, for one server and for several. */
export const CAUSE_PHRASES: Readonly<Record<Cause, readonly [one: string, several: string]>> = {
  killed: ["was killed or crashed", "were killed or crashed"],
  stopped: ["was stopped", "were stopped"],
  ended: ["was stopped, killed or crashed", "were stopped, killed or crashed"],
  "log ends": ["was lost, and its log ends there", "were lost, and their logs end there"],
  paused: ["was paused", "were paused"],
  "cut off": ["was cut off from the others", "were cut off from the others"],
  "disk failed": ["stopped because its disk failed", "stopped because their disks failed"],
  "disk full": [
    "could not write because its disk was full",
    "could not write because their disks were full",
  ],
  "disk stalled": [
    "could not write because its disk hung or was full",
    "could not write because their disks hung or were full",
  ],
  "tree differs": [
    "had data that differed from a quorum's",
    "had data that differed from a quorum's",
  ],
  overtaken: [
    "stepped down so that a server with a later epoch could join",
    "stepped down for a later epoch",
  ],
  "counter exhausted": [
    "had used up its epoch's transaction numbers",
    "had used up their epoch's transaction numbers",
  ],
  transferred: ["transferred the leadership, as ordered", "transferred the leadership, as ordered"],
  removed: ["was removed from the voters", "were removed from the voters"],
  replaced: ["was replaced by a reconfig", "were replaced by a reconfig"],
  unknown: ["was lost for an unknown reason", "were lost for an unknown reason"],
};

/** Describes an incident: "No leader for 4.1 s: server 3, the leader, was paused." */
export function sentenceOf({ kind, fromMs, toMs, beganEarlier, faults, leader }: Incident): string {
  const clauses = [...serversByCause(faults)].map(([cause, servers]) =>
    clause(cause, servers, kind === "learner away" ? null : leader),
  );
  const why = clauses.length === 0 ? "the reason is unknown" : clauses.join(", and ");

  if (kind === "learner away") {
    const outcome =
      toMs === null ? "and has not come back" : `and was away for ${formatDuration(toMs - fromMs)}`;
    return `${capitalize(why)} ${outcome}.`;
  }
  if (kind === "leads no longer") return `Server ${leader} is no longer the leader: ${why}.`;
  if (toMs === null) return `No leader until the end: ${why}.`;

  const duration = formatDuration(toMs - fromMs);
  return `No leader for ${beganEarlier ? "more than " : ""}${duration}: ${why}.`;
}

/** "servers 1 and 2 were paused". A single server that is `leader` is called the leader. */
export function clause(cause: Cause, servers: readonly number[], leader: number | null): string {
  const [singular, plural] = CAUSE_PHRASES[cause];
  if (servers.length === 1) {
    const role = servers[0] === leader ? ", the leader," : "";
    return `server ${servers[0]}${role} ${singular}`;
  }

  return `servers ${servers.slice(0, -1).join(", ")} and ${servers.at(-1)} ${plural}`;
}

/** The ids of the servers for each cause, in ascending order and without repetitions. */
function serversByCause(faults: readonly Fault[]): Map<Cause, number[]> {
  const causes = new Map<Cause, number[]>();
  for (const { server, cause } of faults) {
    const servers = causes.get(cause) ?? [];
    if (!servers.includes(server)) servers.push(server);
    servers.sort((a, b) => a - b);
    causes.set(cause, servers);
  }
  return causes;
}

/** The id 0 means a standalone server, or a server whose log does not contain its id. */
export function serverName(server: number): string {
  return server === 0 ? "the server" : `server ${server}`;
}

/** "250 ms", "4.1 s" or "2 min 5 s". */
export function formatDuration(ms: number): string {
  if (ms < 1000) return `${Math.round(ms)} ms`;
  if (ms < 60_000) return `${(ms / 1000).toFixed(1)} s`;
  return `${Math.floor(ms / 60_000)} min ${Math.round((ms % 60_000) / 1000)} s`;
}

export function capitalize(text: string): string {
  return text.slice(0, 1).toUpperCase() + text.slice(1);
}

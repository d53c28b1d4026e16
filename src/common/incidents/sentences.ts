/** Describes incidents in sentences for an operator. */

import type { Cause } from "./incarnations.ts";
import type { Fault, Incident } from "./incidents.ts";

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
  "tree differs": ["had another tree than a quorum", "had other trees than a quorum"],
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

/** "No leader for 4.1 s: server 3, the leader, was paused." */
export function sentenceOf({ kind, fromMs, toMs, beganEarlier, faults, leader }: Incident): string {
  const told = [...byCause(faults)].map(([cause, servers]) =>
    clause(cause, servers, kind === "learner away" ? null : leader),
  );
  const why = told.length === 0 ? "the reason is unknown" : told.join(", and ");
  if (kind === "learner away") {
    const length =
      toMs === null ? "and has not come back" : `and was away for ${formatDuration(toMs - fromMs)}`;
    return `${capitalize(why)} ${length}.`;
  }
  if (kind === "leads no longer") return `Server ${leader} leads no longer: ${why}.`;
  if (toMs === null) return `No leader until the end: ${why}.`;
  return `No leader for ${beganEarlier ? "more than " : ""}${formatDuration(toMs - fromMs)}: ${why}.`;
}

/** "servers 1 and 2 were paused" */
export function clause(cause: Cause, servers: readonly number[], leader: number | null): string {
  const names =
    servers.length === 1
      ? `server ${servers[0]}`
      : `servers ${servers.slice(0, -1).join(", ")} and ${servers.at(-1)}`;
  const role = servers.length === 1 && servers[0] === leader ? ", the leader," : "";
  return `${names}${role} ${CAUSE_PHRASES[cause][servers.length === 1 ? 0 : 1]}`;
}

function byCause(faults: readonly Fault[]): Map<Cause, number[]> {
  const causes = new Map<Cause, number[]>();
  for (const { server, cause } of faults) {
    const servers = causes.get(cause) ?? [];
    if (!servers.includes(server)) servers.push(server);
    causes.set(
      cause,
      servers.sort((a, b) => a - b),
    );
  }
  return causes;
}

/** The id 0 means a standalone server, or a server whose log does not contain its id. */
export function serverName(server: number): string {
  return server === 0 ? "the server" : `server ${server}`;
}

export function formatDuration(ms: number): string {
  if (ms < 1000) return `${Math.round(ms)} ms`;
  return ms < 60_000
    ? `${(ms / 1000).toFixed(1)} s`
    : `${Math.floor(ms / 60_000)} min ${Math.round((ms % 60_000) / 1000)} s`;
}

export function capitalize(text: string): string {
  return text.slice(0, 1).toUpperCase() + text.slice(1);
}

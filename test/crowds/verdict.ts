/** The oracle of the check `crowds`: it says what harm a case has done. */

import type { Case, LoadReport, Losses } from "./case.ts";
import { MIB } from "./costs/cost.ts";
import type { LongestWaits, WaitKind } from "./waits.ts";

export interface ServerMemory {
  /** Resident bytes before the load. */
  readonly startBytes: number;
  readonly peakBytes: number;
}

/** All that was measured in one case. */
export interface Observation {
  readonly longestWaits: LongestWaits;

  /** The number of the bystanders' requests that were overdue at the end. */
  readonly unanswered: number;

  readonly bystanders: Losses;

  /** Null if the load did not finish. */
  readonly load: LoadReport | null;

  /** Includes the election that follows when the case kills the leader. */
  readonly elections: number;

  /** The ids of the servers that have ended by themselves. */
  readonly endedServers: readonly number[];

  readonly memory: readonly ServerMemory[];
}

/** Returns one sentence for each kind of harm. A case has passed if there is none. */
export function findHarm(
  { limits, kills }: Pick<Case, "limits" | "kills">,
  observation: Observation,
): string[] {
  const { load, elections, unanswered, endedServers } = observation;
  const harm = endedServers.map((id) => `Server ${id} has ended.`);

  const intendedElections = kills === "leader" ? 1 : 0;
  if (elections !== intendedElections) {
    harm.push(`The number of elections was ${elections} instead of ${intendedElections}.`);
  }

  harm.push(...describeLosses("The bystanders", observation.bystanders));
  if (load === null) {
    harm.push("The load did not finish.");
  } else if (!limits.mayRefuseLoad && !load.wasLate) {
    harm.push(...describeLosses("The clients of the crowd", load));
  }

  for (const [kind, ms] of Object.entries(observation.longestWaits) as [WaitKind, number][]) {
    const limitMs = limits.waits[kind];
    if (ms > limitMs) {
      harm.push(
        `A bystander's ${kind} waited for ${Math.ceil(ms)} ms. The limit is ${limitMs} ms.`,
      );
    }
  }
  if (unanswered > 0)
    harm.push(`The bystanders had unanswered requests at the end: ${unanswered}.`);

  const { kind, bytes } = limits.memory;
  const usedBytes = usedMemory(kind, observation.memory);
  if (usedBytes > bytes) {
    const subject = kind === "container" ? "A server used" : "The servers grew by";
    harm.push(`${subject} ${megabytes(usedBytes)}. The limit is ${megabytes(bytes)}.`);
  }
  return harm;
}

/** The figures of a case in one line. */
export function summarize({ limits }: Pick<Case, "limits">, observation: Observation): string {
  const { longestWaits, memory, load } = observation;
  const waits = Object.entries(longestWaits).map(([kind, ms]) => `${kind} ${Math.ceil(ms)}`);
  const sign = limits.memory.kind === "growth" ? "+" : "";
  const parts = [
    `${waits.join(", ")} ms`,
    `${sign}${megabytes(usedMemory(limits.memory.kind, memory))}`,
  ];

  // Losses that are not judged are still worth knowing.
  if (load?.wasLate) parts.push("the crowd's process was too slow, so its losses are not judged");
  if (load && limits.mayRefuseLoad) {
    parts.push(`errors ${JSON.stringify(load.errors)}`, `${load.disconnections} disconnected`);
  }
  return parts.join("; ");
}

function describeLosses(who: string, { lostSessions, disconnections, errors }: Losses): string[] {
  const sentences: string[] = [];
  if (lostSessions > 0) sentences.push(`${who} lost sessions: ${lostSessions}.`);
  if (disconnections > 0) sentences.push(`${who} lost connections: ${disconnections}.`);
  for (const [code, count] of Object.entries(errors)) {
    sentences.push(`${who} got replies with the error ${code}: ${count}.`);
  }
  return sentences;
}

function usedMemory(kind: "container" | "growth", servers: readonly ServerMemory[]): number {
  if (kind === "container") return Math.max(...servers.map(({ peakBytes }) => peakBytes));

  return servers.reduce((sum, { startBytes, peakBytes }) => sum + peakBytes - startBytes, 0);
}

function megabytes(bytes: number): string {
  return `${Math.ceil(bytes / MIB)} MB`;
}

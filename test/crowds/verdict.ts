/** The oracle of the check `crowds`: it says what harm a case has done. */

import { errorName } from "../../src/common/protocol/error-codes.ts";
import type { Case, HarmKind, LoadReport, Losses } from "./case.ts";
import { MIB } from "./costs/cost.ts";
import { type LongestWaits, limitMsOf, type WaitKind } from "./waits.ts";

export interface ServerMemory {
  /** Resident bytes before the load. */
  readonly startBytes: number;
  readonly peakBytes: number;
}

/** All that was measured in one case. */
export interface Observation {
  readonly longestWaits: LongestWaits;

  /** The kinds of the bystanders' requests that have waited for longer than the limit. */
  readonly overdue: readonly WaitKind[];

  /** Whether the machine has left a process of the case almost without CPU time for seconds. */
  readonly wasStarved: boolean;

  readonly bystanders: Losses;

  /** Null if the load did not finish. */
  readonly load: LoadReport | null;

  /** Includes the election that follows when the case kills the leader. */
  readonly elections: number;

  /** The ids of the servers that have ended by themselves. */
  readonly endedServers: readonly number[];

  /** The ids of the running servers that did not come to commit a write after the load. */
  readonly unrecoveredServers: readonly number[];

  readonly memory: readonly ServerMemory[];

  /** The output of the servers. */
  readonly logs: string;
}

interface Harm {
  readonly kind: HarmKind;
  readonly sentence: string;
}

export interface Verdict {
  /**
   * "ok" means that there was no harm at all. "KNOWN" means that the case's known bug explains
   * all harm, "OVERSIZED" that a crowd beyond the sizing guide's rule does, and "UNJUDGED" that an
   * overloaded machine may explain it.
   */
  readonly result: "ok" | "FAIL" | "KNOWN" | "OVERSIZED" | "UNJUDGED";

  /** One sentence for each harm. */
  readonly harm: readonly string[];
}

type Rules = Pick<Case, "memoryLimit" | "kills" | "knownBug" | "isOversized">;

/** What a sound server does to clients that do not ping in time. */
const HARM_OF_LATE_LOAD: readonly HarmKind[] = ["crowd lost sessions", "crowd lost connections"];

/** What happens to sound servers without CPU time, because their timeouts are in real time. */
const HARM_OF_STARVATION: readonly HarmKind[] = [
  ...HARM_OF_LATE_LOAD,
  "bystanders lost sessions",
  "bystanders lost connections",
  "election",
  "long wait",
];

export function judge(rules: Rules, observation: Observation): Verdict {
  const found = findHarm(rules, observation);
  const harm = found.map(({ sentence }) => sentence);
  if (found.length === 0) return { result: "ok", harm };

  const isOnlyLate = found.every(({ kind }) => HARM_OF_STARVATION.includes(kind));
  if (rules.isOversized && isOnlyLate) return { result: "OVERSIZED", harm };

  const explained = rules.knownBug?.causes ?? [];
  const unexpected = found.filter(({ kind }) => !explained.includes(kind));
  if (unexpected.length === 0) return { result: "KNOWN", harm };

  const harmOfMachine = [
    ...(observation.wasStarved ? HARM_OF_STARVATION : []),
    ...(observation.load?.wasLate ? HARM_OF_LATE_LOAD : []),
  ];
  const isInDoubt = unexpected.every(({ kind }) => harmOfMachine.includes(kind));
  return { result: isInDoubt ? "UNJUDGED" : "FAIL", harm };
}

function findHarm({ memoryLimit, kills }: Rules, observation: Observation): Harm[] {
  const { load, elections, overdue, endedServers } = observation;
  const harm: Harm[] = [];
  const add = (kind: HarmKind, sentence: string) => harm.push({ kind, sentence });

  for (const id of endedServers) add("ended server", `Server ${id} has ended.`);
  for (const id of observation.unrecoveredServers) {
    add("no recovery", `Server ${id} does not take writes after the load.`);
  }

  const intendedElections = kills === "leader" ? 1 : 0;
  if (elections !== intendedElections) {
    add("election", `The number of elections was ${elections} instead of ${intendedElections}.`);
  }

  harm.push(...harmOfLosses("bystanders", observation.bystanders));
  for (const kind of overdue) {
    add("long wait", `A bystander's ${kind} waited for more than ${limitMsOf(kind)} ms.`);
  }

  if (load === null) {
    add("unfinished load", "The load did not finish.");
  } else {
    harm.push(...harmOfLosses("crowd", load));
    for (const sentence of load.wrongResults) add("wrong result", sentence);
  }

  const { kind, bytes } = memoryLimit;
  const usedBytes = usedMemory(kind, observation.memory);
  if (usedBytes > bytes) {
    const subject = kind === "container" ? "A server used" : "The servers grew by";
    add("memory", `${subject} ${megabytes(usedBytes)}. The limit is ${megabytes(bytes)}.`);
  }
  return harm;
}

function harmOfLosses(who: "bystanders" | "crowd", losses: Losses): Harm[] {
  const { lostSessions, disconnections, errors } = losses;
  const harm: Harm[] = [];
  const add = (kind: HarmKind, what: string) =>
    harm.push({ kind, sentence: `The ${who} ${what}.` });

  if (lostSessions > 0) add(`${who} lost sessions`, `lost sessions: ${lostSessions}`);
  if (disconnections > 0) add(`${who} lost connections`, `lost connections: ${disconnections}`);

  for (const [code, count] of Object.entries(errors)) {
    const name = errorName(Number(code));
    const kind: HarmKind = name === "SESSIONEXPIRED" ? `${who} lost sessions` : "wrong result";
    add(kind, `got replies with the error ${name}: ${count}`);
  }
  return harm;
}

/** The figures of a case in one line. */
export function summarize({ memoryLimit }: Rules, observation: Observation): string {
  const { longestWaits, memory, load, wasStarved } = observation;
  const waits = Object.entries(longestWaits).map(([kind, ms]) => `${kind} ${Math.ceil(ms)}`);
  const sign = memoryLimit.kind === "growth" ? "+" : "";
  const parts = [
    `${waits.join(", ")} ms`,
    `${sign}${megabytes(usedMemory(memoryLimit.kind, memory))}`,
  ];

  if (wasStarved) parts.push("the machine was overloaded");
  if (load?.wasLate) parts.push("the crowd's process did not ping in time");
  return parts.join("; ");
}

function usedMemory(kind: "container" | "growth", servers: readonly ServerMemory[]): number {
  if (kind === "container") return Math.max(...servers.map(({ peakBytes }) => peakBytes));

  return servers.reduce((sum, { startBytes, peakBytes }) => sum + peakBytes - startBytes, 0);
}

function megabytes(bytes: number): string {
  return `${Math.ceil(bytes / MIB)} MB`;
}

/**
 * Everything that `npm run bench` can measure, as data.
 *
 * A load scenario is a steady load. Its name gives its shape: "3-60x50-r90" means 3 servers, 60
 * sessions with 50 outstanding requests each, and 90 % reads. An event scenario is anything else,
 * such as a start or a failover; its code is in events/.
 */

import { UsageError } from "../src/cli/command-line.ts";
import type { Work } from "./load/requests.ts";

/**
 * The sets of scenarios that `--set` selects:
 * - standard: everything that is published beside Apache ZooKeeper, and a failover.
 * - read-heavy: its curves, by share of reads and by offered load.
 * - large: the figures of the sizing guide.
 * - wide: each feature on small and large inputs (wide-survey.ts).
 */
export const SETS = ["standard", "read-heavy", "large", "wide"] as const;
export type SetName = (typeof SETS)[number];

interface Common {
  readonly name: string;

  /** Title for tables. */
  readonly title: string;
}

export interface LoadScenario extends Common {
  readonly kind: "load";
  readonly servers: number;
  readonly sessions: number;
  readonly outstanding: number;
  readonly work: Work;

  /** Fixed rate in requests per second; null: the next request is sent when one is answered. */
  readonly ratePerSecond: number | null;

  /** The length of a run, unless `--seconds` is given. */
  readonly seconds: number;
}

export type EventName =
  | "memory"
  | "idle-servers"
  | "failover"
  | "large-tree"
  | "join"
  | "growth"
  | "many-watches"
  | "observers"
  | "idle"
  | "wide-start"
  | "wide-shell"
  | "wide-backup"
  | "wide-client";

export interface EventScenario extends Common {
  readonly kind: "event";
  readonly name: EventName;

  /** Estimated duration per system, for the progress display. */
  readonly seconds: number;

  /** Whether its servers do so little that those of all systems can run at the same time. */
  readonly isIdle?: true;

  /**
   * Whether only Zoetrope runs it, because it would be unfair to Apache. It does not wait until a
   * JVM is warm, or its clients reconnect far more often than real ones do.
   */
  readonly skipsPeer?: true;

  /** What the wide survey has drawn for its events. */
  readonly sizes?: {
    readonly nodes: number;
    readonly children: number;
    readonly valueBytes: number;
  };
}

export type Scenario = LoadScenario | EventScenario;

export function serversText(servers: number): string {
  return `${servers} ${servers === 1 ? "server" : "servers"}`;
}

function readsText(readPercent: number): string {
  if (readPercent === 100) return "reads";
  if (readPercent === 0) return "writes";
  return `${readPercent}% reads`;
}

export function sizeText(bytes: number): string {
  return bytes < 1000 ? `${bytes} B` : `${Number((bytes / 1000).toPrecision(3))} KB`;
}

export const RUN_SECONDS = 2;

/**
 * The loads up to this rate have longer runs, because their latency is published. In a run of 2 s,
 * a single pause of 20 ms delays one request in a hundred, and so decides the p99.
 */
export const LATENCY_LOAD = { ratePerSecond: 5000, seconds: 15 };

export type Clients = Pick<LoadScenario, "sessions" | "outstanding">;

export const PIPELINED: Clients = { sessions: 60, outstanding: 50 };
export const ONE_AT_A_TIME: Clients = { sessions: 60, outstanding: 1 };
const SINGLE_SESSION: Clients = { sessions: 1, outstanding: 1 };

/** A mix of getData and setData on 1,000 znodes of 1 KB, as fast as the replies arrive. */
export function mixed(servers: number, clients: Clients, readPercent: number): LoadScenario {
  const { sessions, outstanding } = clients;
  return {
    kind: "load",
    name: `${servers}-${sessions}x${outstanding}-r${readPercent}`,
    title: `${serversText(servers)}, ${sessions} × ${outstanding}, ${readsText(readPercent)}`,
    servers,
    sessions,
    outstanding,
    work: { kind: "mix", readPercent, valueBytes: 1024, nodes: 1000 },
    ratePerSecond: null,
    seconds: RUN_SECONDS,
  };
}

const CHURN: LoadScenario = {
  ...mixed(3, ONE_AT_A_TIME, 0),
  name: "3-churn",
  title: "3 servers, 60 × connect, create, close",
  work: { kind: "churn", readPercent: 0, valueBytes: 100, nodes: 1000 },
};

/** A load of `mixed` with values as large as the state of a Solr cluster. */
function withLargeValues(scenario: LoadScenario): LoadScenario {
  const { name, title, work } = scenario;
  const valueBytes = 40_000;
  return {
    ...scenario,
    name: `${name}-40k`,
    title: `${title}, ${sizeText(valueBytes)}`,
    work: { ...work, valueBytes },
  };
}

const READ_PERCENTS = [90, 100, 50, 0];
const OFFERED_RATES = [1000, 5000, 10_000, 20_000, 40_000];

function byShareOfReads(servers: number, sessions: number): LoadScenario[] {
  return READ_PERCENTS.map((percent) => mixed(servers, { ...PIPELINED, sessions }, percent));
}

/** Open loops with 90 % reads. */
function byOfferedLoad(servers: number, sessions: number): LoadScenario[] {
  return OFFERED_RATES.map((ratePerSecond) => ({
    ...mixed(servers, { ...ONE_AT_A_TIME, sessions }, 90),
    name: `${servers}-at${ratePerSecond}-r90`,
    title: `${serversText(servers)}, ${ratePerSecond.toLocaleString("en")} requests/s, 90% reads`,
    ratePerSecond,
    seconds: ratePerSecond <= LATENCY_LOAD.ratePerSecond ? LATENCY_LOAD.seconds : RUN_SECONDS,
  }));
}

/**
 * The scenarios of `--connect`, for servers that the bench has not started. They use only 50
 * sessions, because by default a server accepts 60 connections from one address.
 */
export function readHeavy(servers: number): LoadScenario[] {
  return [...byOfferedLoad(servers, 50), ...byShareOfReads(servers, 50)];
}

export function event(name: EventName, seconds: number, title: string): EventScenario {
  return { kind: "event", name, seconds, title };
}

export function ownEvent(name: EventName, seconds: number, title: string): EventScenario {
  return { ...event(name, seconds, title), skipsPeer: true };
}

/** A fixed rate cannot rise. So its servers are warmed up by the same clients at full speed. */
const BEFORE_FIXED_RATES = mixed(3, ONE_AT_A_TIME, 90);

const READ_HEAVY = [...byShareOfReads(3, 60), BEFORE_FIXED_RATES, ...byOfferedLoad(3, 60)];

const BY_SET: Readonly<Record<Exclude<SetName, "wide">, readonly Scenario[]>> = {
  "read-heavy": READ_HEAVY,
  standard: [
    ...READ_HEAVY,
    mixed(3, SINGLE_SESSION, 0),
    CHURN,
    withLargeValues(mixed(3, PIPELINED, 90)),
    { ...event("idle-servers", 100, "3 idle servers"), isIdle: true },
    event("memory", 30, "Resident memory of a server with znodes of 100 B"),
    ownEvent("failover", 80, "kill -9 of the leader of 3"),
  ],
  large: [
    mixed(1, PIPELINED, 100),
    mixed(1, PIPELINED, 0),
    mixed(1, ONE_AT_A_TIME, 100),
    ownEvent("large-tree", 20, "Reads of 1 million znodes, beside 1,000"),
    ownEvent("idle", 35, "Idle sessions"),
    ownEvent("join", 100, "A follower with an empty disk joins, 3 million znodes"),
    ownEvent("growth", 400, "From 10,000 to 10 million znodes"),
    ownEvent("observers", 120, "What observers cost their leader"),
    ownEvent("many-watches", 60, "Millions of watches"),
  ],
};

export const SCENARIOS: readonly Scenario[] = [...BY_SET.standard, ...BY_SET.large];

/** The scenarios of a set whose sizes are fixed. */
export function scenariosOf(set: keyof typeof BY_SET): readonly Scenario[] {
  return BY_SET[set];
}

/**
 * The scenarios that these names, or parts of names, select. A full name selects only that one.
 * @throws UsageError if an entry selects nothing
 */
export function selectScenarios(only: readonly string[], all = SCENARIOS): readonly Scenario[] {
  const names = all.map(({ name }) => name);
  const unknown = only.find((part) => !names.some((name) => name.includes(part)));
  if (unknown !== undefined) {
    throw new UsageError(`No scenario has ${unknown} in its name. There are: ${names.join(", ")}.`);
  }

  const selected = all.filter(({ name }) =>
    only.some((part) => (names.includes(part) ? name === part : name.includes(part))),
  );
  const hasFixedRate = selected.some((it) => it.kind === "load" && it.ratePerSecond !== null);
  return hasFixedRate ? [...new Set([BEFORE_FIXED_RATES, ...selected])] : selected;
}

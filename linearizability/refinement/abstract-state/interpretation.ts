/**
 * Gives concrete values to the sorts and constants of spec/proof, so that its formulas can be
 * evaluated. The values come from a finite structure: a small fixed one for `npm run check --
 * proof`, or the servers and histories of a simulated run for the refinement check.
 *
 * Every value is a number. A set of servers is a mask with one bit for each id, a history is its
 * number in `Histories`, and times are in ms.
 */
import { PHASES } from "../../../spec/proof/axioms.ts";
import type { Sort } from "../../../spec/proof/logic.ts";
import { isQuorum } from "../../../spec/quorum.ts";
import { epochOf, makeZxid, type ServerId } from "../../../spec/vocabulary.ts";
import { required } from "../../../src/common/assert.ts";
import { EMPTY, Histories, showZxid } from "./histories.ts";
import type { Interpretation } from "./state.ts";

/** The set of servers with these ids. */
export const setOf = (ids: readonly number[]): number =>
  ids.reduce((mask, id) => mask | (1 << id), 0);

/** Whether the server is in the set. */
export const isIn = (id: number, set: number): boolean => (set & (1 << id)) !== 0;

/** `{s1 s3}`. */
export const showServers = (ids: readonly number[]): string =>
  `{${ids.map((id) => `s${id}`).join(" ")}}`;

/** Whether the set has more than half of these voters. */
export const isMajority = (voters: readonly number[], set: number): boolean =>
  isQuorum({ voters: voters as ServerId[] }, (id) => isIn(id, set));

/** The value of a phase is its index here. */
export const PHASE_NAMES = Object.keys(PHASES) as (keyof typeof PHASES)[];

export interface SessionTxn {
  readonly kind: "open" | "write" | "close" | "expiry";

  /** The number of the session. */
  readonly session: number;
}

/** Clocks are taken to be wrong by at most this fraction of a duration. */
const DRIFT = 1 / 1000;

/** The servers, histories, quorums and sessions that the formulas are about. */
export interface FiniteStructure {
  readonly servers: readonly number[];
  readonly histories: Histories;
  /** Whether the last txn of this history is a reconfig. The answer must never change. */
  isReconfig(history: number): boolean;
  /** @param config the history that ends in the configuration's reconfig; EMPTY for the first */
  isQuorumOf(config: number, set: number): boolean;
  /** The quorums of elections, leases and repairs; by default those of the first configuration. */
  isQuorum?(set: number): boolean;
  /** Text for a reconfig txn, such as its voters. */
  showConfig?(config: number): string;
  /** Text for the session with this number. */
  showSession?(session: number): string;
  /** The timeout of each session, by the session's number. */
  readonly timeoutsMs: readonly number[];
  /** A session's margin is half of this. */
  readonly tickTimeMs: number;
  /** By history: what its last txn does to which session, if that is one of these things. */
  readonly sessionTxns: ReadonlyMap<number, SessionTxn>;
  /** The values of the other sorts. Only invariants and axioms quantify over those. */
  readonly domains?: Partial<Record<Sort, readonly number[]>>;
}

/** Defines each sort and constant of spec/proof in terms of the structure. */
export function interpret(structure: FiniteStructure): Interpretation {
  const { servers, histories, timeoutsMs, sessionTxns } = structure;
  const phases = PHASE_NAMES.map((_, index) => index);
  const domains = { Server: servers, History: histories.all, Phase: phases, ...structure.domains };

  const isReconfig = (history: number) => history === EMPTY || structure.isReconfig(history);

  // Each commit asks for this, so a long history must not be walked again and again.
  const configs = new Map<number, number>();
  const configOf = (history: number): number => {
    let at = history;
    while (!configs.has(at) && !isReconfig(at)) at = histories.parentOf(at);

    const config = configs.get(at) ?? at;
    configs.set(history, config);
    return config;
  };

  /** `[1.1-1.3]`, or with a reconfig `[1.1-1.3; since 1.2 the voters are {s1 s2}]`. */
  const showHistory = (history: number): string => {
    const config = configOf(history);
    const txns = histories.show(history);
    if (config === EMPTY || structure.showConfig === undefined) return txns;

    const since = showZxid(histories.zxidOf(config));
    return `${txns.slice(0, -1)}; since ${since} the voters are ${structure.showConfig(config)}]`;
  };

  const marginMs = structure.tickTimeMs / 2;
  const clockError = (x: number): number => Math.min(timeoutsMs[x]! * DRIFT, marginMs / 8);
  const kindOf = (history: number) => sessionTxns.get(history)?.kind;

  return {
    domain: (sort) => required(domains[sort] ?? null, "A quantifier ranges over known values."),

    constants: {
      epoch0: () => 0,
      atMost: (d, e) => d <= e,
      empty: () => EMPTY,
      prefix: (g, h) => histories.isPrefix(g, h),
      oneMore: (g, h) => histories.parentOf(h) === g,
      sameLastTxn: (g, h) => histories.endInSameTxn(g, h),
      zxidAtMost: (g, h) => histories.zxidOf(g) <= histories.zxidOf(h),
      lastEpoch: (h) => epochOf(histories.zxidOf(h)),
      isReconfig,
      configOf,
      previousConfigOf: (h) =>
        configOf(h) === EMPTY ? EMPTY : configOf(histories.parentOf(configOf(h))),
      member: isIn,
      quorumOf: (c, q) => structure.isQuorumOf(configOf(c), q),
      blocks: (c, w) => !structure.isQuorumOf(configOf(c), ~w),
      quorum: (q) => structure.isQuorum?.(q) ?? structure.isQuorumOf(EMPTY, q),
      nobody: () => setOf([]),
      ...Object.fromEntries(PHASE_NAMES.map((name, index) => [name, () => index])),
      everybody: () => setOf(servers),
      timeout: (x) => timeoutsMs[x]!,
      margin: () => marginMs,
      delay: () => marginMs / 2,
      clientError: clockError,
      serverError: clockError,
      leaderError: clockError,
      opens: (h) => kindOf(h) === "open",
      isWrite: (h) => kindOf(h) === "write",
      closes: (h) => kindOf(h) === "close" || kindOf(h) === "expiry",
      isExpiry: (h) => kindOf(h) === "expiry",
      sessionOf: (h) => sessionTxns.get(h)?.session ?? 0,
    },

    show(sort, value) {
      if (typeof value === "boolean") return String(value);
      if (sort === "History") return showHistory(value);
      if (sort === "Phase") return PHASE_NAMES[value]!;
      if (sort === "Servers") return showServers(servers.filter((id) => isIn(id, value)));
      if (sort === "Time") return `${Number(value.toFixed(2))} ms`;
      if (sort === "Server") return `s${value}`;
      if (sort === "Session") return structure.showSession?.(value) ?? `x${value}`;
      return String(value);
    },
  };
}

/**
 * Three servers and a few histories that diverge. The txn 2.1 is a reconfig after which s1 decides
 * alone, and after the reconfig 1.1, s2 does. One session is created by 1.1 and expired by 1.2. In
 * the next epoch, it writes after 1.1, and it writes or moves after 1.2.
 */
export function smallStructure(epochs: readonly number[]): FiniteStructure {
  const servers = [1, 2, 3];

  const histories = new Histories();
  const first = histories.extend(EMPTY, makeZxid(1, 1));
  const expiry = histories.extend(first, makeZxid(1, 2));
  const alone = histories.extend(EMPTY, makeZxid(2, 1));
  const write = histories.extend(first, makeZxid(2, 1));
  const voters = new Map([
    [EMPTY, servers],
    [first, [2]],
    [alone, [1]],
    [write, [1]],
  ]);

  return {
    servers,
    histories,
    isReconfig: (history) => voters.has(history),
    isQuorumOf: (config, set) => isMajority(voters.get(config)!, set),
    showConfig: (config) => showServers(voters.get(config)!),
    timeoutsMs: [1000],
    tickTimeMs: 400,
    sessionTxns: new Map<number, SessionTxn>([
      [first, { kind: "open", session: 0 }],
      [expiry, { kind: "expiry", session: 0 }],
      [write, { kind: "write", session: 0 }],
      [histories.extend(expiry, makeZxid(2, 1)), { kind: "write", session: 0 }],
      [histories.extend(expiry, makeZxid(2, 1), 1), { kind: "open", session: 0 }],
    ]),
    domains: {
      Servers: [[], [1], [2], [1, 2], [1, 3], [2, 3], servers].map(setOf),
      Epoch: epochs,
      Round: [1],
      Session: [0],
      Time: [0, 200, 600, 1400],
    },
  };
}

/**
 * Gives concrete values to the sorts and constants of spec/proof, so that its formulas can be
 * evaluated. The values come from a finite structure: a small fixed one for `check:proof`, or the
 * servers and histories of a simulated run for the refinement check.
 *
 * Every value is a number. A set of servers is a mask with one bit for each id, a history is its
 * number in `Histories`, and times are in ms.
 */
import type { Sort } from "../../spec/proof/logic.ts";
import { isQuorum } from "../../spec/quorum.ts";
import { epochOf, makeZxid, type ServerId } from "../../spec/vocabulary.ts";
import { required } from "../../src/common/assert.ts";
import { EMPTY, Histories } from "./histories.ts";
import type { Interpretation } from "./state.ts";

/** The set of servers with these ids. */
export const setOf = (ids: readonly number[]): number =>
  ids.reduce((mask, id) => mask | (1 << id), 0);

/** Whether the server is in the set. */
export const isIn = (id: number, set: number): boolean => (set & (1 << id)) !== 0;

/** The servers, histories, quorums and sessions that the formulas are about. */
export interface FiniteStructure {
  readonly servers: readonly number[];
  readonly histories: Histories;
  isQuorum(set: number): boolean;
  /** The timeout of each session, by the session's number. */
  readonly timeoutsMs: readonly number[];
  /** By history: the session that its last txn expires. */
  readonly expiries: ReadonlyMap<number, number>;
  /** The values of the other sorts. Only invariants and axioms quantify over those. */
  readonly domains?: Partial<Record<Sort, readonly number[]>>;
}

/** Defines each sort and constant of spec/proof in terms of the structure. */
export function interpret(structure: FiniteStructure): Interpretation {
  const { servers, histories, timeoutsMs, expiries } = structure;
  const domains = { Server: servers, History: histories.all, ...structure.domains };

  return {
    domain: (sort) => required(domains[sort] ?? null, "A quantifier ranges over known values."),

    constants: {
      epoch0: () => 0,
      atMost: (d, e) => d <= e,
      empty: () => EMPTY,
      prefix: (g, h) => histories.isPrefix(g, h),
      oneMore: (g, h) => histories.parentOf(h) === g,
      zxidAtMost: (g, h) => histories.zxidOf(g) <= histories.zxidOf(h),
      lastEpoch: (h) => epochOf(histories.zxidOf(h)),
      member: isIn,
      quorum: (q) => structure.isQuorum(q),
      everybody: () => setOf(servers),
      timeout: (x) => timeoutsMs[x]!,
      isExpiry: (h) => expiries.has(h),
      sessionOf: (h) => expiries.get(h) ?? 0,
    },

    show(sort, value) {
      if (typeof value === "boolean") return String(value);
      if (sort === "History") return histories.show(value);
      if (sort === "Servers") {
        const names = servers.filter((id) => isIn(id, value)).map((id) => `s${id}`);
        return `{${names.join(" ")}}`;
      }
      if (sort === "Time") return `${Number(value.toFixed(2))} ms`;
      if (sort === "Server") return `s${value}`;
      if (sort === "Session") return `x${value}`;
      return String(value);
    },
  };
}

/**
 * Three servers with majorities, a few histories that diverge, and a session that the txn 1.2
 * expires.
 */
export function smallStructure(epochs: readonly number[]): FiniteStructure {
  const voters = [1, 2, 3] as ServerId[];

  const histories = new Histories();
  const first = histories.extend(EMPTY, makeZxid(1, 1));
  const expiry = histories.extend(first, makeZxid(1, 2));
  for (const before of [EMPTY, first]) histories.extend(before, makeZxid(2, 1));

  return {
    servers: voters,
    histories,
    isQuorum: (set) => isQuorum({ voters }, (id) => isIn(id, set)),
    timeoutsMs: [1000],
    expiries: new Map([[expiry, 0]]),
    domains: {
      Servers: [[1], [1, 2], [1, 3], [2, 3], voters].map(setOf),
      Epoch: epochs,
      Round: [1],
      Session: [0],
      Time: [0, 200, 600, 1400],
    },
  };
}

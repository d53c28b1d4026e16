/**
 * The kinds of requests whose CPU time `npm run bench` compares between two revisions. The
 * revisions get the same load in alternating turns, and each kind is one line of the report.
 */
import type { Work } from "../load/requests.ts";

export interface Headline {
  readonly name: string;

  readonly work: Work;
  readonly sessions: number;

  /**
   * The number of requests that every session sends in one turn. They are chosen so that a turn
   * takes about 20 ms of a server's CPU time on a typical machine. All are sent at once, because on
   * a busy machine round trips would take most of the turn.
   */
  readonly requests: number;
}

const SESSIONS = 15;
const NODES = 1000;
const VALUE_BYTES = 1024;

const READS: Work = { kind: "mix", readPercent: 100, valueBytes: VALUE_BYTES, nodes: NODES };
const WRITES: Work = { ...READS, readPercent: 0 };

function headline(name: string, work: Work, requests: number): Headline {
  return { name, work, sessions: SESSIONS, requests };
}

/** These run on a single server, so that its own work is measured. */
export const HEADLINES: readonly Headline[] = [
  headline("getData", READS, 1000),
  headline("getChildren", { ...READS, kind: "list" }, 6),
  headline("setData", WRITES, 100),
  headline("create and delete", { ...WRITES, kind: "ephemerals" }, 100),
  headline("multi", { ...WRITES, kind: "multi" }, 40),
];

/** This runs on three servers, and so includes the protocol between them. */
export const REPLICATED_WRITES = headline("setData, 3 servers", WRITES, 40);

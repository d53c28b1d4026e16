/**
 * The kinds of requests whose CPU time `npm run bench` compares between two revisions. The
 * revisions get the same load in alternating turns, and each kind is one line of the report.
 */
import type { Work } from "../load/requests.ts";

export interface Headline {
  readonly name: string;

  /**
   * Number of servers: with one, its own work is measured; with three, also the protocol between
   * them.
   */
  readonly servers: 1 | 3;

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

function headline(name: string, work: Work, requests: number, servers: 1 | 3 = 1): Headline {
  return { name, servers, work, sessions: SESSIONS, requests };
}

export const HEADLINES: readonly Headline[] = [
  headline("getData", READS, 1000),
  headline("getChildren", { ...READS, kind: "list" }, 6),
  headline("setData", WRITES, 100),
  headline("create and delete", { ...WRITES, kind: "ephemerals" }, 100),
  headline("multi", { ...WRITES, kind: "multi" }, 40),
  headline("setData, 3 servers", WRITES, 40, 3),
];

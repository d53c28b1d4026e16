/** The kinds of requests whose cost is compared between revisions. */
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
   * Number of requests that every session sends at once per turn: about 20 ms of a server's CPU
   * time on the machine where this was written. They are sent at once because processes may wait
   * long for a processor, and round trips would then take most of the turn.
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

/**
 * The slowdowns with which the bench itself is tested. Each is planted in the servers of one side
 * (plant.ts), and costs 10 to 25 % of one headline on two cores. Some cost much more: those
 * that show only in a noisy p99, and "frequent-blocking", which any machine finds soon.
 */
import type { Group } from "../comparison/figures.ts";

interface Slowdown {
  readonly what: string;

  /** The headline that must be called slower. */
  readonly headline: Group;

  /** What the bench must name as the cause, in its findings or its first three functions. */
  readonly cause?: RegExp;
}

const PLANTED = /slowdowns\/plant\.ts/;

const CATALOGUE = {
  cpu: { what: "more CPU time for each read", headline: "Throughput", cause: PLANTED },
  blocking: { what: "every 1,000th read blocks for 1 ms", headline: "Throughput" },
  "frequent-blocking": {
    what: "every 100th read blocks for 1 ms",
    headline: "Throughput",
    cause: PLANTED,
  },
  "large-values": {
    what: "more CPU time for each read of more than 8 KB",
    headline: "Throughput",
    cause: PLANTED,
  },
  garbage: { what: "each read leaves garbage", headline: "Throughput" },
  background: {
    what: "another thread of each server uses the CPU",
    headline: "Throughput",
    cause: /other threads/,
  },
  "small-batches": { what: "the log is flushed in smaller batches", headline: "Throughput" },
  snapshots: { what: "each snapshot takes more CPU time", headline: "Throughput" },
  nodes: { what: "each write costs time for every znode", headline: "Throughput", cause: PLANTED },
  watches: {
    what: "each write costs time for every watch",
    headline: "Throughput",
    cause: PLANTED,
  },
  connections: { what: "the event loop visits every connection", headline: "Round trip" },
  flush: {
    what: "some flushes of the log are delayed by 1 ms",
    headline: "Round trip",
    cause: PLANTED,
  },
  packet: { what: "some packets to the leader are delayed by 1 ms", headline: "Round trip" },
  stall: { what: "the event loop stalls a few times per second", headline: "Latency" },
  "late-turns": {
    what: "one turn in 100 ends 1 ms late, unless the server is busy",
    headline: "Latency",
    cause: PLANTED,
  },
  "write-cpu": {
    what: "more CPU time for the first write of each turn",
    headline: "Latency",
    cause: PLANTED,
  },
} as const satisfies Record<string, Slowdown>;

export type SlowdownName = keyof typeof CATALOGUE;

export const SLOWDOWNS: Readonly<Record<SlowdownName, Slowdown>> = CATALOGUE;

export const SLOWDOWN_NAMES = Object.keys(SLOWDOWNS) as SlowdownName[];

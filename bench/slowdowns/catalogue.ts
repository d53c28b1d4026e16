/**
 * The slowdowns with which the bench itself is tested. Each is planted in the servers of one side
 * (plant.ts), and costs 10 to 25 % of one headline on two cores. Two cost much more: "stall",
 * because it shows only in the noisy p99, and "frequent-blocking", which any machine finds soon.
 */
import type { Group } from "../comparison/figures.ts";

interface Slowdown {
  readonly what: string;

  /** The headline that must be called slower. */
  readonly headline: Group;
}

export const SLOWDOWNS = {
  cpu: { what: "more CPU time for each read", headline: "Throughput" },
  blocking: { what: "every 1,000th read blocks for 1 ms", headline: "Throughput" },
  "frequent-blocking": { what: "every 100th read blocks for 1 ms", headline: "Throughput" },
  garbage: { what: "each read leaves garbage", headline: "Throughput" },
  background: { what: "another thread of each server uses the CPU", headline: "Throughput" },
  "small-batches": { what: "the log is flushed in smaller batches", headline: "Throughput" },
  snapshots: { what: "each snapshot takes more CPU time", headline: "Throughput" },
  nodes: { what: "each write costs time for every znode", headline: "Throughput" },
  watches: { what: "each write costs time for every watch", headline: "Throughput" },
  connections: { what: "the event loop visits every connection", headline: "Round trip" },
  flush: { what: "some flushes of the log are delayed by 1 ms", headline: "Round trip" },
  packet: { what: "some packets to the leader are delayed by 1 ms", headline: "Round trip" },
  stall: { what: "the event loop stalls a few times a second", headline: "Latency" },
} as const satisfies Record<string, Slowdown>;

export type SlowdownName = keyof typeof SLOWDOWNS;

export const SLOWDOWN_NAMES = Object.keys(SLOWDOWNS) as SlowdownName[];

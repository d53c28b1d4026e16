import type { Property, Violation } from "./violation.ts";

/** Lev-Ari, Bortnikov, Keidar and Shraer, "Composing ordered sequential consistency", 2017. */
export const MODEL = "ordered sequential consistency";
export const MODEL_IN_WORDS =
  "writes are linearizable, each session's requests keep their order, " +
  "and reads may be stale unless they follow a sync";

export type Unit =
  | "operations"
  | "writes"
  | "reads"
  | "multis"
  | "syncs"
  | "watch events"
  | "sessions"
  | "txns"
  | "digests"
  | "servers";

export interface Guarantee {
  readonly name: string;
  readonly statement: string;
  readonly unit: Unit;
  /** Without this, it cannot be judged. */
  readonly needs?: "zxids" | "logs" | "traces";
  /** The ids of its properties. */
  readonly ids: string;
}

/**
 * From the Programmer's Guide (consistency guarantees, sessions, watches) and ZooKeeper Internals.
 */
// biome-ignore format: one line each
export const DOCUMENTED: readonly Guarantee[] = [
  { ids: "C1 C10 linearizability", name: "linearizable writes", unit: "writes", statement: "Writes take effect in one order that respects real time, with the results, versions and sequence numbers of that order." },
  { ids: "C2", name: "FIFO client order", unit: "operations", statement: "A session's requests take effect and are answered in the order in which they were sent." },
  { ids: "C3", name: "atomic multi", unit: "multis", statement: "All parts of a multi take effect, or none." },
  { ids: "C4", name: "consistent reads", unit: "reads", statement: "A session sees states of that one order, and never an older one than before, on whichever server (single system image)." },
  { ids: "C5", name: "durability", unit: "writes", statement: "An acknowledged write is never lost." },
  { ids: "C6", name: "read committed", unit: "reads", statement: "A read returns only what a committed write has written." },
  { ids: "C8", name: "read after sync", unit: "syncs", statement: "After a sync, a session sees every write that was acknowledged before it, unless its leader has been replaced." },
  { ids: "W1 W2 W3 W4 W5", name: "watch delivery", unit: "watch events", needs: "zxids", statement: "A watch gets one event of the right type for its change, in order, and before any answer that shows the change." },
  { ids: "S4 S5 S8", name: "ephemeral nodes", unit: "sessions", statement: "Ephemeral nodes live exactly as long as their session, which ends when its client is gone." },
  { ids: "S1 S2 S3", name: "session lifetime", unit: "sessions", needs: "logs", statement: "A session does not expire early, and writes nothing after its end." },
  { ids: "Z1 Z2 Z3 I4 I8", name: "atomic broadcast", unit: "txns", needs: "logs", statement: "All servers log the same txns in the same order, and only those that were requested." },
  { ids: "I9 I10", name: "replica agreement", unit: "digests", needs: "zxids", statement: "Servers and snapshots with the same zxid have the same tree." },
  { ids: "C7", name: "recovery", unit: "servers", statement: "No server ends by itself, and after the faults all serve and catch up." },
];

// biome-ignore format: one line each
export const STRONGER: readonly Guarantee[] = [
  { ids: "C9", name: "linearizable sync", unit: "syncs", needs: "zxids", statement: "A server has caught up when it answers a sync, even if its leader has been replaced and does not know it yet." },
  { ids: "P4", name: "fenced connections", unit: "writes", needs: "logs", statement: "After an answer on a new connection, no write from an older one takes effect." },
  { ids: "P5 S9", name: "session leases", unit: "sessions", needs: "logs", statement: "No answer lets a client believe in a session that has expired, or in an expiry that is not committed." },
  { ids: "T1", name: "trace conformance", unit: "servers", needs: "traces", statement: "Every step of a server is one that its statecharts allow." },
];

export const guaranteeOf = (property: Property): Guarantee =>
  [...DOCUMENTED, ...STRONGER].find(({ ids }) => ids.split(" ").includes(property.split(" ")[0]!))!;

export const isDocumented = ({ property }: Violation): boolean =>
  DOCUMENTED.includes(guaranteeOf(property));

/** "read after sync: stale read after sync". */
export const titleOf = ({ property, anomaly }: Violation): string =>
  `${guaranteeOf(property).name}: ${anomaly}`;

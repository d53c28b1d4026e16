/**
 * The guarantees that the checker verifies, in the words of its reports. Each guarantee groups some
 * of the properties in `violation.ts`. There are two lists: what Apache ZooKeeper documents, and
 * what only Zoetrope promises. A run against ZooKeeper fails only for the first.
 */

import type { Property, Violation } from "./violation.ts";

/**
 * The consistency model. See Lev-Ari, Bortnikov, Keidar and Shraer, "Composing ordered sequential
 * consistency", 2017.
 */
export const MODEL = "ordered sequential consistency";
export const MODEL_IN_WORDS =
  "writes are linearizable, each session's requests keep their order, " +
  "and reads may be stale unless they follow a sync";

/** What a report counts to show how much evidence there is for a guarantee. */
export type Unit =
  | "operations"
  | "writes"
  | "acknowledged writes"
  | "reads"
  | "multis"
  | "syncs"
  | "watch events"
  | "ephemeral nodes"
  | "ACL decisions"
  | "sessions"
  | "transactions"
  | "digests"
  | "servers"
  | "steps";

export interface Guarantee {
  readonly name: string;
  readonly statement: string;
  readonly unit: Unit;

  /**
   * The evidence without which the guarantee cannot be judged. "settings" stands for the servers'
   * logs together with their settings.
   */
  readonly needs?: "zxids" | "logs" | "settings" | "recordings";

  /** The ids of its properties, separated by spaces. */
  readonly ids: string;
}

/**
 * What ZooKeeper documents, in the Programmer's Guide (consistency guarantees, sessions, watches)
 * and in ZooKeeper Internals.
 */
export const DOCUMENTED: readonly Guarantee[] = [
  {
    ids: "C1 C10 linearizability",
    name: "linearizable writes",
    unit: "writes",
    statement:
      "Writes take effect in one order that respects real time, " +
      "with the results, versions and sequence numbers of that order.",
  },
  {
    ids: "C2",
    name: "FIFO client order",
    unit: "operations",
    statement:
      "A session's requests take effect and get responses in the order in which they were sent.",
  },
  {
    ids: "C3",
    name: "atomic multi",
    unit: "multis",
    statement: "All parts of a multi take effect, or none.",
  },
  {
    ids: "C4",
    name: "consistent reads",
    unit: "reads",
    statement:
      "A session sees the writes in that same order, and never sees older data than before, " +
      "even after it moves to another server (single system image).",
  },
  {
    ids: "C5",
    name: "durability",
    unit: "acknowledged writes",
    statement: "An acknowledged write is never lost, nor missing from a later state.",
  },
  {
    ids: "C6",
    name: "read committed",
    unit: "reads",
    statement: "A read returns only what a committed write has written.",
  },
  {
    ids: "C8",
    name: "read after sync",
    unit: "syncs",
    statement:
      "After a sync, a session sees every write that was acknowledged before it, " +
      "unless its leader has been replaced.",
  },
  {
    ids: "W1 W2 W3 W4 W5",
    name: "watch delivery",
    unit: "watch events",
    needs: "zxids",
    statement:
      "A watch gets one event of the right type for its change, in order, " +
      "and before any response that shows the change.",
  },
  {
    ids: "C11",
    name: "access control",
    unit: "ACL decisions",
    needs: "settings",
    statement:
      "A request is rejected if and only if an ACL forbids it, getACL shows the ACL that was " +
      "set, and no client gets an event about a znode that it may not read.",
  },
  {
    ids: "S4 S5",
    name: "ephemeral nodes",
    unit: "ephemeral nodes",
    statement: "Ephemeral nodes live exactly as long as their session.",
  },
  {
    ids: "S1 S2 S3 S8",
    name: "session lifetime",
    unit: "sessions",
    needs: "logs",
    statement: "A session expires when its client is gone and not before, and then writes nothing.",
  },
  {
    ids: "Z1 Z2 Z3 I4 I8",
    name: "atomic broadcast",
    unit: "transactions",
    needs: "logs",
    statement:
      "All servers log the same transactions in the same order, and only " +
      "those that were requested.",
  },
  {
    ids: "I9 I10",
    name: "replica agreement",
    unit: "digests",
    needs: "zxids",
    statement: "Servers and snapshots with the same zxid have the same tree.",
  },
  {
    ids: "C7",
    name: "recovery",
    unit: "servers",
    statement:
      "No server crashes or exits on its own. After the faults, all servers " +
      "serve clients and catch up.",
  },
];

/** What Zoetrope promises in addition. */
export const STRONGER: readonly Guarantee[] = [
  {
    ids: "C9",
    name: "linearizable sync",
    unit: "syncs",
    needs: "zxids",
    statement:
      "A server has caught up when it responds to a sync, " +
      "even if its leader has been replaced and does not know it yet.",
  },
  {
    ids: "P4",
    name: "fenced connections",
    unit: "writes",
    needs: "logs",
    statement: "After a response on a new connection, no write from an older one takes effect.",
  },
  {
    ids: "P5 S9",
    name: "session leases",
    unit: "sessions",
    needs: "logs",
    statement:
      "No response makes the owner of an ephemeral node believe that its expired session is " +
      "alive. No client is told of an expiry that is not committed.",
  },
  {
    ids: "T1",
    name: "proved protocol",
    unit: "steps",
    needs: "recordings",
    statement: "The proved protocol for Zab, elections and leases allows every step of a server.",
  },
  {
    ids: "T2",
    name: "server invariants",
    unit: "steps",
    needs: "recordings",
    statement:
      "Servers agree on their znodes and sessions. A session expires once, and not early. " +
      "No server reports an error or drops a link that no fault explains.",
  },
];

/** Returns the guarantee to which a property belongs. */
export function guaranteeOf(property: Property): Guarantee {
  const id = property.split(" ")[0]!;
  return [...DOCUMENTED, ...STRONGER].find(({ ids }) => ids.split(" ").includes(id))!;
}

/** Whether the violation breaks a guarantee that ZooKeeper documents. */
export function isDocumented({ property }: Violation): boolean {
  return DOCUMENTED.includes(guaranteeOf(property));
}

/** The other guarantees that may be broken in place of the one that a violation names. */
export function alternativesOf({ property, alternatives = [] }: Violation): Guarantee[] {
  return [...new Set(alternatives.map(guaranteeOf))].filter((one) => one !== guaranteeOf(property));
}

/** A sentence about those alternatives; null if there are none. */
export function describeAlternatives(violation: Violation): string | null {
  const names = alternativesOf(violation).map(({ name }) => name);
  if (names.length === 0) return null;

  const list = new Intl.ListFormat("en", { type: "disjunction" }).format(names);
  return `The history cannot tell this apart from a violation of ${list}.`;
}

/** The heading of a violation in reports: "read after sync: stale read after sync". */
export function titleOf({ property, anomaly }: Violation): string {
  return `${guaranteeOf(property).name}: ${anomaly}`;
}

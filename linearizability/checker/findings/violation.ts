/**
 * What the checks of a history can find: violations (the servers did something wrong) and doubts
 * (the evidence is not sufficient). All checks use these types, so that one report serves them all.
 */
import type { WrongStep } from "../../steps/result.ts";

/**
 * The properties that are checked. Their ids are those of docs/reference/checker-rules.md; reports
 * group them into the guarantees of promises.ts.
 */
export type Property =
  /** Writes have a single order that respects real time. */
  | "C1 linearizable writes"
  | "C2 FIFO client order"
  | "C3 atomic multi"
  | "C4 single system image"
  /** Acknowledged writes are never lost. */
  | "C5 durability"
  /** Reads return only written values, and a value that was read is not revoked. */
  | "C6 reads return only written values"
  | "C7 servers catch up"
  | "C8 sync"
  | "C9 linearizable sync"
  | "C10 versions and sequence numbers"
  /** A request is rejected, and an event is withheld, exactly if an ACL forbids it. */
  | "C11 ACLs decide access"
  | "S1 sessions are transactions"
  | "S2 no early expiry"
  | "S3 expiry is final"
  | "S4 a close deletes exactly the session's ephemerals"
  | "S5 ephemerals live as long as their session"
  | "S8 sessions without a client expire"
  | "S9 an expired session is closed in the log"
  /** After an answer on a new connection, no write from an older connection takes effect. */
  | "P4 no write returns"
  /** No owner of a lock believes that it is connected when its session has expired. */
  | "P5 a lock has one holder"
  | "W1 event before reply"
  | "W2 events in order"
  | "W3 one event per change"
  | "W4 no lost event"
  | "W5 events have the correct type"
  | "Z1 integrity"
  | "Z2 agreement"
  | "Z3 total order"
  | "I4 committed log durability"
  | "I8 log continuity"
  | "I9 snapshots restore the tree"
  | "I10 digests agree"
  /** Each recorded step of a server is one of the proved protocol, or changes nothing in it. */
  | "T1 steps follow the proof"
  /** No recorded step breaks a rule in linearizability/server-rules. */
  | "T2 steps keep the rules"
  /** The only property that is checked for foreign histories. */
  | "linearizability";

export interface Violation {
  readonly property: Property;

  /** The checker's rule, such as "4 writes"; for the search, the name of the model. */
  readonly rule: string;

  /** Short name of the anomaly: "lost write". */
  readonly anomaly: string;

  /** A few plain sentences: what a client saw, and why that is wrong (phrases.ts). */
  readonly summary: string;

  /** The history cannot tell whether one of these properties is broken instead. */
  readonly alternatives?: readonly Property[];

  /** Indices of operations: first the impossible one, then those it contradicts. */
  readonly ops: readonly number[];

  /**
   * Line of the history where the violation appears; -1 if it is not in the history (logs,
   * digests).
   */
  readonly line: number;

  /** Whether the event or the change of a connection in that line is wrong, and no operation. */
  readonly blamesLine?: boolean;

  /** The lines of further watch events that the summary speaks of. */
  readonly eventLines?: readonly number[];

  /** Position in the order of txns; -1 if it has none. */
  readonly zxid: number;

  /** Expected and actual result. */
  readonly expected?: string;
  readonly actual?: string;

  /** The affected znode, if any. */
  readonly path?: string;

  /** The step of a server that is the violation, and its time in µs. */
  readonly step?: WrongStep & { readonly us: number };

  /** The server that has ended by itself, if that is the violation. */
  readonly crashedServer?: number;

  /**
   * If the violation is that a server's tree is wrong: since when, in µs, and the operation whose
   * txn has made it wrong, if that is known.
   */
  readonly diverged?: {
    readonly server: number;
    readonly us: number;
    readonly ops: readonly number[];
  };
}

/** The operation that a report marks as wrong; -1 if there is none. */
export function culpritOf({ ops, blamesLine }: Violation): number {
  return blamesLine ? -1 : (ops[0] ?? -1);
}

/** Whether the search has found the violation, and not the zxid check. */
export function isOfSearch({ rule }: Violation): boolean {
  return rule === "search" || rule === "diagnosis";
}

/** Why a history is not sufficient evidence. */
export interface Doubt {
  readonly reason:
    | "run failed"
    | "cut off"
    | "lines missing"
    | "files missing"
    | "not decoded"
    | "not recorded"
    | "too little happened"
    | "incomplete logs"
    | "search too long"
    | "not checked"
    | "disagreement"
    | "tools failed";
  readonly summary: string;

  /** The properties that are in doubt; by default, all. */
  readonly concerns?: readonly Property[];
}

/**
 * Something that was not checked, but does not put the verdict in doubt, because it is outside the
 * consistency model or the user has asked to leave it out. The verdict names it all the same.
 */
export interface Caveat {
  readonly concerns: readonly Property[];

  /** What was left out and why, as a part of a sentence: "3 watch events (no zxids)". */
  readonly leftOut: string;
}

/**
 * Whether the doubt says that the record of the run is incomplete. The verdict is then "unknown",
 * whatever else the record shows.
 */
export function isRecordBroken({ reason }: Doubt): boolean {
  return [
    "run failed",
    "cut off",
    "lines missing",
    "files missing",
    "not decoded",
    "not recorded",
  ].includes(reason);
}

/** What the zxid check may meet and be unable to judge. left-out.ts has the words for each. */
export type LeftOut =
  | "refusal"
  | "config watch"
  | "forbidden watch"
  | "restored watch"
  | "partly removed watch"
  | "event"
  | "subtree read"
  | "quota usage"
  | "write of Keeper";

/** Maximum number of violations that are kept per anomaly. */
const MAX_PER_ANOMALY = 20;

/** Collects violations: keeps the first ones of each kind and counts all. */
export class Findings {
  readonly violations: Violation[] = [];
  readonly counts = new Map<string, number>();

  /** How often each kind of thing was not checked. */
  readonly leftOut = new Map<LeftOut, number>();

  add(violation: Violation): void {
    const count = (this.counts.get(violation.anomaly) ?? 0) + 1;
    this.counts.set(violation.anomaly, count);
    if (count <= MAX_PER_ANOMALY) this.violations.push(violation);
  }

  leaveOut(what: LeftOut, count = 1): void {
    if (count > 0) this.leftOut.set(what, (this.leftOut.get(what) ?? 0) + count);
  }

  /** Whether further violations of this kind are only counted. */
  isFull(anomaly: string): boolean {
    return (this.counts.get(anomaly) ?? 0) >= MAX_PER_ANOMALY;
  }

  get total(): number {
    let sum = 0;
    for (const count of this.counts.values()) sum += count;
    return sum;
  }
}

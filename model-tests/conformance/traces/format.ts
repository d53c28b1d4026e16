/**
 * Types of the lines in a trace (written by src/common/telemetry/tracer.ts). Each line is a JSON array: its number within the
 * server's life, its kind, and further values. `format.schema.ts` contains the same as a Schema.
 *
 * A file contains the lives of one server in sequence; each starts with a `server` line, numbered 1.
 */

export interface ServerHeader {
  readonly format: number;
  readonly self: number;
  readonly standalone: boolean;
  readonly kind: "participant" | "observer";
  /** false: writes count as durable without fsync. */
  readonly forceSync: boolean;
  /** false: the history is only in memory (`syncEnabled=false`). */
  readonly logsTxns?: boolean;
  /** Missing in traces of older versions. */
  readonly beganMs?: number;
  readonly quorum: {
    readonly voters: readonly number[];
    readonly groups?: readonly (readonly number[])[];
    readonly weights?: Readonly<Record<string, number>>;
  };
}

export interface TracedEvent {
  readonly type: string;
  readonly [key: string]: unknown;
}

export type TraceLine =
  | readonly [n: number, kind: "server", header: ServerHeader]
  /**
   * A step of a chart ("peer", "election", "recovery", "learner.SOCKET"). If `from` is "", the chart starts, and the
   * event is its input.
   */
  | readonly [n: number, kind: "step", chart: string, from: string, event: TracedEvent, to: string, atMs: number]
  /** An event that no active state of the chart handles. */
  | readonly [n: number, kind: "unexpected", chart: string, state: string, event: string]
  /**
   * A quorum packet that was received or sent. Link: "leader", or on the leader the name of the learner's chart. An
   * observer that learns from a follower has the link "master.ID".
   */
  | readonly [n: number, kind: "in" | "out", link: string, packet: string, zxid: number]
  /** A txn that was passed to the log; a committed txn that was applied to the tree. */
  | readonly [n: number, kind: "log" | "apply", zxid: number]
  /** A write (with or without fsync) or a rename to this name ("log/log.1") was requested; it has been completed. */
  | readonly [n: number, kind: "ask", id: number, operation: "disk.write" | "disk.rename", file: string, sync: boolean]
  | readonly [n: number, kind: "done", id: number]
  /** Confirmed by the disk. */
  | readonly [n: number, kind: "disk", fact: "LOG_APPENDED" | "SNAPSHOT_TAKEN", zxid: number]
  | readonly [n: number, kind: "disk", fact: "EPOCH_WRITTEN", file: "acceptedEpoch" | "currentEpoch", epoch: number]
  | readonly [n: number, kind: "disk", fact: "RECOVERED", lastZxid: number, currentEpoch: number, acceptedEpoch: number]
  | readonly [n: number, kind: "disk", fact: "STORAGE_FAILED", code: string]
  /** An election notification that was sent. */
  | readonly [
      n: number,
      kind: "vote",
      to: number,
      state: "LOOKING" | "FOLLOWING" | "LEADING" | "OBSERVING",
      leader: number,
      zxid: number,
      electionEpoch: number,
      peerEpoch: number,
    ]
  /** An orderly shutdown. */
  | readonly [n: number, kind: "end"];

/** The chart for a name. */
export function machineOf(chart: string): "peer" | "election" | "recovery" | "learner-handler" | null {
  if (chart === "peer" || chart === "election" || chart === "recovery") return chart;
  return /^learner\.\d+$/.test(chart) ? "learner-handler" : null;
}

/**
 * Reads the lives of servers from their traces (src/common/telemetry/tracer.ts). A life lasts from
 * the start of a process to its end.
 */

import type { TraceLine } from "../telemetry/trace.schema.ts";
import type { RecordedStep } from "./chart-history.ts";

export type Cause =
  /** The process ended without a shutdown: kill -9, a crash, or a power failure. */
  | "killed"
  | "stopped"
  /**
   * The process ended, and its log would be the same after a shutdown: Apache ZooKeeper logs none.
   */
  | "ended"
  /**
   * The connections broke, and the server's log has no later line: the process ended, or the log is
   * incomplete.
   */
  | "log ends"
  /**
   * The process stood still for a while and then continued: SIGSTOP, a frozen machine, or a long
   * pause.
   */
  | "paused"
  /** The process was running, but exchanged no messages with the others. */
  | "cut off"
  | "disk failed"
  | "disk full"
  /** Its writes did not end, and the others have replaced it. */
  | "disk stalled"
  /** A quorum had another digest. */
  | "tree differs"
  /** A server had accepted a later epoch. */
  | "overtaken"
  /** The last transaction number of the epoch was used. */
  | "counter exhausted"
  /** An operator has made another server the leader. */
  | "transferred"
  /** A reconfig removed it from the configuration, or made it an observer. */
  | "removed"
  /**
   * A reconfig removed it, made it an observer or changed its address; an Apache log does not tell
   * which.
   */
  | "replaced"
  | "unknown";

export interface Incarnation {
  readonly server: number;
  /**
   * Start time in ms, on a clock shared by all servers: the wall clock, if the trace contains it.
   * Steps use the same clock.
   */
  readonly beganMs: number;
  readonly voters: readonly number[];
  /**
   * Steps that changed a state, a learner's leaving and changes of the configuration; oldest first.
   */
  readonly steps: RecordedStep[];
  /** Whether the server was shut down in order; otherwise it was killed or is still running. */
  stopped: boolean;
  /**
   * The cause to report if its connections broke and nothing was recorded afterwards. A log proves
   * less than a trace.
   */
  causeIfRecordEnds: Extract<Cause, "killed" | "ended" | "log ends">;
}

/** Reads the lines of one trace, which may contain several lives of one server. */
export class IncarnationReader {
  readonly incarnations: Incarnation[] = [];

  readLine(line: TraceLine): void {
    const incarnation = this.incarnations.at(-1);
    if (line[1] === "server") {
      const { self, beganMs = 0, quorum } = line[2];
      this.incarnations.push({
        server: self,
        beganMs,
        voters: quorum.voters,
        steps: [],
        stopped: false,
        causeIfRecordEnds: "killed",
      });
    } else if (line[1] === "step" && incarnation !== undefined) {
      const [, , chart, from, event, to, atMs] = line;
      if (from === to && event.type !== "LEARNER_LEFT" && event.type !== "MEMBERSHIP_CHANGED") {
        return;
      }
      incarnation.steps.push({
        atMs: incarnation.beganMs + atMs,
        server: incarnation.server,
        chart,
        from,
        to,
        event,
      });
    } else if (line[1] === "end" && incarnation !== undefined) {
      incarnation.stopped = true;
    }
  }
}

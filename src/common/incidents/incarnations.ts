/**
 * What is known about each *incarnation* of a server: one run of its process, from the start to the
 * end. `zoetrope explain` finds outages by comparing the incarnations of all servers
 * (incidents.ts).
 *
 * This file reads incarnations from a trace, in which a server records the steps of its statecharts
 * (src/common/telemetry/tracer.ts). src/cli/explain derives them from ordinary logs.
 */

import type { TraceLine } from "../telemetry/trace.schema.ts";
import type { RecordedStep } from "./chart-history.ts";

/** Why a server was lost to its ensemble. */
export type Cause =
  /** The process ended without a shutdown: kill -9, a crash, or a power failure. */
  | "killed"
  /** The process was shut down in order. */
  | "stopped"
  /**
   * The process ended, with or without a shutdown. An Apache ZooKeeper log does not tell which.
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
  /** The leader's disk writes did not complete, and the other servers have replaced it. */
  | "disk stalled"
  /** The digest of its tree differed from that of a quorum. */
  | "tree differs"
  /** The leader stepped down because another server had accepted a later epoch. */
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
   * When the process started, in ms on a clock that all servers share: the wall clock, if the trace
   * contains it. The steps use the same clock.
   */
  readonly beganMs: number;

  /** The ids of the ensemble's voting members. */
  readonly voters: readonly number[];

  /**
   * The steps that changed a state, and those for LEARNER_LEFT and MEMBERSHIP_CHANGED; oldest
   * first.
   */
  readonly steps: RecordedStep[];

  /** Whether the server was shut down in order; otherwise it was killed or is still running. */
  stopped: boolean;

  /**
   * The cause to report if the server's connections broke and it recorded nothing afterwards. A
   * trace then shows that the process was killed; a log proves less.
   */
  causeIfRecordEnds: Extract<Cause, "killed" | "ended" | "log ends">;

  /** The periods in which the process stood still, if its record is of a kind that reports them. */
  readonly stalls?: { readonly fromMs: number; readonly toMs: number }[];

  /** When other servers found that no process listened on this server's election port. */
  readonly refusedAtMs?: readonly number[];
}

/** Reads the lines of one trace, which may contain several incarnations of one server. */
export class IncarnationReader {
  readonly incarnations: Incarnation[] = [];

  readLine(line: TraceLine): void {
    const incarnation = this.incarnations.at(-1);

    // The second element of a line is its kind. A `server` line begins an incarnation.
    if (line[1] === "server") {
      const { self, beganMs, quorum } = line[2];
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
      const isRelevant =
        from !== to || event.type === "LEARNER_LEFT" || event.type === "MEMBERSHIP_CHANGED";
      if (!isRelevant) return;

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

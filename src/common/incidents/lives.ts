/**
 * Reads the lives of servers from their traces (src/common/telemetry/tracer.ts). A life lasts from the start of a process to its
 * end.
 */
import type { Step } from "./chart-history.ts";

export type Cause =
  /** The process ended without a shutdown: kill -9, a crash, or a power failure. */
  | "killed"
  | "stopped"
  /** The process ended, and its log would be the same after a shutdown: Apache ZooKeeper logs none. */
  | "ended"
  /** The connections broke, and the server's log has no later line: the process ended, or the log is incomplete. */
  | "log ends"
  /** The process stood still for a while and then continued: SIGSTOP, a frozen machine, or a long pause. */
  | "paused"
  /** The process was running, but exchanged no messages with the others. */
  | "cut off"
  | "disk failed"
  | "disk full"
  /** The last transaction number of the epoch was used. */
  | "counter exhausted"
  /** An operator has made another server the leader. */
  | "handed over"
  /** A reconfig removed it from the list of servers, or made it an observer. */
  | "removed"
  /** A reconfig removed it, made it an observer or changed its address; an Apache log does not tell which. */
  | "replaced"
  | "unknown";

export interface Life {
  readonly server: number;
  /**
   * Start time in ms, on a clock shared by all servers: the wall clock, if the trace contains it. Steps use the same
   * clock.
   */
  readonly beganMs: number;
  readonly voters: readonly number[];
  /** Steps that changed a state, a learner's leaving and changes of the list of servers; oldest first. */
  readonly steps: Step[];
  /** Whether the server was shut down in order; otherwise it was killed or is still running. */
  stopped: boolean;
  /** The cause to report if its connections broke and nothing was recorded afterwards. A log proves less than a trace. */
  brokenOff: Extract<Cause, "killed" | "ended" | "log ends">;
}

/** Reads the lines of one trace, which may contain several lives of one server. */
export class LifeReader {
  readonly lives: Life[] = [];

  line(text: string): void {
    // Checked before parsing: there may be millions of lines, and most are about single packets and have no time.
    const kind = kindOf(text);
    if (kind === "step") this.#step(text);
    else if (kind === "server") this.#server(text);
    else if (kind === "end") {
      const life = this.lives.at(-1);
      if (life !== undefined) life.stopped = true;
    }
  }

  #server(text: string): void {
    type Header = {
      readonly self: number;
      readonly beganMs?: number;
      readonly quorum: { readonly voters: readonly number[] };
    };
    const [, , { self, beganMs = 0, quorum }] = JSON.parse(text) as [number, string, Header];
    this.lives.push({ server: self, beganMs, voters: quorum.voters, steps: [], stopped: false, brokenOff: "killed" });
  }

  #step(text: string): void {
    const life = this.lives.at(-1);
    if (life === undefined) return;
    type Line = [number, string, string, string, Step["event"], string, number];
    const [, , chart, from, event, to, atMs] = JSON.parse(text) as Line;
    if (from === to && event.type !== "LEARNER_LEFT" && event.type !== "MEMBERSHIP_CHANGED") return;
    life.steps.push({ atMs: life.beganMs + atMs, server: life.server, chart, from, to, event });
  }
}

/** The second element of the array, without parsing the rest. */
function kindOf(text: string): string {
  const start = text.indexOf('"') + 1;
  return text.slice(start, text.indexOf('"', start));
}

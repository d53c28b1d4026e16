/**
 * The messages between the bench and the process of its load generator: the jobs that the generator
 * can run, and their outcomes. All of them are sent as JSON.
 */
import type { Latencies } from "../latencies.ts";
import type { Work } from "../requests.ts";

export type Job =
  PrepareJob | LoadJob | TurnsJob | ShareJob | HeldWatchesJob | SessionsJob | FailoverJob;

interface OnPorts {
  /** Client ports, over which the sessions are distributed. */
  readonly ports: readonly number[];
}

/** Creates the znodes that a load needs. */
export interface PrepareJob extends OnPorts {
  readonly kind: "prepare";
  readonly work: Work;

  /** "values": the znodes exist already, and each of them is only written once. */
  readonly only?: "values";
}

/** A constant load: a warm-up, followed by the window of time that is measured. */
export interface LoadJob extends OnPorts {
  readonly kind: "load";

  /** Server processes whose CPU time and memory are measured at both ends of the window. */
  readonly pids: readonly number[];

  /** The host of each port; default: this machine. */
  readonly hosts?: readonly string[];

  readonly tls?: boolean;
  readonly work: Work;
  readonly sessions: number;

  /** The number of requests that each session keeps in progress, unless the rate is fixed. */
  readonly outstanding: number;

  /**
   * Requests per second of all sessions together, independent of the answers; null: the next
   * request is sent when one is answered.
   */
  readonly ratePerSecond: number | null;

  readonly warmUpMs: number;
  readonly windowMs: number;
}

/** The same loads on several ensembles, which take turns at having the machine to themselves. */
export interface TurnsJob {
  readonly kind: "turns";

  readonly targets: readonly Target[];
  readonly loads: readonly TurnsLoad[];

  /** Sessions that each ensemble has beside those of the loads. They only hold watches. */
  readonly bystanders: Pick<HeldWatchesJob, "sessions" | "paths" | "pathLength">;
}

/** One of the ensembles that take turns. */
export interface Target extends OnPorts {
  readonly pids: readonly number[];
  readonly followerPorts: readonly number[];
}

export interface TurnsLoad
  extends Pick<LoadJob, "work" | "sessions" | "outstanding" | "ratePerSecond"> {
  /** In a round, each ensemble has one turn. */
  readonly rounds: number;

  /** For how long requests are sent in one turn. */
  readonly turnMs: number;

  /** Whether the sessions are only on the followers; default: on all servers. */
  readonly sparesLeader?: true;
}

/** A share of the sessions of a `TurnsJob`, in a process of its own. Each run is one turn. */
interface ShareJob {
  readonly kind: "share";
  readonly groups: readonly SessionGroup[];
}

/** Some sessions of one load on one ensemble. */
export interface SessionGroup extends OnPorts {
  readonly load: TurnsLoad;

  /** Which of the load's sessions these are, counted from 0. */
  readonly numbers: readonly number[];
}

/** One turn of the sessions `groups[group]`. The `seed` decides the arrivals of a fixed rate. */
export interface TurnOrder {
  readonly group: number;
  readonly turnMs: number;
  readonly seed: number;
}

/** What one process has measured in a turn. */
export interface ShareOfTurn extends Pick<Turn, "requests" | "reads" | "writes" | "lateMs"> {
  /** The times of its first request and of its last response, in ms of `process.hrtime`. */
  readonly fromMs: number;
  readonly toMs: number;

  /** The CPU time of the process, in seconds. */
  readonly cpu: number;
}

/** What one turn has measured, from its first request to its last answer. */
export interface Turn {
  readonly seconds: number;
  readonly requests: number;

  /** The CPU time of all servers together, in seconds. */
  readonly serverCpu: number;

  /** The CPU time of each process of the load generator, in seconds. */
  readonly generatorCpu: readonly number[];

  /** The latency of each read and each write, in µs; empty in a closed loop. */
  readonly reads: readonly number[];
  readonly writes: readonly number[];

  /** The longest delay of the generator itself in sending a request, in ms; 0 in a closed loop. */
  readonly lateMs: number;
}

/** The turns by load, then by target, in the order of the rounds. */
export type TurnsOutcome = readonly (readonly (readonly Turn[])[])[];

/** Times in seconds, memory in bytes; arrays by server, in the order of `pids`. */
export interface LoadOutcome {
  readonly seconds: number;
  readonly operations: number;

  /** The number of replies with an error code, and the first of these codes or 0. */
  readonly errors: number;
  readonly firstError: number;

  /** The latencies of reads and writes together. */
  readonly latency: Latencies;

  readonly reads: Latencies;
  readonly writes: Latencies;

  readonly serverCpu: readonly number[];
  readonly serverMemory: readonly number[];
  readonly generatorCpu: number;

  /** Longest delay of the generator itself in sending requests that were due, in ms. */
  readonly lateMs: number;

  /**
   * Number of requests that were due but could not be sent because too many were unanswered, which
   * indicates overload.
   */
  readonly dropped: number;
}

/**
 * Each of the `sessions` watches the same `paths` absent znodes. At the moment "closes", all
 * watches are set.
 */
export interface HeldWatchesJob extends OnPorts {
  readonly kind: "held-watches";
  readonly sessions: number;
  readonly paths: number;
  readonly pathLength: number;
}

/**
 * Opens `count` sessions, at most `atOnce` of them at the same time, and keeps them for `holdMs`.
 */
export interface SessionsJob extends OnPorts {
  readonly kind: "sessions";
  readonly count: number;
  readonly atOnce: number;
  readonly holdMs: number;
}

/**
 * Sessions that write continuously and reconnect when they lose their server. The parent process
 * kills the leader at the moment "opens".
 */
export interface FailoverJob extends OnPorts {
  readonly kind: "failover";
  readonly sessions: number;

  /** The time to measure after the kill. */
  readonly watchMs: number;
}

export interface FailoverOutcome {
  /** Times of acknowledged writes in ms relative to the kill; negative before it. */
  readonly acknowledgedMs: readonly number[];

  /**
   * Time from the kill to the first answer to a request sent after it, by session; null if there
   * was none in time.
   */
  readonly servedMs: readonly (number | null)[];
}

/** The outcome by the kind of job. */
export interface OutcomeOf {
  readonly prepare: { readonly requests: number };
  readonly load: LoadOutcome;
  readonly turns: TurnsOutcome;
  readonly share: ShareOfTurn;
  readonly "held-watches": null;
  readonly sessions: null;
  readonly failover: FailoverOutcome;
}

/** The message with which the parent lets the generator go on. */
export interface GoOn {
  /** For the next run of a `TurnsJob`: the indexes of the loads that are not measured. */
  readonly skipped?: readonly number[];

  /** For the next run of a `TurnsJob`: the index of the only load that runs at all. */
  readonly only?: number;

  /** The next run of a `ShareJob`. */
  readonly turn?: TurnOrder;
}

/** A message of the generator to its parent. An outcome or a failure ends a run. */
export type FromGenerator =
  | { readonly moment: Moment }
  | { readonly outcome: OutcomeOf[Job["kind"]] }
  | { readonly failure: string };

/**
 * A point in a job at which the generator waits for its parent to act. The measured window "opens"
 * and "closes". The window of a load stays open until the parent has acted on "during".
 */
export type Moment = "opens" | "during" | "closes";

/** Functions that a job can use. */
export interface JobContext {
  /** Reports a moment to the parent process and waits until it has acted on it. */
  moment(moment: Moment): Promise<void>;

  /** Ends the job with this error. */
  fail(error: Error): void;
}

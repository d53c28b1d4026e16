/**
 * What a log tells about one server, as steps of the same charts that a trace contains. Logs say
 * less than traces: only who led or followed, when that ended, and which learners a leader had.
 */

import type { StateOf } from "../../../spec/chart-states.ts";
import type { LearnerHandlerStateName } from "../../../spec/ensemble/learner-handler.machine.ts";
import type { PeerStateName } from "../../../spec/peer/peer.machine.ts";
import type { suspicionMachine } from "../../../spec/suspicion/suspicion.machine.ts";
import type { RecordedStep } from "../../common/incidents/chart-history.ts";
import type { Incarnation } from "../../common/incidents/incarnations.ts";
import { type Note, NoteCollector } from "../../common/incidents/notes.ts";

export type Role = "leading" | "following" | "observing";

/**
 * Maximum number of steps and processes kept per file and server, so that memory is bounded; the
 * latest are kept.
 */
const MAX_KEPT = 20_000;

/** The state before the first step of a log that begins while the process is running. */
export const UNKNOWN_STATE = "";

type StateName =
  | PeerStateName
  | LearnerHandlerStateName
  | StateOf<typeof suspicionMachine>
  | typeof UNKNOWN_STATE;

/** The log does not show the states between two roles; this one takes the longest. */
const WITHOUT_ROLE = "looking.voting";

export interface LogIncarnation extends Incarnation {
  voters: number[];
  causeIfRecordEnds: Incarnation["causeIfRecordEnds"];
  /** False if the log begins while the process is running, for example after a rotation. */
  readonly hasStart: boolean;
}

export class LogRecord {
  /** Server id; 0 while it is unknown, and for a standalone server. */
  server: number;
  /** How the previous process ended, if this start has no shutdown before it. */
  readonly unannounced: "killed" | "ended";
  readonly #incarnations: LogIncarnation[] = [];
  readonly #notes = new NoteCollector();
  /**
   * null: neither leads nor follows; undefined: unknown, because the log begins while the process
   * is running.
   */
  #role: Role | null | undefined;
  /** Number of steps and processes. */
  #kept = 0;

  constructor(server: number, unannounced: "killed" | "ended") {
    this.server = server;
    this.unannounced = unannounced;
  }

  get incarnations(): readonly LogIncarnation[] {
    const { server } = this;
    return this.#incarnations.map((incarnation) => ({
      ...incarnation,
      server,
      steps: incarnation.steps.map((step) => ({ ...step, server })),
    }));
  }

  get notes(): readonly Note[] {
    return this.#notes.notes.map((note) => ({ ...note, server: this.server }));
  }

  get role(): Role | null | undefined {
    return this.#role;
  }

  starts(atMs: number, voters: readonly number[]): void {
    const previous = this.#incarnations.at(-1);
    if (previous !== undefined) previous.causeIfRecordEnds = this.unannounced;
    this.#role = null;
    this.#begin(atMs, true).voters.push(...voters);
    const after = previous?.stopped ? "stopped" : this.unannounced;
    this.#notes.add({
      kind: "starts",
      server: this.server,
      fromMs: atMs,
      ...(previous && { after }),
    });
  }

  /** The server was asked to stop. */
  stops(atMs: number): void {
    this.#life(atMs).stopped = true;
    this.note("stops", atMs);
  }

  serves(atMs: number, role: Role, epoch: number | null): void {
    if (this.#role === role) return;
    this.#step(atMs, "peer", `${role}.synchronization`, `${role}.broadcast`, {
      type: "SERVING",
      epoch,
    });
    this.#role = role;
    this.voter(atMs, role === "observing" ? [] : [this.server]);
    if (role === "leading" && epoch !== null) this.note("leads", atMs, { value: epoch });
  }

  /** The server stops leading or following because of this event. */
  roleEnds(atMs: number, event: RecordedStep["event"]): void {
    if (this.#role === null) return;
    const from = this.#role === undefined ? UNKNOWN_STATE : (`${this.#role}.broadcast` as const);
    this.#step(atMs, "peer", from, WITHOUT_ROLE, event);
    this.#role = null;
  }

  /**
   * The server doubts its leader, which may be itself, for this reason of
   * spec/suspicion/cluster-view.ts.
   */
  suspects(atMs: number, failing: string | undefined): void {
    this.#step(atMs, "suspicion", "leader.trusting", "leader.suspecting", {
      type: "LEADER_SUSPECTED",
      failing,
    });
  }

  learnerJoined(atMs: number, sid: number): void {
    this.#step(atMs, `learner.${sid}`, "awaitingStart", "streaming", { type: "FOLLOWERINFO", sid });
  }

  learnerLeft(atMs: number, sid: number, isSilent: boolean): void {
    const type = isSilent ? "LEARNER_SILENT" : "LINK_CLOSED";
    this.#step(atMs, `learner.${sid}`, "streaming", "closed", { type });
  }

  /** The configuration has changed. */
  votersChanged(atMs: number, voters: readonly number[]): void {
    const state = this.#role ? (`${this.#role}.broadcast` as const) : UNKNOWN_STATE;
    this.#step(atMs, "peer", state, state, { type: "MEMBERSHIP_CHANGED", quorum: { voters } });
    this.voter(atMs, voters);
  }

  /** Whether the server is an observer, as far as the log shows. */
  isObserver(): boolean {
    const voters = this.#incarnations.at(-1)?.voters ?? [];
    return voters.length > 0 && !voters.includes(this.server);
  }

  /** Servers that take part in elections, as far as the log names them. */
  voter(atMs: number, ids: readonly number[]): void {
    const { voters } = this.#life(atMs);
    for (const id of ids) if (!voters.includes(id)) voters.push(id);
  }

  note(
    kind: Parameters<NoteCollector["add"]>[0]["kind"],
    fromMs: number,
    more: { readonly count?: number; readonly value?: number } = {},
  ): void {
    this.#notes.add({ kind, server: this.server, fromMs, ...more });
  }

  #step(
    atMs: number,
    chart: string,
    from: StateName,
    to: StateName,
    event: RecordedStep["event"],
  ): void {
    const { steps } = this.#life(atMs);
    steps.push({ atMs, server: this.server, chart, from, to, event });
    this.#keep();
  }

  #life(atMs: number): LogIncarnation {
    return this.#incarnations.at(-1) ?? this.#begin(atMs, false);
  }

  #begin(beganMs: number, hasStart: boolean): LogIncarnation {
    const incarnation: LogIncarnation = {
      server: this.server,
      beganMs,
      voters: [],
      steps: [],
      stopped: false,
      causeIfRecordEnds: "log ends",
      hasStart,
    };
    this.#incarnations.push(incarnation);
    this.#keep();
    return incarnation;
  }

  /** Counts a new step or process, and forgets the oldest half if there are too many. */
  #keep(): void {
    if (++this.#kept <= 2 * MAX_KEPT) return;
    while (this.#kept > MAX_KEPT) {
      const [oldest] = this.#incarnations;
      if (oldest === undefined) return;
      this.#kept -= oldest.steps.splice(0, this.#kept - MAX_KEPT).length;
      if (oldest.steps.length > 0 || this.#incarnations.length === 1) continue;
      this.#incarnations.shift();
      this.#kept--;
    }
  }
}

/**
 * Collects what one log file says about one server, for `zoetrope explain`. The parsers of the log
 * formats call a method for each relevant message.
 *
 * The analysis works on the steps of a server's statecharts, as a trace records them. So this class
 * makes up the steps that the server must have taken, and groups them by *incarnation*: one run of
 * the server's process. Logs say less than traces: only who led or followed, when that ended, and
 * which learners (followers and observers) a leader had.
 */

import type { StateOf } from "../../../spec/chart-states.ts";
import type { LearnerHandlerStateName } from "../../../spec/ensemble/learner-handler.machine.ts";
import type { PeerStateName } from "../../../spec/peer/peer.machine.ts";
import type { suspicionMachine } from "../../../spec/suspicion/suspicion.machine.ts";
import type { RecordedStep } from "../../common/incidents/chart-history.ts";
import type { Incarnation } from "../../common/incidents/incarnations.ts";
import { type Note, NoteCollector } from "../../common/incidents/notes.ts";

export type Role = "leading" | "following" | "observing";

/** The analysis compares steps with each other, so a file with more would take too long. */
const MAX_STEPS = 40_000;

/** The state before the first step of a log that begins while the process is running. */
export const UNKNOWN_STATE = "";

type StateName =
  PeerStateName | LearnerHandlerStateName | StateOf<typeof suspicionMachine> | typeof UNKNOWN_STATE;

/** A log does not show the states between two roles. This is the one that lasts longest. */
const WITHOUT_ROLE = "looking.voting";

/** An incarnation that is still being put together from logs. */
export interface LogIncarnation extends Incarnation {
  voters: number[];
  refusedAtMs?: readonly number[];
  causeIfRecordEnds: Incarnation["causeIfRecordEnds"];
  /** False if the log begins while the process is running, for example after a rotation. */
  readonly hasStart: boolean;
}

export class LogRecord {
  /** Server id; 0 while it is unknown, and for a standalone server. */
  server: number;

  /**
   * How a process has ended if the log shows a new start but no shutdown. Zoetrope logs each
   * shutdown, so its process was "killed". Apache ZooKeeper logs none, so it has just "ended".
   */
  readonly endWithoutShutdown: "killed" | "ended";

  readonly #incarnations: LogIncarnation[] = [];
  readonly #notes = new NoteCollector();

  /**
   * null: neither leads nor follows; undefined: unknown, because the log begins while the process
   * is running.
   */
  #role: Role | null | undefined;

  /** The number of steps and incarnations. */
  #count = 0;

  constructor(server: number, endWithoutShutdown: "killed" | "ended") {
    this.server = server;
    this.endWithoutShutdown = endWithoutShutdown;
  }

  /** Copies with the current server id, which may have been unknown when the steps were added. */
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

  /** A process of the server has started. */
  starts(atMs: number, voters: readonly number[]): void {
    const previous = this.#incarnations.at(-1);
    if (previous !== undefined) previous.causeIfRecordEnds = this.endWithoutShutdown;

    this.#role = null;
    const incarnation = this.#beginIncarnation(atMs, { hasStart: true });
    incarnation.voters.push(...voters);

    const after = previous?.stopped ? "stopped" : this.endWithoutShutdown;
    this.#notes.add({
      kind: "starts",
      server: this.server,
      fromMs: atMs,
      ...(previous && { after }),
    });
  }

  /** The server was asked to stop. */
  stops(atMs: number): void {
    this.#currentIncarnation(atMs).stopped = true;
    this.addNote("stops", atMs);
  }

  /** The process continues after it stood still for at least `forMs`. */
  stalled(atMs: number, forMs: number): void {
    this.#currentIncarnation(atMs).stalls?.push({ fromMs: atMs - forMs, toMs: atMs });
  }

  /** The server is synchronized and begins to serve in this role. */
  serves(atMs: number, role: Role, epoch: number | null): void {
    if (this.#role === role) return;

    this.#step(atMs, "peer", `${role}.synchronization`, `${role}.broadcast`, {
      type: "SERVING",
      epoch,
    });
    this.#role = role;

    this.addVoters(atMs, role === "observing" ? [] : [this.server]);
    if (role === "leading" && epoch !== null) this.addNote("leads", atMs, { value: epoch });
  }

  /** The server stops leading or following because of this event. */
  roleEnds(atMs: number, event: RecordedStep["event"]): void {
    if (this.#role === null) return;

    const from = this.#role === undefined ? UNKNOWN_STATE : (`${this.#role}.broadcast` as const);
    this.#step(atMs, "peer", from, WITHOUT_ROLE, event);
    this.#role = null;
  }

  /**
   * The server suspects that its leader, which may be the server itself, has failed. `failing` is
   * the reason, in the words of spec/suspicion/cluster-view.ts.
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

  /**
   * `isSilent`: whether the leader gave the learner up for its silence; otherwise the link broke.
   */
  learnerLeft(atMs: number, sid: number, { isSilent }: { readonly isSilent: boolean }): void {
    const type = isSilent ? "LEARNER_SILENT" : "LINK_CLOSED";
    this.#step(atMs, `learner.${sid}`, "streaming", "closed", { type });
  }

  /** The configuration has changed. */
  votersChanged(atMs: number, voters: readonly number[]): void {
    const state = this.#role ? (`${this.#role}.broadcast` as const) : UNKNOWN_STATE;
    this.#step(atMs, "peer", state, state, { type: "MEMBERSHIP_CHANGED", quorum: { voters } });
    this.addVoters(atMs, voters);
  }

  /** Whether the server is an observer, as far as the log shows. */
  isObserver(): boolean {
    const voters = this.#incarnations.at(-1)?.voters ?? [];
    return voters.length > 0 && !voters.includes(this.server);
  }

  /** The log names these servers as voters. */
  addVoters(atMs: number, ids: readonly number[]): void {
    const { voters } = this.#currentIncarnation(atMs);
    for (const id of ids) if (!voters.includes(id)) voters.push(id);
  }

  /** Adds a note: an event for the operator that is not an outage, such as a slow disk. */
  addNote(
    kind: Note["kind"],
    fromMs: number,
    details: { readonly count?: number; readonly value?: number } = {},
  ): void {
    this.#notes.add({ kind, server: this.server, fromMs, ...details });
  }

  #step(
    atMs: number,
    chart: string,
    from: StateName,
    to: StateName,
    event: RecordedStep["event"],
  ): void {
    const { steps } = this.#currentIncarnation(atMs);
    steps.push({ atMs, server: this.server, chart, from, to, event });
    this.#countStep();
  }

  /** If the log has shown no start yet, an incarnation begins with the first relevant line. */
  #currentIncarnation(atMs: number): LogIncarnation {
    return this.#incarnations.at(-1) ?? this.#beginIncarnation(atMs, { hasStart: false });
  }

  #beginIncarnation(beganMs: number, { hasStart }: { readonly hasStart: boolean }): LogIncarnation {
    const incarnation: LogIncarnation = {
      server: this.server,
      beganMs,
      voters: [],
      steps: [],
      stopped: false,
      causeIfRecordEnds: "log ends",
      hasStart,
      // Only Zoetrope logs its shutdowns and its stalls.
      ...(this.endWithoutShutdown === "killed" && { stalls: [] }),
    };
    this.#incarnations.push(incarnation);
    this.#countStep();
    return incarnation;
  }

  #countStep(): void {
    if (++this.#count <= MAX_STEPS) return;
    throw new Error(`it has more than ${MAX_STEPS} events of one server. Give a shorter period`);
  }
}

/**
 * The state of the lab page, without its drawing: a simulated ensemble, a shell that is its client,
 * the actions so far, and the pace at which simulated time passes.
 */
import { Shell } from "../../client/shell/shell.ts";
import type { ConsoleLine } from "../player/shell.tsx";
import { secondsText } from "../player/state-texts.ts";
import { type Action, LabEnsemble } from "./lab-ensemble.ts";
import { FIRST_SCENARIO, type Scenario, type TimedAction } from "./scenario-text.ts";

/** Virtual ms per real ms; "auto" is slow while something happens and real time otherwise. */
export type Pace = "auto" | number;

/** The two paces between which "auto" changes. */
const BUSY_PACE = 0.025;
const IDLE_PACE = 1;

/** Frames that took longer, for example in a hidden tab, count as this many ms. */
const MAX_FRAME_MS = 100;

/** How much simulated time `step` lets pass if no chart changes its state. */
const MAX_STEP_MS = 60_000;

/** One run of the lab. It replays the given scenario, and records what the reader adds to it. */
export class LabSession {
  readonly ensemble: LabEnsemble;
  readonly servers: number;

  /** The commands and the output of the shell. */
  readonly lines: ConsoleLine[] = [];

  /** The actions that have happened. */
  readonly actions: TimedAction[] = [];

  pace: Pace = "auto";
  isPlaying = true;

  /** The actions of the given scenario that are still to come. */
  readonly #pendingActions: TimedAction[];

  /** Whether the scenario has come from a link. */
  readonly #isShared: boolean;

  /** It is created for the first command. */
  #shell: Shell | null = null;
  #lastCommand: Promise<void> = Promise.resolve();

  /** Whether time is being advanced. That is asynchronous, and may outlast an animation frame. */
  #isAdvancing = false;

  constructor({ seed, servers, actions }: Scenario = FIRST_SCENARIO, { isShared = false } = {}) {
    this.#isShared = isShared;
    this.ensemble = new LabEnsemble({ seed, servers });
    this.servers = servers;
    this.#pendingActions = [...actions];
  }

  /** What repeats this run, for a link. */
  get scenario(): Scenario {
    return {
      seed: this.ensemble.seed,
      servers: this.servers,
      actions: [...this.actions, ...this.#pendingActions],
    };
  }

  /** How far the replay of a shared run is; null if this run is not one. */
  get replayNotice(): string | null {
    if (!this.#isShared) return null;

    const [next] = this.#pendingActions;
    if (next === undefined) return "The shared run has been replayed. You can go on from here.";
    return (
      `This is a replay of a shared run. Actions still to come: ${this.#pendingActions.length}, ` +
      `the next at ${secondsText(next.atMs)}.`
    );
  }

  /** The shell's prompt with its state, but without the server list, which never changes here. */
  get prompt(): string {
    const state = this.#shell === null ? undefined : /\([A-Z]+\)/.exec(this.#shell.prompt)?.[0];
    return `zk${state ?? ""}`;
  }

  /** The current pace in virtual ms per real ms. */
  get rate(): number {
    if (this.pace !== "auto") return this.pace;
    return this.ensemble.isBusy() ? BUSY_PACE : IDLE_PACE;
  }

  /** Performs an action now, and records it. */
  act(action: Action): void {
    this.actions.push({ atMs: this.ensemble.clock.nowMs, action });
    if (action.do === "type") {
      this.#type(action.line);
    } else {
      this.ensemble.act(action);
    }
  }

  /**
   * Advances the ensemble by one animation frame; `passedMs` is the real time since the last one.
   */
  async frame(passedMs: number): Promise<void> {
    if (!this.isPlaying || this.#isAdvancing) return;

    const untilMs = this.ensemble.clock.nowMs + Math.min(passedMs, MAX_FRAME_MS) * this.rate;

    // At the automatic pace, a fast frame ends as soon as something happens, so that the reader
    // misses nothing.
    const stopsWhenBusy = this.pace === "auto" && !this.ensemble.isBusy();
    await this.#advance(untilMs, () => stopsWhenBusy && this.ensemble.isBusy());
  }

  /** Advances time until a chart changes its state. */
  async step(): Promise<void> {
    const { chartHistory, clock } = this.ensemble;
    const before = chartHistory.lastStepMs;
    await this.#advance(clock.nowMs + MAX_STEP_MS, () => chartHistory.lastStepMs > before);
  }

  stop(): void {
    this.isPlaying = false;
    this.ensemble.stop();
  }

  /** Lets time pass, and performs each pending action of the scenario at its exact time. */
  async #advance(untilMs: number, shouldStop: () => boolean): Promise<void> {
    if (this.#isAdvancing) return;

    this.#isAdvancing = true;
    try {
      let next = this.#pendingActions[0];
      while (next !== undefined && next.atMs <= untilMs) {
        await this.ensemble.run(next.atMs);
        this.#pendingActions.shift();
        this.act(next.action);
        next = this.#pendingActions[0];
      }

      await this.ensemble.run(untilMs, shouldStop);
    } finally {
      this.#isAdvancing = false;
    }
  }

  /** Gives a command line to the shell. */
  #type(line: string): void {
    this.lines.push({ kind: "typed", text: line });
    this.#shell ??= new Shell({
      server: this.ensemble.connectString,
      timeoutMs: 10_000,
      readOnly: false,
      print: (text) => this.lines.push({ kind: "printed", text }),
      printError: (text) => this.lines.push({ kind: "error", text }),
    });
    const shell = this.#shell;

    // A command waits for the previous one, except for `connect`, which must work even if the
    // previous command waits for a server.
    const previous = line.startsWith("connect") ? Promise.resolve() : this.#lastCommand;
    this.#lastCommand = previous.then(() => shell.line(line));
  }
}

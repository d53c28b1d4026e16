/** State of the page: a simulated ensemble, its shell, and the pace of time. */
import { Shell } from "../../client/shell/shell.ts";
import type { ConsoleLine } from "../player/shell.tsx";
import { type Action, LabEnsemble } from "./lab-ensemble.ts";
import { FIRST_SCENARIO, type Scenario, type TimedAction } from "./scenario-text.ts";

/** Virtual ms per real ms; "auto" is slow while something happens and real time otherwise. */
export type Pace = "auto" | number;

const SLOWLY = 0.025;
const USUALLY = 1;
/** Frames that took longer, for example in a hidden tab, count as this many ms. */
const LONGEST_FRAME_MS = 100;

export class LabSession {
  readonly ensemble: LabEnsemble;
  readonly lines: ConsoleLine[] = [];
  readonly actions: TimedAction[] = [];
  readonly servers: number;
  pace: Pace = "auto";
  playing = true;
  /** Remaining actions of a scenario from a link. */
  readonly #ahead: TimedAction[];
  #shell: Shell | null = null;
  #typed: Promise<void> = Promise.resolve();
  #running = false;

  constructor({ seed, servers, actions }: Scenario = FIRST_SCENARIO) {
    this.ensemble = new LabEnsemble({ seed, servers });
    this.servers = servers;
    this.#ahead = [...actions];
  }

  get scenario(): Scenario {
    return {
      seed: this.ensemble.seed,
      servers: this.servers,
      actions: [...this.actions, ...this.#ahead],
    };
  }

  get prompt(): string {
    // The prompt without the server list, which is always the same here.
    return this.#shell === null ? "zk" : `zk${/\([A-Z]+\)/.exec(this.#shell.prompt)?.[0] ?? ""}`;
  }

  /** Present pace in virtual ms per real ms. */
  get rate(): number {
    if (this.pace !== "auto") return this.pace;
    return this.ensemble.busy() ? SLOWLY : USUALLY;
  }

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
    if (!this.playing || this.#running) return;
    const passes = Math.min(passedMs, LONGEST_FRAME_MS) * this.rate;
    const slowly = this.pace === "auto" && !this.ensemble.busy();
    // When time runs fast, it stops at the next interesting event.
    await this.#run(this.ensemble.clock.nowMs + passes, () => slowly && this.ensemble.busy());
  }

  /** Advances time until a chart changes its state. */
  async step(): Promise<void> {
    const { film, clock } = this.ensemble;
    const before = film.lastStepMs;
    await this.#run(clock.nowMs + LONGEST_STEP_MS, () => film.lastStepMs > before);
  }

  stop(): void {
    this.playing = false;
    this.ensemble.stop();
  }

  async #run(untilMs: number, enough: () => boolean): Promise<void> {
    if (this.#running) return;
    this.#running = true;
    try {
      for (;;) {
        const next = this.#ahead[0];
        if (next === undefined || next.atMs > untilMs)
          return await this.ensemble.run(untilMs, enough);
        await this.ensemble.run(next.atMs);
        this.#ahead.shift();
        this.act(next.action);
      }
    } finally {
      this.#running = false;
    }
  }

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
    const before = line.startsWith("connect") ? Promise.resolve() : this.#typed;
    this.#typed = before.then(() => shell.line(line));
  }
}

const LONGEST_STEP_MS = 60_000;

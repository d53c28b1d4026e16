/**
 * The combinations of chart states that a run reaches (Mallory, Meng et al., CCS 2023; Gulcan et al., OOPSLA 2025). One
 * kind is a transition of any chart, compiled or not, with the states of its server's main charts. The other is the states
 * of all peer charts together.
 */
import type { AnyStateNode } from "xstate";
import { machineOf } from "../../model-tests/conformance/traces/life.ts";
import { before } from "../../model-tests/refinement/intercept.ts";
import { charts } from "../../spec/charts.ts";
import { CompiledTable, UNEXPECTED } from "../../src/common/charts/compiled-table.ts";
import type { Server } from "../../src/server/server.ts";
import type { VirtualClock } from "../../src/testing/host/clock.ts";

/** A point of a run: so long after the step before this one, just after a turn of this server. */
export interface Moment {
  readonly step: number;
  readonly waitMs: number;
  readonly server: number;
}

const MAIN_CHARTS = ["peer", "serving", "storage", "leadership-transfer", "reconfig"];

/** Receives the steps of compiled charts, which no trace shows. It belongs to the server that is taking a step. */
let compiledStep: ((transition: number) => void) | null = null;
const { effects } = CompiledTable.prototype;
CompiledTable.prototype.effects = function (state, event) {
  const next = this.next(state, event);
  if (next !== UNEXPECTED && next !== state) compiledStep?.(hashOf(this.states[state]!) + event);
  return effects.call(this, state, event);
};

export class Coverage {
  /** By hash of a combination: when it was first reached. */
  readonly combinations = new Map<number, Moment>();
  /** Such as `peer: following.broadcast`. */
  readonly states = new Set<string>();
  /** Called at the end of each turn in which a server's charts or files have changed. */
  turned: (server: number) => void = () => {};
  readonly #clock: VirtualClock;
  readonly #peers = new Map<number, number>();
  /** null outside the steps. */
  #position: { readonly step: number; readonly sinceMs: number } | null = null;

  constructor(clock: VirtualClock) {
    this.#clock = clock;
  }

  /** The run now waits for this step; with null, it takes no more. */
  awaits(step: number | null): void {
    this.#position = step === null ? null : { step, sinceMs: this.#clock.nowMs };
  }

  /** To be called for each new process. */
  watch(id: number, server: Server): void {
    const states = new Map<string, string>();
    let [context, hasChanged] = [0, false];
    const took = (transition: number) => this.#reached(id, Math.imul(context, 31) + transition);
    before(server, "step", ({ type }) => {
      compiledStep = took;
      if (type === "TURN_ENDED" && hasChanged) this.turned(id);
      hasChanged = type === "DISK_DONE" || (hasChanged && type !== "TURN_ENDED");
    });
    server.trace.watchers.add((chart, state, _, event) => {
      if (states.get(chart) === state) return;
      states.set(chart, state);
      hasChanged = true;
      took(hashOf(state) ^ hashOf(event.type));
      for (const leaf of state.split(",")) this.states.add(`${machineOf(chart)}: ${leaf}`);
      context = MAIN_CHARTS.reduce((sum, main) => sum + hashOf(states.get(main) ?? ""), 0);
      if (chart !== "peer") return;
      this.#peers.set(id, hashOf(state.split(".", 2).join()));
      this.#reached(
        id,
        [...new Set(this.#peers.values())].reduce((a, b) => a + b),
      );
    });
  }

  #reached(server: number, hash: number): void {
    if (this.#position === null || this.combinations.has(hash | 0)) return;
    const { step, sinceMs } = this.#position;
    this.combinations.set(hash | 0, { step, waitMs: this.#clock.nowMs - sinceMs + 1e-6, server });
  }
}

const hashes = new Map<string, number>();

/** FNV-1a. */
function hashOf(text: string): number {
  if (!hashes.has(text))
    hashes.set(
      text,
      Buffer.from(text).reduce((hash, byte) => Math.imul(hash ^ byte, 0x01000193), 0x811c9dc5),
    );
  return hashes.get(text)!;
}

/** These charts take their steps outside the server's trace. */
const UNTRACED = [
  "login",
  "session",
  "server-connection",
  "client-connection",
  "forwarded-write",
  "lease-renewal",
  "contender",
];

/** Without the states that a chart only passes through within a step. */
function leavesOf({ states, always, path }: AnyStateNode): string[] {
  if (always?.some(({ guard, target }) => guard === undefined && target !== undefined)) return [];
  return Object.keys(states).length === 0 ? [path.join(".")] : Object.values(states).flatMap(leavesOf);
}

export const STATES: readonly string[] = charts
  .filter(({ machine }) => !UNTRACED.includes(machine.id))
  .flatMap(({ machine }) => leavesOf(machine.root).map((leaf) => `${machine.id}: ${leaf}`));

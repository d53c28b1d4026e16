/**
 * Cost of a chart's step: xstate's transition(), the shared scope, a whole ChartRunner.send, a hot lookup, a compiled
 * table. `node build/bench/micro/chart-step.bench.js`
 */
import { assign, initialTransition, setup, transition } from "xstate";
import { chartActions } from "../../spec/chart-actions.ts";
import { formatRow } from "../../src/cli/table.ts";
import { ChartRunner } from "../../src/common/charts/chart-runner.ts";
import { initialStep, step } from "../../src/common/charts/chart-step.ts";
import { compileTable } from "../../src/common/charts/compiled-table.ts";

type Effect = { readonly type: "a.entered" } | { readonly type: "b.entered" };
type Event = { type: "GO" } | { type: "BACK" } | { type: "HOT" };

/** About as deep as the peer chart: three levels, an assign, and an effect on entry and exit. */
const nestedMachine = setup({
  types: {} as { context: { readonly steps: number }; events: Event },
  actions: chartActions<Effect>(),
}).createMachine({
  id: "nested",
  context: { steps: 0 },
  initial: "up",
  states: {
    up: {
      initial: "serving",
      states: {
        serving: {
          initial: "a",
          on: { HOT: { actions: { type: "hot", params: { handler: "core.work" } } } },
          states: {
            a: {
              entry: { type: "effect", params: { type: "a.entered" } },
              on: { GO: { target: "b", actions: assign({ steps: ({ context }) => context.steps + 1 }) } },
            },
            b: { entry: { type: "effect", params: { type: "b.entered" } }, on: { BACK: "a" } },
          },
        },
      },
    },
  },
});

const flatMachine = setup({ types: {} as { events: Event }, actions: chartActions<Effect>() }).createMachine({
  id: "flat",
  initial: "a",
  states: {
    a: { entry: { type: "effect", params: { type: "a.entered" } }, on: { GO: "b" } },
    b: { entry: { type: "effect", params: { type: "b.entered" } }, on: { BACK: "a" } },
  },
});

const GO: Event = { type: "GO" };
const BACK: Event = { type: "BACK" };

function measure(name: string, steps: number, pair: () => void): void {
  for (let i = 0; i < steps / 10; i++) pair();
  const started = process.hrtime.bigint();
  for (let i = 0; i < steps / 2; i++) pair();
  const ns = Number(process.hrtime.bigint() - started) / steps;
  const time = ns >= 100 ? `${(ns / 1000).toFixed(2)} µs` : `${ns.toFixed(1)} ns`;
  process.stdout.write(`${formatRow([name, time], [47])}\n`);
}

let [publicSnapshot] = initialTransition(nestedMachine);
measure("public transition(), three levels", 40_000, () => {
  [publicSnapshot] = transition(nestedMachine, publicSnapshot, GO);
  [publicSnapshot] = transition(nestedMachine, publicSnapshot, BACK);
});

let { snapshot } = initialStep(nestedMachine);
measure("shared-scope step, three levels", 400_000, () => {
  snapshot = step(nestedMachine, snapshot, GO).snapshot;
  snapshot = step(nestedMachine, snapshot, BACK).snapshot;
});

let flat = initialStep(flatMachine).snapshot;
measure("shared-scope step, flat", 400_000, () => {
  flat = step(flatMachine, flat, GO).snapshot;
  flat = step(flatMachine, flat, BACK).snapshot;
});

let performed = 0;
const runner = new ChartRunner<typeof nestedMachine, Effect, { HOT(): void; GO(): void }>(nestedMachine, {
  handlers: { "core.work": () => {} },
  name: "bench",
  perform: () => {
    performed++;
  },
  timer: () => {},
  unexpected: () => {},
});
runner.start();
measure("ChartRunner.send, three levels", 400_000, () => {
  runner.send(GO);
  runner.send(BACK);
});

let hits = 0;
measure("ChartRunner.hot[event]", 50_000_000, () => {
  if (runner.hot.HOT !== undefined) hits++;
  if (runner.hot.GO !== undefined) hits++;
});

const table = compileTable(flatMachine);
let state = table.initial;
measure("compiled table, next + effects", 50_000_000, () => {
  hits += table.effects(state, table.events.GO).length;
  state = table.next(state, table.events.GO);
  hits += table.effects(state, table.events.BACK).length;
  state = table.next(state, table.events.BACK);
});
if (performed === 0 || hits === 0) throw new Error("The benchmark did nothing.");

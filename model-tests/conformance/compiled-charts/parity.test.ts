/**
 * Production executes charts with a shared scope, a hot table and, for the simplest charts, a table
 * of integers. All three must be equivalent to xstate's public `transition()`. Random walks over
 * every chart compare them step by step.
 */
import { isDeepStrictEqual } from "node:util";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  type AnyMachineSnapshot,
  type AnyStateMachine,
  type AnyStateNode,
  type EventObject,
  initialTransition,
  transition,
} from "xstate";
import { isEffect } from "../../../spec/chart-actions.ts";
import { charts } from "../../../spec/charts.ts";
import { ChartRunner } from "../../../src/common/charts/chart-runner.ts";
import { type ChartAction, initialStep, step } from "../../../src/common/charts/chart-step.ts";
import { compileTable, UNEXPECTED } from "../../../src/common/charts/compiled-table.ts";
import { compileHotTable, type StateConfiguration } from "../../../src/common/charts/hot-table.ts";
import { fixtures } from "./fixtures.ts";
import { type ChartSamples, chartSamples } from "./samples.ts";
import { eventTypesOf, STEPS, visit, type Walker, walks } from "./walk.ts";

/** Charts that production compiles to integers (src/common/charts/compiled-table.ts). */
const COMPILED = [
  "forwarded-write",
  "lease-renewal",
  "server-connection",
  "session",
  "standing",
  "write-access",
];
const NO_SAMPLES: ChartSamples = { input: fc.constant(undefined), payloads: {} };

const MAX_ROUNDS = 160;

/** How often the hot table's row for a configuration is checked, each time with another context. */
const PROBES = 25;

/**
 * `toEqual` describes differences well, but is too slow for thousands of comparisons without one.
 */
function same(ours: unknown, theirs: unknown): void {
  if (!isDeepStrictEqual(ours, theirs)) expect(ours).toEqual(theirs);
}

/**
 * Repeats random walks until all configurations were reached, since the comparison covers only what
 * is reached.
 */
async function everywhere(
  unseen: ReadonlySet<string>,
  walk: (round: number) => Promise<void>,
): Promise<void> {
  for (let round = 0; round === 0 || (round < MAX_ROUNDS && unseen.size > 0); round++) {
    await walk(round);
  }
  expect([...unseen], "states that no walk has reached").toEqual([]);
}

/** The content of a snapshot without the interpreter's own objects. */
function meaning(snapshot: AnyMachineSnapshot): unknown {
  return snapshot.machine.getPersistedSnapshot(snapshot);
}

const plain = (actions: readonly ChartAction[]) =>
  actions.map(({ type, params }) => ({ type, params }));
const effectsOf = (actions: readonly ChartAction[]) =>
  actions
    .filter(({ type }) => isEffect(type))
    .map(({ type, params }) => ({ type, ...(params as object) }));

/** A frozen context causes an error if the interpreter or a chart changes it in place. */
function frozen(snapshot: AnyMachineSnapshot): AnyMachineSnapshot {
  deepFreeze(snapshot.context);
  return snapshot;
}

function deepFreeze(value: unknown): void {
  if (typeof value !== "object" || value === null || Object.isFrozen(value)) return;
  Object.freeze(value);
  for (const inner of Object.values(value)) deepFreeze(inner);
}

/**
 * Configurations in which a chart can remain: not those with an unguarded eventless transition or
 * `onDone`.
 */
function restingPlaces(machine: AnyStateMachine): string[] {
  const rests = ({ active }: StateConfiguration): boolean => {
    let resting = true;
    visit(machine.root, (node) => {
      if (!active.has(node.path.join("."))) return;
      const passesOn = node.always?.some(({ guard }) => guard === undefined) ?? false;
      if (passesOn || (node.config.onDone !== undefined && isOver(node, active))) resting = false;
    });
    return resting;
  };
  return compileHotTable(machine)
    .configurations.filter(rests)
    .map(({ path }) => path);
}

function isOver(node: AnyStateNode, active: ReadonlySet<string>): boolean {
  const inner = Object.values(node.states).filter((child) => active.has(child.path.join(".")));
  if (node.type === "parallel") return inner.every((region) => isOver(region, active));
  return inner.some((child) => child.type === "final");
}

/** Timers as the host would manage them. */
class Timers {
  readonly armed = new Set<string>();

  follow(actions: readonly ChartAction[]): void {
    for (const { type, params } of actions) {
      const { id, delay, sendId } = (params ?? {}) as {
        id?: string;
        delay?: number;
        sendId?: string;
      };
      if (type === "xstate.raise" && delay !== undefined && id !== undefined) this.armed.add(id);
      if (type === "xstate.cancel" && sendId !== undefined) this.armed.delete(sendId);
    }
  }
}

const subjects = [
  ...charts.map(({ machine }) => ({ machine, samples: chartSamples[machine.id] })),
  ...fixtures.map(({ machine, samples }) => ({ machine, samples })),
];

test("every chart has sample data for its events", () => {
  expect(
    charts.map(({ machine }) => machine.id).filter((id) => chartSamples[id] === undefined),
  ).toEqual([]);
});

describe.for(subjects)("$machine.id", ({ machine, samples = NO_SAMPLES }) => {
  test("the fast step is equivalent to xstate's transition()", async () => {
    const table = compileHotTable(machine);
    const unseen = new Set(restingPlaces(machine));

    const compare = ({ input, next }: Walker): void => {
      const [initial, initialActions] = initialTransition(machine, input);
      const start = initialStep(machine, input);
      same(meaning(start.snapshot), meaning(initial));
      same(plain(start.actions), plain(initialActions));

      let slow: AnyMachineSnapshot = initial;
      let fast: AnyMachineSnapshot = frozen(start.snapshot);

      for (let i = 0; i < STEPS && slow.status === "active"; i++) {
        unseen.delete(table.of(fast).path);
        const event = next(slow);
        const [publicNext, publicActions] = transition(machine, slow, event);
        const ours = step(machine, fast, event);
        same(meaning(ours.snapshot), meaning(publicNext));
        same(plain(ours.actions), plain(publicActions));
        // An event that changes nothing must return the same snapshot object, which costs no
        // memory.
        same(ours.snapshot === fast, publicNext === slow);
        slow = publicNext;
        fast = frozen(ours.snapshot);
      }

      unseen.delete(table.of(fast).path);
    };

    await everywhere(unseen, (round) => walks(machine, samples, compare, round));
  });

  test("the hot table agrees with the interpreter", async () => {
    const table = compileHotTable(machine);
    const types = eventTypesOf(machine);
    const probed = new Map<string, number>();
    const unseen = new Set(restingPlaces(machine));

    const probe = ({ input, next, sample }: Walker): void => {
      let snapshot: AnyMachineSnapshot = initialStep(machine, input).snapshot;
      for (let i = 0; i < STEPS && snapshot.status === "active"; i++) {
        const { path, handlerNames: admitted, hasTransitionFor: lists } = table.of(snapshot);
        const probes = (probed.get(path) ?? 0) + 1;
        probed.set(path, probes);

        for (const type of probes > PROBES ? [] : types.filter(lists)) {
          const [after, actions] = transition(machine, snapshot, sample(type));
          const handler = admitted[type];
          if (handler === undefined) {
            same(
              plain(actions).filter((action) => action.type === "hot"),
              [],
            );
          } else {
            expect(plain(actions)).toMatchObject([{ type: "hot", params: { handler } }]);
            same(after === snapshot, true);
          }
        }

        unseen.delete(path);
        snapshot = step(machine, snapshot, next(snapshot)).snapshot;
      }
      unseen.delete(table.of(snapshot).path);
    };

    await everywhere(unseen, (round) => walks(machine, samples, probe, round));
  });

  test("a ChartRunner performs the interpreter's actions", async () => {
    await walks(machine, samples, ({ input, next }) => {
      const performed: unknown[] = [];
      const timers = new Timers();
      const armed = new Set<string>();

      const runner = new ChartRunner<AnyStateMachine, unknown>(machine, {
        name: "r",
        input,
        perform: (effect) => performed.push(effect),
        // Accepts any handler name.
        handlers: new Proxy({}, { get: () => () => {} }),
        timer: (id, delayMs) => (delayMs === null ? armed.delete(id) : armed.add(id)),
        unexpected: (_, type) => performed.push(`unexpected ${type}`),
      });
      runner.start();

      let [snapshot, actions]: readonly [AnyMachineSnapshot, readonly ChartAction[]] =
        initialTransition(machine, input);

      for (let i = 0; ; i++) {
        timers.follow(actions);
        same(meaning(runner.snapshot), meaning(snapshot));
        same(performed.splice(0), effectsOf(actions));
        same(armed, new Set([...timers.armed].map((id) => `r:${id}`)));
        if (i === STEPS || snapshot.status !== "active") return;

        actions = [];
        const event = next(snapshot);
        if ((runner.hot as Record<string, unknown>)[event.type] !== undefined) continue;

        if (event.type.startsWith("xstate.after.")) {
          const timerId = `r:${event.type}`;
          armed.delete(timerId);
          runner.fire(timerId);
          // Only a running timer can fire.
          if (timers.armed.delete(event.type)) {
            [snapshot, actions] = transition(machine, snapshot, event);
          }
        } else {
          const { hasTransitionFor: lists } = compileHotTable(machine).of(snapshot);
          runner.send(event);
          if (!lists(event.type)) expect(performed.splice(0)).toEqual([`unexpected ${event.type}`]);
          [snapshot, actions] = transition(machine, snapshot, event);
        }
      }
    });
  });
});

test("charts compiled to integers are equivalent to the original", async () => {
  const compiled = [...charts, ...fixtures].filter(({ machine }) => COMPILED.includes(machine.id));
  expect(compiled.map(({ machine }) => machine.id).sort()).toEqual([...COMPILED].sort());
  for (const { machine } of compiled) {
    const table = compileTable(machine, { runsTimers: true });
    const configurations = compileHotTable(machine);

    await walks(machine, chartSamples[machine.id] as ChartSamples, ({ next }) => {
      let { snapshot, actions } = initialStep(machine);
      let state = table.initial;
      expect(table.initialEffects).toEqual(effectsOf(actions));

      for (let i = 0; i < STEPS && snapshot.status === "active"; i++) {
        const event: EventObject = next(snapshot);
        const { handlerNames: admitted, hasTransitionFor: lists } = configurations.of(snapshot);
        expect(table.handlerNames(state)).toEqual(admitted);

        const column = table.columnOf(state, event);
        const reached = table.next(state, column);
        if (lists(event.type)) {
          expect(reached, event.type).not.toBe(UNEXPECTED);
        } else {
          expect(reached, event.type).toBe(UNEXPECTED);
        }

        ({ snapshot, actions } = step(machine, snapshot, event));
        expect(table.effects(state, column)).toEqual(effectsOf(actions));

        const before = table.timers[state];
        if (reached !== UNEXPECTED) state = reached;
        const timer = table.timers[state];
        const started = actions
          .filter(({ type }) => type === "xstate.raise")
          .map(({ params }) => params);
        const isStarted = timer !== undefined && timer !== before;
        expect(started).toMatchObject(
          isStarted ? [{ id: timer.eventType, delay: table.delayMs(timer, event) }] : [],
        );
        const isCleared = before !== undefined && timer !== before;
        expect(actions.some(({ type }) => type === "xstate.cancel")).toBe(isCleared);

        expect(table.states[state]).toBe(configurations.of(snapshot).path);
        expect(table.isFinal(state)).toBe(snapshot.status === "done");
      }
    });
  }
});

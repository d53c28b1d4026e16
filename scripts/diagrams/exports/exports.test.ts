/**
 * Each export is read by a real implementation of its format: xstate, Mermaid's parser, and the
 * SCXML interpreter SCION. What they have read is compared with the machine that the servers run.
 */
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { parseState } from "@mermaid-js/diagram-state/language";
import fc from "fast-check";
import { afterAll, describe, expect, test } from "vitest";
import {
  type AnyMachineSnapshot,
  type AnyStateMachine,
  type AnyStateNode,
  initialTransition,
  transition,
} from "xstate";
import { inCheckout } from "../../../harness/checkout.ts";
import { pathOf } from "../../../src/common/charts/hot-table.ts";
import { type DrawnTransition, drawnTransitions } from "../chart-model.ts";
import { effectNames } from "../effect-names.ts";
import { VIEWS, type View } from "../views.ts";
import { plainId } from "./exported-chart.ts";
import { exportsOf } from "./exports.ts";

// SCION's own type declarations lack most of what is used here, so it is loaded without them.
const require = createRequire(import.meta.url);
const scion = require("@scion-scxml/scxml");

const directory = mkdtempSync(join(tmpdir(), "zoetrope-exports-"));
symlinkSync(inCheckout("node_modules"), join(directory, "node_modules"));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

describe.for(VIEWS)("$name", (view) => {
  const files = exportsOf(view);
  const expected = expectedStates(view);

  test("xstate imports every state, transition and effect, in order", async () => {
    const machine = await imported(view);
    const names = (actions: readonly unknown[]) => withoutAssigns(actions.flatMap(ownName));

    const read = nodesOf(machine.root).map((node) => {
      const definitions = [...node.transitions.values(), node.always ?? []].flat();
      return {
        ...outlineOf(node),
        entry: names(node.entry),
        exit: names(node.exit),
        transitions: drawnTransitions(node, {}).map((drawn, at) => ({
          ...summaryOf(drawn),
          actions: names(definitions[at]!.actions),
        })),
      };
    });
    expect(read).toEqual(expected);
  });

  test("Mermaid reads every state in its parent, and every transition with its place", () => {
    const { diagnostics, model } = parseState(files.get("mmd")!);
    expect(diagnostics).toEqual([]);
    const { states, regions, transitions } = model!;

    const drawnAs = (id: string) => states.find((state) => state.id === id);
    const parentOf = (id: string) => {
      const parent = drawnAs(id)?.parent;
      return regions.find((region) => region.id === parent)?.parent ?? parent ?? "chart";
    };

    for (const { path, kind, initial, entry, exit, transitions: wanted } of expected) {
      const id = plainId(path);
      const boxes = [id, `${id}__all`];
      if (path !== "") {
        expect(drawnAs(id), id).toBeDefined();
        expect(parentOf(id)).toBe(plainId(path.split(".").slice(0, -1).join(".")));
      }
      expect(regions.filter(({ parent }) => parent === id).length > 1).toBe(kind === "parallel");

      const starts = transitions.filter(({ from }) => drawnAs(from)?.kind === "start");
      const first = starts.filter(({ to }) => parentOf(to) === id).map(({ to }) => to);
      expect(first).toEqual(initial.map(plainId));

      // The first line of a box is its title.
      const lines = boxes.flatMap((box) => drawnAs(box)?.descriptions.slice(1) ?? []);
      const arrows = transitions.filter(({ from, label }) => boxes.includes(from) && label !== "");
      const read = [
        ...lines.map((line) => parsedLabel(line, undefined)),
        ...arrows.map(({ label, to }) => parsedLabel(label, to)),
      ];

      const actionsOn = (word: string) => read.find(({ trigger }) => trigger === word)?.actions;
      expect([actionsOn("entry") ?? [], actionsOn("exit") ?? []]).toEqual([entry, exit]);

      const others = read.filter(({ trigger }) => trigger !== "entry" && trigger !== "exit");
      expect(others).toHaveLength(wanted.length);
      for (const { reenter, target, ...rest } of wanted) {
        expect(others).toContainEqual({ ...rest, target: target && plainId(target) });
      }
    }
  });

  test("SCION reads every state, and every transition in order", () => {
    const document = scion.ext.compilerInternals.scxmlToScjson(files.get("scxml"));
    const read = new Map(scxmlStatesOf(document).map((state) => [state.id, state]));
    expect(read.size).toBe(expected.length);

    for (const { path, kind, transitions } of expected) {
      const state = read.get(plainId(path))!;
      expect(state.$type).toBe(kind === "parallel" || kind === "final" ? kind : "state");

      expect(
        (state.transitions ?? []).map(({ event = "always", cond, target, onTransition = [] }) => ({
          trigger: event.replace(/^after\.(\w+)\..*/, "after $1"),
          guard: cond?.expr.replaceAll("guards.", "").replaceAll("&&", "and"),
          target,
          actions: withoutAssigns(onTransition.map(({ expr }) => expr.expr.slice(1, -1))),
        })),
      ).toEqual(
        transitions.map(({ trigger, guard, target, actions }) => ({
          trigger,
          guard: guard?.replaceAll("not ", "!"),
          target: target && plainId(target),
          actions,
        })),
      );
    }
  });

  test("on random walks, SCION and xstate have the same states, actions and timers", async () => {
    const guards = new RandomGuards(expected);
    const machine = (await imported(view)).provide({ guards: guards.forXstate() });
    const model = await compiled(files.get("scxml")!, guards);

    const choices = fc.array(fc.nat(), { minLength: 80, maxLength: 80 });
    for (const walk of fc.sample(choices, { seed: 1, numRuns: 10 })) {
      guards.choose(0);
      const interpreter = new ScxmlRun(model);
      let [snapshot, actions] = initialTransition(machine);

      for (const [step, choice] of walk.entries()) {
        if (snapshot.status === "done") break;

        const active = activeNodes(snapshot);
        expect(interpreter.take()).toEqual({
          states: active.flatMap((node) => (isLeaf(node) ? plainId(pathOf(node)) : [])).sort(),
          actions: actions.flatMap(ownName),
          timers: [...new Set(active.flatMap(timersOf).map(([, name]) => name))].sort(),
        });

        const events = active.flatMap(eventsOf);
        if (events.length === 0) break;

        // A change of the guards may enable eventless transitions, so it is a step of its own.
        const changesGuards = step % 2 === 0;
        if (changesGuards) guards.choose(choice);
        const [type, name] = changesGuards ? ["IDLING", "IDLING"] : events[choice % events.length]!;

        try {
          [snapshot, actions] = transition(machine, snapshot, { type });
        } catch (error) {
          if (guards.goInCircles) break;
          throw error;
        }
        interpreter.send(name);
      }
      if (snapshot.status === "done") expect(interpreter.hasEnded).toBe(true);
    }
  });
});

// --- the machine that the servers run

type ExpectedState = ReturnType<typeof expectedStates>[number];

/** The states of a view. In that of a role, the other roles are empty. */
function expectedStates({ chart, role }: View) {
  const roles = role === "" ? [] : ["leading", "following", "observing"];
  const isOfOtherRole = ({ path }: AnyStateNode) => roles.includes(path[0]!) && path[0] !== role;

  return nodesOf(chart.machine.root).flatMap((node) => {
    const whole = {
      ...outlineOf(node),
      entry: node.entry.flatMap(effectNames),
      exit: node.exit.flatMap(effectNames),
      transitions: drawnTransitions(node, {}).map(summaryOf),
    };
    if (!isOfOtherRole(node)) return whole;

    const empty = { kind: "atomic", initial: [], entry: [], exit: [], transitions: [] };
    return node.path.length === 1 ? { ...whole, ...empty } : [];
  });
}

function nodesOf(node: AnyStateNode): AnyStateNode[] {
  return [node, ...Object.values(node.states).flatMap(nodesOf)];
}

function outlineOf(node: AnyStateNode) {
  const initial = node.type === "compound" ? node.initial.target.map(pathOf) : [];
  return { path: pathOf(node), kind: node.type as string, initial };
}

function summaryOf(drawn: DrawnTransition) {
  const { trigger, index, guard, target, reenter, effects, handler } = drawn;
  return {
    trigger: trigger.replace(/ \(.*/, "") || "always",
    index,
    guard: guard === "" || guard === "else" ? undefined : guard,
    target,
    reenter,
    actions: handler === undefined ? effects : [handler],
  };
}

function withoutAssigns(actions: readonly string[]): string[] {
  return actions.filter((action) => !/^assign( |$)/.test(action));
}

// --- xstate

async function imported(view: View): Promise<AnyStateMachine> {
  const file = join(directory, `${view.name}.machine.js`);
  writeFileSync(file, exportsOf(view).get("machine.js")!);
  return (await import(file)).default;
}

/** The name of an action, unless it is one that xstate has added for a timer. */
function ownName(action: unknown): string[] {
  const name = typeof action === "string" ? action : (action as { type: string }).type;
  return name.startsWith("xstate.") ? [] : [name];
}

function activeNodes(snapshot: AnyMachineSnapshot): AnyStateNode[] {
  return nodesOf(snapshot.machine.root).filter(
    (node) => node.path.length === 0 || snapshot.matches(pathOf(node)),
  );
}

function isLeaf(node: AnyStateNode): boolean {
  return Object.keys(node.states).length === 0;
}

type EventNames = readonly [inXstate: string, inScxml: string];

function timersOf(node: AnyStateNode): EventNames[] {
  const id = plainId(pathOf(node));
  return node.after.map(({ eventType, delay }) => [eventType, `after.${delay}.${id}`]);
}

function eventsOf(node: AnyStateNode): EventNames[] {
  const timers = new Map(timersOf(node));
  return [...node.transitions.keys()].map((type) => [type, timers.get(type) ?? type]);
}

/** Values for the guards of a chart, which both interpreters read. */
class RandomGuards {
  readonly values: Record<string, boolean> = {};
  readonly #texts: readonly string[];
  #evaluations = 0;

  constructor(states: readonly ExpectedState[]) {
    this.#texts = states.flatMap(({ transitions }) => transitions.flatMap((t) => t.guard ?? []));
  }

  /** The values are constant during a step, so eventless transitions may never come to rest. */
  get goInCircles(): boolean {
    return this.#evaluations > 100;
  }

  /** Makes one guard of the chart true, or none for the choice 0. */
  choose(choice: number): void {
    this.#evaluations = 0;
    for (const name of Object.keys(this.values)) this.values[name] = false;

    const text = this.#texts[(choice % (this.#texts.length + 1)) - 1] ?? "";
    for (const name of text.split(" and ")) this.values[name] = true;
  }

  forXstate(): Record<string, () => boolean> {
    const holds = (name: string): boolean =>
      name.startsWith("not ") ? !holds(name.slice(4)) : this.values[name] === true;

    const evaluate = (text: string): boolean => {
      this.#evaluations++;
      if (this.goInCircles) throw new Error("The step does not end.");
      return text.split(" and ").every(holds);
    };
    return Object.fromEntries(this.#texts.map((text) => [text, () => evaluate(text)]));
  }
}

// --- Mermaid

/** Reads "EVENT (2) [guard] / one, other". */
function parsedLabel(label: string, target: string | undefined) {
  const parts = /^(.+?)(?: of \d+ ms)?(?: \((\d+)\))?(?: \[(.+)\])?(?: \/ (.+))?$/.exec(label)!;
  const [, trigger, place = "1", guard, actions = "nothing"] = parts;
  return {
    trigger,
    index: Number(place) - 1,
    guard: guard === "else" ? undefined : guard,
    target,
    actions: actions === "nothing" ? [] : withoutAssigns(actions.split(", ")),
  };
}

// --- SCION

interface ScxmlState {
  readonly id: string;
  readonly $type: string;
  readonly states?: readonly ScxmlState[];
  readonly transitions?: readonly {
    readonly event?: string;
    readonly cond?: { readonly expr: string };
    readonly target?: string;
    readonly onTransition?: readonly { readonly expr: { readonly expr: string } }[];
  }[];
}

function scxmlStatesOf({ states = [] }: ScxmlState): ScxmlState[] {
  return states.flatMap((state) => [state, ...scxmlStatesOf(state)]);
}

/** Compiles a document, whose guards then have the given values. */
async function compiled(document: string, { values }: RandomGuards): Promise<unknown> {
  const text = document.replace(/(?<=id="guards" expr=")[^"]*/, "values");
  const model = await promisify(scion.documentStringToModel)("chart.scxml", text);
  return promisify((done) => model.prepare(done, { values }))();
}

/** A running document. Its timers are only recorded; the test sends their events. */
class ScxmlRun {
  readonly #interpreter;
  readonly #actions: string[] = [];
  readonly #timers = new Set<string>();

  constructor(model: unknown) {
    this.#interpreter = new scion.core.Statechart(model, {
      console: { log: (_label: unknown, action: string) => this.#actions.push(action) },
      customSend: ({ name }: { name: string }) => this.#timers.add(name),
      customCancel: (id: string) => this.#timers.delete(id),
    });
    this.#interpreter.start();
  }

  get hasEnded(): boolean {
    return this.#interpreter.isFinal();
  }

  send(name: string): void {
    this.#interpreter.gen({ name });
  }

  /** The active leaves and timers, and the actions since the last call. */
  take() {
    return {
      states: this.#interpreter.getConfiguration().sort(),
      actions: this.#actions.splice(0),
      timers: [...this.#timers].sort(),
    };
  }
}

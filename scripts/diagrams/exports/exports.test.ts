/**
 * Each export is read by a library that we did not write: xstate, Mermaid's parser, and a strict
 * XML parser. What they have read is compared with the machine that the servers run. No interpreter
 * runs the SCXML document.
 */
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runInNewContext } from "node:vm";
import { parseState } from "@mermaid-js/diagram-state/language";
import { parseXml, XmlElement } from "@rgrove/parse-xml";
import { afterAll, describe, expect, test } from "vitest";
import type { AnyStateMachine, AnyStateNode } from "xstate";
import { inCheckout } from "../../../harness/checkout.ts";
import { pathOf } from "../../../src/common/charts/hot-table.ts";
import { type DrawnTransition, drawnTransitions } from "../chart-model.ts";
import { effectNames } from "../effect-names.ts";
import { VIEWS, type View } from "../views.ts";
import { PLACEHOLDER_MS, plainId } from "./exported-chart.ts";
import { exportsOf } from "./exports.ts";

// The exported modules import xstate, so their directory needs our node_modules.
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

  describe("Mermaid", () => {
    const source = files.get("mmd")!;

    test("has every state in its parent, and the initial states", () => {
      const diagram = readMermaid(source);

      for (const { path, kind, initial } of expected) {
        const id = plainId(path);
        if (path !== "") {
          expect(diagram.stateOf(id), id).toBeDefined();
          expect(diagram.parentOf(id), id).toBe(plainId(parentPath(path)));
        }

        expect(diagram.isParallel(id), `${id} is parallel`).toBe(kind === "parallel");
        expect(diagram.initialsOf(id), id).toEqual(initial.map(plainId));
      }
    });

    test("has the actions of every state, and every transition with its place", () => {
      const diagram = readMermaid(source);

      for (const { path, entry, exit, transitions } of expected) {
        const id = plainId(path);
        const labels = diagram.labelsOf(id);

        const actionsOn = (word: string) => labels.find(({ trigger }) => trigger === word)?.actions;
        expect(actionsOn("entry") ?? [], `entry of ${id}`).toEqual(entry);
        expect(actionsOn("exit") ?? [], `exit of ${id}`).toEqual(exit);

        const others = labels.filter(({ trigger }) => trigger !== "entry" && trigger !== "exit");
        expect(others, id).toHaveLength(transitions.length);
        for (const { reenter, target, ...rest } of transitions) {
          expect(others, id).toContainEqual({ ...rest, target: target && plainId(target) });
        }
      }
    });
  });

  describe("SCXML", () => {
    const source = files.get("scxml")!;

    test("is well-formed, and begins in the chart", () => {
      const { root } = readScxml(source);

      expect(root.name).toBe("scxml");
      expect(root.attributes).toMatchObject({
        xmlns: "http://www.w3.org/2005/07/scxml",
        version: "1.0",
        datamodel: "ecmascript",
        initial: plainId(""),
      });
    });

    test("has every state once, in its parent, with its kind and its initial state", () => {
      const { states, stateAt } = readScxml(source);
      expect(states).toHaveLength(expected.length);

      for (const { path, kind, initial } of expected) {
        const { name, attributes, parent } = stateAt(path);
        expect(name, path).toBe(kind === "parallel" || kind === "final" ? kind : "state");
        expect(attributes.initial, path).toBe(initial.map(plainId)[0]);

        // A final state ends an interpreter only if it is a child of <scxml>, which has no id.
        const isTopLevel = path === "" || (kind === "final" && parentPath(path) === "");
        const parentId = (parent as XmlElement).attributes.id;
        expect(parentId, path).toBe(isTopLevel ? undefined : plainId(parentPath(path)));
      }
    });

    test("has the entry and exit actions of every state, in order", () => {
      const { stateAt } = readScxml(source);

      for (const { path, entry, exit } of expected) {
        const state = stateAt(path);
        expect(childrenOf(state, "onentry").flatMap(loggedActions), path).toEqual(entry);
        expect(childrenOf(state, "onexit").flatMap(loggedActions), path).toEqual(exit);
      }
    });

    test("has every transition in order, with its event, condition, target and actions", () => {
      const { stateAt } = readScxml(source);

      for (const { path, transitions } of expected) {
        const read = childrenOf(stateAt(path), "transition").map((transition) => {
          const { event, cond, target, type } = transition.attributes;
          return { event, cond, target, type, actions: loggedActions(transition) };
        });

        const wanted = transitions.map(({ trigger, guard, target, reenter, actions }) => {
          // xstate stays in a state on the way to its descendant. SCXML calls that "internal".
          const leadsInside =
            target !== undefined && (path === "" || target.startsWith(`${path}.`));
          return {
            event: scxmlEvent(trigger, path),
            cond: guard?.replaceAll(/not |\w+/g, (word) => OPERATORS[word] ?? `guards.${word}`),
            target: target === undefined ? undefined : plainId(target),
            type: leadsInside && !reenter ? "internal" : undefined,
            actions,
          };
        });
        expect(read, path).toEqual(wanted);
      }
    });

    // On a transition to itself, SCXML always leaves the state. xstate does so only with `reenter`.
    test("needs no transition from a state to itself that stays in the state", () => {
      for (const { path, transitions } of expected) {
        const staying = transitions.filter(({ target, reenter }) => target === path && !reenter);
        expect(staying, path).toEqual([]);
      }
    });

    test("has a state for every target", () => {
      const { states } = readScxml(source);
      const ids = states.map(({ attributes }) => attributes.id);

      const transitions = states.flatMap((state) => childrenOf(state, "transition"));
      const targets = transitions.flatMap(({ attributes }) => attributes.target ?? []);
      expect(targets.filter((target) => !ids.includes(target))).toEqual([]);
    });

    test("declares every guard that a condition reads", () => {
      const { states, data } = readScxml(source);

      const transitions = states.flatMap((state) => childrenOf(state, "transition"));
      const conditions = transitions.flatMap(({ attributes }) => attributes.cond ?? []);
      const used = conditions.flatMap((condition) => condition.match(/(?<=guards\.)\w+/g) ?? []);
      expect(new Set(Object.keys(data.guards))).toEqual(new Set(used));
    });

    test("starts the timer of each delay on entry, and cancels it on exit", () => {
      const { stateAt, data } = readScxml(source);

      for (const { path, transitions } of expected) {
        const triggers = new Set(transitions.map(({ trigger }) => trigger));
        const timers = [...triggers].flatMap((trigger) => {
          const delay = delayOf(trigger);
          return delay === undefined ? [] : { delay, event: scxmlEvent(trigger, path) };
        });

        const attributesOf = (block: string, name: string) =>
          childrenOf(stateAt(path), block)
            .flatMap((element) => childrenOf(element, name))
            .map(({ attributes }) => attributes);
        expect(attributesOf("onentry", "send"), path).toEqual(
          timers.map(({ delay, event }) => ({ id: event, event, delayexpr: `delays.${delay}` })),
        );
        expect(attributesOf("onexit", "cancel"), path).toEqual(
          timers.map(({ event }) => ({ sendid: event })),
        );

        // A delay that is a function is computed by the server, and exported as a placeholder.
        for (const { delay } of timers) {
          const length: unknown = view.chart.machine.implementations.delays[delay];
          const lengthMs = typeof length === "number" ? length : PLACEHOLDER_MS;
          expect(data.delays[delay], delay).toBe(`${lengthMs}ms`);
        }
      }
    });
  });
});

// --- the machine that the servers run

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

function parentPath(path: string): string {
  return path.split(".").slice(0, -1).join(".");
}

function outlineOf(node: AnyStateNode) {
  const initial = node.type === "compound" ? node.initial.target.map(pathOf) : [];
  return { path: pathOf(node), kind: node.type as string, initial };
}

function summaryOf(drawn: DrawnTransition) {
  const { trigger, index, guard, target, reenter, effects, handler, checks } = drawn;
  const hotAction = checks === undefined ? handler : `${handler} checking ${checks}`;
  return {
    trigger: trigger.replace(/ \(.*/, "") || "always",
    index,
    guard: guard === "" || guard === "else" ? undefined : guard,
    target,
    reenter,
    actions: hotAction === undefined ? effects : [hotAction],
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

// --- Mermaid

/** Parses a diagram, which must have no errors, and answers questions about its states by id. */
function readMermaid(source: string) {
  const { diagnostics, model } = parseState(source);
  expect(diagnostics).toEqual([]);
  const { states, regions, transitions } = model!;

  const stateOf = (id: string) => states.find((state) => state.id === id);
  const isParallel = (id: string) => regions.filter(({ parent }) => parent === id).length > 1;

  // The children of a parallel state are in its regions.
  const parentOf = (id: string) => {
    const parent = stateOf(id)?.parent;
    return regions.find((region) => region.id === parent)?.parent ?? parent ?? "chart";
  };

  const initialsOf = (id: string) =>
    transitions
      .filter(({ from, to }) => stateOf(from)?.kind === "start" && parentOf(to) === id)
      .map(({ to }) => to);

  /** The lines in a state's box after its title, and the labels of the arrows that leave it. */
  const labelsOf = (id: string) => {
    const boxes = [id, `${id}__all`];
    const lines = boxes.flatMap((box) => stateOf(box)?.descriptions.slice(1) ?? []);
    const arrows = transitions.filter(({ from, label }) => boxes.includes(from) && label !== "");

    return [
      ...lines.map((line) => parsedLabel(line, undefined)),
      ...arrows.map(({ label, to }) => parsedLabel(label, to)),
    ];
  };

  return { stateOf, isParallel, parentOf, initialsOf, labelsOf };
}

/** Reads "EVENT (2) [guard] / one, other". */
function parsedLabel(label: string, target: string | undefined) {
  const parts = /^(.+?)(?: of \d+ ms)?(?: \((\d+)\))?(?: \[(.+)\]| else)?(?: \/ (.+))?$/.exec(
    label,
  )!;
  const [, trigger, place = "1", guard, actions = "nothing"] = parts;
  return {
    trigger,
    index: Number(place) - 1,
    guard,
    target,
    actions: actions === "nothing" ? [] : withoutAssigns(actions.split(", ")),
  };
}

// --- SCXML

/** How a condition writes the words that combine guards. */
const OPERATORS: Readonly<Record<string, string>> = { and: "&&", or: "||", "not ": "!" };

/** @throws XmlError if the document is not well-formed */
function readScxml(source: string) {
  const root = parseXml(source).root!;
  const states = statesBelow(root);

  const stateAt = (path: string): XmlElement => {
    const state = states.find(({ attributes }) => attributes.id === plainId(path));
    expect(state, `the state ${plainId(path)}`).toBeDefined();
    return state!;
  };

  // Each entry of the data model is an expression in JavaScript.
  const entries = childrenOf(root, "datamodel").flatMap((model) => childrenOf(model, "data"));
  const data = Object.fromEntries(
    entries.map(({ attributes }) => [attributes.id, runInNewContext(attributes.expr!)]),
  );

  return { root, states, stateAt, data };
}

function childrenOf(element: XmlElement, ...names: string[]): XmlElement[] {
  return element.children
    .filter((child) => child instanceof XmlElement)
    .filter(({ name }) => names.includes(name));
}

function statesBelow(element: XmlElement): XmlElement[] {
  const children = childrenOf(element, "state", "parallel", "final");
  return children.flatMap((state) => [state, ...statesBelow(state)]);
}

/** An action is exported as a <log> whose expression is the action's name in quotes. */
function loggedActions(element: XmlElement): string[] {
  const expressions = childrenOf(element, "log").map(({ attributes }) => attributes.expr!);
  return withoutAssigns(expressions.map((text) => /^'([^']*)'$/.exec(text)![1]!));
}

/** "timeout" for the trigger "after timeout"; undefined for other triggers. */
function delayOf(trigger: string): string | undefined {
  return /^after (\w+)$/.exec(trigger)?.[1];
}

/** The event of a timer names its state. An eventless transition has no event. */
function scxmlEvent(trigger: string, path: string): string | undefined {
  if (trigger === "always") return undefined;

  const delay = delayOf(trigger);
  return delay === undefined ? trigger : `after.${delay}.${plainId(path)}`;
}

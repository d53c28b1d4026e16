/**
 * Exports charts to other tools: a self-contained file for xstate and Stately's editor, Mermaid,
 * and SCXML. Guards, effects and handlers are represented by their names.
 */
import { type ComponentChild, Fragment, h } from "preact";
import { renderToString } from "preact-render-to-string";
import type { DrawnChart, DrawnState, DrawnTransition } from "./chart-model.ts";

/** A module that imports `createMachine` and contains the whole chart as plain data. */
export function statelySource({ id, root, edges }: DrawnChart): string {
  const leaving = transitionsFrom(edges);
  const configOf = (state: DrawnState): object => {
    const { path, description, kind, initial, entry, exit, children } = state;

    const config: Record<string, unknown> = { id: idOf(id, path) };
    if (description !== "") config["description"] = description;
    if (kind === "parallel" || kind === "final") config["type"] = kind;
    if (initial[0] !== undefined) {
      config["initial"] = keyOf(initial[0].slice(prefixOf(state).length));
    }
    if (entry.length > 0) config["entry"] = entry;
    if (exit.length > 0) config["exit"] = exit;

    Object.assign(config, transitionsOf(state, leaving.get(path) ?? [], id));
    if (children.length > 0) {
      config["states"] = Object.fromEntries(
        children.map((child) => [child.title, configOf(child)]),
      );
    }
    return config;
  };

  return (
    `import { createMachine } from "xstate";\n\n` +
    `export default createMachine(${JSON.stringify(configOf(root), null, 2)});\n`
  );
}

/** A transition that leaves its state, with the path of its target. */
interface Leaving {
  readonly to: string;
  readonly transition: DrawnTransition;
}

/** Groups the transitions of all edges by the path of their source. */
function transitionsFrom(edges: DrawnChart["edges"]): ReadonlyMap<string, readonly Leaving[]> {
  const found = new Map<string, Leaving[]>();
  for (const { from, to, transitions } of edges) {
    for (const transition of transitions) {
      found.set(from, [...(found.get(from) ?? []), { to, transition }]);
    }
  }
  return found;
}

/** The keys `on`, `after` and `always` of a state's configuration. */
function transitionsOf(state: DrawnState, leaving: readonly Leaving[], id: string): object {
  const on: Record<string, object[]> = {};
  const after: Record<string, object[]> = {};
  const always: object[] = [];

  const add = ({ trigger, guard, effects }: DrawnTransition, target: string | null): void => {
    const drawn = {
      ...(target === null ? {} : { target: `#${idOf(id, target)}` }),
      ...(guard === "" || guard === "else" ? {} : { guard }),
      ...(effects.length === 0 ? {} : { actions: effects }),
    };

    const [, delay] = /^after (\w+)/.exec(trigger) ?? [];
    if (trigger === "") {
      always.push(drawn);
    } else if (delay === undefined) {
      append(on, trigger, drawn);
    } else {
      append(after, delay, drawn);
    }
  };

  // The transitions are added in the order in which their guards are evaluated.
  const ordered = leaving.toSorted((a, b) => a.transition.guardOrder - b.transition.guardOrder);
  for (const { to, transition } of ordered) add(transition, to);

  for (const transition of state.internal)
    add(transition, transition.targetsItself ? state.path : null);
  for (const { trigger, handler } of state.hot) append(on, trigger, { actions: [handler] });
  for (const event of state.ignored) on[event] ??= [{}];

  return {
    ...(Object.keys(on).length === 0 ? {} : { on }),
    ...(Object.keys(after).length === 0 ? {} : { after }),
    ...(always.length === 0 ? {} : { always }),
  };
}

function append(lists: Record<string, object[]>, key: string, transition: object): void {
  lists[key] = [...(lists[key] ?? []), transition];
}

/** A Mermaid state diagram with the states and the transitions between them. */
export function mermaidSource({ root, edges }: DrawnChart): string {
  const lines = ["stateDiagram-v2"];

  const write = (state: DrawnState, indent: string): void => {
    for (const initial of state.initial) lines.push(`${indent}[*] --> ${withoutDots(initial)}`);
    for (const child of state.children) {
      lines.push(`${indent}state "${child.title}" as ${withoutDots(child.path)}`);
      if (child.children.length === 0) {
        if (child.kind === "final") lines.push(`${indent}${withoutDots(child.path)} --> [*]`);
        continue;
      }
      lines.push(`${indent}state ${withoutDots(child.path)} {`);
      write(child, `${indent}  `);
      lines.push(`${indent}}`);
    }
  };
  write(root, "  ");

  for (const { from, to, transitions } of edges) {
    // Mermaid has no notation for transitions that apply in all states of the chart.
    if (from === "") continue;
    lines.push(
      `  ${withoutDots(from)} --> ${withoutDots(to)}: ${transitions.map(label).join(", ")}`,
    );
  }
  return `${lines.join("\n")}\n`;
}

/** A document in State Chart XML (https://www.w3.org/TR/scxml/). */
export function scxmlSource({ id, root, edges }: DrawnChart): string {
  const leaving = transitionsFrom(edges);

  const element = (
    { path, kind, initial, children }: DrawnState,
    indent: string,
  ): ComponentChild => {
    const isRoot = path === "";
    const stateTag = kind === "parallel" || kind === "final" ? kind : "state";
    const name = isRoot ? "scxml" : stateTag;
    const attributes = isRoot
      ? { xmlns: "http://www.w3.org/2005/07/scxml", version: "1.0", name: id }
      : { id: withoutDots(path) };

    // The root of an SCXML document cannot have transitions.
    const transitions = (isRoot ? [] : (leaving.get(path) ?? [])).map(
      ({ to, transition: { trigger, guard } }) =>
        h("transition", {
          event: trigger || null,
          cond: guard === "else" ? null : guard || null,
          target: withoutDots(to),
        }),
    );

    const inner = [...transitions, ...children.map((child) => element(child, `${indent}  `))];
    const lines = inner.map((child) => [`\n${indent}  `, child]);
    return h(
      name,
      { ...attributes, initial: initial.map(withoutDots).join(" ") || null },
      lines,
      `\n${indent}`,
    );
  };

  return (
    `<?xml version="1.0" encoding="UTF-8"?>\n` +
    `${renderToString(h(Fragment, null, element(root, "")))}\n`
  );
}

/** The text of a transition in Mermaid, without colons. */
function label({ trigger, guard }: DrawnTransition): string {
  const event = trigger === "" ? "at once" : trigger;
  const text = guard === "" ? event : `${event} [${guard}]`;
  return text.replaceAll(":", "");
}

function idOf(id: string, path: string): string {
  return path === "" ? id : `${id}.${path}`;
}

function prefixOf({ path }: DrawnState): string {
  return path === "" ? "" : `${path}.`;
}

function keyOf(path: string): string {
  return path.split(".")[0] as string;
}

/** Names in Mermaid and SCXML cannot contain dots. */
function withoutDots(path: string): string {
  return path.replaceAll(".", "_");
}

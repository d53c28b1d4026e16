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
  const nodeOf = (state: DrawnState): object => ({
    ...(state.path === "" ? { id } : { id: idOf(id, state.path) }),
    ...(state.description === "" ? {} : { description: state.description }),
    ...(state.kind === "parallel" || state.kind === "final" ? { type: state.kind } : {}),
    ...(state.initial[0] === undefined
      ? {}
      : { initial: keyOf(state.initial[0].slice(prefixOf(state).length)) }),
    ...(state.entry.length === 0 ? {} : { entry: state.entry }),
    ...(state.exit.length === 0 ? {} : { exit: state.exit }),
    ...transitionsOf(state, leaving.get(state.path) ?? [], id),
    ...(state.children.length === 0
      ? {}
      : {
          states: Object.fromEntries(state.children.map((child) => [child.title, nodeOf(child)])),
        }),
  });
  return (
    `import { createMachine } from "xstate";\n\n` +
    `export default createMachine(${JSON.stringify(nodeOf(root), null, 2)});\n`
  );
}

interface Leaving {
  readonly to: string;
  readonly transition: DrawnTransition;
}

function transitionsFrom(edges: DrawnChart["edges"]): ReadonlyMap<string, readonly Leaving[]> {
  const found = new Map<string, Leaving[]>();
  for (const { from, to, transitions } of edges) {
    for (const transition of transitions) {
      found.set(from, [...(found.get(from) ?? []), { to, transition }]);
    }
  }
  return found;
}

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
  // In the order in which their guards are evaluated.
  for (const { to, transition } of [...leaving].sort(
    (a, b) => a.transition.turn - b.transition.turn,
  )) {
    add(transition, to);
  }
  for (const transition of state.internal) add(transition, transition.reenters ? state.path : null);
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

export function mermaidSource({ root, edges }: DrawnChart): string {
  const lines = ["stateDiagram-v2"];
  const write = (state: DrawnState, indent: string): void => {
    for (const initial of state.initial) lines.push(`${indent}[*] --> ${plain(initial)}`);
    for (const child of state.children) {
      lines.push(`${indent}state "${child.title}" as ${plain(child.path)}`);
      if (child.children.length === 0) {
        if (child.kind === "final") lines.push(`${indent}${plain(child.path)} --> [*]`);
        continue;
      }
      lines.push(`${indent}state ${plain(child.path)} {`);
      write(child, `${indent}  `);
      lines.push(`${indent}}`);
    }
  };
  write(root, "  ");
  for (const { from, to, transitions } of edges) {
    // Mermaid has no notation for transitions that apply in all states of the chart.
    if (from === "") continue;
    lines.push(`  ${plain(from)} --> ${plain(to)}: ${transitions.map(label).join(", ")}`);
  }
  return `${lines.join("\n")}\n`;
}

/** https://www.w3.org/TR/scxml/ */
export function scxmlSource({ id, root, edges }: DrawnChart): string {
  const leaving = transitionsFrom(edges);
  const element = (
    { path, kind, initial, children }: DrawnState,
    indent: string,
  ): ComponentChild => {
    const isRoot = path === "";
    const name = isRoot ? "scxml" : kind === "parallel" || kind === "final" ? kind : "state";
    const own = isRoot
      ? { xmlns: "http://www.w3.org/2005/07/scxml", version: "1.0", name: id }
      : { id: plain(path) };
    // The root of an SCXML document cannot have transitions.
    const transitions = (isRoot ? [] : (leaving.get(path) ?? [])).map(
      ({ to, transition: { trigger, guard } }) =>
        h("transition", {
          event: trigger || null,
          cond: guard === "else" ? null : guard || null,
          target: plain(to),
        }),
    );
    const inner = [...transitions, ...children.map((child) => element(child, `${indent}  `))];
    const lines = inner.map((child) => [`\n${indent}  `, child]);
    return h(name, { ...own, initial: initial.map(plain).join(" ") || null }, lines, `\n${indent}`);
  };
  return (
    `<?xml version="1.0" encoding="UTF-8"?>\n` +
    `${renderToString(h(Fragment, null, element(root, "")))}\n`
  );
}

function label({ trigger, guard }: DrawnTransition): string {
  return `${trigger === "" ? "at once" : trigger}${guard === "" ? "" : ` [${guard}]`}`.replaceAll(
    ":",
    "",
  );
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
function plain(path: string): string {
  return path.replaceAll(".", "_");
}

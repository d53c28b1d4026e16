/**
 * A Mermaid state diagram. A transition reads `EVENT (2) [guard] / action`, where the number is its
 * place among the alternatives. Internal transitions are lines in the box of their state.
 *
 * Mermaid allows no such lines in a composite state, and draws no arrow from a composite state to
 * its own child. So a composite state, or the chart itself, may contain a dashed box that stands
 * for all of it.
 */
import {
  type ExportedChart,
  type ExportedState,
  type ExportedTransition,
  isInside,
  plainId,
  statesOf,
} from "./exported-chart.ts";

export function mermaidSource(chart: ExportedChart): string {
  const { root } = chart;

  // Only a composite state can have parallel regions.
  const states = root.kind === "parallel" ? declaration(root, chart) : content(root, chart);
  const boxes = statesOf(root).filter(needsBox).map(boxId);

  const lines = [
    "%% EVENT (n) [guard] / actions. Alternatives are tried in the order of their numbers.",
    ...states,
    ...statesOf(root).flatMap((state) => arrows(state, chart)),
    "classDef whole stroke-dasharray: 4 4",
    ...boxes.map((id) => `class ${id} whole`),
  ];
  return `${["stateDiagram-v2", ...indented(lines)].join("\n")}\n`;
}

function declaration(state: ExportedState, chart: ExportedChart): string[] {
  const id = plainId(state.path);
  if (state.children.length === 0) return box(id, state.key, state, chart);

  return [`state "${state.key}" as ${id} {`, ...indented(content(state, chart)), "}"];
}

/** What is inside a composite state. */
function content(state: ExportedState, chart: ExportedChart): string[] {
  const parts = state.children.map((child) => [
    ...declaration(child, chart),
    ...(child === state.initial ? [`[*] --> ${plainId(child.path)}`] : []),
    ...(child.kind === "final" ? [`${plainId(child.path)} --> [*]`] : []),
  ]);
  const title = state.path === "" ? "the whole chart" : `all of ${state.key}`;
  if (needsBox(state)) parts.push(box(boxId(state), title, state, chart));

  if (state.kind !== "parallel") return parts.flat();
  return parts.flatMap((region, at) => (at === 0 ? region : ["--", ...region]));
}

/** A box with a title, and a line for the state's entry, exit and each internal transition. */
function box(id: string, title: string, state: ExportedState, chart: ExportedChart): string[] {
  const { entry, exit, transitions } = state;
  const lines = [
    ...(entry.length === 0 ? [] : [`entry / ${entry.join(", ")}`]),
    ...(exit.length === 0 ? [] : [`exit / ${exit.join(", ")}`]),
    ...transitions.filter(({ target }) => target === undefined).map((each) => label(each, chart)),
  ];
  return [`state "${title}" as ${id}`, ...lines.map((line) => `${id} : ${line}`)];
}

function arrows(state: ExportedState, chart: ExportedChart): string[] {
  return state.transitions.flatMap((transition) => {
    const { target } = transition;
    if (target === undefined) return [];

    const from = isInside(target, state) ? boxId(state) : plainId(state.path);
    return [`${from} --> ${plainId(target)} : ${label(transition, chart)}`];
  });
}

function needsBox(state: ExportedState): boolean {
  const { children, entry, exit, transitions } = state;
  const staysInside = transitions.some(
    ({ target }) => target === undefined || isInside(target, state),
  );
  return children.length > 0 && (staysInside || entry.length + exit.length > 0);
}

function boxId({ path }: ExportedState): string {
  return `${plainId(path)}__all`;
}

function label(transition: ExportedTransition, chart: ExportedChart): string {
  const { place, guard, target, actions } = transition;

  const words = [trigger(transition, chart)];
  if (place > 0) words.push(`(${place})`);
  if (guard !== undefined) words.push(`[${guard}]`);
  if (guard === undefined && place > 1) words.push("else");

  if (actions.length > 0) words.push(`/ ${actions.join(", ")}`);
  if (actions.length === 0 && target === undefined) words.push("/ nothing");
  return words.join(" ");
}

function trigger({ event, delay }: ExportedTransition, { delaysMs }: ExportedChart): string {
  if (delay === undefined) return event ?? "always";

  const lengthMs = delaysMs.get(delay);
  return lengthMs === null ? `after ${delay}` : `after ${delay} of ${lengthMs} ms`;
}

function indented(lines: readonly string[]): string[] {
  return lines.map((line) => `  ${line}`);
}

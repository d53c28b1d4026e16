/**
 * A document in State Chart XML (https://www.w3.org/TR/scxml/). Actions are logged. Guards and
 * delays are read from two objects of the data model. The tests parse the document and compare it
 * with the chart, but do not run it.
 */
import {
  type ExportedChart,
  type ExportedState,
  type ExportedTransition,
  isInside,
  PLACEHOLDER_MS,
  plainId,
  statesOf,
} from "./exported-chart.ts";

/** A guard's name, as opposed to the words that combine guards. */
const GUARD_NAME = /\b(?!(?:and|or|not)\b)\w+/g;

export function scxmlSource(chart: ExportedChart): string {
  const { id, root } = chart;

  // <scxml> cannot have transitions, so the chart is one state within it. The chart's own final
  // states stand beside that state, because only there do they end the interpreter.
  const finals = root.children.filter(({ kind }) => kind === "final");
  const running = { ...root, children: root.children.filter((child) => !finals.includes(child)) };

  const attributes = {
    xmlns: "http://www.w3.org/2005/07/scxml",
    version: "1.0",
    // Some interpreters use this as the name of a function.
    name: id.replaceAll("-", "_"),
    datamodel: "ecmascript",
    initial: plainId(root.path),
  };
  const document = element("scxml", attributes, [
    ...dataModel(chart),
    ...[running, ...finals].flatMap(stateElement),
  ]);
  return `${['<?xml version="1.0" encoding="UTF-8"?>', ...document].join("\n")}\n`;
}

function dataModel({ root, delaysMs }: ExportedChart): string[] {
  const guardNames = statesOf(root)
    .flatMap(({ transitions }) => transitions)
    .flatMap(({ guard }) => guard?.match(GUARD_NAME) ?? []);
  const guards = [...new Set(guardNames)].map((name) => `${name}: false`);
  const delays = [...delaysMs].map(([name, ms]) => `${name}: '${ms ?? PLACEHOLDER_MS}ms'`);
  const computed = [...delaysMs.keys()].filter((name) => delaysMs.get(name) === null);

  return element("datamodel", {}, [
    ...comment("The server computes its guards. Set them here to try a way through the chart."),
    ...element("data", { id: "guards", expr: `({ ${guards.join(", ")} })` }),
    ...comment(computed.length === 0 ? "" : `Placeholders: ${computed.join(", ")}.`),
    ...element("data", { id: "delays", expr: `({ ${delays.join(", ")} })` }),
  ]);
}

function stateElement(state: ExportedState): string[] {
  const { path, kind, description, initial, entry, exit, transitions, children } = state;

  // A delay is an event that the state sends to itself on entry, and withdraws on exit.
  const delays = [...new Set(transitions.flatMap(({ delay }) => delay ?? []))];
  const sends = delays.flatMap((delay) => {
    const event = timerEvent(state, delay);
    return element("send", { id: event, event, delayexpr: `delays.${delay}` });
  });
  const cancels = delays.flatMap((delay) =>
    element("cancel", { sendid: timerEvent(state, delay) }),
  );
  const onEntry = [...logs(entry), ...sends];
  const onExit = [...logs(exit), ...cancels];

  const name = kind === "parallel" || kind === "final" ? kind : "state";
  return element(name, { id: plainId(path), initial: initial && plainId(initial.path) }, [
    ...comment(description),
    ...(onEntry.length === 0 ? [] : element("onentry", {}, onEntry)),
    ...(onExit.length === 0 ? [] : element("onexit", {}, onExit)),
    ...transitions.flatMap((transition) => transitionElement(state, transition)),
    ...children.flatMap(stateElement),
  ]);
}

function transitionElement(state: ExportedState, transition: ExportedTransition): string[] {
  const { event, delay, guard, target, reenter, actions, description } = transition;

  // Unlike xstate, SCXML leaves a state on the way to its own child, unless it is told not to.
  const staysInside = target !== undefined && isInside(target, state) && !reenter;
  const attributes = {
    event: delay === undefined ? event : timerEvent(state, delay),
    cond: guard && condition(guard),
    target: target && plainId(target),
    type: staysInside ? "internal" : undefined,
  };
  return [...comment(description), ...element("transition", attributes, logs(actions))];
}

/** The name includes the state, because several active states may wait for the same delay. */
function timerEvent({ path }: ExportedState, delay: string): string {
  return `after.${delay}.${plainId(path)}`;
}

/** Turns "one and not other" into "guards.one && !guards.other". */
function condition(guard: string): string {
  return guard
    .replaceAll(GUARD_NAME, "guards.$&")
    .replaceAll(" and ", " && ")
    .replaceAll(" or ", " || ")
    .replaceAll(/\bnot /g, "!");
}

function logs(actions: readonly string[]): string[] {
  return actions.flatMap((action) => element("log", { expr: `'${action}'` }));
}

/** The lines of an element. Attributes that are undefined are left out. */
function element(
  name: string,
  attributes: Readonly<Record<string, string | undefined>>,
  content: readonly string[] = [],
): string[] {
  const written = Object.entries(attributes).flatMap(([key, value]) =>
    value === undefined ? [] : `${key}="${escaped(value)}"`,
  );
  const tag = [name, ...written].join(" ");

  if (content.length === 0) return [`<${tag}/>`];
  return [`<${tag}>`, ...content.map((line) => `  ${line}`), `</${name}>`];
}

function escaped(value: string): string {
  return value.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll('"', "&quot;");
}

/** XML allows no two hyphens in a row within a comment. */
function comment(text: string): string[] {
  return text === "" ? [] : [`<!-- ${text.replaceAll(/-(?=-)/g, "- ")} -->`];
}

/** A module for xstate and Stately's editor, which contains the whole chart as plain data. */
import {
  type ExportedChart,
  type ExportedState,
  type ExportedTransition,
  PLACEHOLDER_MS,
} from "./exported-chart.ts";

export function statelySource({ id, root, delaysMs }: ExportedChart): string {
  const config = { id, ...stateConfig(root, id) };

  // xstate would not wait at all for a delay without a length.
  const delays = Object.fromEntries(
    [...delaysMs].map(([name, ms]) => [name, ms ?? PLACEHOLDER_MS]),
  );
  const computed = [...delaysMs.keys()].filter((name) => delaysMs.get(name) === null);

  return [
    "// To run this chart, give its guards and actions to `provide`.",
    ...(computed.length === 0 ? [] : [`// These delays are placeholders: ${computed.join(", ")}.`]),
    'import { createMachine } from "xstate";',
    "",
    `export default createMachine(${json(config)}, ${json({ delays })});`,
    "",
  ].join("\n");
}

function stateConfig(state: ExportedState, id: string): object {
  const { description, kind, initial, entry, exit, transitions, children } = state;

  const on: Record<string, object[]> = {};
  const after: Record<string, object[]> = {};
  const always: object[] = [];
  for (const transition of transitions) {
    const { event, delay } = transition;
    const config = transitionConfig(transition, id);
    if (event !== undefined) {
      on[event] = [...(on[event] ?? []), config];
    } else if (delay !== undefined) {
      after[delay] = [...(after[delay] ?? []), config];
    } else {
      always.push(config);
    }
  }

  return withoutEmpty({
    description,
    type: kind === "parallel" || kind === "final" ? kind : undefined,
    initial: initial?.key,
    entry,
    exit,
    on,
    after,
    always,
    states: Object.fromEntries(children.map((child) => [child.key, stateConfig(child, id)])),
  });
}

function transitionConfig(transition: ExportedTransition, id: string): object {
  const { guard, target, reenter, actions, description } = transition;
  return withoutEmpty({
    guard,
    target: target === undefined ? undefined : `#${id}.${target}`,
    reenter: reenter || undefined,
    actions,
    description,
  });
}

/** Leaves out the keys whose values are undefined, or an empty text, list or object. */
function withoutEmpty(config: Record<string, object | string | true | undefined>): object {
  return Object.fromEntries(
    Object.entries(config).filter(
      ([, value]) => value === true || Object.keys(value ?? {}).length > 0,
    ),
  );
}

function json(value: object): string {
  return JSON.stringify(value, null, 2);
}

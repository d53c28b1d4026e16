/**
 * What all exports of a view contain: every state, and every transition in the order in which its
 * guard is tried. Guards and actions are represented by their names.
 *
 * The export of a role is the peer chart without the inside of the other roles. Those remain as
 * empty states, so that no alternative of a decision is missing.
 */
import assert from "node:assert";
import type { AnyStateNode } from "xstate";
import { actionType, pathOf } from "../../../src/common/charts/hot-table.ts";
import { type DrawnTransition, drawnTransitions } from "../chart-model.ts";
import { assignments, effectNames } from "../effect-names.ts";
import { VIEWS, type View } from "../views.ts";

/** Stands for a delay that the server computes, in the exports that can be run. */
export const PLACEHOLDER_MS = 1000;

export interface ExportedChart {
  readonly id: string;
  readonly root: ExportedState;

  /** The length of each named delay in ms; null if the server computes it. */
  readonly delaysMs: ReadonlyMap<string, number | null>;
}

export interface ExportedState {
  /** Dotted path; "" is the chart itself. */
  readonly path: string;

  readonly key: string;
  readonly kind: AnyStateNode["type"];
  readonly description: string;
  readonly entry: readonly string[];
  readonly exit: readonly string[];
  readonly transitions: readonly ExportedTransition[];

  /** The child that is entered first; undefined unless the state is compound. */
  readonly initial: ExportedState | undefined;

  readonly children: readonly ExportedState[];
}

export interface ExportedTransition {
  /** The event, or the name of the delay. An eventless transition has neither. */
  readonly event: string | undefined;
  readonly delay: string | undefined;

  /** Position among the alternatives for the same event, from 1; 0 if it has no alternatives. */
  readonly place: number;

  /** "mayReconnect", "not mayReconnect", "one and other". */
  readonly guard: string | undefined;

  /** Path of the target; undefined for an internal transition. */
  readonly target: string | undefined;

  /** Whether the state is left and entered again, even if the target is within it. */
  readonly reenter: boolean;

  readonly actions: readonly string[];
  readonly description: string;
}

export function exportedChart({ chart, role }: View): ExportedChart {
  const { machine } = chart;
  const otherRoles = VIEWS.filter((view) => view.chart === chart)
    .map((view) => view.role)
    .filter((other) => role !== "" && other !== "" && other !== role);
  const root = exportedState(machine.root, otherRoles);

  const delaysMs = new Map<string, number | null>();
  for (const { delay } of statesOf(root).flatMap(({ transitions }) => transitions)) {
    if (delay === undefined) continue;

    const length: unknown = machine.implementations.delays[delay];
    delaysMs.set(delay, typeof length === "number" ? length : null);
  }

  return { id: machine.id, root, delaysMs };
}

/** The state and all its descendants, parents before their children. */
export function statesOf(state: ExportedState): ExportedState[] {
  return [state, ...state.children.flatMap(statesOf)];
}

/** Whether `path` is a descendant of the state. */
export function isInside(path: string, state: ExportedState): boolean {
  return state.path === "" || path.startsWith(`${state.path}.`);
}

/** The id of a state in Mermaid and SCXML, where a dot has other meanings. */
export function plainId(path: string): string {
  return path === "" ? "chart" : path.replaceAll(".", "_");
}

/** @param emptied paths of the states whose inside is left out */
function exportedState(node: AnyStateNode, emptied: readonly string[]): ExportedState {
  const path = pathOf(node);
  assert(node.type !== "history", "The exports have no notation for history states.");

  if (emptied.includes(path)) {
    return {
      path,
      key: node.key,
      kind: "atomic",
      description: "Another role, which has an export of its own.",
      entry: [],
      exit: [],
      transitions: [],
      initial: undefined,
      children: [],
    };
  }

  const children = Object.values(node.states).map((child) => exportedState(child, emptied));
  const initialKey = node.type === "compound" ? node.initial.target[0]?.key : undefined;
  return {
    path,
    key: node.key,
    kind: node.type,
    description: node.description ?? "",
    entry: node.entry.flatMap(actionNames),
    exit: node.exit.flatMap(actionNames),
    transitions: exportedTransitions(node),
    initial: children.find(({ key }) => key === initialKey),
    children,
  };
}

function exportedTransitions(node: AnyStateNode): ExportedTransition[] {
  const definitions = [...node.transitions.values(), node.always ?? []].flatMap((alternatives) =>
    alternatives.map((definition) => ({ definition, hasAlternatives: alternatives.length > 1 })),
  );

  // The drawn transitions are in the same order, and know the names of the guards.
  return drawnTransitions(node, {}).map((drawn, at) => {
    const { definition, hasAlternatives } = definitions[at]!;
    const [section, name] = drawn.configKeys;
    return {
      event: section === "on" ? name : undefined,
      delay: section === "after" ? name : undefined,
      place: hasAlternatives ? drawn.index + 1 : 0,
      guard: definition.guard === undefined ? undefined : drawn.guard,
      target: drawn.target,
      reenter: drawn.reenter,
      actions:
        drawn.handler === undefined ? definition.actions.flatMap(actionNames) : hotActions(drawn),
      description: drawn.description,
    };
  });
}

/** The handler of a hot event. The guard that it checks is no condition of the transition. */
function hotActions({ handler, checks }: DrawnTransition): string[] {
  return [checks === undefined ? `${handler}` : `${handler} checking ${checks}`];
}

/** "packet.send ACK" for an effect, and "assign newEpoch" for each changed field of the context. */
function actionNames(action: unknown): string[] {
  // xstate also adds actions that start and cancel the timers of `after`, which have no name here.
  if (actionType(action) !== "xstate.assign") return effectNames(action);

  const fields = assignments([action]).map((text) => `assign ${text.split(" ")[0]}`);
  return fields.length > 0 ? fields : ["assign"];
}

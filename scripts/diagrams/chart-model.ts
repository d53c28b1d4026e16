/**
 * The first step of drawing a chart: reads an xstate machine into plain data, a tree of states and
 * a list of edges, with all their texts. Layouts and exports work on this data.
 *
 * A hot event is a frequent one that changes no state. The chart only names the function that
 * handles it.
 */
import type { AnyStateMachine, AnyStateNode } from "xstate";
import { actionsIn } from "../../spec/abstract-actions.ts";
import type { HotParams } from "../../spec/chart-actions.ts";
import type { EventSource } from "../../spec/event-sources.ts";
import { actionType, pathOf } from "../../src/common/charts/hot-table.ts";
import { eventName } from "../../src/web/viewer/chart-data.ts";
import { assignments, effectNames } from "./effect-names.ts";

type StateKind = "atomic" | "compound" | "parallel" | "final" | "history";

export interface DrawnState {
  /** Dotted path; "" is the chart itself. */
  readonly path: string;

  readonly title: string;
  readonly kind: StateKind;
  readonly description: string;

  /** Effects on entry and exit. */
  readonly entry: readonly string[];
  readonly exit: readonly string[];

  /** Transitions that do not leave the state, including those that re-enter it. */
  readonly internal: readonly DrawnTransition[];

  /** Events that are listed but have no effect. */
  readonly ignored: readonly string[];

  /** The hot events of the state. */
  readonly hot: readonly DrawnTransition[];

  /** Paths of the children that are entered by default. */
  readonly initial: readonly string[];

  readonly children: readonly DrawnState[];

  /** Whether it has children that are not shown. */
  readonly isClosed?: true;
}

export interface DrawnTransition {
  /** Key of the transition in coverage data: "path EVENT#index". */
  readonly key: string;

  /**
   * Where the transition is written in its state's configuration: the keys that lead to it, such as
   * "on" and the event, and its index among the alternatives there.
   */
  readonly configKeys: readonly string[];
  readonly index: number;

  /** "LEADERINFO", "after initLimit", "done", or "" for an eventless transition. */
  readonly trigger: string;

  /**
   * Source of the event; undefined for an eventless transition and if the chart does not specify
   * it.
   */
  readonly source: EventSource | undefined;

  /** Position among several guarded transitions, from 1; 0 if the order does not matter. */
  readonly guardOrder: number;

  /** "mayReconnect"; "else" after guarded alternatives; "" without a guard. */
  readonly guard: string;

  readonly effects: readonly string[];

  /** Changed fields of the context: "newEpoch ← event.epoch". */
  readonly assigns: readonly string[];

  readonly description: string;

  /** Path of the target, if there is one. */
  readonly target: string | undefined;

  /** Whether the target is another state; the transition is then drawn as an edge. */
  readonly leaves: boolean;

  /** Whether the target is the state itself. */
  readonly targetsItself: boolean;

  /** Whether the state is left and entered again, even if the target is within it. */
  readonly reenter: boolean;

  /** The actions of the proved protocol (spec/proof) that the transition implements. */
  readonly implemented: readonly string[];

  /** For a hot event: the name of the function that handles it. */
  readonly handler: string | undefined;

  /** For a hot event: the guard that its handler checks, if there is one. */
  readonly checks: string | undefined;
}

/** All transitions between two states share one edge. */
export interface DrawnEdge {
  readonly from: string;
  readonly to: string;
  readonly transitions: readonly DrawnTransition[];
}

export interface DrawnChart {
  readonly id: string;
  readonly root: DrawnState;
  readonly edges: readonly DrawnEdge[];
}

type Transition = NonNullable<AnyStateNode["always"]>[number];

/** Where each type of event comes from, such as the network or the disk. */
export type Sources = Readonly<Record<string, EventSource>>;

export function drawnChart(machine: AnyStateMachine, sources: Sources): DrawnChart {
  const edges = new Map<string, { from: string; to: string; transitions: DrawnTransition[] }>();
  const root = drawnState(machine.root, sources, (from, to, transition) => {
    const key = `${from} ${to}`;
    const edge = edges.get(key) ?? { from, to, transitions: [] };
    edge.transitions.push(transition);
    edges.set(key, edge);
  });
  return { id: machine.id, root, edges: [...edges.values()] };
}

type OnEdge = (from: string, to: string, transition: DrawnTransition) => void;

/** Reads a state and its descendants. Transitions to other states are passed to `onEdge`. */
function drawnState(node: AnyStateNode, sources: Sources, onEdge: OnEdge): DrawnState {
  const path = pathOf(node);
  const internal: DrawnTransition[] = [];
  const ignored: string[] = [];
  const hot: DrawnTransition[] = [];

  for (const drawn of drawnTransitions(node, sources)) {
    const isIdle = drawn.target === undefined && drawn.effects.length + drawn.assigns.length === 0;
    if (drawn.handler !== undefined) {
      hot.push(drawn);
    } else if (drawn.target !== undefined && drawn.leaves) {
      onEdge(path, drawn.target, drawn);
    } else if (isIdle && drawn.guard === "") {
      ignored.push(drawn.trigger);
    } else {
      internal.push(drawn);
    }
  }

  const children = Object.values(node.states).map((child) => drawnState(child, sources, onEdge));
  return {
    path,
    title: node.parent === undefined ? node.machine.id : node.key,
    kind: node.type,
    description: node.description ?? "",
    entry: node.entry.flatMap(effectNames),
    exit: node.exit.flatMap(effectNames),
    internal,
    ignored,
    hot,
    initial: node.type === "compound" ? node.initial.target.map(pathOf) : [],
    children,
  };
}

/** All transitions of the state itself. */
export function drawnTransitions(node: AnyStateNode, sources: Sources): DrawnTransition[] {
  const lists: [string, readonly Transition[]][] = [...node.transitions, ["", node.always ?? []]];
  return lists.flatMap(([eventType, all]) =>
    all.map((_, index) => drawnTransition(node, eventType, sources, all, index)),
  );
}

function drawnTransition(
  node: AnyStateNode,
  eventType: string,
  sources: Sources,
  transitions: readonly Transition[],
  index: number,
): DrawnTransition {
  const { guard, target, actions, description, reenter, meta } = transitions[index] as Transition;
  const hot = actions.find((action) => actionType(action) === "hot") as
    | { params: HotParams }
    | undefined;
  const guardedCount = transitions.filter((other) => other.guard !== undefined).length;
  const otherwise = transitions.length > 1 ? "else" : "";

  return {
    key: `${pathOf(node)} ${eventType || "always"}#${index}`,
    configKeys: configKeysOf(node, eventType),
    index,
    trigger: triggerOf(node, eventType),
    source: eventType.startsWith("xstate.after.") ? "clock" : sources[eventType],
    guardOrder: guardedCount > 1 ? index + 1 : 0,
    guard: guard === undefined ? otherwise : guardName(guard),
    effects: actions.flatMap(effectNames),
    assigns: assignments(actions),
    description: description ?? "",
    target: target?.map(pathOf)[0],
    leaves: target !== undefined && target[0] !== node,
    targetsItself: target?.[0] === node,
    reenter,
    handler: hot?.params.handler,
    checks: hot?.params.checks,
    implemented: actionsIn(meta),
  };
}

/** The keys under which the transitions for an event stand in the state's configuration. */
function configKeysOf(node: AnyStateNode, eventType: string): string[] {
  const after = node.after.find((delayed) => delayed.eventType === eventType);
  if (after !== undefined) return ["after", String(after.delay)];
  return eventType === "" ? ["always"] : ["on", eventType];
}

/** The name of an event, and for a timer its length if that is constant. */
function triggerOf(node: AnyStateNode, eventType: string): string {
  const name = eventName(eventType);

  const after = node.after.find((delayed) => delayed.eventType === eventType);
  const delayMs: unknown = after && node.machine.implementations.delays[String(after.delay)];
  return typeof delayMs === "number" ? `${name} (${delayMs} ms)` : name;
}

function guardName(guard: unknown): string {
  if (typeof guard === "string") return guard;

  const { type, name, guards } = guard as {
    type?: string;
    name?: string;
    guards?: readonly unknown[];
  };
  if (guards === undefined) return type ?? "a guard without a name";

  const names = guards.map(guardName);
  // xstate's own combinators are functions with their operands as properties.
  return name === "not" ? `not ${names.join("")}` : names.join(` ${name} `);
}

/** The text of the guard that holds exactly if the given one does not. */
export function negation(guard: string): string {
  if (/ (and|or) /.test(guard)) return `not (${guard})`;
  return guard.startsWith("not ") ? guard.slice("not ".length) : `not ${guard}`;
}

/** A state of xstate and all states in it, parents first. */
export function nodesIn(node: AnyStateNode): AnyStateNode[] {
  return [node, ...Object.values(node.states).flatMap(nodesIn)];
}

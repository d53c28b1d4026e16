/** The content of a chart's diagram as plain data: nested boxes with text, and edges with labels. */
import type { AnyStateMachine, AnyStateNode } from "xstate";
import type { EventSource } from "../../spec/event-sources.ts";
import { actionType, pathOf } from "../../src/common/charts/hot-table.ts";
import { assignments, effectNames } from "./effect-names.ts";

/** "elsewhere" represents a state of another figure. */
type StateKind = "atomic" | "compound" | "parallel" | "final" | "history" | "elsewhere";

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
  readonly hot: readonly DrawnHot[];
  /** Paths of the children that are entered by default. */
  readonly initial: readonly string[];
  readonly children: readonly DrawnState[];
  /** Name of the figure that shows the state's children, if this one does not. */
  readonly figure?: string;
  /** Path of the state that is drawn together with this one. */
  readonly twin?: string;
}

export interface Told {
  /** Key of the transition in coverage data: "path EVENT#index". */
  readonly key: string;
  /** Where two states share a figure (similar-states.ts): the key of the same transition of the other state. */
  readonly twin?: string;
  /** The one of the two states that has the transition, if the other does not. */
  readonly only?: string;
}

export interface DrawnTransition extends Told {
  /** "LEADERINFO", "after initLimit", "done", or "" for an eventless transition. */
  readonly trigger: string;
  /** Source of the event; undefined for an eventless transition and if the chart does not specify it. */
  readonly source: EventSource | undefined;
  /** Position among several guarded transitions, from 1; 0 if the order does not matter. */
  readonly turn: number;
  /** "mayReconnect"; "else" after guarded alternatives; "" without a guard. */
  readonly guard: string;
  readonly effects: readonly string[];
  /** Changed fields of the context: "newEpoch ← event.epoch". */
  readonly assigns: readonly string[];
  readonly description: string;
  /** Whether the target is another state; the transition is then drawn as an edge. */
  readonly leaves: boolean;
  /** Whether the target is the state itself. */
  readonly reenters: boolean;
}

interface DrawnHot extends Told {
  readonly event: string;
  readonly source: EventSource | undefined;
  readonly handler: string;
}

/** All transitions between two states share one edge. */
export interface DrawnEdge {
  readonly from: string;
  readonly to: string;
  readonly transitions: readonly DrawnTransition[];
}

export interface DrawnChart {
  readonly id: string;
  /** If two states share a figure, the path of the first one. */
  readonly alike?: readonly [string, string];
  readonly root: DrawnState;
  readonly edges: readonly DrawnEdge[];
}

type Transition = NonNullable<AnyStateNode["always"]>[number];

/** Source by event type. */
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

function drawnState(node: AnyStateNode, sources: Sources, onEdge: OnEdge): DrawnState {
  const path = pathOf(node);
  const internal: DrawnTransition[] = [];
  const ignored: string[] = [];
  const hot: DrawnHot[] = [];
  const lists: [string, readonly Transition[]][] = [...node.transitions, ["", node.always ?? []]];
  for (const [eventType, transitions] of lists) {
    for (const [index, transition] of transitions.entries()) {
      const key = `${path} ${eventType || "always"}#${index}`;
      const [action] = transition.actions as readonly unknown[];
      if (action !== undefined && actionType(action) === "hot") {
        hot.push({
          key,
          event: eventType,
          source: sources[eventType],
          handler: (action as { params: { handler: string } }).params.handler,
        });
        continue;
      }
      const drawn = drawnTransition(node, key, eventType, sources, transitions, index);
      const [target] = transition.target ?? [];
      if (target !== undefined && drawn.leaves) onEdge(path, pathOf(target), drawn);
      else if (target === undefined && transition.actions.length === 0 && drawn.guard === "") ignored.push(eventType);
      else internal.push(drawn);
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

function drawnTransition(
  node: AnyStateNode,
  key: string,
  eventType: string,
  sources: Sources,
  transitions: readonly Transition[],
  index: number,
): DrawnTransition {
  const { guard, target, actions, description } = transitions[index] as Transition;
  const guarded = transitions.filter((it) => it.guard !== undefined).length;
  const otherwise = transitions.length > 1 ? "else" : "";
  return {
    key,
    trigger: triggerOf(node, eventType),
    source: eventType.startsWith("xstate.after.") ? "clock" : sources[eventType],
    turn: guarded > 1 ? index + 1 : 0,
    guard: guard === undefined ? otherwise : guardName(guard),
    effects: actions.flatMap(effectNames),
    assigns: assignments(actions),
    description: description ?? "",
    leaves: target !== undefined && target[0] !== node,
    reenters: target?.[0] === node,
  };
}

function triggerOf(node: AnyStateNode, eventType: string): string {
  if (eventType.startsWith("xstate.done.state.")) return "done";
  const after = node.after.find((it) => it.eventType === eventType);
  if (after === undefined) return eventType;
  const named = String(after.delay);
  const delayMs: unknown = node.machine.implementations.delays[named];
  return typeof delayMs === "number" ? `after ${named} (${delayMs} ms)` : `after ${named}`;
}

function guardName(guard: unknown): string {
  if (typeof guard === "string") return guard;
  const { type, name, guards } = guard as { type?: string; name?: string; guards?: readonly unknown[] };
  if (guards === undefined) return type ?? "a guard without a name";
  const names = guards.map(guardName);
  // xstate's own combinators are functions with their operands as properties.
  return name === "not" ? `not ${names.join("")}` : names.join(` ${name} `);
}

/**
 * Lets frequent events bypass xstate's interpreter, whose steps cost microseconds.
 *
 * A statechart (a "chart") declares such an event, for example a follower's ACK, as *hot*: the
 * transition is the only one for its event, has no target and no guard, and has a single action
 * `hot` that names a handler. The interpreter would therefore never change the state, and a table
 * can replace it. This file computes that table: for each combination of active states, the name of
 * the handler by event. A request then costs one property read.
 *
 * `compileHotTable` rejects charts that violate the rules for hot transitions, and
 * model-tests/conformance/compiled-charts checks that table and interpreter agree.
 */
import type { AnyMachineSnapshot, AnyStateMachine, AnyStateNode } from "xstate";
import type { HotParams } from "../../../spec/chart-actions.ts";
import { assert } from "../assert.ts";

/**
 * One combination of active states (a "configuration" in statechart terms), with everything that
 * can be computed before an event arrives.
 */
export interface StateConfiguration {
  /** The id of the chart. */
  readonly chart: string;

  /**
   * Dotted path of the leaf state; the leaves of parallel states in document order, joined by a
   * comma.
   */
  readonly path: string;

  /** Name of the handler by event type, for hot events only. */
  readonly handlerNames: Readonly<Record<string, string | undefined>>;

  /** Dotted paths of all active states, leaves or not. */
  readonly active: ReadonlySet<string>;

  /** The tags of these states. */
  readonly tags: ReadonlySet<string>;

  /** Whether an active state has a transition for the event; a guard may still prevent it. */
  hasTransitionFor(eventType: string): boolean;
}

/**
 * The combinations of parallel regions multiply. A chart with more than this could neither be
 * understood nor compiled.
 */
const MAX_CONFIGURATIONS = 4096;

/** All state configurations of one chart, and the lookup of a snapshot's configuration. */
export class HotTable {
  readonly configurations: readonly StateConfiguration[];
  /** The configurations with a single leaf, which are found without building a key. */
  readonly #byLeaf = new Map<AnyStateNode, StateConfiguration>();
  /** The configurations of parallel states, by `keyOf` their leaves. */
  readonly #byLeaves = new Map<string, StateConfiguration>();

  constructor(machine: AnyStateMachine) {
    checkHotTransitions(machine.root);

    const configurations: StateConfiguration[] = [];
    for (const leaves of leafSets(machine.root)) {
      assert(
        configurations.length < MAX_CONFIGURATIONS,
        `The parallel states of the statechart ${machine.id} have at most ` +
          `${MAX_CONFIGURATIONS} combinations.`,
      );

      const configuration = describeConfiguration(machine, leaves);
      configurations.push(configuration);

      const [leaf] = leaves;
      if (leaves.length === 1 && leaf !== undefined) {
        this.#byLeaf.set(leaf, configuration);
      } else {
        this.#byLeaves.set(keyOf(leaves), configuration);
      }
    }

    this.configurations = configurations;
  }

  /** The configuration that the snapshot is in. */
  of(snapshot: AnyMachineSnapshot): StateConfiguration {
    let leaf: AnyStateNode | undefined;
    for (const node of snapshot._nodes) {
      if (!isLeaf(node)) continue;
      if (leaf !== undefined) return this.#ofParallelStates(snapshot);
      leaf = node;
    }

    const configuration = leaf && this.#byLeaf.get(leaf);
    assert(
      configuration !== undefined,
      "A state is looked up only in the table of its own statechart.",
    );
    return configuration;
  }

  #ofParallelStates(snapshot: AnyMachineSnapshot): StateConfiguration {
    const configuration = this.#byLeaves.get(keyOf(snapshot._nodes.filter(isLeaf)));
    assert(
      configuration !== undefined,
      "A state is looked up only in the table of its own statechart.",
    );
    return configuration;
  }
}

const tables = new WeakMap<AnyStateMachine, HotTable>();

/**
 * The machine's table, compiled at first use and shared by all its runners. Checks the rules for
 * hot transitions.
 */
export function compileHotTable(machine: AnyStateMachine): HotTable {
  let table = tables.get(machine);
  if (table === undefined) {
    table = new HotTable(machine);
    tables.set(machine, table);
  }
  return table;
}

function isLeaf(node: AnyStateNode): boolean {
  return node.type === "atomic" || node.type === "final";
}

/**
 * A key for a set of leaves, whatever their order. `order` is xstate's unique number of a state.
 */
function keyOf(leaves: readonly AnyStateNode[]): string {
  return leaves
    .map((leaf) => leaf.order)
    .sort((a, b) => a - b)
    .join(",");
}

/** All combinations of leaves in which the node can be active. */
function leafSets(node: AnyStateNode): AnyStateNode[][] {
  if (isLeaf(node)) return [[node]];

  const children = Object.values(node.states).filter((child) => child.type !== "history");
  if (node.type !== "parallel") return children.flatMap(leafSets);

  // All regions of a parallel state are active at once: the result is their Cartesian product.
  let combinations: AnyStateNode[][] = [[]];
  for (const region of children) {
    const regionSets = leafSets(region);
    combinations = combinations.flatMap((set) => regionSets.map((more) => [...set, ...more]));
  }
  return combinations;
}

/** The dotted path of a state, such as "following.broadcast"; "" for the root. */
export function pathOf(node: AnyStateNode): string {
  return node.path.join(".");
}

function describeConfiguration(
  machine: AnyStateMachine,
  leaves: readonly AnyStateNode[],
): StateConfiguration {
  // The active states are the leaves and all their ancestors.
  const nodes = new Set<AnyStateNode>();
  for (const leaf of leaves) {
    for (let node: AnyStateNode | undefined = leaf; node !== undefined; node = node.parent) {
      nodes.add(node);
    }
  }

  // Collect the events for which these states have transitions.
  const exact = new Set<string>();
  const hot = new Set<string>();
  const wildcards: string[] = [];
  for (const node of nodes) {
    for (const [descriptor, transitions] of node.transitions) {
      if (isWildcard(descriptor)) {
        wildcards.push(descriptor);
      } else {
        exact.add(descriptor);
      }
      if (transitions.some(isHot)) hot.add(descriptor);
    }
  }

  // An event that is hot in an outer state has no handler if an inner state takes it first.
  const handlerNames: Record<string, string | undefined> = Object.create(null);
  for (const eventType of hot) {
    const handler = hotHandlerFor(machine.root, nodes, eventType);
    if (handler !== undefined) handlerNames[eventType] = handler;
  }

  return {
    chart: machine.id,
    path: leaves.map(pathOf).join(","),
    handlerNames,
    active: new Set([...nodes].map(pathOf)),
    tags: new Set([...nodes].flatMap(({ tags }) => tags)),
    hasTransitionFor: (eventType) =>
      exact.has(eventType) ||
      wildcards.some((descriptor) => wildcardMatches(descriptor, eventType)),
  };
}

/** xstate's definition of a transition. */
type Transition =
  ReturnType<AnyStateNode["transitions"]["get"]> extends (infer T)[] | undefined ? T : never;

/**
 * The handler that the interpreter would select for this event: regions first, then the state
 * itself, then its parents. Throws if a guard decides between a hot and another transition, because
 * a table cannot evaluate guards.
 */
function hotHandlerFor(
  root: AnyStateNode,
  active: ReadonlySet<AnyStateNode>,
  eventType: string,
): string | undefined {
  const chosen = candidates(root, active, eventType);
  const hot = chosen.find(isHot);
  if (hot === undefined) return undefined;

  const where = `Event ${eventType} in chart ${root.machine.id}`;
  assert(
    chosen.length === 1,
    `${where}: no other transition shares its event with a hot one (${describe(chosen)}).`,
  );
  return handlerOf(hot);
}

/** All transitions that could be selected; there can be several with guards or parallel regions. */
function candidates(
  node: AnyStateNode,
  active: ReadonlySet<AnyStateNode>,
  eventType: string,
): Transition[] {
  const inner = Object.values(node.states).filter((child) => active.has(child));
  const chosen = inner.flatMap((child) => candidates(child, active, eventType));

  // The parent's transitions count unless an active child certainly handles the event.
  if (inner.some((child) => alwaysHandles(child, active, eventType))) return chosen;
  return [...chosen, ...ownCandidates(node, eventType)];
}

/**
 * Whether this state or an active state below it has a transition without a guard for the event.
 */
function alwaysHandles(
  node: AnyStateNode,
  active: ReadonlySet<AnyStateNode>,
  eventType: string,
): boolean {
  if (ownCandidates(node, eventType).some((transition) => transition.guard === undefined)) {
    return true;
  }

  return Object.values(node.states).some(
    (child) => active.has(child) && alwaysHandles(child, active, eventType),
  );
}

/**
 * The transitions of one state for an event, in the interpreter's order, up to the first without a
 * guard.
 */
function ownCandidates(node: AnyStateNode, eventType: string): Transition[] {
  const exact = node.transitions.get(eventType) ?? [];

  // The interpreter tries the longest wildcard first.
  const byWildcard = [...node.transitions.keys()]
    .filter((descriptor) => isWildcard(descriptor) && wildcardMatches(descriptor, eventType))
    .sort((a, b) => b.length - a.length)
    .flatMap((descriptor) => node.transitions.get(descriptor) ?? []);

  const transitions = [...exact, ...byWildcard];
  const firstUnguarded = transitions.findIndex((transition) => transition.guard === undefined);
  return firstUnguarded < 0 ? transitions : transitions.slice(0, firstUnguarded + 1);
}

function isWildcard(descriptor: string): boolean {
  return descriptor === "*" || descriptor.endsWith(".*");
}

/** xstate's rule: "*" matches every event, and "a.*" matches "a" and "a.b". */
function wildcardMatches(descriptor: string, eventType: string): boolean {
  if (descriptor === "*") return true;

  const prefix = descriptor.slice(0, -".*".length);
  return eventType === prefix || eventType.startsWith(`${prefix}.`);
}

/** Type of an action in any of the notations that xstate allows. */
export function actionType(action: unknown): string {
  if (typeof action === "string") return action;

  if (typeof action === "function" || (typeof action === "object" && action !== null)) {
    const { type } = action as { type?: unknown };
    if (typeof type === "string") return type;
  }

  return "(inline function)";
}

function isHot(transition: Transition): boolean {
  return transition.actions.some((action) => actionType(action) === "hot");
}

function handlerOf(transition: Transition): string {
  const [action] = transition.actions as readonly unknown[];
  const { handler } = (action as { params: HotParams }).params;
  return handler;
}

/** Names the states of transitions, for an error message. */
function describe(transitions: readonly Transition[]): string {
  return transitions
    .map((transition) => `in ${pathOf(transition.source) || "the root"}`)
    .join(", ");
}

/** Checks, for a state and all below it, the rules that apply to each hot transition by itself. */
function checkHotTransitions(node: AnyStateNode): void {
  const where = `Chart ${node.machine.id}, state ${pathOf(node) || "(root)"}`;
  for (const action of [...node.entry, ...node.exit]) {
    assert(actionType(action) !== "hot", `${where}: "hot" is not an entry or exit action.`);
  }
  for (const transition of node.always ?? []) {
    assert(!isHot(transition), `${where}: a transition without an event is not hot.`);
  }

  for (const [eventType, transitions] of node.transitions) {
    if (transitions.some(isHot)) checkHot(`${where}, event ${eventType}`, eventType, transitions);
  }

  for (const child of Object.values(node.states)) checkHotTransitions(child);
}

/** Checks the transitions of one state for one event, of which at least one is hot. */
function checkHot(where: string, eventType: string, transitions: readonly Transition[]): void {
  assert(!isWildcard(eventType), `${where}: a hot transition names its event.`);
  assert(transitions.length === 1, `${where}: a hot transition is the only one for its event.`);

  const [transition] = transitions as readonly [Transition];
  assert(transition.target === undefined, `${where}: a hot transition has no target.`);
  assert(transition.guard === undefined, `${where}: a hot transition has no guard.`);
  assert(!transition.reenter, `${where}: a hot transition does not reenter its state.`);
  assert(
    transition.actions.length === 1,
    `${where}: "hot" is the only action of a hot transition.`,
  );

  const [action] = transition.actions as readonly unknown[];
  const params = (action as { params?: { handler?: unknown } }).params;
  assert(
    typeof params?.handler === "string",
    `${where}: a hot action names its handler in plain params.`,
  );
}

/**
 * Walks through a chart by hand. The reader decides what guards would decide, and also takes
 * eventless transitions one by one. xstate does the rest: which transitions apply, what is left and
 * entered, and what parallel states do.
 */
import {
  type AnyMachineSnapshot,
  type AnyStateMachine,
  createMachine,
  type StateValue,
  transition,
} from "xstate";
import {
  AT_ONCE,
  type Chart,
  isWithin,
  nameOf,
  parentOf,
  type State,
  type Transition,
} from "./atlas.ts";

export interface Walked {
  /** The innermost active states: several within a parallel state. */
  readonly leaves: readonly string[];
  /** Effects and handlers of the step, with those of the states that it has left and entered. */
  readonly effects: readonly string[];
}

/** The innermost states that are active after entering `paths`. */
export function leavesAt(chart: Chart, paths: readonly string[]): readonly string[] {
  return leavesOf(snapshotAt(chart, paths).value);
}

/** The transitions that can be taken, innermost first. */
export function choicesAt(chart: Chart, leaves: readonly string[]): Transition[] {
  const snapshot = snapshotAt(chart, leaves);
  if (snapshot.status !== "active") return [];
  const canBeTaken = ({ from, event, key }: Transition): boolean =>
    leaves.some((leaf) => isWithin(leaf, from)) &&
    machineOf(chart)
      .getTransitionData(snapshot, { type: event, key })
      .some(({ description }) => description === key);
  return chart.transitions.filter(canBeTaken).sort((a, b) => b.from.length - a.from.length);
}

export function fire(chart: Chart, leaves: readonly string[], { event, key }: Transition): Walked {
  const [next, actions] = transition(machineOf(chart), snapshotAt(chart, leaves), {
    type: event,
    key,
  });
  return {
    leaves: leavesOf(next.value),
    effects: actions.map(({ type }: { type: string }) => type),
  };
}

/**
 * Where the transition can be taken: `preferred`, if possible. An inner state may take the same
 * event itself.
 */
export function startOf(
  chart: Chart,
  taken: Transition,
  preferred: readonly string[],
): readonly string[] {
  const inner = chart.states
    .filter(({ path }) => isWithin(path, taken.from))
    .map(({ path }) => [path]);
  const start = [preferred, ...inner].find((paths) =>
    choicesAt(chart, leavesAt(chart, paths)).includes(taken),
  );
  return leavesAt(chart, start ?? preferred);
}

interface Effects {
  readonly always: readonly string[];
  /** Those that depend on which of the states within its source is left. */
  readonly sometimes: readonly string[];
}

/** Its own effects, and those of the states that it leaves and enters. */
export function effectsOf(chart: Chart, taken: Transition): Effects {
  const known = effects.get(taken);
  if (known !== undefined) return known;
  const inner = chart.states
    .filter(({ path }) => isWithin(path, taken.from))
    .map(({ path }) => leavesAt(chart, [path]));
  const ways = inner
    .filter((leaves) => choicesAt(chart, leaves).includes(taken))
    .map((leaves) => fire(chart, leaves, taken).effects);
  const isAlways = (effect: string): boolean => ways.every((way) => way.includes(effect));
  const found = {
    always: ways[0]?.filter(isAlways) ?? [],
    sometimes: [...new Set(ways.flat())].filter((it) => !isAlways(it)),
  };
  effects.set(taken, found);
  return found;
}

const effects = new WeakMap<Transition, Effects>();
const machines = new WeakMap<Chart, AnyStateMachine>();

function machineOf(chart: Chart): AnyStateMachine {
  const machine = machines.get(chart) ?? createMachine(configOf(chart, chart.states[0] as State));
  machines.set(chart, machine);
  return machine;
}

function configOf(chart: Chart, { path, kind, initial, entry, exit }: State): object {
  const on: Record<string, object[]> = {};
  for (const {
    key,
    from,
    to,
    reenters,
    event,
    guard,
    effects = [],
    handler,
  } of chart.transitions) {
    if (from !== path) continue;
    const isCertain = guard === undefined && event !== AT_ONCE;
    on[event] ??= [];
    on[event].push({
      description: key,
      guard: ({ event }: { event: { key: string } }) => isCertain || event.key === key,
      target: to === undefined ? undefined : `#${idOf(to)}`,
      reenter: reenters,
      actions: handler ?? effects,
    });
  }
  const children = chart.states.filter(
    (state) => state.path !== "" && parentOf(state.path) === path,
  );
  const states = Object.fromEntries(
    children.map((child) => [nameOf(child.path), configOf(chart, child)]),
  );
  return {
    id: idOf(path),
    type: kind,
    initial: initial && nameOf(initial),
    entry,
    exit,
    on,
    states,
  };
}

/** xstate reads a dot in a target as a step down. */
function idOf(path: string): string {
  return `/${path.replaceAll(".", "/")}`;
}

function snapshotAt(chart: Chart, paths: readonly string[]): AnyMachineSnapshot {
  type Tree = { [name: string]: Tree };
  const value: Tree = {};
  for (const path of paths.filter((it) => it !== "")) {
    let inner = value;
    for (const name of path.split(".")) inner = inner[name] ??= {};
  }
  return machineOf(chart).resolveState({ value, context: {} });
}

/** The dotted paths of the innermost states in a value of xstate. */
export function leavesOf(value: StateValue): string[] {
  if (typeof value === "string") return [value];
  return Object.entries(value).flatMap(([name, inner = {}]) => {
    const leaves = leavesOf(inner);
    return leaves.length === 0 ? [name] : leaves.map((leaf) => `${name}.${leaf}`);
  });
}

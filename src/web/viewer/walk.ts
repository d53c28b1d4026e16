/**
 * Lets the reader of the viewer walk through a statechart by hand. The reader decides what guards
 * would decide, and also takes eventless transitions one by one. For the rest, an xstate machine is
 * rebuilt from the chart's data: it knows which transitions apply, which states are left and
 * entered, and what parallel states do.
 *
 * A position in a chart is given as "leaves": the paths of the innermost active states.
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
} from "./chart-data.ts";

/** The result of firing a transition. */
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

  // An inner state may take the event itself, so xstate is asked which transition wins.
  const canBeTaken = ({ from, event, key }: Transition): boolean =>
    leaves.some((leaf) => isWithin(leaf, from)) &&
    machineOf(chart)
      .getTransitionData(snapshot, { type: event, key })
      .some(({ description }) => description === key);
  return chart.transitions.filter(canBeTaken).sort((a, b) => b.from.length - a.from.length);
}

/** Takes a transition from these states, whatever its guard would say. */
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
 * A position from which the transition can be taken: `preferred` if possible, or else a state
 * within the transition's source. Not every such state will do, since an inner state may take the
 * same event itself.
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
  /** Effects that depend on which of the states within the transition's source is left. */
  readonly sometimes: readonly string[];
}

const effectsCache = new WeakMap<Transition, Effects>();
const machineCache = new WeakMap<Chart, AnyStateMachine>();

/** The transition's own effects, and those of the states that it leaves and enters. */
export function effectsOf(chart: Chart, taken: Transition): Effects {
  const cached = effectsCache.get(taken);
  if (cached !== undefined) return cached;

  // Fire the transition from every state in which that is possible.
  const outcomes = chart.states
    .filter(({ path }) => isWithin(path, taken.from))
    .map(({ path }) => leavesAt(chart, [path]))
    .filter((leaves) => choicesAt(chart, leaves).includes(taken))
    .map((leaves) => fire(chart, leaves, taken).effects);

  const isAlways = (effect: string): boolean =>
    outcomes.every((outcome) => outcome.includes(effect));
  const effects = {
    always: outcomes[0]?.filter(isAlways) ?? [],
    sometimes: [...new Set(outcomes.flat())].filter((effect) => !isAlways(effect)),
  };
  effectsCache.set(taken, effects);
  return effects;
}

function machineOf(chart: Chart): AnyStateMachine {
  const machine =
    machineCache.get(chart) ?? createMachine(configOf(chart, chart.states[0] as State));
  machineCache.set(chart, machine);
  return machine;
}

/** The xstate configuration of a state and of everything in it. */
function configOf(chart: Chart, { path, kind, initial, entry, exit }: State): object {
  const on: Record<string, object[]> = {};
  for (const outgoing of chart.transitions.filter(({ from }) => from === path)) {
    const { key, to, reenters, event, guard, effects = [], handler } = outgoing;

    // In place of the real guard, the fired event names the transition that the reader has chosen.
    const isUnconditional = guard === undefined && event !== AT_ONCE;
    on[event] ??= [];
    on[event].push({
      description: key,
      guard: ({ event }: { event: { key: string } }) => isUnconditional || event.key === key,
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

/** The id of a state in the machine. It has no dots, which xstate would read as steps downwards. */
function idOf(path: string): string {
  return `/${path.replaceAll(".", "/")}`;
}

/** The machine's snapshot after entering these states. */
function snapshotAt(chart: Chart, paths: readonly string[]): AnyMachineSnapshot {
  type Tree = { [name: string]: Tree };
  const value: Tree = {};

  for (const path of paths) {
    if (path === "") continue;

    let inner = value;
    for (const name of path.split(".")) {
      inner[name] ??= {};
      inner = inner[name];
    }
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

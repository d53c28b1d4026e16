/**
 * Checks the `reachable` properties of a model after a complete search: from every reachable state,
 * a goal can still be reached without relying on faults.
 *
 * The check works backwards. It marks the goal states, then all states with a step into a marked
 * state, until nothing changes. An unmarked state is a dead end, or belongs to a set of states that
 * only lead to each other.
 */

import type { StateProperty } from "./model.ts";
import type { NumberList } from "./state-store.ts";

/**
 * Steps by state number: the targets of state n are `targets[offsets[n] .. offsets[n + 1])`.
 * `goals` are bit sets: the lower half has the goals that hold in the state, the upper half those
 * that need not be reachable from it.
 */
export interface RecordedGraph {
  readonly offsets: NumberList;
  readonly targets: NumberList;
  readonly goals: NumberList;
}

/** Goal 0 in the upper half of `RecordedGraph.goals`. */
export const EXEMPT = 1 << 16;

/** A goal that cannot be reached from some states. */
export interface DeadEnd {
  readonly property: string;
  /** The unmarked state that is closest to an initial state. */
  readonly state: number;
  /** Number of states from which the goal cannot be reached. */
  readonly count: number;
}

/**
 * The violated properties, each with its closest dead end. `states`: number of states in the graph.
 */
export function unreachableGoals<State>(
  goals: readonly StateProperty<State>[],
  graph: RecordedGraph,
  states: number,
): DeadEnd[] {
  const reverse = reversed(graph, states);
  const found: DeadEnd[] = [];

  goals.forEach((goal, index) => {
    const marked = markStatesThatReach(index, graph, reverse, states);

    // Numbers increase with the distance from the start, so the first unmarked state has a shortest
    // trace.
    const isDeadEnd = (mark: number, state: number) =>
      mark === 0 && (graph.goals.at(state) & (EXEMPT << index)) === 0;
    const nearest = marked.findIndex(isDeadEnd);
    if (nearest === -1) return;

    const count = marked.reduce((sum, mark, state) => sum + (isDeadEnd(mark, state) ? 1 : 0), 0);
    found.push({ property: goal.name, state: nearest, count });
  });

  return found;
}

/** Returns a 1 for each state from which the goal with this index can be reached, and else a 0. */
function markStatesThatReach(
  goalIndex: number,
  graph: RecordedGraph,
  reverse: ReverseGraph,
  states: number,
): Uint8Array {
  const marked = new Uint8Array(states);
  const work: number[] = [];

  for (let state = 0; state < states; state++) {
    if ((graph.goals.at(state) & (1 << goalIndex)) === 0) continue;
    marked[state] = 1;
    work.push(state);
  }

  for (let state = work.pop(); state !== undefined; state = work.pop()) {
    const end = reverse.offsets[state + 1] as number;
    for (let edge = reverse.offsets[state] as number; edge < end; edge++) {
      const source = reverse.sources[edge] as number;
      if (marked[source] === 1) continue;
      marked[source] = 1;
      work.push(source);
    }
  }

  return marked;
}

/** The states with a step into state n are `sources[offsets[n] .. offsets[n + 1])`. */
interface ReverseGraph {
  readonly offsets: Uint32Array;
  readonly sources: Uint32Array;
}

/** Reverses every edge, with a counting sort by target. */
function reversed(graph: RecordedGraph, states: number): ReverseGraph {
  const { offsets, targets } = graph;

  // Count the edges into each state. The running sums are where each state's sources start.
  const starts = new Uint32Array(states + 1);
  for (let edge = 0; edge < targets.size; edge++) {
    const target = targets.at(edge);
    starts[target + 1] = (starts[target + 1] as number) + 1;
  }
  for (let state = 0; state < states; state++) {
    starts[state + 1] = (starts[state + 1] as number) + (starts[state] as number);
  }

  // Put the source of each edge into the next free slot of its target.
  const sources = new Uint32Array(targets.size);
  const filled = starts.slice();
  for (let state = 0; state < states; state++) {
    const end = state + 1 < offsets.size ? offsets.at(state + 1) : targets.size;
    for (let edge = offsets.at(state); edge < end; edge++) {
      const target = targets.at(edge);
      const slot = filled[target] as number;
      sources[slot] = state;
      filled[target] = slot + 1;
    }
  }

  return { offsets: starts, sources };
}

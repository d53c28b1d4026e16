/**
 * Operations on a figure, which is the part of a chart that one picture shows. A figure may have
 * closed states, whose children are hidden. A state's path is dotted, as in "leading.broadcast".
 */
import { isWithin } from "../../src/web/viewer/chart-data.ts";
import type { DrawnChart, DrawnEdge, DrawnState } from "./chart-model.ts";

/**
 * The chart without the children of `closed` states. Their arrows begin and end at the closed state
 * instead.
 */
export function withClosedStates(chart: DrawnChart, closed: readonly string[]): DrawnChart {
  const shown = (state: DrawnState): DrawnState =>
    closed.includes(state.path)
      ? { ...state, children: [], initial: [], isClosed: true }
      : { ...state, children: state.children.map(shown) };

  const outermostFirst = [...closed].sort((a, b) => a.length - b.length);
  const visible = (path: string): string =>
    outermostFirst.find((around) => isWithin(path, around)) ?? path;
  const edges = chart.edges.map((edge) => ({
    ...edge,
    from: visible(edge.from),
    to: visible(edge.to),
  }));

  return { ...chart, root: shown(chart.root), edges: mergeEdges(edges) };
}

/** Merges the edges into one for each pair of different states. */
export function mergeEdges(edges: readonly DrawnEdge[]): DrawnEdge[] {
  const byEnds = new Map<string, DrawnEdge>();
  for (const edge of edges.filter(({ from, to }) => from !== to)) {
    const key = `${edge.from} ${edge.to}`;
    byEnds.set(key, {
      ...edge,
      transitions: [...(byEnds.get(key)?.transitions ?? []), ...edge.transitions],
    });
  }
  return [...byEnds.values()];
}

/**
 * Lists every combination of open and closed states below a state. A combination has the paths of
 * the outermost closed states. The first combination closes none.
 */
export function waysToClose({ children }: DrawnState): string[][] {
  let combinations: string[][] = [[]];
  for (const child of children) {
    if (child.children.length === 0) continue;

    // The child is either open, with any combination inside it, or closed.
    const choices = [...waysToClose(child), [child.path]];
    combinations = combinations.flatMap((paths) => choices.map((choice) => [...paths, ...choice]));
  }
  return combinations;
}

/** The state and all its descendants, parents before their children. */
export function statesIn(state: DrawnState): DrawnState[] {
  return [state, ...state.children.flatMap(statesIn)];
}

export function stateAt(root: DrawnState, path: string): DrawnState {
  const found = statesIn(root).find((state) => state.path === path);
  if (found === undefined) throw new Error(`There is no state ${path}.`);
  return found;
}

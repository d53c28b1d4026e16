/** What a picture shows of a chart: some states are closed, so that their inside is not seen. */
import { isWithin } from "../../src/web/viewer/atlas.ts";
import type { DrawnChart, DrawnEdge, DrawnState } from "./chart-model.ts";

/**
 * The chart without the children of `closed` states. Their arrows begin and end at the closed state
 * instead.
 */
export function closing(chart: DrawnChart, closed: readonly string[]): DrawnChart {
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
  return { ...chart, root: shown(chart.root), edges: merged(edges) };
}

/** One arrow for each pair of different states. */
export function merged(edges: readonly DrawnEdge[]): DrawnEdge[] {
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
 * Each way to close states below `state`, as the paths of the closed ones that are seen. The first
 * closes none.
 */
export function waysToClose({ children }: DrawnState): string[][] {
  return children
    .filter((child) => child.children.length > 0)
    .map((child) => [...waysToClose(child), [child.path]])
    .reduce<string[][]>(
      (ways, own) => ways.flatMap((way) => own.map((more) => [...way, ...more])),
      [[]],
    );
}

export function statesIn(state: DrawnState): DrawnState[] {
  return [state, ...state.children.flatMap(statesIn)];
}

export function stateAt(root: DrawnState, path: string): DrawnState {
  const found = statesIn(root).find((state) => state.path === path);
  if (found === undefined) throw new Error(`There is no state ${path}.`);
  return found;
}

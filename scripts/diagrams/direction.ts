/**
 * Decides which edges of a diagram point down. Charts list their states in the order of a normal
 * run, so edges in that order point down; so do other edges, unless they would close a cycle. The
 * remaining edges point up.
 */

import { isWithin } from "../../src/web/viewer/chart-data.ts";
import type { DrawnEdge, DrawnState } from "./chart-model.ts";

/**
 * The edges that point up. `states` are all drawn states in document order, parents before their
 * children.
 */
export function backEdges(
  edges: readonly DrawnEdge[],
  states: readonly DrawnState[],
): Set<DrawnEdge> {
  const rank = new Map(states.map(({ path }, index) => [path, index]));
  const initial = new Set(states.flatMap((state) => state.initial));
  const isForward = ({ from, to }: DrawnEdge): boolean =>
    (rank.get(from) ?? 0) < (rank.get(to) ?? 0);

  // The edges that point down so far, which never form a cycle.
  const below = new Map<string, Set<string>>();
  const back = new Set<DrawnEdge>();
  const accept = (from: string, to: string): void => {
    const targets = below.get(from) ?? new Set();
    below.set(from, targets.add(to));
  };
  const reaches = (from: string, to: string): boolean =>
    from === to || [...(below.get(from) ?? [])].some((next) => reaches(next, to));

  for (const edge of [...edges.filter(isForward), ...edges.filter((edge) => !isForward(edge))]) {
    // Nested boxes are laid out level by level, so only the siblings that the edge connects matter.
    const [from, to] = siblings(edge);
    if (from === to) continue;

    // Initial states are at the top.
    if (initial.has(to) || reaches(to, from)) {
      back.add(edge);
    } else {
      accept(from, to);
    }
  }
  return back;
}

/** The outermost ancestors of each end that do not contain the other end. */
function siblings({ from, to }: DrawnEdge): readonly [string, string] {
  if (isWithin(from, to) || isWithin(to, from)) return ["", ""];

  const a = from.split(".");
  const b = to.split(".");
  let depth = 0;
  while (a[depth] === b[depth]) depth++;
  return [a.slice(0, depth + 1).join("."), b.slice(0, depth + 1).join(".")];
}

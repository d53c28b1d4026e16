/**
 * Decides which arrows an overview has, where they begin and end, and which way each belongs to:
 * the normal way, a way to give up, or another.
 */
import { isWithin, nameOf, type Way } from "../../../src/web/viewer/chart-data.ts";
import type { DrawnChart, DrawnEdge, DrawnTransition } from "../chart-model.ts";
import { mergeEdges, stateAt, statesIn } from "../figures.ts";
import type { Annotations } from "./annotations.ts";

export interface OverviewArrow extends DrawnEdge {
  readonly way: Way | undefined;

  /**
   * Whether the arrow ends beside its state, and its label names the targets. A picture with a
   * normal way draws the ways to give up like this, so that they do not run down the page.
   */
  readonly isShort: boolean;
}

/** The path of the state in which a transition is written. Its key is "path EVENT#index". */
export function sourceOf({ key }: DrawnTransition): string {
  return key.slice(0, key.indexOf(" "));
}

/** The event without the length of its delay, as in "after finalizeWait". */
export function eventOf({ trigger }: DrawnTransition): string {
  return trigger.replace(/ \(.*/, "");
}

/** The key of a transition in `Annotations.remarks`. */
export function remarkKeyOf(transition: DrawnTransition): string {
  const guard = transition.guard === "" ? "" : `[${transition.guard}]`;
  const parts = [nameOf(sourceOf(transition)), eventOf(transition), guard];
  return parts.filter((part) => part !== "").join(" ");
}

/** Whether the transition has no arrow, but a row in the box of its state. */
export function isDrawnAsRow(transition: DrawnTransition, { asRows = [] }: Annotations): boolean {
  return asRows.includes(remarkKeyOf(transition));
}

/** Whether the state is entered to give up. */
export function meansGivingUp(path: string, { givingUp = [] }: Annotations): boolean {
  return givingUp.some((state) => isWithin(path, state));
}

/** The boxes of the normal way in this figure, in which some of its states may be closed. */
export function normalBoxes(figure: DrawnChart, { normalWay = [] }: Annotations): string[] {
  const paths = statesIn(figure.root).map(({ path }) => path);
  const boxes = normalWay.map((state) => paths.findLast((path) => isWithin(state, path)) as string);
  return [...new Set(boxes)];
}

export function arrowsOf(figure: DrawnChart, annotations: Annotations): OverviewArrow[] {
  const normal = normalBoxes(figure, annotations);
  const isWayOut = (transition: DrawnTransition): boolean =>
    meansGivingUp(transition.target ?? "", annotations) ||
    (annotations.alsoGivingUp ?? []).includes(remarkKeyOf(transition));
  const givesUp = ({ transitions }: DrawnEdge): boolean => transitions.every(isWayOut);

  const withArrows = figure.edges
    .map((edge) => ({
      ...edge,
      transitions: edge.transitions.filter((transition) => !isDrawnAsRow(transition, annotations)),
    }))
    .filter(({ transitions }) => transitions.length > 0);

  if (normal.length === 0) {
    const edges = mergeEdges(withArrows.map((edge) => withoutLoop(figure, edge)));
    return edges.map((edge) => ({
      ...edge,
      way: givesUp(edge) ? "givingUp" : undefined,
      isShort: false,
    }));
  }

  // An arrow into a box goes on to the state at which the box begins, so that the normal way is
  // one unbroken line.
  const edges = mergeEdges(
    withArrows
      .filter((edge) => !givesUp(edge))
      .map((edge) => ({ ...edge, to: innermostInitial(figure, edge.to) })),
  );

  // A step of the normal way may be written in a box around its state, and is drawn from the state.
  const normalStart = new Map<DrawnEdge, string>();
  for (const [index, to] of normal.slice(1).entries()) {
    const from = normal[index] as string;
    const entering = edges.filter((edge) => edge.to === to && isWithin(from, edge.from));
    const edge = entering.find((candidate) => candidate.from === from) ?? entering[0];
    if (edge !== undefined) normalStart.set(edge, from);
  }

  // An arrow from a closed box may have several transitions. That of the normal way begins in the
  // box's last state, and is listed first.
  const rank = (it: DrawnTransition) => annotations.normalWay?.indexOf(sourceOf(it)) ?? 0;

  const long = edges.map(
    (edge): OverviewArrow => ({
      ...edge,
      transitions: edge.transitions.toSorted((a, b) => rank(b) - rank(a)),
      from: normalStart.get(edge) ?? edge.from,
      way: normalStart.has(edge) ? "normal" : undefined,
      isShort: false,
    }),
  );
  return [...long, ...shortArrows(withArrows.filter(givesUp))];
}

/** One short arrow for each state, with all its ways to give up. */
function shortArrows(edges: readonly DrawnEdge[]): OverviewArrow[] {
  const byState = new Map<string, OverviewArrow>();
  for (const edge of edges) {
    const transitions = [...(byState.get(edge.from)?.transitions ?? []), ...edge.transitions];
    byState.set(edge.from, { ...edge, transitions, way: "givingUp", isShort: true });
  }
  return [...byState.values()];
}

/** The state that is active after this one is entered. */
function innermostInitial(figure: DrawnChart, path: string): string {
  const [initial] = stateAt(figure.root, path).initial;
  return initial === undefined ? path : innermostInitial(figure, initial);
}

/** An arrow to an ancestor of its source is drawn to that ancestor's initial state. */
function withoutLoop(figure: DrawnChart, edge: DrawnEdge): DrawnEdge {
  const [initial] = stateAt(figure.root, edge.to).initial;
  return isWithin(edge.from, edge.to) && initial !== undefined
    ? withoutLoop(figure, { ...edge, to: initial })
    : edge;
}

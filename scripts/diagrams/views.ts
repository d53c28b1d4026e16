/**
 * The views, which are the subjects of the pictures. Every chart is a view. The peer chart is too
 * large to read at once, so each of its roles (leader, follower, observer) is a view too.
 */
import { type Chart, charts } from "../../spec/charts.ts";
import type { PeerStateName } from "../../spec/peer/peer.machine.ts";
import {
  type DrawnChart,
  type DrawnEdge,
  type DrawnState,
  drawnChart,
  negation,
} from "./chart-model.ts";
import { mergeEdges, statesIn, withClosedStates } from "./figures.ts";

export interface View {
  /** File name without its ending. */
  readonly name: string;
  readonly title: string;
  readonly chart: Chart;

  /** The state that it shows with its neighbours; "" for the whole chart. */
  readonly role: string;
}

const ROLES = [
  ["leader", "leading", "How an elected server establishes its epoch, and when it gives up."],
  ["follower", "following", "How a voter gets from an election to serving."],
  ["observer", "observing", "How a server without a vote gets from an election to serving."],
] as const satisfies readonly (readonly [string, PeerStateName, string])[];

const peer = charts.find(({ machine }) => machine.id === "peer") as Chart;

export const VIEWS: readonly View[] = [
  ...ROLES.map(([name, role, title]) => ({ name, title, chart: peer, role })),
  ...charts.map((chart) => ({ name: chart.machine.id, title: chart.title, chart, role: "" })),
];

/**
 * The part of the chart that a picture of the view shows. The overview of the peer chart hides the
 * inside of the roles, which have views of their own.
 */
export function figureOfView(
  { chart, role }: View,
  { isOverview }: { readonly isOverview: boolean },
): DrawnChart {
  const whole = drawnChart(chart.machine, chart.sources);

  if (role !== "") return figureOfRole(whole, role);
  if (!isOverview) return whole;

  return withClosedStates(
    { ...whole, edges: [...whole.edges, ...restarts(whole)] },
    chart === peer ? ROLES.map(([, path]) => path) : [],
  );
}

/** A transition that re-enters its own state is drawn as an edge to that state's initial child. */
function restarts({ root }: DrawnChart): DrawnEdge[] {
  return statesIn(root).flatMap(({ path, initial, internal }) => {
    const transitions = internal.filter(({ targetsItself }) => targetsItself);
    return transitions.length === 0 ? [] : initial.map((to) => ({ from: path, to, transitions }));
  });
}

/**
 * The figure of one role: its states, its neighbours without their children, and the way back to
 * the election.
 */
function figureOfRole(chart: DrawnChart, role: string): DrawnChart {
  const topOf = (path: string): string => path.split(".")[0] as string;

  // A transition of the chart's root can happen in any state, so it can happen in this role.
  const roleEdges = mergeEdges(
    chart.edges
      .map((edge) => ({ ...edge, from: edge.from || role }))
      .filter(({ from, to }) => [from, to].map(topOf).includes(role)),
  );

  const shown = new Set(roleEdges.flatMap(({ from, to }) => [topOf(from), topOf(to)]));
  const waysBack = chart.edges.filter(({ from, to }) => from === "settling" && shown.has(to));
  const closed = (state: DrawnState): DrawnState => ({ ...state, children: [], initial: [] });
  const children = chart.root.children.filter(({ path }) => shown.has(path));

  return {
    ...chart,
    root: {
      ...chart.root,
      initial: [],
      children: children.map((child) => (child.path === role ? child : closed(child))),
    },
    edges: [...roleEdges, ...waysBack].map((edge) =>
      topOf(edge.from) === role ? edge : withEarlierGuards(edge, chart),
    ),
  };
}

/**
 * For an arrow whose alternatives are not in the picture. The chart takes the first alternative
 * whose guard holds, so the label must also say that all earlier guards have failed.
 */
function withEarlierGuards(edge: DrawnEdge, { edges }: DrawnChart): DrawnEdge {
  const ofSameState = edges
    .flatMap(({ from, transitions }) => (from === edge.from ? transitions : []))
    .sort((a, b) => a.index - b.index);

  const transitions = edge.transitions.map((transition) => {
    const failed = ofSameState
      .filter(({ trigger, index }) => trigger === transition.trigger && index < transition.index)
      .map(({ guard }) => negation(guard));
    const own = transition.guard === "else" ? [] : [transition.guard];

    return { ...transition, guard: [...failed, ...own].join(", "), guardOrder: 0 };
  });
  return { ...edge, transitions };
}

/** What has a picture of its own: each role of the peer chart, and each chart as a whole. */
import { type Chart, charts } from "../../spec/charts.ts";
import type { PeerStateName } from "../../spec/peer/peer.machine.ts";
import { type DrawnChart, type DrawnEdge, type DrawnState, drawnChart } from "./chart-model.ts";
import { closing, merged, statesIn } from "./figures.ts";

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

/** @param isOverview whether to leave out the inside of the roles, which have views of their own */
export function figureOfView({ chart, role }: View, isOverview: boolean): DrawnChart {
  const whole = drawnChart(chart.machine, chart.sources);
  if (role !== "") return around(whole, role);
  if (!isOverview) return whole;
  return closing(
    { ...whole, edges: [...whole.edges, ...restarts(whole)] },
    chart === peer ? ROLES.map(([, path]) => path) : [],
  );
}

/** A transition that enters its own state again leads from any state in it to the first. */
function restarts({ root }: DrawnChart): DrawnEdge[] {
  return statesIn(root).flatMap(({ path, initial, internal }) => {
    const transitions = internal.filter(({ reenters }) => reenters);
    return transitions.length === 0 ? [] : initial.map((to) => ({ from: path, to, transitions }));
  });
}

/**
 * The role, and the states that lead to it or that it leads to, without their children; and the way
 * back to the election.
 */
function around(chart: DrawnChart, role: string): DrawnChart {
  const topOf = (path: string): string => path.split(".")[0] as string;
  const own = merged(
    // What can happen in any state can happen in this role.
    chart.edges
      .map((edge) => ({ ...edge, from: edge.from || role }))
      .filter(({ from, to }) => [from, to].map(topOf).includes(role)),
  );
  const shown = new Set(own.flatMap(({ from, to }) => [topOf(from), topOf(to)]));
  const waysBack = chart.edges.filter(({ from, to }) => from === "settling" && shown.has(to));
  const closed = (state: DrawnState): DrawnState => ({ ...state, children: [], initial: [] });
  const children = chart.root.children.filter(({ path }) => shown.has(path));
  return {
    ...chart,
    root: {
      ...chart.root,
      initial: [],
      children: children.map((it) => (it.path === role ? it : closed(it))),
    },
    edges: [...own, ...waysBack].map((edge) =>
      topOf(edge.from) === role ? edge : withoutElse(edge, chart),
    ),
  };
}

/** For an arrow whose alternatives are not in the picture. */
function withoutElse(edge: DrawnEdge, { edges }: DrawnChart): DrawnEdge {
  const guarded = edges
    .flatMap(({ from, transitions }) => (from === edge.from ? transitions : []))
    .filter(({ guard }) => guard !== "else");
  const negated = (event: string) =>
    guarded.flatMap(({ trigger, guard }) => (trigger === event ? `not ${guard}` : [])).join(", ");
  return {
    ...edge,
    transitions: edge.transitions.map((it) =>
      it.guard === "else" ? { ...it, guard: negated(it.trigger) } : it,
    ),
  };
}

import { expect, test } from "vitest";
import { drawnChart } from "./chart-model.ts";
import { backEdges } from "./direction.ts";
import { stateAt, waysToClose, withClosedStates } from "./figures.ts";
import { legendMachine } from "./legend.ts";

const chart = drawnChart(legendMachine, {});
const arrows = ({ edges }: { edges: readonly { from: string; to: string }[] }) =>
  edges.map(({ from, to }) => `${from || "*"} → ${to}`).sort();

test("a figure of the whole chart shows every edge", () => {
  expect(arrows(withClosedStates(chart, []))).toEqual([
    "* → end",
    "beginning → end",
    "beginning → nested",
    "nested.serving → nested.waiting",
    "nested.waiting → end",
  ]);
});

test("a closed state has the outgoing transitions of its inner states", () => {
  const figure = withClosedStates(chart, ["nested"]);
  expect(arrows(figure)).toEqual([
    "* → end",
    "beginning → end",
    "beginning → nested",
    "nested → end",
  ]);
  expect(stateAt(figure.root, "nested")).toMatchObject({ isClosed: true, children: [] });
});

test("only states with children can be closed", () => {
  expect(waysToClose(chart.root)).toEqual([[], ["nested"]]);
});

test("edges point down unless they return to an earlier state", () => {
  const edge = (from: string, to: string) => ({ from, to, transitions: [] });
  const state = (path: string, initial: readonly string[] = []) => ({
    ...chart.root,
    path,
    initial,
    children: [],
  });
  const states = [state("", ["a"]), state("a"), state("b"), state("c")];
  const back = (...edges: ReturnType<typeof edge>[]) =>
    arrows({ edges: [...backEdges(edges, states)] });

  expect(back(edge("a", "b"), edge("b", "c"), edge("c", "b"))).toEqual(["c → b"]);
  expect(back(edge("c", "b"))).toEqual([]);
  expect(back(edge("c", "a"))).toEqual(["c → a"]);
});

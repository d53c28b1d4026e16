/**
 * The data of the viewer, as committed (stale.test.ts keeps it current), against the sources and
 * running servers.
 */
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { storedChartData } from "../../harness/pages/viewer-document.tsx";
import { charts } from "../../spec/charts.ts";
import { LabEnsemble } from "../../src/web/lab/lab-ensemble.ts";
import { AT_ONCE, type Chart, isWithin, type Place } from "../../src/web/viewer/chart-data.ts";
import { canClose, canOpen, closedIn, layoutWith } from "../../src/web/viewer/layout-choice.ts";
import { choicesAt, fire, leavesAt } from "../../src/web/viewer/walk.ts";
import { MESSAGES } from "./messages.ts";
import { ANNOTATIONS } from "./overview/annotations.ts";
import { isDrawnAsRow } from "./overview/arrows.ts";
import { figureOfView, VIEWS } from "./views.ts";

const chartData = storedChartData(charts.map(({ machine }) => machine.id));
const chartOf = (id: string) => chartData.charts.find((chart) => chart.id === id) as Chart;
const textAt = ([file, first, last]: Place): string =>
  readFileSync(inCheckout(file), "utf8")
    .split("\n")
    .slice(first - 1, last)
    .join("\n");

describe.for(chartData.charts)("$id", (chart) => {
  test("the lines of each state, transition and guard contain what is shown about it", () => {
    // A state that spreads another has its description there.
    for (const { path, description, place } of chart.states.filter(
      (it) => !/^[^\n]*\{ \.\.\./.test(textAt(it.place)),
    )) {
      // A long description is written as several strings that are joined by `+`.
      expect(textAt(place).replaceAll(/" \+\s+"/g, ""), path).toContain(description);
    }

    for (const [name, place] of Object.entries(chart.guards)) {
      expect(textAt(place)).toMatch(new RegExp(`^ *${name}\\b`, "m"));
    }

    for (const { key, event, guard, place } of chart.transitions) {
      const words = [
        event === AT_ONCE ? "always" : event.split(" ")[event.startsWith("after ") ? 1 : 0],
        guard?.split(" ").at(-1),
      ];
      const isAlternative = chart.transitions.some((it) => it.key === key.replace(/\d+$/, "1"));
      // The last of several alternatives has neither a name nor a guard.
      if (isAlternative && guard === undefined) continue;
      expect(
        words.some((word) => word !== undefined && textAt(place).includes(word)),
        key,
      ).toBe(true);
    }
  });

  test("each transition that a check has taken can be fired, and leads to its target", () => {
    const starts = chart.states.map(({ path }) => leavesAt(chart, [path]));
    const choices = starts.map((leaves) => choicesAt(chart, leaves));
    for (const transition of chart.transitions.filter(({ takenBy }) => takenBy?.length !== 0)) {
      const leaves = starts[choices.findIndex((it) => it.includes(transition))];
      expect(leaves, transition.key).toBeDefined();
      const after = fire(chart, leaves!, transition).leaves;
      expect(
        after.some((leaf) => isWithin(leaf, transition.to ?? transition.from)),
        transition.key,
      ).toBe(true);
    }
  });
});

describe.for(chartData.views)("the view $name", (view) => {
  const chart = chartOf(view.chart);

  test("has an arrow for each transition between two of its boxes", () => {
    // Those that the annotations draw as rows are checked in overview/truth.test.ts.
    const definition = VIEWS.find(({ name }) => name === view.name)!;
    const { edges } = figureOfView(definition, { isOverview: true });
    const inRows = edges
      .flatMap(({ transitions }) => transitions)
      .filter((transition) => isDrawnAsRow(transition, ANNOTATIONS[view.name] ?? {}))
      .map(({ key }) => key);

    for (const { boxes, arrows } of view.layouts) {
      const drawn = new Set(arrows.flatMap(({ transitions }) => transitions));
      const boxOf = (path = "") => boxes.findLast((box) => isWithin(path, box.path));
      const missing = chart.transitions.filter(({ key, from, to }, at) => {
        const isOwn = [from, to].some((end) => end !== undefined && isWithin(end, view.role));
        const isBetween =
          to !== undefined && boxOf(from) && boxOf(to) && !isWithin(from, boxOf(to)!.path);
        return isOwn && isBetween && !drawn.has(at) && !inRows.includes(key);
      });
      expect(missing.map(({ key }) => key)).toEqual([]);
    }
  });

  test("has a layout for opening or closing any box", () => {
    for (const layout of view.layouts) {
      for (const { path, shape } of layout.boxes.filter(
        (it) => canOpen(view, it.path) && canClose(view, it.path),
      )) {
        const others = closedIn(layout).filter((it) => it !== path);
        const next = layoutWith(view, shape === "closed" ? others : [...others, path], {
          width: 1280,
          height: 720,
        });
        expect(closedIn(next).includes(path)).toBe(shape !== "closed");
      }
    }
  });
});

test("a walk by hand can repeat each step of running servers", async () => {
  const ensemble = new LabEnsemble({ seed: 3, servers: 3 });
  await ensemble.run(1000);
  ensemble.act({ do: "kill", server: 3 });
  await ensemble.run(3000);

  const steps = [1, 2]
    .flatMap((server) => ensemble.chartHistory.historyOf(server)?.steps ?? [])
    .filter(({ from }) => from !== "");
  ensemble.stop();

  expect(new Set(steps.map(({ to }) => to)).size).toBeGreaterThan(20);

  for (const step of steps) {
    const chart = chartOf(step.chart.replace(/^learner\..*/, "learner-handler"));
    const after = (leaves: readonly string[], event: string): string[] =>
      choicesAt(chart, leaves)
        .filter(({ key }) => key.includes(` ${event}#`))
        .map((it) => String(fire(chart, leaves, it).leaves));
    const reached = new Set(after(step.from.split(","), step.event.type));
    for (const state of reached) {
      for (const next of after(state.split(","), "always")) reached.add(next);
    }
    expect([...reached], `${step.chart}: ${step.from} ${step.event.type}`).toContain(step.to);
  }
});

test("the messages between leader and follower name effects and events that the charts have, and no packet is left out", () => {
  const partsOf = (name: string) => {
    const { chart, role } = chartData.views.find((view) => view.name === name)!;
    const states = chartOf(chart).states.filter(({ path }) => isWithin(path, role));
    const transitions = chartOf(chart).transitions.filter(({ from }) => isWithin(from, role));
    const effects = [
      ...states.flatMap(({ entry = [], exit = [] }) => [...entry, ...exit]),
      ...transitions.flatMap(({ effects = [], handler }) => handler ?? effects),
    ];
    return { effects, events: transitions.map(({ event }) => event) };
  };

  for (const [from, effect, to, events] of MESSAGES) {
    expect(partsOf(from).effects).toContain(effect);
    expect(partsOf(to).events).toEqual(expect.arrayContaining([...events]));
  }

  for (const name of ["leader", "learner-handler", "follower"]) {
    const listed = MESSAGES.filter(([from]) => from === name).map(([, effect]) => effect);
    expect(listed).toEqual(
      expect.arrayContaining(
        partsOf(name).effects.filter(
          (it) => /\.(send|tell\w+)\b/.test(it) && it !== "leader.tellLinkClosed",
        ),
      ),
    );
  }
});

/**
 * A reader must be able to hold a picture against the code. So in every picture, only a guard that
 * runs stands in brackets, and an event has the name that the code and the lists of steps give it.
 * The committed pictures are read as files; stale.test.ts checks that they are up to date.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import type { AnyStateMachine } from "xstate";
import { storedChartData } from "../../harness/pages/viewer-document.tsx";
import { charts } from "../../spec/charts.ts";
import { electionMachine } from "../../spec/election/election.machine.ts";
import { peerMachine } from "../../spec/peer/peer.machine.ts";
import {
  AT_ONCE,
  type Chart,
  eventName,
  isWithin,
  type Layout,
  type Transition,
  type View,
  viewShowing,
} from "../../src/web/viewer/chart-data.ts";
import { layoutShowing, openLayout } from "../../src/web/viewer/layout-choice.ts";
import { drawnChart } from "./chart-model.ts";
import { exportsOf } from "./exports/exports.ts";
import { statesIn } from "./figures.ts";
import { COMMITTED } from "./files.ts";
import { legendMachine } from "./legend.ts";
import { VIEWS } from "./views.ts";

const chartData = { ...storedChartData(charts.map(({ machine }) => machine.id)), files: {} };
const chartOf = (view: View) => chartData.charts.find(({ id }) => id === view.chart) as Chart;
const machineOf = (name: string) => VIEWS.find((view) => view.name === name)?.chart.machine;

/** The panes of a phone and of a wide screen, in px. */
const ROOMS = [
  { width: 320, height: 360 },
  { width: 860, height: 530 },
];

/** A piece of text with its CSS class. */
type Span = readonly [text: string, style: string];

const wordsIn = (text: string): string[] => text.match(/\w+/g) ?? [];

/** A long name may be broken into two lines after an underscore. */
const textOf = (spans: readonly Span[]): string =>
  spans
    .map(([text]) => text)
    .join(" ")
    .replaceAll(/_\s+/g, "_");

function spansOfLayout({ boxes, arrows, anywhere }: Layout): Span[] {
  const lines = [
    ...[...boxes, ...anywhere].flatMap(({ rows = [] }) => rows.flatMap(({ lines }) => lines)),
    ...arrows.flatMap(({ label }) => label?.lines ?? []),
  ];
  return lines.flatMap(({ spans }) => spans);
}

function spansOfSvg(svg: string): Span[] {
  const elements = svg.matchAll(/<(?:text|tspan)(?: class="([^"]*)")?[^>]*>([^<]+)/g);
  return [...elements].map(([, style = "", text = ""]) => [text, style]);
}

/** The guards that are defined, and that a transition or its hot handler evaluates. */
function guardsThatRun(machine: AnyStateMachine): string[] {
  const { root, edges } = drawnChart(machine, {});
  const transitions = [
    ...edges.flatMap((edge) => edge.transitions),
    ...statesIn(root).flatMap(({ internal, hot }) => [...internal, ...hot]),
  ];
  return transitions
    .flatMap(({ guard, checks = "" }) => wordsIn(`${guard} ${checks}`))
    .filter((name) => name in machine.implementations.guards);
}

/** The texts in brackets that are neither a guard that runs nor a combination of such guards. */
function falseGuardsIn(text: string, machines: readonly AnyStateMachine[]): string[] {
  const allowed = ["not", "and", "or", ...machines.flatMap(guardsThatRun)];
  const isGuard = (words: readonly string[]) =>
    words.length > 0 && words.every((word) => allowed.includes(word));
  return (text.match(/\[[^\]]*\]/g) ?? []).filter((bracket) => !isGuard(wordsIn(bracket)));
}

function expectTrueBrackets(spans: readonly Span[], machines: readonly AnyStateMachine[]): void {
  expect(falseGuardsIn(textOf(spans), machines)).toEqual([]);

  const inGuardStyle = textOf(spans.filter(([, style]) => style === "guard"));
  const inOtherStyles = textOf(spans.filter(([, style]) => style !== "guard"));
  expect(wordsIn(inGuardStyle.replaceAll(/\[[^\]]*\]/g, "")), "looks like a guard").toEqual([]);
  expect(inOtherStyles, "has a guard in another style").not.toMatch(/[[\]]/);
}

describe("only a guard that runs stands in brackets", () => {
  const pictures = readdirSync(COMMITTED.directory).filter((name) => name.endsWith(".svg"));

  test.for(pictures)("in %s", (file) => {
    const [name = ""] = file.split(".");
    const machine = name === legendMachine.id ? legendMachine : machineOf(name);
    const spans = spansOfSvg(readFileSync(join(COMMITTED.directory, file), "utf8"));

    expect(spans).not.toEqual([]);
    expectTrueBrackets(spans, machine === undefined ? [peerMachine, electionMachine] : [machine]);
  });

  test.for(chartData.views)("in the viewer's layouts of $name", ({ name, layouts }) => {
    for (const layout of layouts) expectTrueBrackets(spansOfLayout(layout), [machineOf(name)!]);
  });

  // Mermaid is the only export that writes guards in brackets. Its `[*]` is a dot.
  test.for(VIEWS)("in the Mermaid export of $name", (view) => {
    const [, ...lines] = new Map(exportsOf(view)).get("mmd")!.split("\n");
    const text = lines.filter((line) => !line.includes("%%")).join("\n");
    expect(falseGuardsIn(text.replaceAll("[*]", ""), [view.chart.machine])).toEqual([]);
  });

  test.for(["[a quorum has logged it]", "[else]", "[in looking]", "[quorumReached]", "[]"])(
    "%s is found out in a picture of the peer chart",
    (bracket) => {
      const text = `ACK [not quorumHasLogged] ${bracket}`;
      expect(falseGuardsIn(text, [peerMachine])).toEqual([bracket]);
    },
  );
});

/** The words of the notation itself. */
const KEYWORDS = wordsIn("entry send at once else not and or in any state");

test.for(chartData.views)("in $name, each word is from the code or is in italics", (view) => {
  const { states, transitions } = chartOf(view);
  const names = [
    ...states.flatMap(({ path, entry = [] }) => [path, ...entry]),
    ...transitions.flatMap((it) => [it.event, it.guard, it.checks, ...(it.effects ?? [])]),
  ];
  const known = new Set([...KEYWORDS, ...wordsIn(names.join(" "))]);

  for (const layout of view.layouts) {
    const upright = spansOfLayout(layout).filter(([, style]) => style !== "remark");
    expect(wordsIn(textOf(upright)).filter((word) => !known.has(word))).toEqual([]);
  }
});

/**
 * Whether a list of steps can name this transition's event. That is so if the transition changes
 * the state, or changes the context while an eventless transition waits for its guard.
 */
function canBeListed({ from, to = from, event, assigns }: Transition, all: readonly Transition[]) {
  if (event === AT_ONCE) return false;
  if (to !== from) return true;

  const isWaiting = (other: Transition): boolean =>
    other.event === AT_ONCE && (isWithin(other.from, from) || isWithin(from, other.from));
  return assigns !== undefined && all.some(isWaiting);
}

test.for(chartData.views)("$name shows each event of a list of steps by its name", (view) => {
  const { transitions } = chartOf(view);
  const otherRoles = chartData.views
    .filter(({ chart, role }) => chart === view.chart && role !== "" && role !== view.role)
    .map(({ role }) => role);

  // The view of a role has the transitions in that role. That of a whole chart has all others.
  const isOfView = ({ from }: Transition): boolean =>
    from === "" || (isWithin(from, view.role) && !otherRoles.some((role) => isWithin(from, role)));
  const own = transitions.filter(isOfView);

  // A key has the type of the event as a running chart reports it.
  const listed = own
    .filter((transition) => canBeListed(transition, own))
    .map(({ key }) => eventName(/ (.*)#/.exec(key)![1]!));
  expect(listed).not.toEqual([]);

  for (const { width } of ROOMS) {
    const upright = spansOfLayout(openLayout(view, width)).filter(([, it]) => it !== "remark");
    const shown = ` ${wordsIn(textOf(upright)).join(" ")} `;
    expect(listed.filter((name) => !shown.includes(` ${name} `))).toEqual([]);
  }
});

test.for(chartData.views.filter(({ role }) => role === ""))(
  "whatever state a running $name is in, that state has a box of its own",
  (whole) => {
    const leaves = chartOf(whole).states.filter(({ kind }) => ["atomic", "final"].includes(kind));

    for (const { path } of leaves) {
      const view = viewShowing(chartData, whole, path);
      for (const room of ROOMS) {
        for (const { boxes } of [layoutShowing(view, [path], room), openLayout(view, room.width)]) {
          expect(boxes.map((box) => box.path)).toContain(path);
        }
      }
    }
  },
);

/**
 * No picture may show a wrong protocol. These tests read the words of every layout of every view,
 * as the pages draw them, and compare them with the chart.
 */
import { describe, expect, test } from "vitest";
import { storedChartData } from "../../../harness/pages/viewer-document.tsx";
import { charts } from "../../../spec/charts.ts";
import {
  type Arrow,
  AT_ONCE,
  type Chart,
  isIgnored,
  isWithin,
  type Layout,
  nameOf,
  type Row,
  type TextLine,
  type Transition,
  type View,
} from "../../../src/web/viewer/chart-data.ts";
import { isOpen } from "../../../src/web/viewer/picture.tsx";
import { ANNOTATIONS } from "./annotations.ts";
import { SENDS_OR_WRITES } from "./labels.ts";

const chartData = storedChartData(charts.map(({ machine }) => machine.id));
const viewNamed = (name: string) => chartData.views.find((view) => view.name === name) as View;

/** Texts are compared without white space, because lines may break anywhere. */
const squeezed = (text: string): string => text.replaceAll(/\s/g, "");
const linesIn = ({ rows = [] }: { rows?: readonly Row[] }) => rows.flatMap(({ lines }) => lines);

const wordsOf = (lines: readonly TextLine[] = []): string =>
  squeezed(lines.flatMap(({ spans }) => spans.map(([text]) => text)).join(""));

/** One sentence for each thing that the layout says wrongly, or leaves out without saying so. */
function falsehoodsIn(view: View, layout: Layout): string[] {
  const chart = chartData.charts.find(({ id }) => id === view.chart) as Chart;
  const { effects: phrases = {} } = ANNOTATIONS[view.name] ?? {};

  const transitionsOf = (arrow: Arrow) => arrow.transitions.map((at) => chart.transitions[at]!);
  const drawn = new Set(layout.arrows.flatMap(transitionsOf));
  const boxOf = (path: string) => layout.boxes.findLast((box) => isWithin(path, box.path));
  const isHidden = (path: string) => path !== "" && boxOf(path)?.path !== path;
  const eventOf = ({ event }: Transition) => squeezed(event.replace(/ \(.*/, ""));

  const sendsIn = (effects: readonly string[] = []) =>
    effects
      .filter((effect) => SENDS_OR_WRITES.test(effect))
      .map((effect) => squeezed(phrases[effect] ?? effect.replace("packet.send", "send")));

  const found: string[] = [];
  const labelsByBox = new Set<string>();

  for (const arrow of layout.arrows.filter(({ label }) => label !== undefined)) {
    const words = wordsOf(arrow.label?.lines);
    const onArrow = transitionsOf(arrow);

    const sources = [...new Set(onArrow.map(({ from }) => from))].join();
    if (labelsByBox.has(`${sources} ${words}`) && !words.includes("notshown")) {
      found.push(`Two arrows from ${sources} have the label ${words}.`);
    }
    labelsByBox.add(`${sources} ${words}`);

    for (const transition of onArrow) {
      const { key, from, event, guard } = transition;
      const mustSay = (text: string, what: string): void => {
        if (!words.includes(squeezed(text))) found.push(`${key}: the label lacks ${what}.`);
      };

      // The normal way of a hidden state is hidden, so its failures must be too.
      if (arrow.way === "givingUp" && isHidden(from)) {
        mustSay("not shown", "that failures are left out");
        const isShownForOthers = onArrow.some((it) => it.event === event && !isHidden(it.from));
        if (event !== AT_ONCE && !isShownForOthers && words.includes(eventOf(transition))) {
          found.push(`${key}: a failure is shown, but its state is hidden.`);
        }
        continue;
      }

      if (event !== AT_ONCE) mustSay(eventOf(transition), "its event");
      for (const send of sendsIn(transition.effects)) mustSay(send, `its action ${send}`);

      // A guard may be dropped only if the arrow is taken whatever the guards say.
      const alternatives = chart.transitions.filter((it) => it.from === from && it.event === event);
      const elsewhere = alternatives.filter((it) => !onArrow.includes(it));
      const isAlwaysTaken = elsewhere.length === 0 && alternatives.at(-1)?.guard === undefined;
      if (guard !== undefined && !isAlwaysTaken) mustSay(guard, "its guard");

      // The first guard that holds wins, so a later one has its number, or names those before it.
      const earlier = alternatives.slice(0, alternatives.indexOf(transition));
      const isNumbered = words.includes(squeezed(`(${earlier.length + 1}) [${guard}]`));
      if (guard !== undefined && !isAlwaysTaken && !isNumbered) {
        for (const other of earlier) mustSay(`not ${other.guard}`, "that an earlier guard fails");
      }
      if (
        guard === undefined &&
        !(words.includes("else") && elsewhere.every((it) => drawn.has(it)))
      ) {
        for (const other of elsewhere) {
          mustSay(other.guard?.replace(/^not /, "") ?? "", "the guard that is tried before it");
        }
      }
      if (event === AT_ONCE) continue;

      // Whatever else the event can do in this state is drawn, or is mentioned.
      const isOverridden = chart.transitions.some(
        (it) =>
          it.event === event && it.from !== from && isWithin(it.from, from) && !isElsewhere(it),
      );

      const rows = wordsOf([
        ...(isHidden(from) ? [] : linesIn(boxOf(from) ?? {})),
        ...layout.anywhere.flatMap(linesIn),
      ]);

      const staysUnseen = elsewhere.some(
        (it) => !drawn.has(it) && !isIgnored(it) && !isElsewhere(it),
      );

      if (isOverridden) {
        mustSay("unless a state inside takes it", "that states inside take its event first");
      } else if (staysUnseen && !rows.includes(eventOf(transition))) {
        mustSay(
          isHidden(from) ? "or stays in" : "or stays",
          "that the event can do something else",
        );
      }
    }
  }

  // A transition to another state that has no arrow has a row, which says as much as a label.
  const rowWords = wordsOf([...layout.boxes.flatMap(linesIn), ...layout.anywhere.flatMap(linesIn)]);
  for (const transition of chart.transitions) {
    const { key, from, to = from, guard, effects } = transition;
    const isShown = !isElsewhere(transition) && !isHidden(from) && !isHidden(to);
    if (to === from || !isShown || drawn.has(transition)) continue;

    const parts = [eventOf(transition), guard ?? "", ...sendsIn(effects), `→${nameOf(to)}`];
    const row = parts.map((part) => squeezed(part).replace(/\W/g, "\\$&")).join("[^→]*");
    if (!new RegExp(row).test(rowWords)) found.push(`${key} has neither an arrow nor a row.`);
  }

  for (const box of layout.boxes.filter((it) => !isOpen(it))) {
    const { entry } = chart.states.find(({ path }) => path === box.path)!;
    for (const send of sendsIn(entry)) {
      if (!wordsOf(linesIn(box)).includes(send))
        found.push(`${box.path} lacks its action ${send}.`);
    }
  }
  return found;

  /** Whether the transition belongs to another role than the one of this view. */
  function isElsewhere({ from, to }: Transition): boolean {
    return !isWithin(from, view.role) && !isWithin(to ?? from, view.role);
  }
}

test.for(chartData.views)("no layout of $name drops what tells two arrows apart", (view) => {
  expect(view.layouts.flatMap((layout) => falsehoodsIn(view, layout))).toEqual([]);
});

describe("a false picture is detected:", () => {
  const follower = viewNamed("follower");

  /** The follower's overview without the parts of its labels that have this CSS class. */
  const without = (style: string): Layout => ({
    ...follower.layouts[0]!,
    arrows: follower.layouts[0]!.arrows.map(({ label, ...arrow }) => {
      const lines = label?.lines.map((line) => ({
        ...line,
        spans: line.spans.filter((span) => span[1] !== style),
      }));
      return label && lines ? { ...arrow, label: { ...label, lines } } : arrow;
    }),
  });

  test("guards are dropped", () => {
    expect(falsehoodsIn(follower, without("guard"))).toContain(
      "following.discovery.awaitingLeaderInfo LEADERINFO#0: the label lacks its guard.",
    );
  });

  test("sends are dropped", () => {
    expect(falsehoodsIn(follower, without("effect")).join()).toContain("action sendFOLLOWERINFO");
  });

  test("the rows that stand for arrows are dropped", () => {
    const election = viewNamed("election");
    expect(falsehoodsIn(election, { ...election.layouts[0]!, anywhere: [] })).toContain(
      "looking APPOINTED#0 has neither an arrow nor a row.",
    );
  });

  test("NEWLEADER is shown only as a failure", () => {
    const { boxes, ...overview } = follower.layouts[0]!;
    const closed = boxes.filter(({ path }) => !path.startsWith("following.synchronization."));
    expect(falsehoodsIn(follower, { ...overview, boxes: closed }).join()).toContain(
      "NEWLEADER#1: a failure is shown, but its state is hidden.",
    );
  });
});

const withNormalWay = chartData.views.filter(
  ({ name }) => ANNOTATIONS[name]?.normalWay !== undefined,
);

test.for(withNormalWay)(
  "the normal way of $name is one straight line in each column, and failures are short",
  (view) => {
    const numbersIn = ({ line }: Arrow) => (line.match(/[\d.]+/g) ?? []).map(Number);
    const xsOf = (arrow: Arrow) => numbersIn(arrow).filter((_, index) => index % 2 === 0);
    const spread = (values: readonly number[]) => Math.max(...values) - Math.min(...values);

    for (const { boxes, arrows } of view.layouts) {
      const normal = arrows.filter(({ way }) => way === "normal");
      expect(normal).toHaveLength(boxes.filter(({ way }) => way === "normal").length - 1);

      // Two arrows lead to the second column and back.
      const hasTwoColumns = boxes.some(({ wing }) => wing !== undefined);
      const straight = normal.map(xsOf).filter((xs) => spread(xs) < 1.5);
      expect(normal.length - straight.length).toBe(hasTwoColumns ? 2 : 0);

      const xs = straight.flat().sort((a, b) => a - b);
      const columns = xs.filter((x, at) => at === 0 || x - xs[at - 1]! >= 1.5);
      expect(columns).toHaveLength(hasTwoColumns ? 2 : 1);

      for (const arrow of arrows.filter(({ way }) => way === "givingUp")) {
        expect(numbersIn(arrow)).toHaveLength(4);
        expect(spread(xsOf(arrow))).toBeLessThan(30);
      }
    }
  },
);

test("the observer's picture marks what differs from the follower's, and nothing else", () => {
  const [{ boxes, arrows }] = viewNamed("observer").layouts as [Layout];

  expect(boxes.filter(({ differs }) => differs).map(({ path }) => path)).toEqual([
    "observing.synchronization.receivingHistory",
    "observing.broadcast",
  ]);
  expect(arrows.filter(({ differs }) => differs).map(({ label }) => wordsOf(label?.lines))).toEqual(
    [
      expect.stringContaining("[notfilesAreDamaged,notelectedSelf,isObserver]"),
      "LEADER_CONNECTED/sendOBSERVERINFO",
    ],
  );
});

test.for(
  Object.entries({
    election: ["send its vote", "epoch, zxid, id", "quorumReached"],
    leader: ["FOLLOWERINFO", "LEADERINFO", "ACKEPOCH", "NEWLEADER", "UPTODATE", "send COMMIT"],
    "client-connection": ["pingInterval", "readTimeout", "connect to the next server"],
    session: ["ping", "timeout", "ephemeral nodes"],
  }),
)("the boxes and arrows of %s show its rule", ([name, phrases]) => {
  const [{ boxes, arrows, anywhere }] = viewNamed(name).layouts as [Layout];
  const words = wordsOf([
    ...boxes.flatMap(linesIn),
    ...anywhere.flatMap(linesIn),
    ...arrows.flatMap(({ label }) => label?.lines ?? []),
  ]);

  for (const phrase of phrases) expect(words).toContain(squeezed(phrase));
});

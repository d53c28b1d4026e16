/** Prints the steps that concern a violation, and links their transitions for the report. */
import { cpSync } from "node:fs";
import { join } from "node:path";
import { rollups } from "d3-array";
import { inCheckout } from "../../harness/checkout.ts";
import type { Subject, TransitionLink } from "../../linearizability/report/replay-subjects.ts";
import { describeDeed } from "../../model-tests/simulator/changes/narration.ts";
import { type Transition, viewShowing } from "../../src/web/viewer/chart-data.ts";
import { linkOf } from "../diagrams/page/link.ts";
import type { Told, Topic } from "./follower.ts";
import { allChartData, describeTransition, transitionOf } from "./transitions.ts";

/** Long enough for a txn with its body. */
const MAX_LINE_LENGTH = 400;

const MAX_STEPS_OF_SESSION = 14;
const MAX_STEPS_OF_CHARTS = 8;

/** The folder of the report that gets the viewer of charts. */
const VIEWER = "statecharts";

export const nameOfStep = ({ process, step }: Pick<Told, "process" | "step">): string =>
  `${process.name}.${step}`;

const isMarkedRequest = (topic: Topic): boolean => typeof topic === "object" && topic.isMarked;

const placeOf = ({ place: [file, line] }: Transition): string => `${file}:${line}`;

/** The transitions of a step, each only once, with how often it was taken. */
function transitionsOf({ taken }: Told) {
  return rollups(taken, (all) => all, transitionOf).flatMap(([transition, all]) =>
    transition === undefined ? [] : { chart: all[0]!.chart, transition, count: all.length },
  );
}

/** The step to look at first; undefined if the violation has none. `told` is in order of time. */
export function markedStep(told: readonly Told[]): Told | undefined {
  const response = told.find(({ culprit }) => culprit !== undefined);

  // A missing event was due when the server of that response applied the change.
  const applied = told.find((it) => it.appliesChange && it.process === response?.process);
  return applied ?? response;
}

export interface StoryOptions {
  /** The start of the run, in ms since 1970. */
  readonly originMs: number;

  /** Whether all steps show their transitions. The marked one does, unless it prepared a txn. */
  readonly hasTransitions: boolean;
}

/** @param told in the order of time */
export function storyOf(
  subject: Subject,
  told: readonly Told[],
  { originMs, hasTransitions }: StoryOptions,
): string[] {
  const marked = markedStep(told);

  const tell = (step: Told): string[] => {
    const seconds = ((step.atMs - originMs) / 1000).toFixed(4);
    const inputs = step.input.map((deed) => describeDeed(deed, MAX_LINE_LENGTH));
    const mayBeGuilty = step === marked && !step.preparedBy?.length;
    const shown = hasTransitions || mayBeGuilty ? transitionsOf(step) : [];
    const transitions = shown.map(({ chart, transition, count }) => {
      const times = count > 1 ? ` (${count} times)` : "";
      return `chart ${describeTransition(chart, transition)}${times}  ${placeOf(transition)}`;
    });
    const effects = step.effects.map((deed) => describeDeed(deed, MAX_LINE_LENGTH));

    const [first = "the turn ends", ...more] = inputs;
    return [
      `${step === marked ? "✗" : " "} ${seconds} s  step ${nameOfStep(step)}: ${first}`,
      ...[...more, ...transitions, ...effects].map((line) => `      ${line}`),
    ];
  };

  const section = (title: string, topic: Topic): string[] => {
    const steps = told.filter(({ topics }) => topics.has(topic));
    if (steps.length > 0) return ["", title, ...steps.flatMap(tell)];
    return topic === "other" ? [] : ["", title, "  No recorded server received this request."];
  };

  // The cause comes first. A session has too many steps for all to be shown.
  const isCauseKnown = marked !== undefined && (subject.step !== null || subject.isTxnWrong);
  const ofSession = told
    .filter(({ topics, atMs }) => topics.has("session") && atMs <= (marked?.atMs ?? Infinity))
    .slice(-MAX_STEPS_OF_SESSION);

  const ofCharts = told.filter(({ topics }) => topics.has("before")).slice(-MAX_STEPS_OF_CHARTS);
  const endOfTurn = told.filter((step) => step !== marked && step.topics.has("step"));

  return [
    ...(isCauseKnown ? ["", "The wrong step", ...[marked, ...endOfTurn].flatMap(tell)] : []),
    ...(ofSession.length === 0 && ofCharts.length > 0
      ? ["", "The steps before it in which a chart of that server moved", ...ofCharts.flatMap(tell)]
      : []),
    ...(ofSession.length > 0
      ? ["", `The last steps about session ${subject.session}`, ...ofSession.flatMap(tell)]
      : []),
    ...subject.requests.flatMap((request) => {
      const role = request.isMarked ? "The marked request" : "A related request";
      return section(`${role}, ${request.text}`, request);
    }),
    ...section("The transaction, watch event or crash in question", "other"),
  ];
}

/** Writes the viewer of charts into a report's folder, and links to the transitions in it. */
export async function linksOf(told: readonly Told[], report: string): Promise<TransitionLink[]> {
  const { viewerFiles, writeFiles } = await import("../diagrams/viewer-files.ts");
  const chartData = { ...allChartData(), files: {} };
  writeFiles(join(report, VIEWER), await viewerFiles(chartData));
  cpSync(inCheckout("docs/charts"), join(report, VIEWER), { recursive: true, force: false });

  const isMarked = (topic: Topic) => topic === "other" || isMarkedRequest(topic);
  const marked = markedStep(told);
  const links = told
    .filter((step) => step === marked || [...step.topics].some(isMarked))
    .flatMap((step) =>
      transitionsOf(step).map(({ chart, transition }) => {
        const first = chartData.views.find((view) => view.chart === chart)!;
        const { name } = viewShowing(chartData, first, transition.from || (transition.to ?? ""));
        const selection = { pane: 0, subject: { transitions: [transition] } };
        return {
          server: step.process.server,
          text: describeTransition(chart, transition),
          place: placeOf(transition),
          link: `${VIEWER}/index.html${linkOf({ name, selection })}`,
        };
      }),
    );
  return [...new Map(links.map((link) => [`${link.server} ${link.link}`, link])).values()];
}

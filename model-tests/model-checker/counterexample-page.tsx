/**
 * Renders a counterexample of the model checker as an HTML page. The page has a sequence diagram of
 * the trace. If the model runs production statecharts, the chart viewer above the diagram shows
 * their states step by step.
 */
import { bundle } from "../../harness/pages/bundle.ts";
import { htmlDocument, REPORT_STYLE } from "../../harness/pages/document.tsx";
import {
  Data,
  storedChartData,
  stylesOf,
  viewerDocument,
} from "../../harness/pages/viewer-document.tsx";
import { leavesOf } from "../../src/web/viewer/walk.ts";
import type { Model } from "./model.ts";
import type { Frame } from "./page/frames.ts";
import { SEQUENCE_STYLE, SequenceDiagram } from "./sequence-diagram.tsx";
import type { TraceStep } from "./trace.ts";
import { changesOf } from "./trace-changes.ts";

/** @returns the HTML of a self-contained page */
export type CounterexamplePage = <State>(
  model: Model<State>,
  trace: readonly TraceStep[],
  title: string,
) => string;

/** Bundles the script once for all pages. */
export async function counterexamplePages(): Promise<CounterexamplePage> {
  const script = await bundle("model-tests/model-checker/page/main.tsx");
  const style =
    REPORT_STYLE + SEQUENCE_STYLE + stylesOf("model-tests/model-checker/page/style.css");

  return (model, trace, title) => {
    const steps = changesOf(model, trace);
    const heading = <h1>{`${title}: ${steps.length} steps`}</h1>;
    const { lanes } = model.display;
    const diagram = (
      <SequenceDiagram lanes={lanes.length > 0 ? lanes : [model.name]} steps={steps} />
    );

    // The chart data has the layouts of the charts. A model without charts gets only the diagram.
    const pictures = trace.map(
      ({ words }) => model.display.charts?.(model.decode(words, undefined)) ?? [],
    );
    const chartData = storedChartData(pictures[0]?.map(({ chart }) => chart) ?? []);
    if (chartData.charts.length === 0) return htmlDocument({ title, style }, [heading, diagram]);

    // A model may give the full path of a state, or only the end of that path.
    const pathsOf = (id: string, name: string): string[] => {
      const paths =
        chartData.charts.find((chart) => chart.id === id)?.states.map(({ path }) => path) ?? [];
      return paths.includes(name) ? [name] : paths.filter((path) => path.endsWith(`.${name}`));
    };

    // There is one frame for each state of the trace. Step `at - 1` has led to state `at`.
    const frames = pictures.map(
      (charts, at): Frame => ({
        text: steps[at - 1]?.text ?? "the start",
        lane: steps[at - 1]?.lane ?? null,
        charts: charts.map(({ value, ...picture }) => ({
          ...picture,
          leaves: leavesOf(value).flatMap((leaf) => pathsOf(picture.chart, leaf)),
        })),
      }),
    );

    const body = [
      heading,
      <div id="charts" />,
      diagram,
      <Data id="frames" json={JSON.stringify(frames)} />,
    ];
    return viewerDocument({ title, style, ...script }, chartData, body);
  };
}

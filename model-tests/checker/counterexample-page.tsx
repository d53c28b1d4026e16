/**
 * A counterexample as a page: its sequence diagram, and above it the charts of the model in the
 * viewer, step by step.
 */
import { inCheckout } from "../../src/testing/support/checkout.ts";
import type { Frame } from "../../src/web/counterexample/frames.ts";
import { bundle } from "../../src/web/report/bundle.ts";
import { htmlDocument, REPORT_STYLE } from "../../src/web/report/document.tsx";
import {
  Data,
  storedAtlas,
  stylesOf,
  viewerDocument,
} from "../../src/web/report/viewer-document.tsx";
import { leavesOf } from "../../src/web/viewer/walk.ts";
import type { Model } from "./model.ts";
import { SEQUENCE_STYLE, SequenceDiagram } from "./sequence-diagram.tsx";
import type { TraceStep } from "./trace.ts";
import { changesOf } from "./trace-changes.ts";

/** @returns the HTML of a self-contained page */
export type CounterexamplePage = <State>(
  model: Model<State>,
  trace: readonly TraceStep[],
  title: string,
  note?: string,
) => string;

/** Bundles the script once for all pages. */
export async function counterexamplePages(): Promise<CounterexamplePage> {
  const script = await bundle(inCheckout("src/web/counterexample/main.tsx"));
  const style = REPORT_STYLE + SEQUENCE_STYLE + stylesOf("counterexample/style.css");
  return (model, trace, title, note) => {
    const steps = changesOf(model, trace);
    const heading = (
      <h1>
        {`${title}: ${steps.length} steps`} <small>{note}</small>
      </h1>
    );
    const { lanes } = model.storyboard;
    const diagram = (
      <SequenceDiagram lanes={lanes.length > 0 ? lanes : [model.name]} steps={steps} />
    );
    const pictures = trace.map(
      ({ words }) => model.storyboard.charts?.(model.decode(words, undefined)) ?? [],
    );
    const atlas = storedAtlas(pictures[0]?.map(({ chart }) => chart) ?? []);
    if (atlas.charts.length === 0) return htmlDocument({ title, style }, [heading, diagram]);
    const pathsOf = (id: string, name: string): string[] => {
      const paths =
        atlas.charts.find((chart) => chart.id === id)?.states.map(({ path }) => path) ?? [];
      return paths.includes(name) ? [name] : paths.filter((path) => path.endsWith(`.${name}`));
    };
    const frames = pictures.map(
      (charts, at): Frame => ({
        text: steps[at - 1]?.text ?? "the start",
        lane: steps[at - 1]?.lane ?? null,
        charts: charts.map(({ value, ...it }) => ({
          ...it,
          leaves: leavesOf(value).flatMap((leaf) => pathsOf(it.chart, leaf)),
        })),
      }),
    );
    const body = [
      heading,
      <div id="charts" />,
      diagram,
      <Data id="frames" json={JSON.stringify(frames)} />,
    ];
    return viewerDocument({ title, style, ...script }, atlas, body);
  };
}

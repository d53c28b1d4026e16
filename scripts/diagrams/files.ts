/**
 * Generates all files of `npm run diagrams`. Two pictures introduce Zab. A view is a chart, or one
 * role of the peer chart; each gets an overview and a detailed picture. Each chart is also exported
 * for other tools, and one page has the interactive viewer with the chart data.
 *
 * The output depends only on the sources and the coverage data.
 */
import { inCheckout } from "../../harness/checkout.ts";
import type { StoredChartData } from "../../harness/pages/viewer-document.tsx";
import { charts } from "../../spec/charts.ts";
import { readJsonFile } from "../../src/cli/json-files.ts";
import type { Chart, View } from "../../src/web/viewer/chart-data.ts";
import { serializeActions, serializeChart, serializeLayout } from "./chart-data.ts";
import { drawnChart } from "./chart-model.ts";
import { COVERAGE_FILE, CoverageData, coverageOf, NO_COVERAGE } from "./coverage.ts";
import { gallery } from "./gallery.ts";
import { type Placed, place } from "./layout.ts";
import { legendMachine, legendSources } from "./legend.ts";
import { MESSAGES } from "./messages.ts";
import { ANNOTATIONS } from "./overview/annotations.ts";
import { withCaption } from "./overview/caption.ts";
import { layoutsOf } from "./overview/layouts.ts";
import { overviewSvg } from "./overview/svg.tsx";
import { SpecPlaces } from "./spec-places.ts";
import { detailSvg } from "./svg.tsx";
import { viewerFiles } from "./viewer-files.ts";
import { figureOfView, VIEWS } from "./views.ts";
import { simulateFailover } from "./zab/failover.ts";
import { sequenceSvg } from "./zab/sequence.tsx";
import { NARROW, summarySvg, WIDE } from "./zab/summary.tsx";

/**
 * The pictures and their list are committed, for those who read the repository on the web. The rest
 * is only built.
 */
export const COMMITTED = { directory: inCheckout("docs/charts"), files: /\.(svg|md)$/ };

export interface DrawnFiles {
  /** By the name of the view: the layouts of the viewer, of which the first is the overview. */
  readonly layouts: ReadonlyMap<string, readonly Placed[]>;

  /** By the name of the view: the layout of the detailed picture. */
  readonly details: ReadonlyMap<string, Placed>;

  /** Content by file name. */
  readonly files: ReadonlyMap<string, string>;
}

/** The data of the viewer, which the build puts into every page that shows charts. */
export async function drawnChartData(data = readJsonFile(CoverageData, COVERAGE_FILE)) {
  const places = new SpecPlaces();
  const described = charts.map((chart) => serializeChart(chart, places, data));

  const layouts = new Map<string, readonly Placed[]>();
  const views: View[] = [];
  for (const view of VIEWS) {
    const { name, title, chart, role } = view;
    const placed = await layoutsOf(view);
    const drawn = placed.map((layout) =>
      serializeLayout(layout, described[charts.indexOf(chart)] as Chart),
    );
    const {
      rule = "",
      opensWhole = false,
      closedAtFirst = [],
      related = [],
    } = ANNOTATIONS[name] ?? {};
    const about = { name, title, rule, related, opensWhole, closedAtFirst, role };
    views.push({ ...about, group: chart.role, chart: chart.machine.id, layouts: drawn });
    layouts.set(name, placed);
  }

  const chartData: StoredChartData = {
    charts: described,
    views,
    messages: MESSAGES,
    actions: serializeActions(places),
  };
  return { chartData, layouts };
}

/**
 * Draws everything in memory.
 * @param onFailedRun if given, the pictures of a failover are left out if its simulation fails
 */
export async function drawnFiles(
  coverageFile = COVERAGE_FILE,
  onFailedRun?: (error: Error) => void,
): Promise<DrawnFiles> {
  const data = readJsonFile(CoverageData, coverageFile);
  const { chartData, layouts } = await drawnChartData(data);
  const files = new Map<string, string>();

  const failover = await simulateFailover().catch(onFailedRun);
  if (failover) {
    files.set("zab.svg", summarySvg(failover, NARROW));
    files.set("zab.wide.svg", summarySvg(failover, WIDE));
    files.set("sequence.svg", sequenceSvg(failover));
  }

  for (const { name, chart } of VIEWS) {
    const picture = withCaption(layouts.get(name)![0]!, ANNOTATIONS[name] ?? {});
    const described = chartData.charts[charts.indexOf(chart)] as Chart;
    files.set(`${name}.svg`, overviewSvg(serializeLayout(picture, described), described, name));
  }

  const details = new Map<string, Placed>();
  const places = new SpecPlaces();
  for (const view of VIEWS) {
    const { name, chart } = view;
    const figure = figureOfView(view, { isOverview: false });
    const coverage = coverageOf(data, chart.machine, places);
    const detail = await place(figure, coverage);
    details.set(name, detail);
    files.set(
      `${name}.detail.svg`,
      detailSvg(detail, name, { view: name, hasStaleCoverage: coverage.isStale }),
    );
  }

  const legend = await place(drawnChart(legendMachine, legendSources), NO_COVERAGE);
  details.set(legendMachine.id, legend);
  files.set(`${legendMachine.id}.svg`, detailSvg(legend, "How to read the details"));

  files.set("README.md", gallery());
  for (const [name, text] of await viewerFiles(chartData)) files.set(name, text);

  return { layouts, details, files };
}

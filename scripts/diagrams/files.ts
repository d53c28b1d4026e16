/**
 * The generated files: an overview and a detailed picture of each view, and pages with all of them. The output depends only on the charts and the
 * coverage data.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { charts } from "../../spec/charts.ts";
import { readJsonFile } from "../../src/cli/json-files.ts";
import { drawnChart } from "./chart-model.ts";
import { CoverageData, coverageOf, NO_COVERAGE, NO_COVERAGE_DATA } from "./coverage.ts";
import { drawMachine, type Picture, WIDE } from "./draw.ts";
import { gallery } from "./gallery.ts";
import { type Placed, place } from "./layout.ts";
import { legendMachine, legendSources } from "./legend.ts";
import { placeOverview } from "./overview.ts";
import { overviewSvg } from "./overview-svg.tsx";
import { type DrawnEntry, page } from "./page.tsx";
import { mermaidSource, scxmlSource, statelySource } from "./portable.ts";
import { specAnchor, specFiles } from "./spec-lines.ts";
import { type SourceOf, standaloneSvg } from "./svg.tsx";
import { figureOfView, VIEWS, type View } from "./views.ts";

export const COVERAGE_FILE = "coverage.json";

export interface DrawnFiles {
  readonly entries: readonly DrawnEntry[];
  readonly overviews: ReadonlyMap<View, Placed>;
  readonly legend: readonly Picture[];
  /** File name → content: all of docs/charts except for the optional coverage data, which is read from there. */
  readonly files: ReadonlyMap<string, string>;
}

export async function drawnFiles(directory: string): Promise<DrawnFiles> {
  const data = readCoverage(join(directory, COVERAGE_FILE));
  const files = new Map<string, string>();
  const spec = specFiles();
  const sourceOf: SourceOf = (state) => specAnchor(state, spec);
  const entries: DrawnEntry[] = [];
  for (const chart of charts) {
    const { id } = chart.machine;
    const drawn = drawnChart(chart.machine, chart.sources);
    files.set(`${id}.machine.js`, statelySource(drawn));
    files.set(`${id}.mmd`, mermaidSource(drawn));
    files.set(`${id}.scxml`, scxmlSource(drawn));
    const pictures = await drawMachine(chart.machine, coverageOf(data, id), chart.sources, chart.alike);
    entries.push({ chart, pictures });
  }
  const overviews = new Map<View, Placed>();
  for (const view of VIEWS) {
    const { name, chart, role } = view;
    const overview = await placeOverview(figureOfView(view, true));
    overviews.set(view, overview);
    files.set(`${name}.svg`, overviewSvg(overview, name));
    const [whole, ...parts] = entries.find((entry) => entry.chart === chart)!.pictures;
    const detail =
      role === "" && parts.length === 0
        ? whole!.placed
        : await place(figureOfView(view, false), coverageOf(data, chart.machine.id), WIDE);
    files.set(`${name}.detail.svg`, standaloneSvg(detail, name, sourceOf));
  }
  files.set("README.md", gallery());
  const legend = await drawMachine(legendMachine, NO_COVERAGE, legendSources);
  files.set("index.html", page(entries, legend, data, spec));
  return { entries, overviews, legend, files };
}

function readCoverage(file: string): CoverageData {
  return existsSync(file) ? readJsonFile(CoverageData, file) : NO_COVERAGE_DATA;
}

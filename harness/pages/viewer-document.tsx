/**
 * Writes the HTML of pages that contain the viewer of statecharts. Such a page carries the chart
 * data: the states, transitions and layouts of the charts, which the build has computed.
 */
// biome-ignore-all lint/security/noDangerouslySetInnerHtml: HTML has no escaping in scripts.
import { readFileSync } from "node:fs";
import { constants, gzipSync } from "node:zlib";
import type { ComponentChildren } from "preact";
import type { ChartData } from "../../src/web/viewer/chart-data.ts";
import { PICTURE_STYLE } from "../../src/web/viewer/picture.tsx";
import { ensureBuilt, inCheckout } from "../checkout.ts";
import { type DocumentParts, htmlDocument } from "./document.tsx";

/** Where the build stores the data of all charts. */
export const CHART_DATA_FILE = inCheckout("build/chart-data.json");

/** The chart data as the build stores it, without the text of the source files. */
export type StoredChartData = Omit<ChartData, "files">;

/** Reads the part of the stored chart data that describes these charts. */
export function storedChartData(ids: readonly string[]): StoredChartData {
  if (ids.length === 0) return { charts: [], views: [], messages: [], actions: {} };
  ensureBuilt("charts");

  const { charts, views, actions } = JSON.parse(
    readFileSync(CHART_DATA_FILE, "utf8"),
  ) as StoredChartData;
  return {
    charts: charts.filter(({ id }) => ids.includes(id)),
    views: views.filter(({ chart }) => ids.includes(chart)),
    messages: [],
    actions,
  };
}

/** Joins style sheets, given by their paths in the repository. */
export function stylesOf(...files: readonly string[]): string {
  return files.map((file) => readFileSync(inCheckout(file), "utf8")).join("");
}

/** A self-contained HTML file with the chart data and the sources that it refers to. */
export function viewerDocument(
  parts: DocumentParts,
  chartData: StoredChartData,
  body?: ComponentChildren,
): string {
  const style = parts.style + PICTURE_STYLE + stylesOf("src/web/viewer/style.css");

  // The page's script unpacks this with `chartDataOfPage`.
  const text = JSON.stringify({ ...chartData, files: readSourceFiles(chartData) });
  const json = JSON.stringify(
    gzipSync(text, { level: constants.Z_BEST_COMPRESSION }).toString("base64"),
  );

  return htmlDocument({ ...parts, style }, [body, <Data id="chart-data" json={json} />]);
}

/** The files that define the charts' states, transitions, guards and proved actions, by path. */
function readSourceFiles(chartData: StoredChartData): ChartData["files"] {
  const places = chartData.charts.flatMap(({ states, transitions, guards }) => {
    const elements = [...states, ...transitions];
    const actionNames = elements.flatMap((element) => element.implements ?? []);
    return [
      ...elements.map(({ place }) => place),
      ...actionNames.map((name) => chartData.actions[name]!.place),
      ...Object.values(guards),
    ];
  });

  const paths = [...new Set(places.map(([file]) => file))];
  return Object.fromEntries(paths.map((path) => [path, readFileSync(inCheckout(path), "utf8")]));
}

/** Embeds JSON in the page, where its script finds it by `id`. */
export function Data({ id, json }: { readonly id: string; readonly json: string }) {
  return (
    <script
      type="application/json"
      id={id}
      dangerouslySetInnerHTML={{ __html: json.replaceAll("<", "\\u003c") }}
    />
  );
}

/**
 * Renders the overview of a chart as a self-contained SVG file, with the component that the web
 * viewer uses. The picture is light or dark, as the reader's system prefers.
 */
import { renderToString } from "preact-render-to-string";
import type { Arrow, Chart, Layout } from "../../../src/web/viewer/chart-data.ts";
import { PICTURE_STYLE, Picture } from "../../../src/web/viewer/picture.tsx";
import { inLines } from "../svg.tsx";

export function overviewSvg(layout: Layout, chart: Chart, title: string): string {
  const { width, height } = layout;

  // The report of a fault run colours an arrow by the keys of its transitions.
  const keysOf = ({ transitions }: Arrow) => transitions.map((at) => chart.transitions[at]!.key);
  const picture = (
    <svg
      xmlns="http://www.w3.org/2000/svg"
      class="overview"
      width={width}
      height={height}
      viewBox={`0 0 ${width} ${height}`}
      role="img"
    >
      <title>{title}</title>
      <style>{`.overview{color-scheme:light dark}${PICTURE_STYLE}`}</style>
      <Picture layout={layout} keysOf={keysOf} />
    </svg>
  );

  return `${inLines(renderToString(picture))}\n`;
}

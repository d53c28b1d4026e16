/**
 * Renders the overview of a chart as a self-contained SVG file, with the component that the web
 * viewer uses. The picture is light or dark, as the reader's system prefers.
 */
import { renderToString } from "preact-render-to-string";
import type { Layout } from "../../../src/web/viewer/chart-data.ts";
import { PICTURE_STYLE, Picture } from "../../../src/web/viewer/picture.tsx";
import { inLines } from "../svg.tsx";

export function overviewSvg(layout: Layout, title: string): string {
  const { width, height } = layout;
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
      <Picture layout={layout} />
    </svg>
  );

  return `${inLines(renderToString(picture))}\n`;
}

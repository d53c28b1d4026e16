/**
 * A step of bin/build.js: stores the charts and their layouts as plain data.
 * The web pages that show charts embed it.
 */
import { writeFileSync } from "node:fs";
import "../../harness/pages/jsx.ts";

const { CHART_DATA_FILE } = await import("../../harness/pages/viewer-document.tsx");
const { drawnChartData } = await import("./files.ts");
writeFileSync(CHART_DATA_FILE, JSON.stringify((await drawnChartData()).chartData));

/**
 * A step of bin/build.js: stores the charts and their layouts as plain data.
 * The web pages that show charts embed it.
 */
import { writeFileSync } from "node:fs";
import { CHART_DATA_FILE } from "../../harness/pages/viewer-document.tsx";
import { drawnChartData } from "./files.ts";

writeFileSync(CHART_DATA_FILE, JSON.stringify((await drawnChartData()).chartData));

/**
 * A step of bin/build.js: stores the charts and their layouts as plain data.
 * The web pages that show charts embed it.
 */
import { writeFileSync } from "node:fs";
import { ATLAS_FILE } from "../../harness/pages/viewer-document.tsx";
import { drawnChartData } from "./files.ts";

writeFileSync(ATLAS_FILE, JSON.stringify((await drawnChartData()).chartData));

/**
 * A step of bin/build.js: stores the atlas, which has the charts and their layouts as plain data.
 * The web pages that show charts embed it.
 */
import { writeFileSync } from "node:fs";
import { CHART_DATA_FILE } from "../../harness/pages/viewer-document.tsx";
import { drawnAtlas } from "./files.ts";

writeFileSync(CHART_DATA_FILE, JSON.stringify((await drawnAtlas()).atlas));

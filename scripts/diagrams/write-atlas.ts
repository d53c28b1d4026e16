/** A step of bin/build.js: stores the data of the viewer. */
import { writeFileSync } from "node:fs";
import { ATLAS_FILE } from "../../src/web/report/viewer-document.tsx";
import { drawnAtlas } from "./files.ts";

writeFileSync(ATLAS_FILE, JSON.stringify((await drawnAtlas()).atlas));

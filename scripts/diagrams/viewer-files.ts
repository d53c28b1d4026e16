/** Writes the interactive viewer from chart data that is laid out already. */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { bundle } from "../../harness/pages/bundle.ts";
import {
  type StoredChartData,
  stylesOf,
  viewerDocument,
} from "../../harness/pages/viewer-document.tsx";
import { exportsOf } from "./exports/exports.ts";
import { VIEWS } from "./views.ts";

/** The viewer's page, and the exports that it offers. It expects the pictures in its folder. */
export async function viewerFiles(chartData: StoredChartData): Promise<Map<string, string>> {
  const files = new Map<string, string>();
  for (const view of VIEWS) {
    for (const [ending, text] of exportsOf(view)) files.set(`${view.name}.${ending}`, text);
  }

  const script = await bundle("scripts/diagrams/page/main.tsx");
  const style = stylesOf("src/web/player/style.css", "scripts/diagrams/page/style.css");
  files.set(
    "index.html",
    viewerDocument({ title: "Zoetrope: the charts", style, ...script }, chartData),
  );
  return files;
}

/** Replaces the content of a directory. */
export function writeFiles(
  directory: string,
  files: Iterable<readonly [name: string, content: string]>,
): void {
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  for (const [name, content] of files) writeFileSync(join(directory, name), content);
}

/** The files that every run of the bench writes beside its results. */
import { writeFileSync } from "node:fs";
import type { Figure } from "../results.ts";
import { writeForTrackers } from "./trackers.ts";

/** Writes the page and the files for trackers beside the file `out`, and prints all their names. */
export function writeBeside(out: string, page: string, figures: readonly Figure[]): void {
  const stem = out.replace(/\.json$/, "");
  writeFileSync(`${stem}.html`, page);

  const files = [out, `${stem}.html`, ...writeForTrackers(stem, figures)];
  process.stdout.write(`\nWritten: ${files.join("\n         ")}\n`);
}

/** The history checker as a function, for the tests of other programs (docs/history-format.md). */
import { readHistoryLines } from "../history/read-history.ts";
import { bareManifest, openRun } from "../history/run-folder.ts";
import { checkStepsSync } from "../steps/launch.ts";
import { checkRecorded, checkRun } from "./check-run.ts";
import { type Summary, summaryOf } from "./verdict/summary.ts";
import { withSteps } from "./with-steps.ts";

export { HistoryError } from "../history/history-error.ts";
export type { Summary } from "./verdict/summary.ts";

/**
 * Judges a history as `npm run check:linearizability` does, but prints nothing and writes no
 * report.
 *
 * @param history the path of a history file or of a run's folder; or the lines of a history as
 * objects, among which the `header` and the `end` may be left out
 * @throws HistoryError if the history is not understood. Its `problems` are all the mistakes.
 */
export function checkLinearizability(history: string | Iterable<object>): Summary {
  if (typeof history === "string") {
    const run = openRun(history);
    return summaryOf(withSteps(checkRun(run), checkStepsSync(run)));
  }

  const recorded = readHistoryLines(history);
  return summaryOf(checkRecorded(recorded, { folder: null, manifest: bareManifest("history") }));
}

/** The page that lists all runs in a folder, newest first, each with its verdict and its report. */
import { existsSync, readdirSync, writeFileSync } from "node:fs";
import { join, relative, sep } from "node:path";
import * as S from "effect/Schema";
import { htmlDocument, Section, Table } from "../../harness/pages/document.tsx";
import { commandOf } from "../../harness/tools.ts";
import { readJsonFile } from "../../src/cli/json-files.ts";
import { FileFormatError } from "../../src/common/errors.ts";
import { counted } from "../checker/findings/describe.ts";
import { REPORT_FOLDER } from "../history/format.ts";
import { oldestFirst, reportPath, runsUnder, startOf } from "../history/run-folder.ts";
import { PAGE_FILE } from "./index.ts";
import { formatCount } from "./numbers.ts";
import { JSON_FILE } from "./report-format.ts";
import { STYLE } from "./style.ts";

const ALL_RUNS_FILE = "all-runs.html";

/** What this page needs of a `report.json`. */
const Report = S.Struct({
  verdict: S.Literals(["valid", "violation", "unknown"]),
  sentence: S.String,
  run: S.Struct({ system: S.String, workloads: S.Array(S.String), nemeses: S.Array(S.String) }),
  figures: S.Struct({ operations: S.Number }),
  program: S.optional(S.NullOr(S.Struct({ result: S.String, text: S.String }))),
});
type Report = typeof Report.Type;

const ROW_CLASSES = { valid: "", violation: "broken", unknown: "partly-checked" } as const;

/**
 * Writes the page into the folder of the runs, and returns its path. It also lists the runs in
 * subfolders, such as those of the demo.
 */
export function writeAllRuns(folder: string): string {
  const folders = [folder, ...readdirSync(folder).map((name) => join(folder, name))];
  const runs = oldestFirst(folders.flatMap(runsUnder)).map((path) => ({
    path,
    report: reportOf(path),
  }));
  const counts = (["violation", "unknown", "valid"] as const).map(
    (verdict) => `${verdict}: ${runs.filter(({ report }) => report?.verdict === verdict).length}`,
  );
  const title = `${counted(runs.length, "run")} in ${folder}`;

  const body = (
    <main>
      <Section title={title} note={`${counts.join(", ")}. The newest run comes first.`}>
        <Table
          head={["run", "began (UTC)", "verdict", "system", "workloads", "faults", "operations"]}
          rows={runs.toReversed().map(({ path, report }) => rowOf(folder, path, report))}
          numbersFrom={6}
        />
      </Section>
    </main>
  );

  const page = join(folder, ALL_RUNS_FILE);
  writeFileSync(page, htmlDocument({ title, style: STYLE }, body));
  return page;
}

/** null if the run has not been judged, or only by an earlier version. */
function reportOf(run: string): Report | null {
  const file = join(reportPath(run), JSON_FILE);
  try {
    return existsSync(file) ? readJsonFile(Report, file) : null;
  } catch (error) {
    if (error instanceof FileFormatError) return null;
    throw error;
  }
}

function rowOf(folder: string, path: string, report: Report | null) {
  const name = relative(folder, path);
  const link = [...name.split(sep).map(encodeURIComponent), REPORT_FOLDER, PAGE_FILE].join("/");
  const startMs = startOf(path);
  const began =
    startMs === null ? "unknown" : new Date(startMs).toISOString().slice(0, 16).replace("T", " ");

  if (report === null) {
    const advice = ["not checked yet: ", <code>{commandOf("check:linearizability", path)}</code>];
    return { cells: [name, began, advice, "", "", "", ""], class: "not-checked" };
  }

  const { verdict, sentence, run, figures, program } = report;
  const cells = [
    <a href={link}>{name}</a>,
    began,
    program ? `${program.text} The servers: ${sentence}` : sentence,
    run.system,
    run.workloads.join(", "),
    run.nemeses.join(", "),
    formatCount(figures.operations),
  ];

  if (program?.result === "failed") return { cells, class: ROW_CLASSES.violation };
  const isUndecided = verdict === "valid" && program?.result === "undecided";
  return { cells, class: ROW_CLASSES[isUndecided ? "unknown" : verdict] };
}

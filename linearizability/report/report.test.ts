/** Contents of a report, for a violation and for a valid run. */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { checkHistory } from "../checker/check-history.ts";
import { checkRecorded, checkRun, type Judgement } from "../checker/check-run.ts";
import type { Violation } from "../checker/findings/violation.ts";
import { figuresOf } from "../checker/run/figures.ts";
import { reachOf } from "../checker/run/reach.ts";
import { LegalHistoryGenerator } from "../checker/self-test/history-generator.ts";
import { everything } from "../checker/self-test/mixes.ts";
import { play, type Twin } from "../checker/self-test/script.ts";
import type { Line, RunManifest } from "../history/format.ts";
import { historyOf } from "../history/read-history.ts";
import { bareManifest, openRun } from "../history/run-folder.ts";
import { writeReport } from "./index.ts";
import { pageOf as renderPage } from "./page.tsx";
import { assertValidReport } from "./report-format.ts";

const MANIFEST: RunManifest = {
  format: "zoetrope-history",
  version: 1,
  name: "an example",
  command: "npm run faults -- --seed 1",
  seed: 1,
  box: "white",
  system: "zoetrope",
  servers: [1, 2, 3],
  workloads: ["register"],
  nemeses: ["kill-leader"],
  tickTimeMs: 1000,
  floors: {},
};

const SCRIPT = `
  1 create /a 0
  2 create /b "</script><b>"
  1 set /a x
  1 set /a y as w
  fault kill-leader
  3 get /b
  2 sync /a ! @w-1
  2 get /a ! @w-1`;

/** `beside`: violations without operations. */
async function report(
  twin: Twin,
  beside: readonly Violation[] = [],
): Promise<{
  readonly page: string;
  readonly narrative: string;
  readonly files: readonly string[];
  /** The result of judging the smallest history separately. */
  readonly alone: Judgement | null;
  readonly data: Record<string, unknown>;
}> {
  const { lines, logs } = play(SCRIPT, twin);
  const history = historyOf(lines);
  const verdict = checkHistory(history, { logs, tickTimeMs: 1000 });
  const took = { ...verdict.took, read: 0 };

  const judgement: Judgement = {
    ...verdict,
    ...(beside.length > 0 && { verdict: "violation" }),
    violations: [...verdict.violations, ...beside],
    manifest: MANIFEST,
    history,
    figures: figuresOf(history, MANIFEST),
    experience: null,
    logs,
    steps: null,
    reach: reachOf(history, {}),
    took,
  };

  const folder = mkdtempSync(join(tmpdir(), "report-"));
  try {
    const page = readFileSync((await writeReport(judgement, folder)).page, "utf8");
    const files = readdirSync(folder).sort();
    const narrative = readFileSync(join(folder, "narrative.txt"), "utf8");
    const smallest = join(folder, "smallest.jsonl");
    const alone = existsSync(smallest) ? checkRun(openRun(smallest)) : null;
    const data = JSON.parse(readFileSync(join(folder, "report.json"), "utf8"));
    assertValidReport(data);
    return { page, narrative, files, alone, data };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

test("a violation is explained by the few operations that show it", async () => {
  const { page, narrative, data, files, alone } = await report("bad");
  expect(files).toEqual(["index.html", "narrative.txt", "report.json", "smallest.jsonl"]);
  expect(page).toContain("Violation of read after sync: stale read after sync");
  expect(page).toContain(`class="bar ok culprit"`);

  const lines = narrative.trimEnd().split("\n");
  expect(lines.length).toBeLessThanOrEqual(12);
  expect(lines[0]).toBe("read after sync: stale read after sync.");
  expect(narrative).toContain("← this response is impossible");
  expect(narrative).toContain("kill-leader");
  // Each command is at the end of its line, so that it can be copied.
  expect(lines.at(-2)).toBe("Repeat the schedule: npm run faults -- --seed 1");
  const [judge, command] = lines.at(-1)!.split(": ");
  expect(judge).toBe("Check these operations alone");
  expect(command).toMatch(/^npm run check:linearizability -- --black-box .*smallest.jsonl$/);
  expect(page).toContain(command);

  expect(narrative).toMatch(
    /Server \d sent the response marked above, at \d{4}-.*Z: see servers\/\d\/server.log/,
  );

  expect(alone!.history.operations.count).toBe(3);
  expect(alone!.violations.map(({ anomaly }) => anomaly)).toContain("stale read after sync");

  const { smallest, refusedAlone } = data["explanation"] as {
    smallest: { is: string }[];
    refusedAlone: boolean;
  };
  expect(refusedAlone).toBe(true);
  expect(smallest.map(({ is }) => is)).toEqual([
    'client 1: setData /a "y" → ok v2',
    "client 2: sync /a → ok",
    'client 2: getData /a → "x" v1',
  ]);
});

test("a violation that is not visible in operations is explained without them", async () => {
  const strayed: Violation = {
    property: "I8 log continuity",
    rule: "1 logs",
    anomaly: "gap in a log",
    summary: "A log goes on where it should not.",
    ops: [],
    line: -1,
    zxid: -1,
  };

  const { page, narrative, data } = await report("legal", [strayed]);

  expect(page).toContain("Violation of atomic broadcast: gap in a log");
  expect(page).not.toContain("The smallest history");
  expect(narrative).toContain("No client saw this");
  expect(data["explanation"]).toMatchObject({ smallest: [] });
});

test("a valid run also has a page", async () => {
  const { page, narrative, data, files } = await report("legal");
  expect(files).toEqual(["index.html", "narrative.txt", "report.json"]);
  expect(page).toContain("Valid under ordered sequential consistency");
  expect(page).toContain("What was checked");
  expect(narrative).toContain("an example: valid under");
  expect(data["explanation"]).toBeNull();
});

test("a page begins with the violation and its picture, and the table follows", async () => {
  const { page } = await report("bad");
  const parts = ["<h1>Violation of", 'class="small-diagram"', "What was checked", "About this run"];
  const positions = parts.map((part) => page.indexOf(part));

  expect(positions).not.toContain(-1);
  expect(positions).toEqual(positions.toSorted((a, b) => a - b));
});

test("only a long history gets rates and percentiles, and a lone one no seed", async () => {
  const pageOf = async (operations: number): Promise<string> => {
    const lines: Line[] = [];
    const options = { seed: 1, mix: everything(3) };
    new LegalHistoryGenerator(options, (line) => lines.push(line)).run(operations);

    // The generator's lines are a few µs apart.
    const slowly = lines.map((line) => ("t" in line ? { ...line, t: line.t * 200 } : line));
    const run = { folder: null, manifest: bareManifest("history") };
    const page = await renderPage(checkRecorded(historyOf(slowly), run), [], []);
    return page.split("<script>")[0]!;
  };

  expect(await pageOf(6)).not.toMatch(/per second|p99|seed|0 servers|leader changes/);
  expect(await pageOf(400)).toMatch(/Operations per second.*p50.*p99/s);
});

test("a page needs no network, and values from clients cannot inject HTML", async () => {
  const { page } = await report("bad");
  // The script and its licences name addresses, but load nothing: see test/pages/report.test.ts.
  expect(page.split("<script>")[0]).not.toMatch(
    /(src|href)=(?!"data:|"#)|https?:|@import|url\((?!#)/,
  );
  expect(page.match(/<\/script>/g)).toHaveLength(1);
  expect(page).not.toContain("<b>\\");
});

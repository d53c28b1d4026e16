/**
 * `npm run refresh`: generates the committed files that take minutes or need other programs. No
 * test requires them to be up to date, so a change need not wait for them. A release refreshes
 * them. Only the README's excerpts, which take seconds, must always be current.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { Argument } from "@commander-js/extra-typings";
import { execa, execaNode } from "execa";
import { chromium } from "playwright-core";
import { ensureBuilt, inCheckout } from "../../harness/checkout.ts";
import { charts } from "../../spec/charts.ts";
import { commandLine, runTool, UsageError } from "../../src/cli/command-line.ts";
import { readJsonFile } from "../../src/cli/json-files.ts";
import { formatTable } from "../../src/cli/table.ts";
import { COVERAGE_FILE, CoverageData, coverageOf } from "../diagrams/coverage.ts";
import { SpecPlaces } from "../diagrams/spec-places.ts";
import { PICTURES, type Picture, pathOf } from "./pictures.ts";
import "../../harness/pages/jsx.ts";

interface Artifact {
  readonly name: string;
  readonly what: string;

  /** The programs that it needs besides Node.js. */
  readonly needs: readonly string[];

  /** Returns false if it has printed a problem that the user must solve. */
  refresh(): Promise<boolean>;
}

/** The coverage comes before the pictures, because one of them shows it. */
const ARTIFACTS: readonly Artifact[] = [
  {
    name: "coverage",
    what: "which checks take each transition of the charts (up to half an hour)",
    needs: [],
    async refresh() {
      const { recordCoverage } = await import("../diagrams/chart-coverage/record.ts");
      const isExplained = await recordCoverage();
      return (await succeeds("scripts/diagrams")) && isExplained;
    },
  },
  {
    name: "reach",
    what: "which code the simulator executes, and in which runs (20 CPU minutes)",
    needs: [],
    refresh: () => succeeds("model-tests/simulator", "--record"),
  },
  {
    name: "readme",
    what: "the README's excerpts of a chart, a theorem and a violation (seconds)",
    needs: [],
    async refresh() {
      const { README, withExcerpts } = await import("./readme-excerpts.ts");
      writeFileSync(README, await withExcerpts(readFileSync(README, "utf8")));
      return true;
    },
  },
  ...PICTURES.map((picture) => ({
    name: picture.name,
    what: `the picture of ${picture.shows}`,
    needs: ["chromium", ...(picture.needs ?? [])],
    refresh: () => take(picture),
  })),
];

const list = formatTable(ARTIFACTS.map(({ name, what }) => [`  ${name}`, what])).join("\n");

const command = commandLine(
  "npm run refresh --",
  `Generates the coverage data, the simulator's reach record, the screenshots and the film again.
  This is a step of a release. Other changes need only readme, and only if a test says so.
  The pictures need Chromium, the film also needs ffmpeg, and bench needs a quiet machine.

  Exit code: 0 all are refreshed, 1 one has a problem, 2 wrong usage.`,
)
  .addArgument(
    new Argument("[names...]", "what to refresh (default: all)").choices(
      ARTIFACTS.map(({ name }) => name),
    ),
  )
  .addHelpText("after", `\nThe names:\n${list}`);

await runTool(command, async (names) => {
  const chosen = ARTIFACTS.filter(({ name }) => names.length === 0 || names.includes(name));

  // A missing program is reported before minutes are spent on measurements.
  for (const { name, needs } of chosen) {
    for (const program of needs) {
      if ((await pathOfProgram(program)) !== "") continue;
      throw new UsageError(`Cannot refresh "${name}" without ${program}. Please install it.`);
    }
  }

  const failed: string[] = [];
  for (const { name, what, refresh } of chosen) {
    console.log(`Refreshing ${name}: ${what}`);
    if (!(await refresh())) failed.push(name);
  }

  if (failed.length > 0) {
    console.log(`Solve the problems above, and then run: npm run refresh -- ${failed.join(" ")}`);
    return 1;
  }
  console.log("Done. Read the diff and look at the changed pictures before you commit them.");
  return 0;
});

/** Runs the program in this folder of the checkout, and shows its output. */
async function succeeds(folder: string, ...args: string[]): Promise<boolean> {
  const options = { cwd: inCheckout("."), stdio: "inherit", reject: false } as const;
  const { failed } = await execaNode(inCheckout(`${folder}/main.ts`), args, options);
  return !failed;
}

async function take(picture: Picture): Promise<boolean> {
  // New coverage data makes the built pages stale.
  ensureBuilt("pages");

  if (picture.name === "charts" && hasStaleCoverage()) {
    console.log("The picture would show stale coverage. First run: npm run refresh -- coverage");
    return false;
  }

  const browser = await chromium.launch({ executablePath: await pathOfProgram("chromium") });
  try {
    await picture.take(await browser.newPage(), pathOf(picture));
    return true;
  } finally {
    await browser.close();
  }
}

function hasStaleCoverage(): boolean {
  const data = readJsonFile(CoverageData, COVERAGE_FILE);
  const places = new SpecPlaces();
  return charts.some(({ machine }) => coverageOf(data, machine, places).isStale);
}

/** "" if the program is not installed. */
async function pathOfProgram(name: string): Promise<string> {
  return (await execa("which", [name], { reject: false })).stdout;
}

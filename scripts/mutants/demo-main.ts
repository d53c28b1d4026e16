/**
 * `npm run demo:violation`: shows what the history checker does with a broken server. It plants a
 * bug in a copy of the checkout, records a short run of three such servers, and judges that run.
 */
import { mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { execaNode } from "execa";
import { inCheckout } from "../../harness/checkout.ts";
import { argsOf } from "../../harness/processes/shell.ts";
import { MANIFEST_FILE, RunManifest } from "../../linearizability/history/format.ts";
import { openRun, runsUnder } from "../../linearizability/history/run-folder.ts";
import { commandLine, runTool, UsageError } from "../../src/cli/command-line.ts";
import { writeJsonFile } from "../../src/cli/json-files.ts";
import { formatTable } from "../../src/cli/table.ts";
import { quoted } from "../../src/common/untrusted-text.ts";
import { mutantsOf, type SourceMutant } from "./catalog.ts";
import { FAULTS, faultRunOf } from "./checks.ts";
import { MutantCheckout } from "./mutant-checkout.ts";
import "../../harness/pages/jsx.ts";

const CHECKER = inCheckout("linearizability/main.ts");
const BUGS = mutantsOf("processes");

/** The checker's exit code for a violation. */
const VIOLATION = 1;

/** The conventional exit code after SIGINT. */
const INTERRUPTED = 130;

const DEFAULT_OUT = "runs/demo";

const command = commandLine(
  "npm run demo:violation --",
  `Runs three servers with a planted bug under load, and lets npm run check:linearizability check
  what their clients saw. It takes about half a minute, and changes nothing in the checkout.

  Exit code: 0 the violation was found, 1 it was not, 2 wrong usage.`,
)
  .argument("[bug]", "the bug to plant; see the list below", "ignored-version")
  .option("--out <dir>", "directory for the run and its report", DEFAULT_OUT)
  .option("--run <command>", "your own program as the load, as in npm run faults")
  .addHelpText("after", () => {
    const rows = BUGS.map(({ name, how = "" }) => [name, how]);
    return `\nBugs:\n${formatTable(rows, { indent: 2 }).join("\n")}`;
  });

await runTool(command, async (name, { out, run: program }) => {
  const bug = BUGS.find((mutant) => mutant.name === name);
  if (bug === undefined) throw new UsageError(`There is no bug "${name}"; --help lists them.`);

  // A normal exit lets the copy remove its directory.
  process.once("SIGINT", () => process.exit(INTERRUPTED));

  console.log(`The planted bug, in a copy of ${bug.file}: ${bug.how}\n`);
  const run = await record(bug, out, program);

  console.log("\nThe checker knows nothing about the bug. It now checks the recorded run.\n");
  const options = { stdio: "inherit", reject: false } as const;
  const { exitCode } = await execaNode(CHECKER, [run, `--under=${out}`], options);
  const { writeAllRuns } = await import("../../linearizability/report/all-runs.tsx");
  if (out === DEFAULT_OUT) writeAllRuns(dirname(out));
  if (exitCode === VIOLATION) return 0;

  console.log("\nThe bug did not show up in this run. Some bugs need luck, so try again.");
  return 1;
});

/** Records a run of servers with the bug, and returns its folder. */
async function record(
  bug: SourceMutant,
  out: string,
  program: string | undefined,
): Promise<string> {
  mkdirSync(out, { recursive: true });
  const staging = mkdtempSync(join(out, "recording-"));
  process.once("exit", () => rmSync(staging, { recursive: true, force: true }));

  // The run's own exit code does not say what the history shows.
  const copy = new MutantCheckout();
  const withProgram = [
    ...faultRunOf(bug).filter((arg) => !/^--(workload|load)=/.test(arg)),
    `--run=${program}`,
  ];
  const args = [...(program === undefined ? faultRunOf(bug) : withProgram), `--out=${staging}`];
  await copy.with(bug, async () => {
    const options = { stderr: "inherit", reject: false } as const;
    for await (const line of execaNode(join(copy.directory, FAULTS), args, options)) {
      // The staging folder is gone when the reader gets to these lines.
      if (!line.includes(staging)) console.log(line);
    }
  });

  const [recorded] = runsUnder(staging);
  if (recorded === undefined) throw new UsageError("No run was recorded; the reason is above.");

  // The command in the manifest would repeat the schedule without the bug.
  const folder = join(
    out,
    `${bug.name}-${new Date().toISOString().replace(/\D/g, "").slice(0, 14)}`,
  );
  writeJsonFile(RunManifest, join(recorded, MANIFEST_FILE), {
    ...openRun(recorded).manifest,
    system: `Zoetrope with the planted bug ${bug.name}`,
    command: `npm run demo:violation -- ${quoted(bug.name, ...argsOf({ run: program }))}`,
  });
  renameSync(recorded, folder);
  return folder;
}

/** `npm run tool -- planted-bugs`: measures how long the simulator needs for each bug that we can put into the servers. */
import { mkdtempSync, rmSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import * as S from "effect/Schema";
import { execa } from "execa";
import { copyBuildWith, type Edit } from "../../model-tests/mutants/edited-build.ts";
import { SERVERS_DELETIONS } from "../../model-tests/mutants/servers-mutants.ts";
import { atLeast, commandLine, integer, runTool, UsageError } from "../../src/cli/command-line.ts";
import { readJsonFile } from "../../src/cli/json-files.ts";
import { inCheckout } from "../../src/testing/support/checkout.ts";
import { PLANTED_FAULTS, RETURNED_BUGS } from "../planted-faults/faults.ts";

const Bugs = S.Array(S.Struct({ name: S.String, file: S.String, before: S.String, after: S.String, how: S.String }));
const OUR_BUGS: readonly (Edit & { readonly name: string })[] = [
  ...RETURNED_BUGS,
  ...SERVERS_DELETIONS,
  ...PLANTED_FAULTS,
]
  // The simulator has its own host.
  .filter(({ file }) => !file.startsWith("src/host/"));

const command = commandLine(
  "npm run tool -- planted-bugs",
  `Plants one bug after the other in a copy of the build, and runs the simulator with new seeds until it fails.

  Exit code: 0 all bugs were found, 1 one was missed, 2 wrong usage.`,
)
  .argument("[names...]", "only the bugs whose names contain one of these texts")
  .option("--file <json>", "other bugs than ours, as in linearizability/planted-faults/blind-bugs-1.json")
  .option("--seconds <n>", "the time for each bug", atLeast(1), 240)
  .option("--threads <n>", "number of runs at the same time", integer(1), availableParallelism())
  .addHelpText("after", ["", "Our bugs:", ...OUR_BUGS.map(({ name }) => `  ${name}`)].join("\n"));

const simulator = (build: string, options: readonly string[]) =>
  execa(process.execPath, [join(build, "linearizability/simulation/main.js"), ...options], { reject: false });

await runTool(command, async (names, { file, seconds, threads }) => {
  const bugs = file === undefined ? OUR_BUGS : readJsonFile(Bugs, file);
  const chosen = bugs.filter(({ name }) => names.length === 0 || names.some((text) => name.includes(text)));
  if (chosen.length === 0) throw new UsageError("No bug has such a name; --help lists them.");
  let missed = 0;
  for (const bug of chosen) {
    // Inside the build, so that the copy finds its packages.
    const build = mkdtempSync(inCheckout("build/planted-"));
    copyBuildWith(bug, build, ["spec", "src", "model-tests", "linearizability"]);
    const options = ["--seconds", `${seconds}`, "--threads", `${threads}`, "--no-explain"];
    const { stdout, stderr, durationMs } = await simulator(build, options);
    rmSync(build, { recursive: true });
    const [, seed, property] = /^seed (\d+): VIOLATION of (.*)$/m.exec(stdout) ?? [];
    const runs = /^([\d,]+) runs.* failed$/m.exec(stdout)?.[1];
    const effort = runs === undefined ? stderr : `${Math.round(durationMs / 1000)} s, ${runs} runs`;
    const isOtherBug =
      seed !== undefined && (await simulator(inCheckout("build"), ["--seed", seed, "--no-explain"])).failed;
    const verdict = seed === undefined ? "MISSED" : isOtherBug ? "FAILS WITHOUT IT" : "found ";
    if (seed === undefined || isOtherBug) missed++;
    console.log(`${verdict}  ${bug.name}: ${effort}${seed ? `; ${property}, seed ${seed}` : ""}`);
  }
  console.log(`${chosen.length - missed} found, ${missed} missed`);
  return missed === 0 ? 0 : 1;
});

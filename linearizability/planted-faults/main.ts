/**
 * `npm run tool -- planted-faults`: injects one fault after the other into a copy of the build, and checks that each is
 * reported.
 */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { copyBuildWith } from "../../model-tests/mutants/edited-build.ts";
import { commandLine, runTool, UsageError } from "../../src/cli/command-line.ts";
import { formatTable } from "../../src/cli/table.ts";
import { inCheckout } from "../../src/testing/support/checkout.ts";
import { checkRun } from "../checker/check-run.ts";
import { processesLack } from "../cluster/disk/process-disks.ts";
import { openRun } from "../history/run-folder.ts";
import { NEMESES, NONE } from "../nemeses/index.ts";
import { explain } from "../report/explain.ts";
import { run } from "../run/run.ts";
import { planRun } from "../run/tiers.ts";
import { PLANTED_FAULTS, type PlantedFault } from "./faults.ts";

const BUILD = inCheckout("build");
/** Enough time for two strikes. */
const SECONDS = 34;
const SECONDS_WITHOUT_NEMESIS = 14;

const FAULT_ROWS = PLANTED_FAULTS.map(({ name, about }) => [name, about]);

const command = commandLine(
  "npm run tool -- planted-faults",
  `Plants one fault after the other in a copy of the build, runs an ensemble of it, and tests whether the history
  checker reports a property that the fault violates. Each takes up to a minute.

  Exit code: 0 all faults were detected, 1 one was missed, 2 wrong usage.`,
)
  .argument("[names...]", "only these faults")
  .addHelpText("after", ["", "Faults:", ...formatTable(FAULT_ROWS, { indent: 2 })].join("\n"));

type Outcome = "flagged" | "missed" | "skipped";

async function main(names: readonly string[]): Promise<number> {
  const unknown = names.find((name) => !PLANTED_FAULTS.some((fault) => fault.name === name));
  if (unknown !== undefined) throw new UsageError(`There is no fault named ${unknown}.`);
  const chosen = PLANTED_FAULTS.filter(({ name }) => names.length === 0 || names.includes(name));
  const outcomes: Outcome[] = [];
  for (const fault of chosen) outcomes.push(await tried(fault));
  const count = (outcome: Outcome): number => outcomes.filter((one) => one === outcome).length;
  say(`${count("flagged")} flagged, ${count("missed")} missed, ${count("skipped")} skipped`);
  return count("missed") === 0 ? 0 : 1;
}

async function tried(fault: PlantedFault): Promise<Outcome> {
  const directory = mkdtempSync(join(tmpdir(), "zoetrope-planted-"));
  // Inside the build, so that the servers find their packages.
  const serverBuild = mkdtempSync(join(BUILD, "planted-"));
  const { signal, interrupted } = interruption();
  try {
    const needs = NEMESES.find(({ name }) => name === fault.nemesis)?.needs;
    const lacks = needs && processesLack(needs, "zoetrope");
    if (lacks != null) {
      say(`skipped  ${fault.name}: ${lacks}`);
      return "skipped";
    }
    copyBuildWith(fault, serverBuild);
    const { nemesis, workloads, seed = 1 } = fault;
    const nemeses = nemesis === NONE ? [] : [nemesis];
    const subject = { seed, load: 1, kind: "zoetrope", serverBuild } as const;
    const plan = planRun({
      ...subject,
      servers: 3,
      seconds: nemesis === NONE ? SECONDS_WITHOUT_NEMESIS : SECONDS,
      workloads,
      nemeses,
    });
    await run({ plan, directory, signal, say: () => {}, started: () => {} });
    if (signal.aborted) process.exit(130);
    const judgement = checkRun(openRun(directory));
    const { violations } = judgement;
    if (violations.some(({ property }) => fault.breaks.includes(property))) {
      say(`flagged  ${fault.name}: ${fault.about}`);
      for (const line of explain(judgement)!.story) say(`         ${line}`);
      rmSync(directory, { recursive: true });
      return "flagged";
    }
    const others = [...new Set(violations.map(({ property }) => property))].join(", ") || "nothing";
    say(`MISSED   ${fault.name}: ${fault.about} Found: ${others}. Kept: ${directory}`);
    return "missed";
  } finally {
    interrupted();
    rmSync(serverBuild, { recursive: true });
  }
}

/** Ctrl-C ends the run and its servers. */
function interruption(): { readonly signal: AbortSignal; readonly interrupted: () => void } {
  const controller = new AbortController();
  const abort = (): void => controller.abort();
  process.once("SIGINT", abort);
  return { signal: controller.signal, interrupted: () => process.off("SIGINT", abort) };
}

function say(text: string): void {
  process.stdout.write(`${text}\n`);
}

await runTool(command, main);
process.exit();

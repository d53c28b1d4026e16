/**
 * `npm run simulate -- --changed`: shows what a change does. It runs the tests next to the changed
 * files, aims a search at the changed code (../reach/changed.ts), and compares the runs with the
 * same runs in the commit before the change.
 *
 * The oracle objects only to what somebody has forbidden. The comparison needs no rule, but it
 * cannot tell a bug from an intended change. So it leaves that to the reader, unless the change is
 * declared to be a refactoring.
 */
import { existsSync } from "node:fs";
import { execaNode } from "execa";
import { inCheckout } from "../../../harness/checkout.ts";
import type { CheckoutCopy } from "../../../harness/checkout-copy.ts";
import { UsageError } from "../../../src/cli/command-line.ts";
import { quoted } from "../../../src/common/untrusted-text.ts";
import type { Steering } from "../campaign.ts";
import { copyOfSimulator, filesLoadedBy, SIMULATOR_LAYERS } from "../modules.ts";
import { ChangedCode, printList } from "../reach/changed.ts";
import type { Schedule } from "../schedule.ts";
import type { Outcome } from "../simulate.ts";
import type { Changes } from "./changes.ts";
import type { ComparedOutcome, ComparingOptions } from "./comparing-worker.ts";
import { DifferenceReport } from "./difference-report.ts";
import { testsNextTo } from "./nearby-tests.ts";

const RECORDER = "model-tests/simulator/changes/recording.ts";
const WORKER = "model-tests/simulator/changes/comparing-worker.ts";

/** The server and its client. All else that the simulator loads is a part of the simulator. */
const PRODUCT = /^(spec\/(?!invariants|models|proof)|src\/(?!testing))/;

/** Some runs use the client, but what it hands to its callers is not recorded. */
const CLIENT = /^(src\/client\/|spec\/(connection\/client|recipes\/))/;

export interface ChangeCheckOptions {
  /** Whether any difference is a failure. */
  readonly isRefactoring: boolean;

  /** Set if only one run is made: its `--focus`. All of its differences are then shown in full. */
  readonly focusOfOnlyRun?: readonly string[] | undefined;
}

export class ChangeCheck implements Steering {
  readonly worker: Steering["worker"];

  readonly #changes: Changes;
  readonly #options: ChangeCheckOptions;
  readonly #code: ChangedCode;
  readonly #report: DifferenceReport;

  /** The aims change during a search, so the focus of each run is kept for its replay. */
  readonly #focuses = new Map<number, readonly string[]>();

  /** The rules that runs have violated. */
  readonly #violated = new Set<string>();
  #isReported = false;

  /** The number of runs that violate a rule in both commits. */
  #inherited = 0;

  /**
   * Builds both sides, and prints what the search will aim at.
   * @param simulated the changed files that the simulator loads
   * @throws UsageError if the commit is too old to be compared
   */
  constructor(changes: Changes, simulated: readonly string[], options: ChangeCheckOptions) {
    const { isRefactoring, focusOfOnlyRun } = options;
    const isOneRun = focusOfOnlyRun !== undefined;
    this.#changes = changes;
    this.#options = options;
    this.#report = new DifferenceReport(changes.commit, console.log, { showsAll: isOneRun });

    const earlier = earlierBuild(changes);
    const ofProduct = simulated.filter((file) => PRODUCT.test(file));
    const ofSimulator = simulated.filter((file) => !PRODUCT.test(file));
    printList(
      "The simulator itself has changed, so a difference may be due to these:",
      ofSimulator,
    );
    this.#code = new ChangedCode(
      ofProduct.map((file) => changes.sidesOf(file)),
      WORKER,
    );

    // Leaving out the runs that cannot differ leaves twice the time for finding one that can.
    const mayDifferAnywhere = !this.#code.isWithinFunctions || ofSimulator.length > 0;
    const comparing: ComparingOptions = {
      earlierRecorder: earlier.urlOf(RECORDER).href,
      places: this.#code.countedPlaces,
      skipsUnreached: !(mayDifferAnywhere || isRefactoring || isOneRun),
    };
    const { url, data } = this.#code.worker;
    this.worker = { url, data: { ...data, ...comparing } };
  }

  get hasFailed(): boolean {
    return this.#options.isRefactoring && this.#report.hasDifferences;
  }

  /** What the oracle, the counters and the comparison have found, in a line each. */
  get verdict(): string {
    const oracle =
      this.#violated.size === 0
        ? "The oracle has no objection to the change."
        : `The oracle OBJECTS: ${[...this.#violated].join(", ")}.`;
    const blame = this.hasFailed ? " So the change is not a pure refactoring." : "";
    const lines = [oracle, `${this.#report.verdict}${blame}`];

    if (this.#inherited > 0) {
      lines.push(`Runs that violate a rule in ${this.#changes.commit} too: ${this.#inherited}.`);
    }
    if (this.#isReported && this.#code.unreached > 0) {
      lines.push(`Changed places that no run has executed: ${this.#code.unreached}.`);
    }
    return lines.join("\n");
  }

  focusOf(seed: number): readonly string[] {
    this.#focuses.set(seed, this.#options.focusOfOnlyRun ?? this.#code.focusOf(seed));
    return this.#focuses.get(seed)!;
  }

  ended(schedule: Schedule, outcome: ComparedOutcome): void {
    const { seed } = schedule;
    const { commit } = this.#changes;
    const { compared, inherited } = outcome;
    this.#code.ended(schedule, outcome.reach);
    if (compared === undefined) return;

    const focus = this.#focuses.get(seed)!.flatMap((name) => ["--focus", name]);
    const args = quoted("--changed", commit, "--seed", `${seed}`, ...focus);
    this.#report.add({ seed, replay: `npm run simulate -- ${args}` }, compared);

    if (inherited === undefined) return;
    this.#inherited++;
    console.log(
      `\nA run violates ${inherited.name} in ${commit} too, so this is not due to the change:\n` +
        `  ${inherited.detail}\n` +
        `  replay: npm run simulate -- ${quoted("--seed", `${seed}`, ...focus)} --verbose\n`,
    );
  }

  failed(outcome: Outcome): void {
    this.#violated.add(outcome.failures[0]!.name);
    if (!("compared" in outcome)) this.#report.addBrokenOff();
  }

  report(): boolean {
    this.#isReported = true;
    this.#code.report();
    this.#report.printKinds();
    return !this.hasFailed;
  }
}

/** The changed files that the simulator loads, and those whose effects no comparison can see. */
export function sortFiles(changes: Changes): { simulated: string[]; uncompared: string[] } {
  const loaded = filesLoadedBy(RECORDER);
  const sources = changes.files.filter(
    (file) => !file.endsWith(".test.ts") && existsSync(inCheckout(file)),
  );

  const isOfServers = (file: string) => loaded.has(file) && !CLIENT.test(file);
  return {
    simulated: sources.filter((file) => loaded.has(file)),
    uncompared: sources.filter((file) => PRODUCT.test(file) && !isOfServers(file)),
  };
}

/** A copy of the simulator, with the commit's version of each file that differs. */
function earlierBuild(changes: Changes): CheckoutCopy {
  if (changes.sourceBefore(RECORDER) === null) {
    throw new UsageError(
      `The simulator of ${changes.commit} cannot record its runs, so nothing can be compared ` +
        `with it. Name a commit that has ${RECORDER}.`,
    );
  }

  const copy = copyOfSimulator();
  for (const file of changes.files) {
    const isCode = SIMULATOR_LAYERS.includes(file.split("/")[0]!) && /(?<!\.test)\.ts$/.test(file);
    const source = isCode ? changes.sourceBefore(file) : null;
    if (source !== null) copy.replace(file, source);
  }
  return copy;
}

export interface TestResult {
  readonly hasFailed: boolean;

  /** One sentence. */
  readonly verdict: string;
}

/** Runs the tests next to the changed files. Prints their output only if one fails. */
export async function runNearbyTests({ files }: Changes, threads: number): Promise<TestResult> {
  // The tests in `test/` start processes for minutes, and are checks of their own.
  const tests = [...new Set(files.flatMap(testsNextTo))].filter((it) => !it.startsWith("test/"));
  if (tests.length === 0) return { hasFailed: false, verdict: "No test is next to the change." };

  console.log(`Running the test files next to the change (${tests.length}).`);
  const { failed, all } = await execaNode(
    inCheckout("node_modules/vitest/vitest.mjs"),
    ["run", "--bail=1", "--reporter=dot", `--maxWorkers=${threads}`, ...tests],
    { cwd: inCheckout("."), all: true, reject: false, env: { NO_COLOR: "1" } },
  );
  if (!failed) return { hasFailed: false, verdict: "The tests next to the change pass." };

  console.log(all);
  const file = /^ FAIL .*?(\S+\.test\.ts)/m.exec(all)?.[1] ?? tests.join(" ");
  return { hasFailed: true, verdict: `A test next to the change FAILS: npx vitest run ${file}` };
}

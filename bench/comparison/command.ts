/**
 * The two modes of `npm run bench` that compare revisions. Without options, or with `--against`, it
 * checks whether the working tree is slower than another revision. With `--record`, it adds a
 * commit to the history in bench/baseline.json.
 */
import { writeFileSync } from "node:fs";
import { UsageError } from "../../src/cli/command-line.ts";
import { readJsonFile, writeJsonFile } from "../../src/cli/json-files.ts";
import { HAS_USAGE, NO_USAGE } from "../load/process-usage.ts";
import type { CompareOptions, RecordOptions } from "../options.ts";
import { BASELINE, CHECKOUT, resultFile } from "../paths.ts";
import { Baseline, Comparison, thisMachine } from "../results.ts";
import { zoetrope } from "../systems/system.ts";
import { measureAlone } from "./alone.ts";
import { unexplained, withCommit } from "./baseline.ts";
import { chooseRevision } from "./choice.ts";
import { compare } from "./compare.ts";
import { HEADLINE_LOADS } from "./loads.ts";
import { describeLoad, isBusy, measureFreeShare } from "./machine.ts";
import { exitCodeOf, resultText } from "./report.ts";
import { buildRevision, commitOf } from "./revision.ts";
import "../../harness/pages/jsx.ts";

/**
 * Compares the working tree with another revision, prints the result and writes it as JSON and
 * HTML.
 * @returns the exit code: 1 if something is confirmed to be worse
 */
export async function compareRevisions(options: CompareOptions): Promise<number> {
  const { against, serverBuild, slowdown } = options;
  const baseline = readJsonFile(Baseline, BASELINE);
  const date = new Date().toISOString();
  const out = resultFile(options.out, date);

  const { revision, reason } =
    against === null
      ? chooseRevision(CHECKOUT, baseline.recorded.at(-1)?.revision ?? baseline.reference)
      : { revision: against, reason: "the commit that you named with --against" };
  const commit = commitOf(revision);
  if (commit !== null) say(`Comparing with ${commit.slice(0, 8)}: ${reason}.`);

  const freeShare = await measureFreeShare();
  if (isBusy(freeShare)) {
    announce(
      `This machine is too busy: ${describeLoad(freeShare)}. If it stays busy, the bench ` +
        'can still find a large slowdown, but will never say "not slower".',
    );
  }

  // The launcher starts a bundle. If one side runs without its launcher, the other must do so too.
  const isDirect = serverBuild !== null || slowdown !== null;
  const build = (directory: string): string | null => (isDirect ? directory : null);
  const now = zoetrope(CHECKOUT, { build: serverBuild ?? build(CHECKOUT), slowdown });
  if (!HAS_USAGE) announce(NO_USAGE);

  if (against === null && commit === null) {
    say(`${await measureAlone(now, options, out)}\n\nWritten: ${out}\n`);
    say(
      "There is nothing to compare with, because this copy is missing the recorded commit " +
        `${revision.slice(0, 8)}. To get a verdict, use a full clone (git fetch --unshallow), ` +
        "or name a commit that you have: --against HEAD.",
    );
    return 0;
  }

  const other = buildRevision(revision, announce);
  const before = zoetrope(other.directory, { build: build(other.directory) });

  const { changes, cause } = await compare({ now, before }, options);
  say(`${resultText(changes, cause)}\n\nnow:    ${now.title}\nbefore: ${other.title}`);

  const html = out.replace(/(\.json)?$/, ".html");
  const titles = { now: now.title, before: `${other.title}, which is ${reason}` };
  const comparison = { date, machine: thisMachine(), ...titles, changes, cause };
  writeJsonFile(Comparison, out, comparison, 1);
  const { comparisonPage } = await import("./comparison-page.tsx");
  writeFileSync(html, await comparisonPage(comparison, baseline));

  say(`\nWritten: ${out}\n         ${html}`);
  return exitCodeOf(changes);
}

/**
 * Compares a commit with the reference, and adds it to the recorded ones.
 * @returns the exit code: 1 if the commit is confirmed to be worse and no reason was given
 * @throws UsageError if the machine is busy
 */
export async function recordRevision(options: RecordOptions): Promise<number> {
  const { revision, reason } = options;
  const { reference, recorded } = readJsonFile(Baseline, BASELINE);
  refuseIfBusy(await measureFreeShare());

  const { directory, commit, committed } = buildRevision(revision, announce);
  const other = buildRevision(reference, announce);
  const now = zoetrope(directory);
  const before = zoetrope(other.directory);

  const { changes, freeShare, cause } = await compare(
    { now, before },
    { ...options, loads: HEADLINE_LOADS },
  );
  say(`${resultText(changes, cause)}\n\nbefore: the reference, ${other.title}\n`);
  refuseIfBusy(freeShare);

  // Later comparisons accept the speed of the baseline, so a worse one needs a stated reason.
  const earlier = recorded.filter((entry) => entry.committed < committed);
  const names = unexplained(changes, earlier).map(({ name }) => name);
  if (names.length > 0 && reason === "") {
    say(
      `Not recorded, because these are worse than the reference: ${names.join("; ")}. ` +
        "If that is intended, say why with --reason.",
    );
    return 1;
  }

  const entry = {
    revision: commit,
    committed,
    machine: thisMachine(),
    changes: changes.map(({ name, verdict, change, low, high }) => ({
      name,
      verdict,
      change: rounded(change),
      low: rounded(low),
      high: rounded(high),
    })),
    ...(reason !== "" && { reason }),
  };
  const all = withCommit(recorded, entry);
  writeJsonFile(Baseline, BASELINE, { reference, recorded: all });

  say(`Written: ${BASELINE}. Its newest commit is ${all.at(-1)?.revision.slice(0, 8)}.`);
  return 0;
}

function refuseIfBusy(freeShare: number): void {
  if (!isBusy(freeShare)) return;

  throw new UsageError(
    `Nothing was recorded, because this machine is too busy: ${describeLoad(freeShare)}. ` +
      "Repeat the command on a quiet machine.",
  );
}

const rounded = (share: number): number => Number(share.toFixed(3));

/** Prints what is being done. Like the progress bar, it stays out of the result. */
function announce(line: string): void {
  process.stderr.write(`${line}\n`);
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

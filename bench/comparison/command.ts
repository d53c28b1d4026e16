/**
 * The two modes of `npm run bench` that compare revisions. Without options, or with `--against`, it
 * checks whether the working tree is slower than another revision. With `--record`, it makes a
 * commit the new baseline.
 *
 * bench/baseline.json lists the recorded commits, and the last of them is the baseline. A figure is
 * one measured cost, such as the CPU time of a getData. Its drift is its growth over several
 * recorded commits.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { UsageError } from "../../src/cli/command-line.ts";
import { readJsonFile, writeJsonFile } from "../../src/cli/json-files.ts";
import type { CompareOptions, RecordOptions } from "../options.ts";
import { BASELINE, CHECKOUT, HISTORY, resultFile } from "../paths.ts";
import { Baseline, Comparison, thisMachine } from "../results.ts";
import { revision, zoetrope } from "../systems/system.ts";
import { compare } from "./compare.ts";
import { driftsOf, worseFigures } from "./drift.ts";
import { appendHistory, entryOf } from "./history.ts";
import { changesTable, conclusionOf } from "./report.ts";
import { buildRevision } from "./revision.ts";
import { speedOf } from "./speed.ts";

/**
 * Compares the working tree with another revision, prints the result and writes it as JSON and
 * HTML.
 * @returns the exit code: 1 if something is slower, 2 if that is undecided
 */
export async function compareRevisions(options: CompareOptions): Promise<number> {
  const { against, minutes, dataDir, serverBuild, plantedSlowdown } = options;

  const { recorded } = readJsonFile(Baseline, BASELINE);
  const other = against ?? recorded.at(-1)?.revision;
  if (other === undefined) {
    throw new UsageError(`${BASELINE} has no commit: npm run bench -- --record adds one.`);
  }

  const before = buildRevision(other, say);
  const date = new Date().toISOString();

  // The launcher of older revisions starts a bundle. If one side runs without its launcher, the
  // other must do so too.
  const isDirect = serverBuild !== null || plantedSlowdown > 0;
  const build = (directory: string): string | null => (isDirect ? join(directory, "build") : null);
  const ours = zoetrope(CHECKOUT, {
    name: "now",
    probe: false,
    build: serverBuild ?? build(CHECKOUT),
    plantedPercent: plantedSlowdown,
  });
  const theirs = zoetrope(before.directory, {
    name: "before",
    probe: false,
    build: build(before.directory),
  });
  say(`now:    ${ours.title}\nbefore: ${before.title}`);

  // Throughput and latency are only drawn in the page. The verdict rests on CPU time.
  const speeds = [
    await speedOf(theirs, before.commit, dataDir),
    await speedOf(ours, "now", dataDir),
  ];

  const beganMs = performance.now();
  const changes = await compare(
    { now: ours, before: theirs },
    {
      // The time for building the other revision and for the speeds is included.
      withinMs: minutes * 60_000 - performance.now(),
      dataDir,
      reportProgress: (what) =>
        say(`${((performance.now() - beganMs) / 1000).toFixed(0).padStart(4)} s  ${what}`),
    },
  );

  // The recorded changes lead up to the baseline, so they continue only a comparison with it.
  const drifts = before.commit === recorded.at(-1)?.revision ? driftsOf(changes, recorded) : [];
  const { exitCode, text } = conclusionOf(changes, drifts);
  say(`\n${changesTable(changes, drifts)}\n\n${text}`);

  const out = resultFile(options.out, date);
  const html = out.replace(/(\.json)?$/, ".html");
  const comparison = {
    date,
    machine: thisMachine(),
    now: ours.title,
    before: before.title,
    changes,
    drifts,
    speeds,
  };
  writeJsonFile(Comparison, out, comparison, 1);
  const { comparisonPage } = await import("./comparison-page.tsx");
  writeFileSync(html, comparisonPage(comparison, recorded));

  // Runs with another build or a planted slowdown say nothing about the working tree.
  if (!isDirect) {
    const run = { date, revision: revision(CHECKOUT), against: before.title };
    appendHistory(HISTORY, entryOf(changes, run));
  }

  say(`\nWritten: ${out}\n         ${html}`);
  return exitCode;
}

/**
 * Compares a commit with the last recorded one, and makes it the baseline.
 * @returns the exit code: 1 if the commit costs more and no reason was given
 */
export async function recordRevision({
  revision,
  reason,
  minutes,
  dataDir,
}: RecordOptions): Promise<number> {
  const { directory, commit, committed } = buildRevision(revision, say);
  const { recorded } = readJsonFile(Baseline, BASELINE);
  const earlier = recorded.filter((entry) => entry.revision !== commit);
  const last = earlier.at(-1);
  if (last !== undefined && last.committed > committed) {
    throw new UsageError(
      `${revision} is older than the last recorded commit, ${last.revision.slice(0, 12)}.`,
    );
  }

  const now = zoetrope(directory, { name: "commit", probe: false });
  const before =
    last && zoetrope(buildRevision(last.revision, say).directory, { name: "before", probe: false });
  const speed = await speedOf(now, commit, dataDir);
  const measured = before
    ? await compare({ now, before }, { withinMs: minutes * 60_000, dataDir, reportProgress: say })
    : [];
  say(`\n${changesTable(measured, driftsOf(measured, earlier))}\n`);

  const results = [
    speed.operationsPerSecond,
    speed.p99Micros,
    ...measured.map(({ error }) => error),
  ];
  if (!results.every(Number.isFinite)) {
    throw new UsageError(
      `${revision} could not be measured, and is not recorded. --minutes gives it more time.`,
    );
  }

  // All later comparisons accept the baseline's costs, so an increase needs a stated reason.
  const names = worseFigures(measured, earlier);
  if (names.length > 0 && reason === "") {
    say(
      `Not recorded, because these cost more: ${names.join("; ")}. ` +
        "If that is intended, say why with --reason.",
    );
    return 1;
  }

  const changes = measured.map(({ name, change, error }) => ({
    name,
    change: rounded(change),
    error: rounded(error),
  }));
  const entry = {
    ...speed,
    committed,
    changes,
    ...(names.length > 0 && { worse: { names, reason } }),
  };
  writeJsonFile(Baseline, BASELINE, { recorded: [...earlier, entry] });
  say(`Written: ${BASELINE}. npm run bench compares with ${commit.slice(0, 12)} from now on.`);
  return 0;
}

const rounded = (share: number): number => Number(share.toFixed(3));

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

/** Runs the checks of one stage side by side, and reports on them. */
import { execa } from "execa";
import { inCheckout } from "../../harness/checkout.ts";
import { formatShard } from "../../harness/shard.ts";
import type { Check, Extent } from "./checks.ts";
import { invocationOf } from "./invocation.ts";

/** The lines of a failed check that say what has failed. The summary repeats the first of them. */
const FAILURE_LINE = /^ *(FAIL |\w*Error: |VIOLATION|Violation|SURVIVED|NO VERDICT|replay: )/;
const MAX_FAILURE_LINES = 6;

/** The lines of a check that say what its "ok" does not cover. */
const RESERVATION_LINES = /^(Not checked|Showed a known bug)\b.*/gm;

interface Failure {
  readonly name: string;
  readonly output: string;
}

interface StageOptions {
  /** How many checks run at the same time. */
  readonly jobs: number;

  /** The directory in which vitest writes its results as JSON. */
  readonly results?: string | undefined;
}

/** Runs all these checks, also after a failure. Returns whether all have passed. */
export async function runStage(
  checks: readonly Check[],
  extent: Extent,
  { jobs, results }: StageOptions,
): Promise<boolean> {
  const failures: Failure[] = [];
  const work = async (queue: Iterable<Check>): Promise<void> => {
    for (const check of queue) {
      const failure = await run(check, extent, results);
      if (failure !== null) failures.push(failure);
    }
  };

  // The workers share one iterator. Long checks start first, so that all workers end together.
  const sideBySide = checks.filter(({ runsAlone }) => !runsAlone);
  const queue = sideBySide.toSorted((a, b) => b.seconds - a.seconds).values();
  await Promise.all(Array.from({ length: jobs }, () => work(queue)));

  await work(checks.filter(({ runsAlone }) => runsAlone));

  if (failures.length > 0) console.log(summaryOf(failures));
  return failures.length === 0;
}

/** Runs one check and prints its verdict. Its own output is shown only if it fails. */
async function run(check: Check, extent: Extent, results?: string): Promise<Failure | null> {
  const { name } = check;
  const { file, args, env } = invocationOf(check, extent, { results });
  const { failed, all, durationMs } = await execa(file, args, {
    cwd: inCheckout("."),
    all: true,
    reject: false,
    env: { ...env, NO_COLOR: "1" },
  });

  if (failed) console.log(`${all}\n\nTo repeat it: ${commandToRepeat(name, extent)}`);

  const skipped = /^ +Tests .*?(\d+ skipped)/m.exec(all)?.[1];
  const remark =
    skipped === undefined ? "" : `; ${skipped}, because other software is not installed`;
  const seconds = Math.round(durationMs / 1000);
  console.log(`${name}: ${failed ? "FAILED" : "ok"} (${seconds} s${remark})`);
  for (const line of all.match(RESERVATION_LINES) ?? []) console.log(`  ${line}`);

  return failed ? { name, output: all } : null;
}

/** The whole output of a failure may be thousands of lines further up, so its gist is repeated. */
function summaryOf(failures: readonly Failure[]): string {
  const lines = failures.flatMap(({ name, output }) => {
    const gist = output.split("\n").filter((line) => FAILURE_LINE.test(line));
    return [name, ...gist.slice(0, MAX_FAILURE_LINES).map((line) => `  ${line.trim()}`)];
  });
  return ["", "These checks failed:", ...lines].join("\n");
}

/** It names the shard, so that it does the same work after the next commit too. */
function commandToRepeat(name: string, { seed, shard, isNightly }: Extent): string {
  const extent = isNightly ? "--nightly" : `--shard ${formatShard(shard)}`;
  const seeded = seed === undefined ? "" : ` --seed ${seed}`;
  return `npm run check -- ${extent}${seeded} ${name}`;
}

import { Argument, Option } from "@commander-js/extra-typings";
import { markdownTable } from "../../harness/doc-tables.ts";
import { commandLine, integer, runTool, UsageError } from "../../src/cli/command-line.ts";
import { type Compared, compare, MINUTES } from "../comparison/compare.ts";
import { figuresOf } from "../comparison/figures.ts";
import { headlinesOf } from "../comparison/headlines.ts";
import { HEADLINE_LOADS, LOAD_NAMES, type LoadName } from "../comparison/loads.ts";
import { isBusy } from "../comparison/machine.ts";
import { exitCodeOf, intervalText, resultText } from "../comparison/report.ts";
import { percent } from "../comparison/statistics.ts";
import { CHECKOUT } from "../paths.ts";
import { clock } from "../report/progress.ts";
import type { Change } from "../results.ts";
import { zoetrope } from "../systems/system.ts";
import { SLOWDOWN_NAMES, SLOWDOWNS, type SlowdownName } from "./catalogue.ts";

const command = commandLine(
  "npm run check -- slowdowns",
  `Plants slowdowns in the servers, and fails unless npm run bench calls each of them slower. One
  slowdown takes about two minutes, and needs an otherwise idle machine. Without arguments,
  npm run check plants only frequent-blocking. With --unchanged 2, as before a release, all
  slowdowns are planted, and two comparisons are made without one.`,
)
  .addArgument(new Argument("[names...]", "the slowdowns; default: all").choices(SLOWDOWN_NAMES))
  .option("--unchanged <n>", "also make n comparisons without a slowdown", integer(0), 0)
  .option("--may-be-busy", "do not fail if the machine was too busy to check a comparison")
  .addOption(new Option("--loads <names...>", "only these loads of the bench").choices(LOAD_NAMES));

/** What one comparison has shown. */
interface Trial {
  readonly bench: "right" | "wrong" | "not checked";

  /** The slowdown, what was measured, and the result. */
  readonly cells: readonly string[];
}

// A normal exit runs the exit handlers, which stop the servers and remove their files.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit(1));

await runTool(command, async (names, { unchanged, mayBeBusy, loads = HEADLINE_LOADS }) => {
  const slowdowns = names.length > 0 ? names : SLOWDOWN_NAMES;
  for (const name of slowdowns) {
    const { headline } = SLOWDOWNS[name];
    if (!figuresOf(loads).some(({ group }) => group === headline)) {
      throw new UsageError(
        `The slowdown ${name} affects the figure "${headline}", which ` +
          "these --loads do not measure.",
      );
    }
  }

  const planned = [...slowdowns, ...new Array<null>(unchanged).fill(null)];

  const rows: string[][] = [];
  const counts = { right: 0, wrong: 0, "not checked": 0 };
  for (const [at, name] of planned.entries()) {
    console.log(`\n[${at + 1}/${planned.length}] ${name ?? "no slowdown"}`);
    const startedMs = performance.now();
    const { bench, cells } = await (name === null ? tryNone(loads) : trySlowdown(name, loads));

    rows.push([...cells, clock((performance.now() - startedMs) / 1000)]);
    counts[bench]++;
  }

  console.log(`\n${markdownTable([["slowdown", "measured", "result", "minutes"], ...rows])}`);
  console.log(`The bench was right in ${counts.right} of ${planned.length} cases.`);
  const unjudged = counts["not checked"];
  if (unjudged > 0) console.log(`Not checked, on a busy machine: ${unjudged} of them.`);

  return counts.wrong > 0 || (unjudged > 0 && !mayBeBusy) ? 1 : 0;
});

async function trySlowdown(name: SlowdownName, loads: readonly LoadName[]): Promise<Trial> {
  const { what, headline, cause: expected } = SLOWDOWNS[name];
  const ofHeadline = (changes: readonly Change[]) => changes.filter((it) => it.group === headline);
  const isFound = (changes: readonly Change[]) => exitCodeOf(ofHeadline(changes)) === 1;

  const { changes, freeShare, cause } = await compareWithItself(name, loads, isFound);
  const measured = ofHeadline(changes).map(
    (figure) => `${figure.name}: ${percent(figure.change)} (${intervalText(figure)})`,
  );

  const cells = [`\`${name}\`: ${what}`, measured.join("; ")];
  if (isFound(changes)) {
    if (expected === undefined) return { bench: "right", cells: [...cells, "found"] };

    const functions = cause?.functions.slice(0, 3).map(({ label }) => label) ?? [];
    return expected.test([...(cause?.findings ?? []), ...functions].join("\n"))
      ? { bench: "right", cells: [...cells, "found, with its cause"] }
      : { bench: "wrong", cells: [...cells, "**found, but not its cause**"] };
  }

  // On a busy machine, "undecided" is an honest answer. "Not slower" never is.
  const isUndecided = ofHeadline(changes).every(({ verdict }) => verdict === "undecided");
  return isUndecided && isBusy(freeShare)
    ? { bench: "not checked", cells: [...cells, "not checked"] }
    : { bench: "wrong", cells: [...cells, "**missed**"] };
}

async function tryNone(loads: readonly LoadName[]): Promise<Trial> {
  const { changes } = await compareWithItself(null, loads);
  const measured = headlinesOf(changes).map(({ heading }) => heading);

  const hasPassed = exitCodeOf(changes) === 0;
  const result = hasPassed ? "no alarm" : "**false alarm**";
  return { bench: hasPassed ? "right" : "wrong", cells: ["none", measured.join("; "), result] };
}

/** Both sides run the sources, because nothing can be planted in the bundle. */
async function compareWithItself(
  slowdown: SlowdownName | null,
  loads: readonly LoadName[],
  isEnough?: (changes: readonly Change[]) => boolean,
): Promise<Compared> {
  const options = { build: CHECKOUT };
  const now = zoetrope(CHECKOUT, { ...options, slowdown });
  const before = zoetrope(CHECKOUT, options);

  const limits = { loads, minutes: MINUTES, dataDir: null, ...(isEnough && { isEnough }) };
  const compared = await compare({ now, before }, limits);
  console.log(resultText(compared.changes, compared.cause));
  return compared;
}

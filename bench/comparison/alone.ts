/** `npm run bench` in a checkout that has no commit to compare with: it only measures. */
import { writeFileSync } from "node:fs";
import { formatTable } from "../../src/cli/table.ts";
import { median } from "../measurement.ts";
import { inUnit } from "../report/table.ts";
import { type Figure, thisMachine } from "../results.ts";
import type { MeasuredSystem } from "../systems/system.ts";
import { figuresOf, GROUPS, limitOfGenerator, type Observed } from "./figures.ts";
import { type PassOptions, passesOf } from "./pass.ts";

const PASSES = 3;

/** Writes the figures as JSON to `out`, and returns their medians and a text for a terminal. */
export async function measureAlone(
  system: MeasuredSystem,
  options: PassOptions,
  out: string,
): Promise<{ readonly text: string; readonly figures: readonly Figure[] }> {
  const passes: Observed[] = [];
  process.stderr.write("starting the servers, and a warm-up\n");
  for await (const { observed } of passesOf([system], options)) {
    passes.push(...observed);
    process.stderr.write(`pass ${passes.length} of ${PASSES} is done\n`);
    if (passes.length === PASSES) break;
  }

  const figures = figuresOf(options.loads).map(({ name, group, unit, read }) => ({
    name,
    group,
    unit,
    values: passes.map(read),
  }));
  const result = { machine: thisMachine(), system: system.title, figures };
  writeFileSync(out, `${JSON.stringify(result, null, 1)}\n`);

  const rows = figures.map(({ name, unit, values }) => [
    name,
    ...[median(values), Math.min(...values), Math.max(...values)].map((it) => inUnit(it, unit)),
  ]);
  const groups = [...new Set(figures.map(({ group }) => group))];
  const limits = figuresOf(options.loads).flatMap((figure) => {
    const limit = limitOfGenerator(figure, passes);
    return limit === null ? [] : `NOTE: ${figure.name}. ${limit}`;
  });
  const text = [
    ...formatTable([["", "median", "lowest", "highest"], ...rows], { right: [1, 2, 3] }),
    "",
    ...groups.map((group) => `${group}: ${GROUPS[group]}`),
    ...limits,
  ].join("\n");

  const medians = figures.map(({ name, unit, values }) => ({ name, unit, value: median(values) }));
  return { text, figures: medians };
}

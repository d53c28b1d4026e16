/** Compares a new measurement of coverage with the reasons that are given for its gaps. */
import type { CoverageData } from "../coverage.ts";

/** By chart and transition. */
type Reasons = CoverageData["unfired"];

/**
 * A sentence for each gap without a reason, and for each reason without a gap.
 * @param untakenByPaths why the model-based tests do not take a transition
 */
export function objectionsTo(
  { charts, unfired }: Pick<CoverageData, "charts" | "unfired">,
  untakenByPaths: Reasons,
): string[] {
  const kindsOfGaps = [
    {
      gap: "no check takes",
      isGap: (sources: readonly string[]) => sources.length === 0,
      reasons: unfired,
      file: "scripts/diagrams/chart-coverage/measure.ts",
    },
    {
      gap: "no model-based test takes",
      isGap: (sources: readonly string[]) => !sources.includes("path"),
      reasons: untakenByPaths,
      file: "model-tests/model-based/untaken.ts",
    },
  ];

  return kindsOfGaps.flatMap(({ gap, isGap, reasons, file }) => {
    const gaps = transitionsIn(charts, isGap);
    const explained = transitionsIn(reasons, () => true);
    return [
      ...gaps
        .filter((name) => !explained.includes(name))
        .map((name) => `${file} does not say why ${gap} ${name}.`),
      ...explained
        .filter((name) => !gaps.includes(name))
        .map((name) => `${file} says that ${gap} ${name}, but that is no longer true.`),
    ];
  });
}

/**
 * The names of the transitions whose entries are wanted, such as `"closing WRITE#0" in session`.
 */
function transitionsIn<Entry>(
  table: Readonly<Record<string, Readonly<Record<string, Entry>>>>,
  isWanted: (entry: Entry) => boolean,
): string[] {
  return Object.entries(table).flatMap(([chart, entries]) =>
    Object.entries(entries)
      .filter(([, entry]) => isWanted(entry))
      .map(([key]) => `"${key}" in ${chart}`),
  );
}

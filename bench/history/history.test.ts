import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseHTML } from "linkedom";
import { expect, test } from "vitest";
import { temporaryDirectory } from "../../harness/temporary-directory.ts";
import { addToHistory, type PastRun, readHistory } from "./history.ts";
import { trendPage } from "./trend.tsx";

const MACHINE = { cpu: "<b>one", cores: 2, kernel: "6.12.1", node: "v26.1.0" };

/** A run on this day of January, of a commit of that day. */
function run(day: number, value: number, others: Partial<PastRun> = {}): PastRun {
  const date = `2027-01-0${day}T00:00:00.000Z`;
  const change = value / 1000 - 1;
  const verdict = change < -0.1 ? "worse" : "not-worse";
  const compared = { before: 1000, change, low: change, high: change, verdict } as const;
  return {
    date,
    machine: MACHINE,
    wasBusy: false,
    commit: { hash: `${day}`.repeat(40), date },
    wasChanged: false,
    comparedWith: "f".repeat(40),
    figures: [{ name: "throughput, reads only", unit: "/s", value, compared }],
    ...others,
  };
}

const documentOf = (...history: PastRun[]) => parseHTML(trendPage(history)).document;
const textsOf = (document: Document, selector: string) =>
  [...document.querySelectorAll(selector)].map(({ textContent }) => textContent);

test("runs are read in the order of their dates, from a folder with any name", () => {
  const folder = join(temporaryDirectory(), "my [runs]");
  expect(readHistory(folder)).toEqual([]);

  const runs = [run(1, 1000), run(2, 800, { commit: null, comparedWith: null })];
  for (const one of runs.toReversed()) addToHistory(folder, one);
  expect(readHistory(folder)).toEqual(runs);
});

test("a corrupt file is named, and is left as it is", () => {
  const folder = temporaryDirectory();
  writeFileSync(join(folder, "half.json"), '{"date": ');

  expect(() => readHistory(folder)).toThrow(/half\.json:1: .*not valid JSON/);
  expect(readFileSync(join(folder, "half.json"), "utf8")).toBe('{"date": ');
});

test("the trend has a point for each run in the order of the commits, and marks a slowdown", () => {
  const late = run(1, 1000, { date: "2027-01-09T00:00:00.000Z" });
  const document = documentOf(run(2, 800), run(3, 990), late);

  expect(textsOf(document, "circle title")).toEqual([
    "1,000/s (+0.0 %)",
    "800/s (-20.0 %)",
    "990/s (-1.0 %)",
  ]);
  expect(textsOf(document, "td .bad")).toEqual(["800/s (-20.0 %)"]);
  expect(document.querySelectorAll('[stroke="var(--bad)"] circle')).toHaveLength(1);
});

test("a figure that no run has measured gets no plot", () => {
  expect(textsOf(documentOf(run(1, 1000)), "figcaption")).toEqual([
    "throughput, reads only (higher is better)",
  ]);
});

test.for([
  [{ cpu: "two" }, 2],
  [{ cores: 4 }, 2],
  [{ kernel: "7.0.1" }, 2],
  [{ node: "v28.0.0" }, 2],
  [{ kernel: "6.12.9", node: "v26.4.1" }, 1],
] as const)("with a machine that differs in %j, there are %i lines", ([difference, lines]) => {
  const machine = { ...MACHINE, ...difference };
  const history = [run(1, 1000), run(2, 990, { machine }), run(3, 980), run(4, 970, { machine })];

  expect(documentOf(...history).querySelectorAll('[aria-label="line"] path')).toHaveLength(lines);
  expect(trendPage(history)).not.toMatch(/NaN|undefined|<b>one/);
});

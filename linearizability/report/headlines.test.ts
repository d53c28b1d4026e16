/**
 * A report must lead with the first thing that went wrong. These tests take a run of real servers
 * through three epochs, so that its zxids are large, and make single answers and events wrong.
 */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execaSync } from "execa";
import * as fc from "fast-check";
import { afterAll, expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { checkRecorded } from "../checker/check-run.ts";
import { describeChange } from "../checker/findings/phrases.ts";
import { type Corruption, corruptionsOf } from "../checker/self-test/corruptions.ts";
import type { Line } from "../history/format.ts";
import { historyOf } from "../history/read-history.ts";
import { openRun } from "../history/run-folder.ts";
import { explain } from "./explain.ts";

const folder = mkdtempSync(join(tmpdir(), "zoetrope-headlines-"));
afterAll(() => rmSync(folder, { recursive: true }));
execaSync("tar", ["-xzf", inCheckout("scripts/site/recorded/valid.tar.gz"), "-C", folder]);

const run = openRun(folder);
const recorded = readFileSync(run.historyFile, "utf8")
  .trimEnd()
  .split("\n")
  .map((line) => JSON.parse(line) as Line);

/** @param corruptions in the order of their lines */
function judge(...corruptions: Pick<Corruption, "at" | "lines">[]) {
  const lines: object[] = [...recorded];
  for (const { at, lines: wrong } of corruptions.toReversed()) lines.splice(at, 1, ...wrong);

  // The count of lines at the end of the history may no longer be right.
  return checkRecorded({ ...historyOf(lines as Line[]), ending: "whole" }, run);
}

test("the headline marks a corrupted answer or event, or shows it beside the marked one", async () => {
  const leadsWithIt = fc.property(corruptionsOf(recorded), (corruption) => {
    const judgement = judge(corruption);

    // Some changes are legal, such as a read from a slightly older state.
    fc.pre(judgement.verdict === "violation");

    const [headline] = explain({ ...judgement, violations: judgement.violations.slice(0, 1) });
    const { violation, minimal, notes, narrative } = headline!;
    const { completeLine } = judgement.history.operations;
    const text = narrative.join("\n");
    const original = recorded[corruption.at]!;

    if (original.kind === "event" && corruption.lines.length === 0) {
      expect(violation.property, text).toBe("W4 no lost event");
      expect(violation.summary).toContain(describeChange(original));
    } else {
      const shown = [...minimal.ops.map((i) => completeLine[i]), ...notes.map(({ line }) => line)];
      expect(shown, text).toContain(corruption.at);
    }
    expect(text).not.toMatch(/failed with OK|undefined|NaN/);
  });
  await fc.assert(leadsWithIt, { numRuns: 25 });
});

test("an early lost event comes before later violations of any rule", () => {
  const firstEvent = recorded.findIndex(({ kind }) => kind === "event");
  const lastEvent = recorded.findLastIndex(({ kind }) => kind === "event");
  const refusal = recorded.findLastIndex(
    (line, at) => at < lastEvent && line.kind === "fail" && line.err === "BADVERSION",
  );

  const { violations } = judge(
    { at: firstEvent, lines: [] },
    { at: refusal, lines: [{ ...recorded[refusal], err: "NONODE" }] },
    { at: lastEvent, lines: [{ ...recorded[lastEvent], path: "/nobody", zxid: -1 }] },
  );

  const anomalies = violations.map(({ anomaly }) => anomaly);
  expect(anomalies.slice(0, 2)).toEqual(["lost event", "wrong version or name"]);
  expect(anomalies).toContain("event without a watch");
});

test("a request that timed out may have set or removed its watch", async () => {
  const isAboutWatch = (line: Line) =>
    line.kind === "invoke" &&
    (line.op === "addWatch" ||
      line.op === "removeWatches" ||
      ("watch" in line.args && line.args.watch));
  const ids = recorded.filter(isAboutWatch).flatMap((line) => ("id" in line ? line.id : []));

  const staysValid = fc.property(fc.noShrink(fc.subarray(ids)), (timedOut) => {
    const timeouts = recorded.flatMap((line, at) =>
      (line.kind === "ok" || line.kind === "fail") && timedOut.includes(line.id)
        ? { at, lines: [{ ...line, kind: "info", err: "OPERATIONTIMEOUT", zxid: -1 }] }
        : [],
    );
    expect(judge(...timeouts).violations.slice(0, 1)).toEqual([]);
  });
  await fc.assert(staysValid, { numRuns: 5 });
});

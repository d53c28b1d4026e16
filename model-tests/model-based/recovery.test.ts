/**
 * The paths of the recovery chart depend on the disk: the test tries every combination of valid and
 * invalid snapshots, logs, epoch files and settings, each also with a failing operation at every
 * position. The expected events are computed from the disk's content.
 */
import { afterAll, expect, test } from "vitest";
import { recoveryMachine } from "../../spec/storage/recovery.machine.ts";
import { type RecoveryContext, treeDiffers } from "../../spec/storage/recovery-setup.ts";
import type { Zxid } from "../../spec/vocabulary.ts";
import { ChartCoverage } from "../checker/chart-coverage.ts";
import { PairGraph } from "./pair-graph.ts";
import { type Reference, Run } from "./replay.ts";
import { DISTRUSTED, type DiskStory, RecoveryRig } from "./rigs/recovery-rig.ts";

const coverage = new ChartCoverage(recoveryMachine);
const pairs = new Set<string>();
let paths = 0;

/** The next event that the disk's content must cause; null at the end. */
function next(story: DiskStory, chart: Reference<typeof recoveryMachine>): string | null {
  if (chart.done || chart.matches("failed")) return null;
  const { snapshots, skipped } = chart.context as unknown as RecoveryContext;
  const isNewest = snapshots[0] === "snapshot.3";
  switch (chart.state) {
    case "settling":
      return "WRITES_SETTLED";
    case "listing":
      return "LISTED";
    case "history.inspecting":
      return isNewest && story.newest === "short" ? "SNAPSHOT_UNUSABLE" : "SNAPSHOT_WHOLE";
    case "history.loading":
      return isNewest && story.newest === "changed" ? "SNAPSHOT_UNUSABLE" : "SNAPSHOT_LOADED";
    case "history.probing":
      return story.logs === "empty" ? "LOGS_EMPTY" : "LOGS_HOLD_TXNS";
    case "history.replaying": {
      const noTxns = story.logs === "none" || story.logs === "empty";
      // An unusable snapshot represents txns that only the log could restore.
      if (noTxns && skipped > 0) return "DATA_REFUSED";
      return story.logs === "changed" ? "DATA_REFUSED" : "REPLAYED";
    }
    case "epochs.reading":
      return story.epochs === "forgotten" ? "DATA_REFUSED" : "EPOCHS_READ";
    case "damaged.settingAside":
    case "epochs.discarding":
      return "FILES_SET_ASIDE";
    case "removing":
    case "promising.tidying":
      return "CUT_MADE";
    case "creating":
      return "SNAPSHOT_CREATED";
    default:
      return "EPOCH_WRITTEN";
  }
}

/** @param failsAt the step at which the disk fails instead */
function walk(
  story: DiskStory,
  failsAt: number | null,
): { wanted: string[]; mismatch: string | null } {
  const all: string[] = [];
  paths++;
  const { truncateTo, epochFiles, autoCreate, trustEmptySnapshot } = story;
  const setsAside = story.repair === "now";
  const damage = setsAside ? treeDiffers(DISTRUSTED) : null;
  const task = { truncateTo, mayRepair: story.repair !== "impossible", setsAside, damage };
  const input = { ...task, epochFiles, autoCreate, trustEmptySnapshot };
  const run = new Run(
    new PairGraph(recoveryMachine, input, coverage),
    new RecoveryRig(story),
    pairs,
  );
  let { mismatch } = run.start();
  for (let steps = 0; ; steps++) {
    const wanted = next(story, run.chart);
    if (mismatch !== null || wanted === null) return { wanted: all, mismatch };
    all.push(wanted);
    const type = steps === failsAt ? "DISK_FAILED" : wanted;
    const { obstacle, mismatch: found } = run.take({ type });
    mismatch = found ?? (obstacle === null ? null : `${type}: ${obstacle}`);
    if (mismatch !== null) mismatch = `step ${steps + 1} in ${run.chart.state}: ${mismatch}`;
  }
}

function* stories(): Generator<DiskStory> {
  // A server that has only had sessions joins an ensemble, or goes on alone.
  for (const epochFiles of [true, false]) {
    yield {
      newest: "none",
      oldest: "good",
      logs: "sessions",
      epochs: "none",
      truncateTo: null,
      epochFiles,
      autoCreate: true,
      trustEmptySnapshot: false,
      repair: "impossible",
    };
  }

  for (const newest of ["good", "short", "changed", "none"] as const) {
    for (const oldest of ["good", "none"] as const) {
      for (const logs of ["whole", "torn", "changed", "empty", "none", "short"] as const) {
        for (const epochs of [
          "good",
          "none",
          "nonsense",
          "leftover",
          "ahead",
          "repair",
          "forgotten",
        ] as const) {
          for (const truncateTo of [null, 2 as Zxid, 4 as Zxid]) {
            for (const epochFiles of [true, false]) {
              for (const flags of [0, 1, 2, 3]) {
                const autoCreate = (flags & 1) === 0;
                const trustEmptySnapshot = (flags & 2) !== 0;
                const story = {
                  newest,
                  oldest,
                  logs,
                  epochs,
                  truncateTo,
                  epochFiles,
                  autoCreate,
                  trustEmptySnapshot,
                };
                for (const repair of ["impossible", "possible", "now"] as const) {
                  if (isTold({ ...story, repair })) yield { ...story, repair };
                }
              }
            }
          }
        }
      }
    }
  }
}

/**
 * Skips combinations that make no difference: irrelevant settings, and files that TRUNC ignores.
 */
function isTold(story: DiskStory): boolean {
  const { newest, oldest, logs, epochs, truncateTo, epochFiles, autoCreate, trustEmptySnapshot } =
    story;
  const bare = newest === "none" && oldest === "none";
  if (!bare && (!autoCreate || trustEmptySnapshot)) return false;
  if (!epochFiles && (epochs !== "good" || story.repair !== "impossible")) return false;
  // What only a repair adds is tried with the default settings.
  const isOfRepair =
    story.repair !== "impossible" ||
    logs === "short" ||
    ["ahead", "repair", "forgotten"].includes(epochs);
  if (
    isOfRepair &&
    (!autoCreate || trustEmptySnapshot || truncateTo !== null || (oldest === "none" && !bare))
  ) {
    return false;
  }
  if (story.repair === "now" && (newest !== "good" || logs !== "short")) return false;
  // The txns before the newest snapshot are nowhere else.
  if (truncateTo === 2) return logs === "none" && newest === "good" && oldest === "good";
  if (truncateTo !== null && logs !== "whole") return false;
  // Without snapshots, the logs would have no starting point.
  return !(bare && trustEmptySnapshot && logs === "changed");
}

/**
 * Not covered here: files in the wrong directory, and epochs that no crash explains (tested in
 * src/server/persistence).
 */
const NEVER = ["listing DATA_REFUSED#0", "epochs.judging always#3"];

test("recovery follows its chart for every content of the disk and every failing operation", () => {
  const mismatches: string[] = [];
  for (const story of stories()) {
    const { wanted, mismatch } = walk(story, null);
    if (mismatch !== null) mismatches.push(`${JSON.stringify(story)}: ${mismatch}`);
    // The first step needs no disk operation.
    for (let at = 1; at < wanted.length; at++) {
      const failed = walk(story, at).mismatch;
      if (failed !== null) {
        mismatches.push(`${JSON.stringify(story)}, failing at ${at + 1}: ${failed}`);
      }
    }
  }
  expect(mismatches.slice(0, 3)).toEqual([]);
  const never = [...coverage.taken].filter(([, count]) => count === 0).map(([key]) => key);
  expect(never.filter((key) => !NEVER.includes(key))).toEqual([]);
  expect(pairs.size).toBeGreaterThanOrEqual(69);
}, 120_000);

afterAll(() => {
  process.stdout.write(`${paths} generated paths of recovery replayed, ${pairs.size} pairs\n`);
});

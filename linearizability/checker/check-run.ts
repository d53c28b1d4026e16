/**
 * Judges a recorded run by its history and the txn logs on the servers' disks,
 * and checks whether the run is sufficient evidence. The result has violations (the servers did
 * something wrong) and doubts (reasons why the absence of violations proves nothing).
 *
 * In white-box mode the servers' logs are used; in black-box mode only what the clients saw.
 */
import { existsSync } from "node:fs";
import type { RunManifest } from "../history/format.ts";
import type { History } from "../history/history.ts";
import { readHistoryFile } from "../history/read-history.ts";
import { missingFiles, type RunFolder, serverPath } from "../history/run-folder.ts";
import type { StepCheck } from "../steps/launch.ts";
import { canUseLogs, checkHistory, type Result, resultOf, type Verdict } from "./check-history.ts";
import { abbreviated } from "./findings/describe.ts";
import { isDocumented } from "./findings/promises.ts";
import type { Doubt } from "./findings/violation.ts";
import { isRecordBroken } from "./findings/violation.ts";
import { divergencesIn } from "./run/divergence.ts";
import { type Experience, experienceOf } from "./run/experience.ts";
import { caveatsOf, doubtsOf, type Figures, figuresOf } from "./run/figures.ts";
import { findingsOf, programOf } from "./run/other-evidence.ts";
import { type Reach, reachOf } from "./run/reach.ts";
import { earliestFirst } from "./verdict/order.ts";
import { readServerLogs, type ServerLog } from "./zxid-check/logs/server-log.ts";

/** 0 valid, 1 violation, 2 unknown, vacuous, or an error in the tools. */
export const EXIT_CODES: Readonly<Record<Result, number>> = { valid: 0, violation: 1, unknown: 2 };

/** The verdict on the history, plus what the steps, the figures and the run's own summary add. */
export interface Judgement extends Verdict {
  readonly manifest: RunManifest;
  readonly history: History;
  readonly figures: Figures;

  /** The servers' txn logs; null in black-box mode. */
  readonly logs: readonly ServerLog[] | null;

  /** null until `withSteps` adds it (with-steps.ts). */
  readonly steps: StepCheck | null;

  /** What the run has tried, and what never occurred in it. */
  readonly reach: Reach;

  /** What the recorded program went through; null if the load was not a program. */
  readonly experience: Experience | null;

  /** Durations in ms. */
  readonly took: Verdict["took"] & { readonly read: number };
}

export interface RunOptions {
  /** Overrides the mode in the run's manifest. */
  readonly box?: RunManifest["box"];

  /** false: the zxids in answers are ignored, and so are the logs. */
  readonly zxids?: boolean;

  /** Reports progress. */
  readonly progress?: (text: string) => void;
}

/** @throws HistoryError, FileFormatError, and errors of the file system */
export function checkRun(run: RunFolder, options: RunOptions = {}): Judgement {
  const startedMs = performance.now();
  return checkRecorded(readHistoryFile(run.historyFile), run, options, startedMs);
}

/**
 * Judges a history that has been read already.
 * @param startedMs when the reading began, as `performance.now()`
 */
export function checkRecorded(
  history: History,
  { folder, manifest }: Pick<RunFolder, "folder" | "manifest">,
  options: RunOptions = {},
  startedMs = performance.now(),
): Judgement {
  const { box = manifest.box, progress = () => {} } = options;
  const program = folder === null ? undefined : programOf(folder);
  let broken = findMissingEvidence(history, box === "white" ? folder : null, manifest);
  if (program?.problem) broken ??= { reason: "not recorded", summary: program.problem };

  // If the record is incomplete, the rest is judged only by the clients' view, which the missing
  // part could not refute.
  const usesLogs = box === "white" && broken === null && canUseLogs(history);
  let logs = usesLogs && folder !== null ? logsOf(folder, manifest) : null;

  // In a shared ensemble, the first operation has created the run's root znode. Logs that lack this
  // txn are not the logs of this run.
  if (
    manifest.root !== undefined &&
    logs?.every(({ zxids }) => !zxids.includes(history.operations.zxid[0]!))
  ) {
    const summary =
      "No transaction log in --data-dirs has the beginning of this run. Give the folders " +
      "that contain each server's dataLogDir, or check without logs by using --black-box.";
    broken = { reason: "files missing", summary };
    logs = null;
  }

  const read = performance.now() - startedMs;
  progress(
    `${history.operations.count} operations and ${logs?.length ?? 0} logs are read after ` +
      `${Math.round(read)} ms`,
  );

  const checked =
    broken?.reason === "lines missing" || broken?.reason === "not decoded"
      ? NOT_CHECKED
      : checkHistory(history, {
          ...manifest,
          logs,
          progress,
          only: options.zxids === false ? "search" : undefined,
        });

  const figures = figuresOf(history, manifest, program);
  const ofRun = folder === null ? NOT_CHECKED : findingsOf(folder);
  const timeline = checked.zxidCheck?.timeline ?? null;
  const diverged =
    folder === null || box === "black" ? [] : divergencesIn(folder, manifest, history, timeline);
  const outsideHistory = [...diverged, ...ofRun.violations];

  // A system that promises only what ZooKeeper documents does not fail for lacking Zoetrope's
  // stronger guarantees. Such violations are still listed, after the binding ones.
  const log = checked.zxidCheck?.log ?? null;
  const found = earliestFirst([...checked.violations, ...outsideHistory], history, log).map(
    (violation) => ({ ...violation, summary: abbreviated(violation.summary) }),
  );
  const binding = manifest.promises === "zookeeper" ? found.filter(isDocumented) : found;
  const violations = [...new Set([...binding, ...found])];

  // If the record is incomplete, all other doubts would result from the missing part.
  // A run that has failed knows best why its record is incomplete.
  const doubts =
    broken === null
      ? [...ofRun.doubts, ...doubtsOf(history, manifest, figures), ...checked.doubts]
      : [ofRun.doubts.find(isRecordBroken) ?? broken];
  const checkersDisagree =
    doubts.some(({ reason }) => reason === "disagreement") && outsideHistory.length === 0;

  return {
    ...checked,
    experience: program ? experienceOf(history, program, timeline, manifest.nemeses) : null,
    verdict: checkersDisagree ? "unknown" : resultOf(binding, doubts),
    violations,
    doubts,
    caveats: [...checked.caveats, ...caveatsOf(manifest)],
    manifest,
    history,
    figures,
    logs,
    steps: null,
    reach: reachOf(history, manifest),
    took: { ...checked.took, read },
  };
}

/**
 * If lines or frames are missing in the middle of a history, nothing can be concluded: any answer
 * may belong to a missing request.
 */
const NOT_CHECKED: Verdict = {
  verdict: "unknown",
  violations: [],
  doubts: [],
  caveats: [],
  remarks: [],
  zxidCheck: null,
  search: null,
  took: { zxidCheck: 0, search: 0 },
};

/**
 * Says what is missing from the record of a run; null if it is complete. `folder` holds the
 * servers' files, and is null if they are not needed.
 */
function findMissingEvidence(
  history: History,
  folder: string | null,
  manifest: RunManifest,
): Doubt | null {
  if (history.ending === "cut off") {
    const summary = "The history has no end: the run was killed, or the file is incomplete.";
    return { reason: "cut off", summary };
  }

  if (history.ending === "lines missing") {
    return {
      reason: "lines missing",
      summary: "The number of lines in the history differs from the count in its last line.",
    };
  }

  const undecoded = history.connections.find(({ state }) => state === "undecodable");
  if (undecoded !== undefined) {
    const { line, proc, detail = "" } = undecoded;
    const summary =
      `The requests and responses of client ${proc} after line ${line + 1} ` +
      `were not recorded. ${detail}`;
    return { reason: "not decoded", summary };
  }

  const missing = folder === null ? null : missingFiles(folder, manifest);
  return missing === null ? null : { reason: "files missing", summary: missing };
}

function logsOf(folder: string, { servers }: RunManifest): ServerLog[] {
  return servers.flatMap((id) => {
    const path = serverPath(folder, id);
    return existsSync(path) ? readServerLogs(id, path) : [];
  });
}

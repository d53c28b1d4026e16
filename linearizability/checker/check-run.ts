/**
 * Judges a run by its history, the files on the servers' disks and their traces, and checks whether
 * it is sufficient evidence.
 */
import { existsSync } from "node:fs";
import type { RunManifest } from "../history/format.ts";
import type { History } from "../history/history.ts";
import { readHistoryFile } from "../history/read-history.ts";
import { missingFiles, type RunFolder, serverPath } from "../history/run-folder.ts";
import { checkHistory, type Result, resultOf, type Verdict } from "./check-history.ts";
import { doubtsOf, type Figures, figuresOf } from "./figures.ts";
import { checkTracesOf, findingsOf, type TraceCheck } from "./other-evidence.ts";
import { isDocumented } from "./promises.ts";
import type { Doubt } from "./violation.ts";
import { causesFirst } from "./violation.ts";
import { readServerLogs, type ServerLog } from "./witness/server-log.ts";

/** 0 valid, 1 violation, 2 unknown, vacuous, or an error in the tools. */
export const EXIT_CODES: Readonly<Record<Result, number>> = { valid: 0, violation: 1, unknown: 2 };

/** A verdict with the additional violations and doubts from floors, traces and the run itself. */
export interface Judgement extends Verdict {
  readonly manifest: RunManifest;
  readonly history: History;
  readonly figures: Figures;
  /** null: black box. */
  readonly logs: readonly ServerLog[] | null;
  /** null if there is no run folder. */
  readonly traces: TraceCheck | null;
  /** Durations in ms. */
  readonly took: Verdict["took"] & { readonly read: number };
}

export interface RunOptions {
  readonly box?: RunManifest["box"];
  readonly traces?: boolean;
  /** false: the zxids in answers are ignored, and so are the logs. */
  readonly zxids?: boolean;
  /** Reports progress. */
  readonly progress?: (text: string) => void;
}

/** Throws FileFormatError, and errors of the file system. */
export function checkRun(
  { folder, historyFile, manifest }: RunFolder,
  options: RunOptions = {},
): Judgement {
  const { box = manifest.box, traces: withTraces = true, progress = () => {} } = options;
  const started = performance.now();
  const history = readHistoryFile(historyFile);
  let broken = brokenRecord(history, box === "white" ? folder : null, manifest);
  // If the record is incomplete, the rest is judged only by the clients' view, which the missing
  // part could not refute.
  let logs =
    box === "white" && folder !== null && broken === null ? logsOf(folder, manifest) : null;
  // The first operation has created the run's znode.
  if (
    manifest.root !== undefined &&
    logs?.every(({ zxids }) => !zxids.includes(history.operations.zxid[0]!))
  ) {
    const summary =
      "No log from --data-dirs has the beginning of this run. " +
      "Name the folders with dataLogDir, or judge with --black-box.";
    broken = { reason: "files missing", summary };
    logs = null;
  }
  const read = performance.now() - started;
  progress(
    `${history.operations.count} operations and ${logs?.length ?? 0} logs are read after ` +
      `${Math.round(read)} ms`,
  );
  const checked =
    broken?.reason === "lines missing"
      ? NOT_CHECKED
      : checkHistory(history, {
          ...manifest,
          logs,
          progress,
          only: options.zxids === false ? "search" : undefined,
        });
  const figures = figuresOf(history, manifest);
  const traces =
    folder === null || !withTraces || broken !== null
      ? null
      : checkTracesOf(folder, manifest, history);
  const ofRun = folder === null ? NOT_CHECKED : findingsOf(folder);
  const beside = [...(traces?.violations ?? []), ...ofRun.violations];
  const found = causesFirst([...checked.violations, ...beside]);
  const binding = manifest.promises === "zookeeper" ? found.filter(isDocumented) : found;
  const violations = [...new Set([...binding, ...found])];
  // All other doubts would result from the missing part.
  const doubts =
    broken === null
      ? [...ofRun.doubts, ...doubtsOf(history, manifest, figures), ...checked.doubts]
      : [broken];
  const disagreement =
    doubts.some(({ reason }) => reason === "disagreement") && beside.length === 0;
  return {
    ...checked,
    verdict: disagreement ? "unknown" : resultOf(binding, doubts),
    violations,
    doubts,
    manifest,
    history,
    figures,
    logs,
    traces,
    took: { ...checked.took, read },
  };
}

/**
 * If lines are missing in the middle of a history, nothing can be concluded: any answer may belong
 * to a missing request.
 */
const NOT_CHECKED: Verdict = {
  verdict: "unknown",
  violations: [],
  doubts: [],
  remarks: [],
  witness: null,
  search: null,
  took: { witness: 0, search: 0 },
};

/** `folder`: location of the servers' files; null: they are not needed. */
function brokenRecord(
  history: History,
  folder: string | null,
  manifest: RunManifest,
): Doubt | null {
  if (history.ending === "cut off") {
    const summary =
      "The history has no end: the run was ended by force, or the file is not all there.";
    return { reason: "cut off", summary };
  }
  if (history.ending === "lines missing") {
    return {
      reason: "lines missing",
      summary: "The history has not as many lines as its last one counts.",
    };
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

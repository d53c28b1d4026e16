/**
 * Checks the evidence in a run folder other than the history: the servers' traces (records of the
 * steps of their statecharts), and the problems that `npm run faults` itself noticed.
 */
import { existsSync, readdirSync } from "node:fs";
import { join, relative } from "node:path";
import { readJsonFile, readLines } from "../../../src/cli/json-files.ts";
import type { Fault, Program, RunManifest } from "../../history/format.ts";
import { RunSummary, SUMMARY_FILE } from "../../history/format.ts";
import type { History } from "../../history/history.ts";
import { serverPath } from "../../history/run-folder.ts";
import { ReplayCoverage } from "../../traces/chart-replay.ts";
import { checkTraces } from "../../traces/check.ts";
import { RULES } from "../../traces/violation.ts";
import type { Doubt, Violation } from "../findings/violation.ts";

export interface TraceCheck {
  readonly result: "accepted" | "refused" | "not checked";
  /** One sentence. */
  readonly summary: string;
  readonly violations: readonly Violation[];

  /**
   * By chart and transition: how often the servers have taken it. Empty if they were not judged.
   */
  readonly taken: ReadonlyMap<string, ReadonlyMap<string, number>>;

  /** Duration in ms. */
  readonly took: number;
}

const TRACE_NAME = /^trace[\w.-]*\.jsonl$/;

/** The beginning of a finding about a crash (harness/processes/crashes.ts), also in older runs. */
const CRASH = /^server (\d+) (?:exited unexpectedly|ended by itself)/i;

/** If the files of a stopped server are changed, its next start cannot continue the trace. */
const DAMAGES_FILES = /^(corrupt|wipe|roll-back|zxid-end)/;

/** Checks that the traces of a run's servers are behaviours that the statecharts allow. */
export function checkTracesOf(folder: string, manifest: RunManifest, history: History): TraceCheck {
  const started = performance.now();
  const files = traceFilesOf(folder, manifest);

  const damage = faultThatChangedFiles(history);
  if (files.length === 0) return notJudged("the servers wrote none");
  if (damage !== undefined) {
    return notJudged(`${damage.nemesis} changed the files of a server from outside`);
  }

  const coverage = new ReplayCoverage();
  const verdict = checkTraces(
    files.map((file) => ({ file, lines: readLines(file) })),
    coverage,
  );
  const { taken } = coverage;
  const took = performance.now() - started;
  const counts =
    `${verdict.lines.toLocaleString("en")} lines of ${verdict.servers} servers, ` +
    `${verdict.lives} starts`;

  if (verdict.violation === null) {
    return { result: "accepted", summary: counts, violations: [], taken, took };
  }

  const { file, line, found, expected, rule } = verdict.violation;
  const violation: Violation = {
    property: "T1 traces follow the charts",
    rule: "traces",
    anomaly: `trace rejected: ${rule}`,
    summary: `${relative(folder, file)}, line ${line} breaks this rule: ${RULES[rule]}.`,
    expected,
    actual: found,
    ops: [],
    line: -1,
    zxid: -1,
  };
  return {
    result: "refused",
    summary: `${counts}; rejected by ${rule}`,
    violations: [violation],
    taken,
    took,
  };
}

/**
 * A fault of the run that has changed the files of a stopped server; undefined if there was none.
 */
export function faultThatChangedFiles({ faults }: History): Fault | undefined {
  return faults.find(({ nemesis, action }) => DAMAGES_FILES.test(nemesis) && action !== "skipped");
}

/**
 * Reads the problems that `npm run faults` has recorded in its summary. Findings are violations: a
 * server exited unexpectedly or did not come back, or clients did not get an answer. Mishaps are
 * failures of the test tools, and only cast doubt on the run.
 */
export function findingsOf(folder: string): { violations: Violation[]; doubts: Doubt[] } {
  const file = join(folder, SUMMARY_FILE);
  const summary = existsSync(file) ? readJsonFile(RunSummary, file) : {};
  const { findings = [], mishaps = [], failure } = summary;

  const doubts = mishaps.map((mishap): Doubt => ({ reason: "tools failed", summary: mishap }));
  if (failure !== undefined) doubts.unshift({ reason: "run failed", summary: failure });

  // A server that the tools have failed to start is not to blame.
  return { violations: mishaps.length > 0 ? [] : findings.map(violationOf), doubts };
}

function violationOf(finding: string): Violation {
  const crashed = CRASH.exec(finding)?.[1];
  return {
    property: "C7 servers catch up",
    rule: "the run",
    anomaly: crashed === undefined ? "no fault explains it" : "server exited unexpectedly",
    summary: finding,
    ops: [],
    line: -1,
    zxid: -1,
    ...(crashed !== undefined && { crashedServer: Number(crashed) }),
  };
}

/** The files with the traces of a run's servers. */
export function traceFilesOf(folder: string, { servers }: RunManifest): string[] {
  return servers.flatMap((id) => tracesIn(serverPath(folder, id)));
}

/** The program that was the load of the run; undefined if the workloads were. */
export function programOf(folder: string): Program | undefined {
  const file = join(folder, SUMMARY_FILE);
  return existsSync(file) ? readJsonFile(RunSummary, file).program : undefined;
}

function notJudged(why: string): TraceCheck {
  return { result: "not checked", summary: why, violations: [], taken: new Map(), took: 0 };
}

function tracesIn(path: string): string[] {
  if (!existsSync(path)) return [];
  return readdirSync(path)
    .filter((name) => TRACE_NAME.test(name))
    .map((name) => join(path, name));
}

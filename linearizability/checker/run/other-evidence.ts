/**
 * Reads the evidence in a run folder besides the history and the recordings: the problems that `npm
 * run faults` itself noticed.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { readJsonFile } from "../../../src/cli/json-files.ts";
import type { Fault, Program } from "../../history/format.ts";
import { RunSummary, SUMMARY_FILE } from "../../history/format.ts";
import type { History } from "../../history/history.ts";
import type { Doubt, Violation } from "../findings/violation.ts";

/** The beginning of a finding about a crash (harness/processes/crashes.ts), also in older runs. */
const CRASH = /^server (\d+) (?:exited unexpectedly|ended by itself)/i;

/** The nemeses that change the files of a stopped server. */
const DAMAGES_FILES = /^(corrupt|wipe|roll-back|zxid-end)/;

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

/** The program that was the load of the run; undefined if the workloads were. */
export function programOf(folder: string): Program | undefined {
  const file = join(folder, SUMMARY_FILE);
  return existsSync(file) ? readJsonFile(RunSummary, file).program : undefined;
}

/**
 * `npm run check:linearizability -- --speed`: measures both algorithms on generated legal runs. The
 * zxid check (A) gets a million operations; the search (B) gets 50,000
 * operations on 250 znodes.
 */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execaSync } from "execa";
import { fileOf } from "../../harness/tools.ts";
import { readHistoryFile } from "../history/read-history.ts";
import { checkBySearch } from "./search/search.ts";
import { readServerLogs } from "./zxid-check/logs/server-log.ts";
import { checkByZxids } from "./zxid-check/zxid-check.ts";

const SERVERS = [1, 2, 3];

/** The data is generated in another process, so that its memory does not count. */
const GENERATOR_PROGRAM = fileOf("linearizability/checker/self-test/speed-data.ts");

/** @returns an exit code: 0 if both judged their valid histories as valid */
export function measureSpeed(print: (line: string) => void): number {
  const folder = mkdtempSync(join(tmpdir(), "zoetrope-speed-"));
  try {
    print("making a legal run of 1,000,000 operations, and one of 50,000 over 250 znodes …");
    const zxidCheckRun = join(folder, "a");
    const searchRun = join(folder, "b");
    const made = execaSync(
      process.execPath,
      ["--max-old-space-size=6000", GENERATOR_PROGRAM, zxidCheckRun, searchRun],
      {
        stdio: "inherit",
        reject: false,
      },
    );
    if (made.failed) return 2;

    const isZxidCheckValid = measureZxidCheck(zxidCheckRun, print);
    const isSearchValid = measureSearch(searchRun, print);
    return isZxidCheckValid && isSearchValid ? 0 : 2;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function measureZxidCheck(folder: string, print: (line: string) => void): boolean {
  const clock = startClock();
  const history = readHistoryFile(join(folder, "history.jsonl"));
  const logs = SERVERS.flatMap((id) => readServerLogs(id, join(folder, "servers", String(id))));
  const read = clock();
  const { violations, log } = checkByZxids(history, { logs, tickTimeMs: 1000 });
  const done = clock();

  const resident = (process.resourceUsage().maxRSS / 1024).toFixed(0);
  print(
    `A: ${history.operations.count} operations, ${log!.count} transactions in ` +
      `${logs.length} logs: ${done} (of which reading ${read}), at most ${resident} ` +
      `MB resident, ${violations.length} violations`,
  );
  return violations.length === 0;
}

function measureSearch(folder: string, print: (line: string) => void): boolean {
  const history = readHistoryFile(join(folder, "history.jsonl"));
  const clock = startClock();
  const { result, partitions, operations } = checkBySearch(history);
  print(`B: ${operations} operations in ${partitions} partitions: ${clock()}, ${result}`);
  return result === "valid";
}

/**
 * Returns a function that formats the elapsed time and the CPU time since this call. The CPU time
 * does not depend on other processes.
 */
function startClock(): () => string {
  const started = performance.now();
  const before = process.cpuUsage();
  return () => {
    const { user, system } = process.cpuUsage(before);
    return (
      `${((performance.now() - started) / 1000).toFixed(1)} s, ` +
      `CPU ${((user + system) / 1e6).toFixed(1)} s`
    );
  };
}

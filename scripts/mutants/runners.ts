/**
 * Runs checks for `npm run mutation-score` in the instrumented copy of the checkout, where each
 * mutant has a switch. Generated checks (simulator, paths, searches) run in reused processes, and
 * each test file runs in a new vitest.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { execa, execaNode } from "execa";
import { ACTIVE_MUTANTS, REACHED_FILE } from "./switches.ts";

const VITEST = "node_modules/vitest/vitest.mjs";
const WARM_PROCESSES = 3;

/** The message that asks a worker process to run a check. */
export interface CheckRequest {
  /** The name of the check; null only loads the modules. */
  readonly check: string | null;

  /** The ids of the mutants to switch on. */
  readonly active: readonly string[];
}

/** The result of one run of a check. */
export interface CheckResult {
  readonly passed: boolean;

  /** The ids of the mutants whose places were reached. */
  readonly reached: readonly string[];

  readonly ms: number;
}

/** Runs one check with these mutants on. It fails if it takes longer than `withinMs`. */
export type Run = (active: readonly string[], withinMs: number) => Promise<CheckResult>;

/** Keeps processes for the generated checks warm. Only one check may run at a time. */
export class GeneratedRunner {
  /**
   * The mutants in code that runs when a module is loaded, as a chart does. They need a new
   * process.
   */
  atLoad: readonly string[] = [];

  /**
   * The idle processes, by the mutants that were on while they loaded; least recently used first.
   */
  readonly #processes = new Map<string, ReturnType<typeof startRunner>>();

  readonly #start: (active: string) => ReturnType<typeof startRunner>;

  constructor(copy: string, simulatedRuns: number) {
    this.#start = (active) => startRunner(copy, simulatedRuns, active);
  }

  async run(request: CheckRequest, withinMs: number): Promise<CheckResult> {
    const key = request.active.filter((id) => this.atLoad.includes(id)).join();
    const child = this.#processes.get(key) ?? this.#start(key);
    this.#processes.delete(key);

    const timeout = setTimeout(() => child.kill("SIGKILL"), withinMs);
    try {
      const [result] = await Promise.all([
        child.getOneMessage(),
        child.sendMessage({ ...request }),
      ]);
      this.#processes.set(key, child);
      this.keep(WARM_PROCESSES);
      return result as unknown as CheckResult;
    } catch {
      // The process has crashed, or was killed at the timeout.
      child.kill("SIGKILL");
      return { passed: false, reached: [], ms: withinMs };
    } finally {
      clearTimeout(timeout);
    }
  }

  /** Ends all processes but the `count` that were used last. */
  keep(count: number): void {
    for (const [key, child] of this.#processes) {
      if (this.#processes.size <= count) return;
      this.#processes.delete(key);
      child.kill("SIGKILL");
    }
  }
}

function startRunner(copy: string, simulatedRuns: number, active: string) {
  const options = {
    cwd: copy,
    env: { [ACTIVE_MUTANTS]: active },
    stdio: "ignore",
    reject: false,
    ipc: true,
  } as const;
  return execaNode("build/scripts/mutants/runner-main.js", [`${simulatedRuns}`], options);
}

/** The test files of some projects of vitest, in this order. */
export async function testFiles(copy: string, projects: readonly string[]): Promise<string[]> {
  const { stdout } = await execaNode(VITEST, ["list", "--filesOnly", "--json"], { cwd: copy });
  const all: { file: string; projectName: string }[] = JSON.parse(stdout);
  return projects.flatMap((project) =>
    all
      .filter(({ projectName }) => projectName === project)
      .map(({ file }) => relative(copy, file)),
  );
}

/** Runs one test file with these mutants on. */
export async function runTest(
  copy: string,
  file: string,
  active: readonly string[],
  withinMs: number,
): Promise<CheckResult> {
  const folder = mkdtempSync(join(tmpdir(), "zoetrope-mutation-"));
  const reachedFile = join(folder, "reached");
  writeFileSync(reachedFile, "");

  const test = execaNode(
    VITEST,
    ["run", "--bail=1", "--experimental.fsModuleCache", join(copy, file)],
    {
      cwd: copy,
      stdio: "ignore",
      reject: false,
      detached: true,
      timeout: Math.ceil(withinMs),
      env: {
        [ACTIVE_MUTANTS]: active.join(),
        [REACHED_FILE]: reachedFile,
        TMPDIR: folder,
        ZOETROPE_SKIP_BUILD: "1",
      },
    },
  );
  const { failed, durationMs } = await test;

  // A mutant can keep the test's workers and servers in a loop. They are in its process group.
  await execa("kill", ["-KILL", "--", `-${test.pid}`], { reject: false });

  const reached = readFileSync(reachedFile, "utf8").split("\n");
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  return { passed: !failed, reached, ms: durationMs };
}

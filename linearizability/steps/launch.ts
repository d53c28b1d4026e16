/**
 * Checks the steps of a run (step-check.ts) in a process of its own. That process can run the code
 * of the recorded servers, even if this checkout has other code, and it uses a second core.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import * as S from "effect/Schema";
import { execa, execaSync } from "execa";
import { BUILD_MISSING, type Modules, toolsWithBuild } from "../../harness/kept-builds.ts";
import { RECORDINGS } from "../../harness/processes/recorded-states.ts";
import { type RunFolder, serverPath } from "../history/run-folder.ts";
import { CheckedSteps } from "./result.ts";

export type StepCheck =
  | { readonly result: "checked"; readonly checked: CheckedSteps }
  /** `why` is a part of a sentence. "failed": the recordings are there, but cannot be replayed. */
  | { readonly result: "not checked" | "failed"; readonly why: string };

const OPTIONS = { reject: false, stdin: "ignore" } as const;

/** Begins the check at once. null if the run has no servers of Zoetrope. */
export async function checkStepsOf(run: RunFolder): Promise<StepCheck | null> {
  const prepared = prepare(run);
  if (prepared === null || "result" in prepared) return prepared;

  using modules = prepared;
  return resultOf(await execa(process.execPath, argsOf(modules, run), OPTIONS));
}

export function checkStepsSync(run: RunFolder): StepCheck | null {
  const prepared = prepare(run);
  if (prepared === null || "result" in prepared) return prepared;

  using modules = prepared;
  return resultOf(execaSync(process.execPath, argsOf(modules, run), OPTIONS));
}

/** The modules that can replay the run, or why its steps cannot be checked. */
function prepare({ folder, manifest }: RunFolder): Modules | StepCheck | null {
  if (folder === null || manifest.build === undefined) return null;

  const missing = manifest.servers.find(
    (id) => !existsSync(join(serverPath(folder, id), RECORDINGS)),
  );
  if (missing !== undefined) {
    return { result: "not checked", why: `server ${missing} has no recordings` };
  }

  return toolsWithBuild(manifest.build) ?? { result: "not checked", why: BUILD_MISSING };
}

function argsOf(modules: Modules, run: RunFolder): string[] {
  return [modules.fileOf("linearizability/steps/main.ts"), "--", run.folder!];
}

interface Ended {
  readonly failed: boolean;
  readonly stdout: string;
  readonly stderr: string;
  readonly shortMessage?: string | undefined;
}

function resultOf({ failed, stdout, stderr, shortMessage }: Ended): StepCheck {
  if (failed) return { result: "failed", why: stderr || shortMessage! };

  const checked = S.decodeSync(S.fromJsonString(CheckedSteps))(stdout);
  return { result: "checked", checked };
}

/**
 * Checks out another revision of this project into its own folder and builds it there, so that the
 * bench can run its servers. The folder is kept for later runs.
 *
 * The bench uses these files of the other revision, so they must keep their names: bin/build.js,
 * bin/zoetrope, and for a direct start src/cli/main.ts.
 */

import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { execaSync } from "execa";
import { UsageError } from "../../src/cli/command-line.ts";
import type { Commit } from "../history/history.ts";
import { CHECKOUT, REVISIONS } from "../paths.ts";

const git = gitIn(CHECKOUT);

export interface BuiltRevision {
  readonly directory: string;

  /** The full hash. */
  readonly commit: string;

  /** Short hash, date and first line of the commit message. */
  readonly title: string;
}

/**
 * Returns the folder with the built revision, and builds it if no earlier run has done so.
 * @throws UsageError if there is no such revision, or it cannot be built
 */
export function buildRevision(revision: string, say: (line: string) => void): BuiltRevision {
  const commit = commitOf(revision);
  if (commit === null) {
    throw new UsageError(
      `There is no revision ${revision} in ${CHECKOUT}. (A shallow clone has only the newest: ` +
        "git fetch --unshallow. Another one: --against REVISION.)",
    );
  }

  const title = git("log", "-1", '--format=%h of %cs ("%s")', commit) ?? commit;
  const directory = join(REVISIONS, commit.slice(0, 12));
  if (existsSync(directory)) return { directory, commit, title };

  // The folder gets its final name only when the build is complete, so that an interrupted build is
  // never taken for a finished one.
  say(`Checking out and building ${title}, once`);
  const unfinished = `${directory}.${process.pid}`;
  rmSync(unfinished, { recursive: true, force: true });
  mkdirSync(unfinished, { recursive: true });
  try {
    const archive = join(unfinished, "sources.tar");

    // An old revision has no .gitattributes that would keep its scripts from getting CRLF.
    run("git", ["-c", "core.autocrlf=false", "archive", "--output", archive, commit], CHECKOUT);
    run("tar", ["-xf", archive], unfinished);
    rmSync(archive);

    providePackages(unfinished);
    buildServer(unfinished);
    renameSync(unfinished, directory);
  } finally {
    rmSync(unfinished, { recursive: true, force: true });
  }

  return { directory, commit, title };
}

/** The checked-out commit, and whether files differ from it; null outside a git repository. */
export function headOf(checkout: string): { commit: Commit; isChanged: boolean } | null {
  const git = gitIn(checkout);

  // A download may lie inside the repository of another project.
  const hash = git("rev-parse", "--verify", "HEAD");
  if (hash === null || git("rev-parse", "--show-prefix") !== "") return null;

  // A new file changes nothing until a known one imports it.
  const isChanged = git("status", "--porcelain", "--untracked-files=no") !== "";
  const date = new Date(git("log", "-1", "--format=%cI", hash) ?? 0).toISOString();
  return { commit: { hash, date }, isChanged };
}

/** Whether this checkout has all earlier commits. A shallow clone or an archive does not. */
export function hasWholeHistory(): boolean {
  return git("rev-parse", "--is-shallow-repository") === "false";
}

/** Full hash of a revision; null if it does not exist here. */
function commitOf(revision: string): string | null {
  return git("rev-parse", "--verify", "--quiet", "--end-of-options", `${revision}^{commit}`);
}

/** Leaves out the charts and the pages, unless the revision is too old to build single parts. */
function buildServer(directory: string): void {
  const script = join(directory, "bin", "build.js");
  const hasParts = /^ +bundle: \{$/m.test(readFileSync(script, "utf8"));
  run(process.execPath, [script, ...(hasParts ? ["bundle"] : [])], directory);
}

/** Links the packages of this checkout if they have the same versions, otherwise installs them. */
function providePackages(directory: string): void {
  const ours = lockedPackages(CHECKOUT);
  const hasSameVersions = Object.entries(lockedPackages(directory)).every(
    ([path, { version }]) => ours[path]?.version === version,
  );

  if (hasSameVersions) {
    symlinkSync(join(CHECKOUT, "node_modules"), join(directory, "node_modules"));
  } else {
    run(
      "npm",
      ["ci", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund"],
      directory,
    );
  }
}

/** The entries of a checkout's package-lock.json, by path. */
function lockedPackages(checkout: string): Readonly<Record<string, { readonly version?: string }>> {
  return JSON.parse(readFileSync(join(checkout, "package-lock.json"), "utf8")).packages;
}

function run(command: string, args: readonly string[], cwd: string): void {
  // Whoever has set this variable means the build of the working tree.
  const env = { ZOETROPE_SKIP_BUILD: "0" };
  const { failed, message } = execaSync(command, args, { cwd, env, reject: false });
  if (failed) throw new UsageError(`The other revision cannot be built. ${message}`);
}

/** Returns a function that runs git in a folder, and returns its output, or null if it failed. */
export function gitIn(folder: string): (...args: string[]) => string | null {
  return (...args) => {
    const { failed, stdout } = execaSync("git", ["-C", folder, ...args], { reject: false });
    return failed ? null : stdout;
  };
}

/**
 * Installs and runs VitePress and TypeDoc. They are not dependencies of the project, which would
 * slow down every `npm ci`. The folder `generator` has their own lock file, and they are installed
 * below `runs`, where neither the build nor any check looks for sources.
 */
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { execa } from "execa";
import { inCheckout } from "../../harness/checkout.ts";
import { type Files, SiteError } from "./page.ts";

export const GENERATOR = inCheckout("scripts/site/generator");

/** Has the installed tools, and all intermediate files. */
export const WORKSPACE = inCheckout("runs/site");

const LOCK_FILE = "package-lock.json";

/** A copy of the lock file, which is made when the installation has succeeded. */
const INSTALLED = join(WORKSPACE, "node_modules", ".installed.json");

/** Does nothing if the tools are installed as the lock file says. */
export async function installGenerator(say: (step: string) => void): Promise<void> {
  const lock = readFileSync(join(GENERATOR, LOCK_FILE), "utf8");
  if (existsSync(INSTALLED) && readFileSync(INSTALLED, "utf8") === lock) return;

  say("installing VitePress and TypeDoc (only the first time)");
  mkdirSync(WORKSPACE, { recursive: true });
  for (const file of ["package.json", LOCK_FILE]) {
    cpSync(join(GENERATOR, file), join(WORKSPACE, file));
  }
  await run("npm", ["ci", "--ignore-scripts", "--include=dev", "--no-audit", "--prefer-offline"]);
  writeFileSync(INSTALLED, lock);
}

/** Runs npm or an installed tool in the workspace. Its output is shown only if it fails. */
export async function run(tool: string, args: readonly string[]): Promise<void> {
  const { failed, all, shortMessage } = await execa(tool, args, {
    cwd: WORKSPACE,
    preferLocal: true,
    localDir: WORKSPACE,
    env: { NODE_ENV: "production" },
    all: true,
    reject: false,
  });
  if (failed) throw new SiteError(`${all}\n${shortMessage}`);
}

/** Replaces a folder of the workspace by one with these files, and returns its path. */
export function writeFolder(name: string, files: Files): string {
  const folder = join(WORKSPACE, name);
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });

  for (const [path, content] of files) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), content);
  }
  return folder;
}

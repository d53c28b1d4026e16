/** Copies of the build with a planted fault. */
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inCheckout } from "../../src/testing/support/checkout.ts";

export interface Edit {
  /** File, relative to the build. */
  readonly file: string;
  /** Text to replace; it occurs exactly once in the file. */
  readonly before: string | RegExp;
  readonly after: string;
}

/** The compiled file with the edit. @throws Error if the code has changed, so that the edit no longer fits */
export function edited({ file, before, after }: Edit): string {
  const parts = readFileSync(inCheckout(`build/${file}`), "utf8").split(before);
  if (parts.length !== 2) throw new Error(`${file} does not hold this exactly once: ${before}`);
  return parts.join(after);
}

/** Calls `use` with the path of a temporary build that has the edit, and all that simulations need. */
export async function withEditedBuild<T>(edit: Edit, use: (build: string) => Promise<T>): Promise<T> {
  const directory = mkdtempSync(join(tmpdir(), "zoetrope-mutant-"));
  try {
    for (const name of ["node_modules", "package.json"]) symlinkSync(inCheckout(name), join(directory, name));
    copyBuildWith(edit, join(directory, "build"), ["spec", "src", "model-tests", "linearizability"]);
    return await use(join(directory, "build"));
  } finally {
    rmSync(directory, { recursive: true });
  }
}

export function copyBuildWith(edit: Edit, target: string, folders: readonly string[] = ["spec", "src"]): void {
  const filter = (path: string) => !path.endsWith(".map");
  for (const folder of folders)
    cpSync(inCheckout(`build/${folder}`), join(target, folder), { recursive: true, filter });
  writeFileSync(join(target, edit.file), edited(edit));
}

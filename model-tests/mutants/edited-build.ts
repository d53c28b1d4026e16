/** Copies of the build with a planted fault. */
import { cpSync, readFileSync, writeFileSync } from "node:fs";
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

export function copyBuildWith(edit: Edit, target: string, folders: readonly string[] = ["spec", "src"]): void {
  const filter = (path: string) => !path.endsWith(".map");
  for (const folder of folders)
    cpSync(inCheckout(`build/${folder}`), join(target, folder), { recursive: true, filter });
  writeFileSync(join(target, edit.file), edited(edit));
}

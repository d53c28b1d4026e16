/**
 * Finds a page created by the build: in `web/` beside or above this module, or in `build/web/` when the sources are run
 * directly.
 */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

/** Maximum depth of this module below the folder that contains `web/`. */
const MOST_LEVELS = 4;

/** @returns its content; null if it does not exist */
export function builtFile(name: string): string | null {
  let folder = dirname(fileURLToPath(import.meta.url));
  for (let level = 0; level < MOST_LEVELS; level++) {
    for (const place of ["web", join("build", "web")]) {
      const file = join(folder, place, name);
      if (existsSync(file)) return readFileSync(file, "utf8");
    }
    folder = dirname(folder);
  }
  return null;
}

/**
 * Locates files of the checkout, and builds what tests and tools need. The package zoetrope-tools
 * is laid out like a checkout, and is built already.
 */
import { existsSync, readdirSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

/** Whether this code runs in the package zoetrope-tools, whose bundle is in build/tools. */
export const IS_PACKAGE = import.meta.url.endsWith(".js");

/** The nearest folder above that has bin/build.js. A replay may run this file below `build/`. */
function findRoot(): URL {
  let directory = new URL("./", import.meta.url);
  while (!existsSync(new URL("bin/build.js", directory))) {
    if (directory.pathname === "/") {
      throw new Error(
        `${fileURLToPath(import.meta.url)} is not inside a checkout of Zoetrope: no folder ` +
          "above it contains bin/build.js.",
      );
    }
    directory = new URL("../", directory);
  }
  return directory;
}

const ROOT = IS_PACKAGE ? new URL("../../", import.meta.url) : findRoot();

/** The absolute path of a file, given its path in the repository. */
export function inCheckout(path: string): string {
  return fileURLToPath(new URL(path, ROOT));
}

/** The source files in these folders of a checkout, without the tests, by their paths in it. */
export function sourcesIn(checkout: string, folders: readonly string[]): string[] {
  return folders.flatMap((folder) =>
    readdirSync(join(checkout, folder), { withFileTypes: true }).flatMap((entry) => {
      const path = `${folder}/${entry.name}`;
      if (!entry.isDirectory()) return /(?<!\.test)\.tsx?$/.test(path) ? [path] : [];
      return entry.name === "node_modules" ? [] : sourcesIn(checkout, [path]);
    }),
  );
}

/** The parts of the build; bin/build.js says what each has. */
export type BuildPart = "bundle" | "charts" | "pages";

/**
 * Builds these parts now, unless they are up to date. That can take a minute, and blocks the
 * thread.
 * @throws Error if the build fails
 */
export function ensureBuilt(...parts: readonly BuildPart[]): void {
  if (!IS_PACKAGE) createRequire(ROOT)("./bin/build.js").ensureBuilt(parts);
}

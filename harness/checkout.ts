/**
 * Locates files of the checkout, for tests that run from the sources and commands that run from
 * `build/`, and builds what they need.
 */
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";

/** The nearest folder above this file that contains bin/build.js. */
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

const ROOT = findRoot();

/** The absolute path of a file, given its path in the repository. */
export function inCheckout(path: string): string {
  return fileURLToPath(new URL(path, ROOT));
}

/** The file that the compiler writes for a source, without bundling it. */
export function compiledFileOf(source: string): string {
  return `build/${source.replace(/\.ts$/, ".js")}`;
}

/** The parts of the build; bin/build.js says what each has. */
export type BuildPart = "bundle" | "modules" | "charts" | "pages";

/**
 * Builds these parts now, unless they are up to date. That can take a minute, and blocks the
 * thread.
 * @throws Error if the build fails
 */
export function ensureBuilt(...parts: readonly BuildPart[]): void {
  createRequire(ROOT)("./bin/build.js").ensureBuilt(parts);
}

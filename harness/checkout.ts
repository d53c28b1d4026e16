/**
 * Locates files of the checkout, for tests that run from the sources and commands that run from
 * `build/`.
 */
import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";

/** The nearest folder above this file that contains bin/build.js. */
function findRoot(): URL {
  let directory = new URL("./", import.meta.url);
  while (!existsSync(new URL("bin/build.js", directory))) {
    if (directory.pathname === "/") {
      throw new Error(`${fileURLToPath(import.meta.url)} is not in a checkout.`);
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

/** Finds the test files that are next to a source file, and so are the first to try on a change. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { inCheckout } from "../../../harness/checkout.ts";

const TEST = /\.test\.ts$/;

/**
 * The tests in the file's folder, or else in the nearest folder above it that has any, and those
 * further up that import the file. The file's own test comes first. For a test file, only itself.
 * All paths are relative to the checkout.
 */
export function testsNextTo(file: string): string[] {
  if (TEST.test(file)) return existsSync(inCheckout(file)) ? [file] : [];

  const [nearest = [], ...further] = foldersAbove(file)
    .map(testsIn)
    .filter((tests) => tests.length > 0);
  const importing = further.flat().filter((test) => imports(test, file));

  const own = file.replace(/\.tsx?$/, ".test.ts");
  return [...nearest, ...importing].sort((a, b) => Number(b === own) - Number(a === own));
}

/** The innermost comes first. The checkout itself is left out. */
function foldersAbove(path: string): string[] {
  const folder = dirname(path);
  return folder === "." ? [] : [folder, ...foldersAbove(folder)];
}

function testsIn(folder: string): string[] {
  const names = existsSync(inCheckout(folder)) ? readdirSync(inCheckout(folder)) : [];
  return names.filter((name) => TEST.test(name)).map((name) => join(folder, name));
}

function imports(test: string, file: string): boolean {
  return readFileSync(inCheckout(test), "utf8").includes(`/${basename(file)}"`);
}

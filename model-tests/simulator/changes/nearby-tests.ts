/** Finds the test files that are next to a source file, and so are the first to try on a change. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { inCheckout } from "../../../harness/checkout.ts";

const TEST = /\.test\.ts$/;

/** The folders whose tests are about single modules. */
const PRODUCT = ["spec", "src"];

/**
 * The tests in the file's folder, or else in the nearest folder above it that has any. Further, the
 * tests that import the file, and the tests of the modules that import it. For a test file, only
 * itself. All paths are relative to the checkout.
 */
export function testsNextTo(file: string): string[] {
  if (TEST.test(file)) return existsSync(inCheckout(file)) ? [file] : [];

  const nearest = foldersAbove(file)
    .map((folder) => testsIn(folder))
    .find((tests) => tests.length > 0);
  const ofUsers = PRODUCT.flatMap((folder) => testsIn(folder, { recursive: true })).filter((test) =>
    [test, test.replace(TEST, ".ts")].some((user) => importsOf(user).includes(file)),
  );
  return [...new Set([...(nearest ?? []), ...ofUsers])];
}

/** The innermost comes first. The checkout itself is left out. */
function foldersAbove(path: string): string[] {
  const folder = dirname(path);
  return folder === "." ? [] : [folder, ...foldersAbove(folder)];
}

function testsIn(folder: string, { recursive = false } = {}): string[] {
  if (!existsSync(inCheckout(folder))) return [];

  const names = readdirSync(inCheckout(folder), { recursive, encoding: "utf8" });
  return names.filter((name) => TEST.test(name)).map((name) => join(folder, name));
}

const knownImports = new Map<string, string[]>();

/** The files of the checkout from which this one imports more than types. */
function importsOf(file: string): string[] {
  if (!knownImports.has(file)) {
    const source = existsSync(inCheckout(file)) ? readFileSync(inCheckout(file), "utf8") : "";
    const paths = source.matchAll(/^import (?!type )[^;]* from "(\.[^"]*)";/gm);
    knownImports.set(
      file,
      Array.from(paths, ([, path]) => join(dirname(file), path!)),
    );
  }
  return knownImports.get(file)!;
}

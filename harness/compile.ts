/** Compiles single files, where Node's own stripping of types is not enough. */
import { createRequire } from "node:module";
import { stripVTControlCharacters } from "node:util";
import { UsageError } from "../src/cli/command-line.ts";

const require = createRequire(import.meta.url);

/**
 * Returns the JavaScript of a `.ts` or `.tsx` file, without checking its types.
 * @throws UsageError if the syntax is wrong
 */
export function compile(file: string, source: string): string {
  // Most processes that import this module never compile, so the compiler is loaded on demand.
  const { transformSync }: typeof import("rolldown/utils") = require("rolldown/utils");

  const { code, errors } = transformSync(file, source, {
    tsconfig: false,
    typescript: { onlyRemoveTypeImports: true },
    jsx: { importSource: "preact" },
  });
  if (errors.length === 0) return code;

  const reason = stripVTControlCharacters(errors[0]!.message);
  throw new UsageError(`${file} is not valid TypeScript: ${reason}`);
}

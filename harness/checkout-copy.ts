/**
 * A temporary copy of parts of the checkout, in which source files can be replaced. The simulator
 * uses one to run an earlier commit or to count executed code, and `mutants` to plant its bugs.
 */
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join, relative } from "node:path";
import { pathToFileURL } from "node:url";
import { stripVTControlCharacters } from "node:util";
import { transformSync } from "rolldown/utils";
import { UsageError } from "../src/cli/command-line.ts";
import { compiledFileOf, inCheckout } from "./checkout.ts";

/** All files are named by their path in the checkout. */
export class CheckoutCopy {
  readonly directory = mkdtempSync(join(tmpdir(), "zoetrope-copy-"));

  readonly #hasSourceMaps: boolean;

  /** Copies these files and folders. The copy is removed when the process exits. */
  constructor(paths: readonly string[], { hasSourceMaps = false } = {}) {
    this.#hasSourceMaps = hasSourceMaps;
    process.once("exit", () => rmSync(this.directory, { recursive: true, force: true }));

    symlinkSync(inCheckout("node_modules"), join(this.directory, "node_modules"));
    for (const path of paths) this.#copy(path);
  }

  /**
   * Replaces a source file and its compiled module.
   * @throws UsageError if the syntax is wrong
   */
  replace(file: string, source: string): void {
    const compiled = compiledFileOf(file);
    const { code, map } = compile(file, source, { sourcemap: this.#hasSourceMaps });
    this.write(file, source);
    this.write(compiled, map ? `${code}\n//# sourceMappingURL=${basename(compiled)}.map\n` : code);

    const sources = [relative(dirname(compiled), file)];
    if (map) this.write(`${compiled}.map`, JSON.stringify({ ...map, sources }));
  }

  /** Undoes `replace`. */
  restore(file: string): void {
    this.#copy(compiledFileOf(file));
    this.#copy(file);
  }

  /** Where the compiled module of this source file can be imported. */
  urlOf(file: string): URL {
    return pathToFileURL(join(this.directory, compiledFileOf(file)));
  }

  protected write(file: string, text: string): void {
    const path = join(this.directory, file);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }

  #copy(path: string): void {
    const filter = (file: string) => this.#hasSourceMaps || !file.endsWith(".map");
    cpSync(inCheckout(path), join(this.directory, path), { recursive: true, filter });
  }
}

/**
 * Compiles one file to JavaScript, without checking its types.
 * @throws UsageError if the syntax is wrong
 */
export function compile(
  file: string,
  source: string,
  { sourcemap = false } = {},
): { code: string; map: object | undefined } {
  const { code, map, errors } = transformSync(file, source, {
    sourcemap,
    tsconfig: false,
    typescript: { rewriteImportExtensions: true, onlyRemoveTypeImports: true },
  });
  if (errors.length === 0) return { code, map };

  const reason = stripVTControlCharacters(errors[0]!.message);
  throw new UsageError(`The changed ${file} is not valid TypeScript: ${reason}`);
}

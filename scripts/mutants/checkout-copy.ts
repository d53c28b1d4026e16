/**
 * A temporary copy of the sources and the build, in which the check `mutants` plants one bug
 * (a mutant) at a time. The real checkout is never changed.
 */
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { execaSync } from "execa";
import { transformSync } from "rolldown/utils";
import { inCheckout } from "../../harness/checkout.ts";
import { UsageError } from "../../src/cli/command-line.ts";
import { BUNDLE, COMMAND, compiledFileOf } from "../package/entries.ts";
import { mutatedSources, type SourceMutant } from "./catalog.ts";

const COPIED = [
  "bin",
  "build",
  "spec",
  "src",
  "harness",
  "model-tests",
  "linearizability",
  "test",
  "deploy",
  "docs",
  ".gitignore",
  "README.md",
  "package.json",
  "tsconfig.json",
  "tsconfig.build.json",
  "vitest.config.ts",
];

/**
 * Compiles one file to JavaScript, without checking its types.
 * @throws UsageError if the syntax is wrong
 */
function compiled(file: string, source: string): string {
  const { code, errors } = transformSync(file, source, {
    tsconfig: false,
    typescript: { rewriteImportExtensions: true },
  });
  if (errors.length > 0) {
    throw new UsageError(
      `A mutant of ${file} is no TypeScript: ${stripVTControlCharacters(errors[0]!.message)}`,
    );
  }
  return code;
}

/**
 * The files that differ with the mutant, by their paths in the checkout: its sources, and their
 * compiled modules.
 * @throws UsageError if the mutant does not fit the source, or its syntax is wrong
 */
export function plantedFiles(mutant: SourceMutant): Map<string, string> {
  const files = new Map<string, string>();
  for (const [file, source] of mutatedSources(mutant)) {
    files.set(file, source);
    files.set(compiledFileOf(file), compiled(file, source));
  }
  return files;
}

/**
 * Lets `bin/zoetrope` of a copied checkout run the compiled modules, in which mutants are planted.
 * The bundle has no mutants, so it is removed: nothing can then run it unnoticed.
 */
function bypassBundle(copy: string): void {
  rmSync(join(copy, BUNDLE), { recursive: true, force: true });
  mkdirSync(join(copy, BUNDLE));
  writeFileSync(join(copy, COMMAND.bundled), `import "../../${compiledFileOf(COMMAND.source)}";\n`);
}

export class CheckoutCopy {
  readonly directory = mkdtempSync(join(tmpdir(), "zoetrope-mutants-"));

  /** With `withGit`, the copy is a repository whose only commit has no mutant. */
  constructor({ withGit = false } = {}) {
    process.once("exit", () => rmSync(this.directory, { recursive: true, force: true }));
    symlinkSync(inCheckout("node_modules"), join(this.directory, "node_modules"));
    for (const path of COPIED) this.#restore(path);
    bypassBundle(this.directory);

    if (!withGit) return;
    const git = (...args: string[]) => execaSync("git", args, { cwd: this.directory });
    const author = ["-c", "user.name=Nobody", "-c", "user.email=nobody@localhost"];
    git("init");
    git("add", "--all");
    git(...author, "commit", "--no-gpg-sign", "--no-verify", "--message=The unchanged source");
  }

  /** Plants the mutant for as long as `use` runs. */
  async with<T>(mutant: SourceMutant, use: () => Promise<T>): Promise<T> {
    const files = plantedFiles(mutant);
    for (const [file, text] of files) writeFileSync(join(this.directory, file), text);

    return use().finally(() => {
      for (const file of files.keys()) this.#restore(file);
    });
  }

  #restore(path: string): void {
    cpSync(inCheckout(path), join(this.directory, path), {
      recursive: true,
      filter: (file) => !file.endsWith(".map"),
    });
  }
}

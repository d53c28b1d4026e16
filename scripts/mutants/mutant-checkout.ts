/**
 * A temporary copy of the sources and the build, in which the check `mutants` plants one bug
 * (a mutant) at a time. The real checkout is never changed.
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { execaSync } from "execa";
import { inCheckout, sourcesIn } from "../../harness/checkout.ts";
import { CheckoutCopy } from "../../harness/checkout-copy.ts";
import { compile } from "../../harness/compile.ts";
import { BUNDLE, COMMAND } from "../package/entries.ts";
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
  "vitest.config.ts",
];

/** @throws UsageError if the mutant does not fit the source, or its syntax is wrong */
export function validateMutant(mutant: SourceMutant): void {
  for (const [file, source] of mutatedSources(mutant)) compile(file, source);
}

export class MutantCheckout extends CheckoutCopy {
  /** With `withGit`, the copy is a repository whose only commit has no mutant. */
  constructor({ withGit = false } = {}) {
    // Tests import these tools. Their own tests say nothing about a mutant.
    super([...COPIED, ...sourcesIn(inCheckout("."), ["bench", "scripts"])]);

    // `bin/zoetrope` must run the sources, in which mutants are planted. The bundle has no
    // mutants, so it is removed: nothing can then run it unnoticed.
    rmSync(join(this.directory, BUNDLE), { recursive: true, force: true });

    // Servers are started without the compile cache, but these need it.
    const cache = JSON.stringify(
      process.env["NODE_COMPILE_CACHE"] ?? join(this.directory, "build"),
    );
    this.replace(
      COMMAND.bundled,
      `process.getBuiltinModule("module").enableCompileCache(${cache});
      await import("../../${COMMAND.source}");`,
    );

    if (!withGit) return;
    const git = (...args: string[]) => execaSync("git", args, { cwd: this.directory });
    const author = ["-c", "user.name=Nobody", "-c", "user.email=nobody@localhost"];
    git("init");
    git("add", "--all");
    git(...author, "commit", "--no-gpg-sign", "--no-verify", "--message=The unchanged source");
  }

  /** Plants the mutant for as long as `use` runs. */
  async with<T>(mutant: SourceMutant, use: () => Promise<T>): Promise<T> {
    const sources = mutatedSources(mutant);
    for (const [file, source] of sources) this.replace(file, source);

    return use().finally(() => {
      for (const file of sources.keys()) this.restore(file);
    });
  }
}

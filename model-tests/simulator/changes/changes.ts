/** What git knows about the differences between the working tree and a commit. */
import { existsSync } from "node:fs";
import { execaSync } from "execa";
import { inCheckout } from "../../../harness/checkout.ts";
import { UsageError } from "../../../src/cli/command-line.ts";
import { sourceOf } from "../reach/counting-build.ts";
import { type Side, sidesOf } from "../reach/diff.ts";

const git = (...args: string[]) =>
  execaSync("git", args, { cwd: inCheckout("."), reject: false, stripFinalNewline: false });

const diff = (...args: string[]) =>
  git("diff", "--no-ext-diff", "--no-color", "--no-renames", "--relative", ...args);

export class Changes {
  /** As the user has named it, such as `HEAD`. */
  readonly commit: string;

  /** The TypeScript files that are changed, new or removed, by their paths in the checkout. */
  readonly files: readonly string[];

  readonly #sourcesBefore = new Map<string, string | null>();

  /** @throws UsageError if git cannot compare the working tree with the commit */
  constructor(commit: string) {
    const changed = diff("--name-only", "--end-of-options", commit, "--");
    if (changed.failed) {
      const [reason] = `${changed.stderr || changed.message}`.split("\n");
      throw new UsageError(`git cannot compare the working tree with ${commit}: ${reason}`);
    }
    const added = git("ls-files", "--others", "--exclude-standard");

    this.commit = commit;
    this.files = `${changed.stdout}${added.stdout}`.split("\n").filter((it) => /\.tsx?$/.test(it));
  }

  /** The changes that are not committed yet. If there are none, those of the last commit. */
  static latest(): Changes {
    const uncommitted = new Changes("HEAD");
    if (uncommitted.files.length > 0) return uncommitted;

    console.log("No source file differs from HEAD, so the last commit is taken as the change.");
    return new Changes("HEAD~1");
  }

  /** The text of a file in the commit; null if it has no such file. */
  sourceBefore(file: string): string | null {
    if (!this.#sourcesBefore.has(file)) {
      const { failed, stdout } = git("show", `${this.commit}:./${file}`);
      this.#sourcesBefore.set(file, failed ? null : stdout);
    }
    return this.#sourcesBefore.get(file)!;
  }

  /** Both versions of a changed file, with the lines that differ. */
  sidesOf(file: string): [before: Side, after: Side] {
    const before = this.sourceBefore(file);
    const after = existsSync(inCheckout(file)) ? sourceOf(file) : "";
    const versions = before === null ? ["--no-index", "/dev/null"] : [this.commit, "--"];
    return sidesOf(file, diff("--unified=0", ...versions, file).stdout, before ?? "", after);
  }
}

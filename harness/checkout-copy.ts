/**
 * A temporary copy of parts of the checkout, in which source files can be replaced. The simulator
 * uses one to run an earlier commit or to count executed code, and `mutants` to plant its bugs.
 */
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { inCheckout } from "./checkout.ts";

/** All files are named by their path in the checkout. */
export class CheckoutCopy {
  readonly directory = mkdtempSync(join(tmpdir(), "zoetrope-copy-"));

  /** Copies these files and folders. The copy is removed when the process exits. */
  constructor(paths: readonly string[]) {
    process.once("exit", () => rmSync(this.directory, { recursive: true, force: true }));

    symlinkSync(inCheckout("node_modules"), join(this.directory, "node_modules"));
    for (const path of paths) this.restore(path);
  }

  /** Writes a file, which need not exist yet. */
  replace(file: string, text: string): void {
    const path = join(this.directory, file);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }

  /** Copies a file or a folder from the checkout, which undoes `replace`. */
  restore(path: string): void {
    cpSync(inCheckout(path), join(this.directory, path), { recursive: true });
  }

  /** Where this file of the copy can be imported. */
  urlOf(file: string): URL {
    return pathToFileURL(join(this.directory, file));
  }
}

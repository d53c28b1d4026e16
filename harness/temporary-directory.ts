import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";

/** An empty directory, which is removed when the current test ends. Its path contains no link. */
export function temporaryDirectory(): string {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), "zoetrope-")));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

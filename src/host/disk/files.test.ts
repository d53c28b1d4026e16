import { chmodSync, mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import promises from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { copyPermissions, writePrivateFile } from "./files.ts";

function copyWhileChmodFails(code: string): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "zoetrope-files-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "zoo.cfg");
  writeFileSync(file, "");

  const chmod = vi.spyOn(promises, "chmod");
  chmod.mockRejectedValue(Object.assign(new Error(code), { code }));
  syncBuiltinESMExports();
  onTestFinished(() => {
    chmod.mockRestore();
    syncBuiltinESMExports();
  });

  return copyPermissions(statSync(file), file);
}

test.for(["EPERM", "ENOTSUP"])("a volume may reject chmod with %s, as SMB does", async (code) => {
  await expect(copyWhileChmodFails(code)).resolves.toBeUndefined();
});

test("a failing disk is not taken for such a volume", async () => {
  await expect(copyWhileChmodFails("EIO")).rejects.toThrow("EIO");
});

test("a private file is private even if it replaces one that others could read", () => {
  const directory = mkdtempSync(join(tmpdir(), "zoetrope-files-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "jaas.conf");
  writeFileSync(file, "");
  chmodSync(file, 0o644);

  writePrivateFile(file, "a password");
  expect(statSync(file).mode & 0o777).toBe(0o600);
});

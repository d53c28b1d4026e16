import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { expect, onTestFinished, test, vi } from "vitest";
import { syncDirectory } from "./directories.ts";

test("a system that cannot sync a directory is accepted, and a failure of the disk is not", async () => {
  const handle = await open(tmpdir());
  await handle.close();
  const sync = vi.spyOn(Object.getPrototypeOf(handle), "sync");
  onTestFinished(() => sync.mockRestore());
  sync.mockRejectedValueOnce({ code: "EPERM" }).mockRejectedValueOnce({ code: "EIO" });
  await syncDirectory(tmpdir());
  await expect(syncDirectory(tmpdir())).rejects.toEqual({ code: "EIO" });
});

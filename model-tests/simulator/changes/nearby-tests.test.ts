import { expect, test } from "vitest";
import { testsNextTo } from "./nearby-tests.ts";

test("a file's own test comes first, and the others of its folder follow", () => {
  const [first, ...others] = testsNextTo("src/server/persistence/purge.ts");

  expect(first).toBe("src/server/persistence/purge.test.ts");
  expect(others).toContain("src/server/persistence/recovery.test.ts");
});

test("a folder without tests takes those of the folder above", () => {
  expect(testsNextTo("src/server/admin/commands/monitor.ts")).toContain(
    "src/server/admin/four-letter-words.test.ts",
  );
});

test("a test stands for itself, unless it was removed", () => {
  expect(testsNextTo("spec/quorum.test.ts")).toEqual(["spec/quorum.test.ts"]);
  expect(testsNextTo("spec/removed.test.ts")).toEqual([]);
});

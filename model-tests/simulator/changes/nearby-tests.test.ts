import { expect, test } from "vitest";
import { testsNextTo } from "./nearby-tests.ts";

test("all tests of a file's folder are next to it", () => {
  const tests = testsNextTo("src/server/persistence/purge.ts");

  expect(tests).toContain("src/server/persistence/purge.test.ts");
  expect(tests).toContain("src/server/persistence/job.test.ts");
  expect(tests).not.toContain("src/server/tree/database.test.ts");
});

test("so are the tests of the modules that import it", () => {
  expect(testsNextTo("src/server/config/security/protection.ts")).toContain(
    "src/server/config/config.test.ts",
  );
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

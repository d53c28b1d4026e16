import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { standaloneConfig } from "../../../harness/in-memory/example-server-view.ts";
import { temporaryDirectory } from "../../../harness/temporary-directory.ts";
import type { ServerConfig } from "../../server/config/config.ts";
import { openAuditLog } from "./audit-log.ts";

const EVENT = { user: "ann", operation: "delete", znode: "/a", result: "success" } as const;

/** Audits one event, closes the log, and returns what it has printed. */
function audit(settings: Partial<ServerConfig>, user = "ann"): string {
  const write = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());

  const log = openAuditLog({ ...standaloneConfig, ...settings }, () => {});
  log.add({ ...EVENT, user });
  log.close();
  return write.mock.calls.map(([text]) => text).join("");
}

test("an event goes to the audit file, and is not printed", () => {
  const auditFile = join(temporaryDirectory(), "audit.log");

  expect(audit({ auditFile })).toBe("");
  expect(readFileSync(auditFile, "utf8")).toContain("operation=delete");
});

test.for([null, "/dev/null/unusable"])(
  "with the audit file %s, an event is printed",
  (auditFile) => {
    expect(audit({ auditFile })).toContain("operation=delete");
  },
);

test("a user's name cannot create a line of JSON, or control a terminal", () => {
  const user = "ann\n\u009b2J";
  const line = audit({ auditFormat: "json" }, user);

  expect(line).toMatch(/^[ -~]*\n$/);
  expect(JSON.parse(line)).toMatchObject({ ...EVENT, user });
});

/** Keys of the audit log. */
import { type KeyRule, key, strict } from "./key-rule.ts";
import { flag, MEANS_OFF, text, words } from "./value-kinds.ts";

export interface AuditSettings {
  readonly auditEnabled: boolean;
  /** File to append to; null: the operator's log. */
  readonly auditFile: string | null;
  /** `text`: Apache's format, fields separated by tabs. */
  readonly auditFormat: "text" | "json";
}

export const AUDIT_DEFAULTS: AuditSettings = { auditEnabled: false, auditFile: null, auditFormat: "text" };

export const AUDIT_KEYS: readonly (readonly [string, KeyRule])[] = [
  ["audit.enable", strict(key("auditEnabled", flag, true), MEANS_OFF)],
  // In Apache ZooKeeper, these are settings of the logging framework.
  ["zoetrope.auditFile", key("auditFile", text("a file"))],
  ["zoetrope.auditFormat", key("auditFormat", words("text or json", { text: "text", json: "json" } as const))],
];

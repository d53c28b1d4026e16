/** Keys of the AdminServer and of the metrics exporter. */

import type { AdminSettings, AuditSettings } from "../settings.ts";
import { type KeyRule, key, strict } from "./key-rule.ts";
import { address, flag, integer, MEANS_OFF, MEANS_ON, port, text, words } from "./value-kinds.ts";

export const ADMIN_DEFAULTS: AdminSettings = {
  adminEnabled: true,
  adminPort: 8080,
  adminAddress: null,
  adminCommandUrl: "/commands",
  adminIdleTimeoutMs: 30_000,
  adminPortUnification: false,
  adminForceHttps: false,
  adminNeedClientAuth: false,
  adminSnapshotEnabled: true,
  adminRestoreEnabled: true,
  restoreIntervalMs: 300_000,
  adminClients: "none",
  adminOrigins: [],
  metricsProviderClass: null,
  metricsHttpPort: 7000,
  metricsHttpHost: null,
  metricsExportProcess: true,
};

const CLIENTS = { local: "local", all: "all", none: "none" } as const;

const path = {
  expected: "a path such as /commands",
  parse: (value: string) => (/^\/[^\s?#*]+$/.test(value) ? value.replace(/\/+$/, "") : undefined),
};

const origins = {
  expected: "a comma separated list of URLs without a path, such as http://zk1.example.com:8080",
  parse: (value: string) => {
    const urls = value.split(",").map((url) => url.trim());
    const isOrigin = (url: string): boolean =>
      /^https?:\/\/[^/@*]+\/?$/.test(url) && URL.canParse(url);
    return urls.every(isOrigin) ? urls.map((url) => new URL(url).origin) : undefined;
  },
};

/** Apache opens the port for every value but false. */
const enabled = {
  ...words("true or false", { true: true, false: false, no: false, off: false, 0: false }),
  instead: () => ({ value: true, called: "true" }),
};

export const ADMIN_KEYS: readonly (readonly [string, KeyRule])[] = [
  ["admin.enableServer", strict(key("adminEnabled", enabled, true), MEANS_ON)],
  ["admin.serverPort", key("adminPort", port, true)],
  ["admin.serverAddress", strict(key("adminAddress", address, true))],
  ["admin.commandURL", key("adminCommandUrl", path, true)],
  ["admin.idleTimeout", key("adminIdleTimeoutMs", integer(1, "ms"), true)],
  ["admin.portUnification", key("adminPortUnification", flag, true)],
  ["admin.forceHttps", strict(key("adminForceHttps", flag, true), MEANS_OFF)],
  ["admin.needClientAuth", strict(key("adminNeedClientAuth", flag, true), MEANS_OFF)],
  ["admin.snapshot.enabled", key("adminSnapshotEnabled", flag, true)],
  ["admin.restore.enabled", key("adminRestoreEnabled", flag, true)],
  ["admin.rateLimiterIntervalInMS", key("restoreIntervalMs", integer(0, "ms"), true)],
  ["zoetrope.adminClients", key("adminClients", words("local, all or none", CLIENTS))],
  ["zoetrope.adminOrigins", key("adminOrigins", origins)],
  ["metricsProvider.className", key("metricsProviderClass", text("a class name"))],
  ["metricsProvider.httpPort", key("metricsHttpPort", port)],
  ["metricsProvider.httpHost", key("metricsHttpHost", address)],
  ["metricsProvider.exportJvmInfo", key("metricsExportProcess", flag)],
];

// Keys of the audit log.

export const AUDIT_DEFAULTS: AuditSettings = {
  auditEnabled: false,
  auditFile: null,
  auditFormat: "text",
};

export const AUDIT_KEYS: readonly (readonly [string, KeyRule])[] = [
  ["audit.enable", strict(key("auditEnabled", flag, true), MEANS_OFF)],
  // In Apache ZooKeeper, these are settings of the logging framework.
  ["zoetrope.auditFile", key("auditFile", text("a file"))],
  [
    "zoetrope.auditFormat",
    key("auditFormat", words("text or json", { text: "text", json: "json" } as const)),
  ],
];

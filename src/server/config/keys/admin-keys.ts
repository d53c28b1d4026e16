/**
 * The keys of zoo.cfg for the AdminServer (the HTTP port for operators), for the exporter of
 * metrics and for the audit log, with their defaults. key-rule.ts explains the rules.
 */

import type { AdminSettings, AuditSettings } from "../settings.ts";
import { fileKey, type KeyRule, strict, systemProperty } from "./key-rule.ts";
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
  metricsHttpPort: null,
  metricsHttpsPort: -1,
  metricsNeedClientAuth: true,
  metricsWantClientAuth: true,
  quantileWindowSeconds: 300,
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

const exporterPort = {
  expected: `${port.expected}, or -1 for none`,
  parse: (value: string) => (value === "-1" ? -1 : port.parse(value)),
};

/** Templates write an empty value for a port that is not used. */
const optionalExporterPort = {
  ...exporterPort,
  parse: (value: string) => (value === "" ? -1 : exporterPort.parse(value)),
};

/** Apache opens the port for every value but false. Here the other usual words close it too. */
const enabled = {
  ...words("true or false", { true: true, false: false, no: false, off: false, 0: false }),
  substitute: () => ({ value: true, description: "true" }),
};

export const ADMIN_KEYS = {
  "admin.enableServer": strict(systemProperty("adminEnabled", enabled), MEANS_ON),
  "admin.serverPort": systemProperty("adminPort", port),
  "admin.serverAddress": strict(systemProperty("adminAddress", address)),
  "admin.commandURL": systemProperty("adminCommandUrl", path),
  "admin.idleTimeout": systemProperty("adminIdleTimeoutMs", integer(1, "ms")),
  "admin.portUnification": systemProperty("adminPortUnification", flag),
  "admin.forceHttps": strict(systemProperty("adminForceHttps", flag), MEANS_OFF),
  "admin.needClientAuth": strict(systemProperty("adminNeedClientAuth", flag), MEANS_OFF),
  "admin.snapshot.enabled": systemProperty("adminSnapshotEnabled", flag),
  "admin.restore.enabled": systemProperty("adminRestoreEnabled", flag),
  "admin.rateLimiterIntervalInMS": systemProperty("restoreIntervalMs", integer(0, "ms")),
  "zoetrope.adminClients": fileKey("adminClients", words("local, all or none", CLIENTS)),
  "zoetrope.adminOrigins": fileKey("adminOrigins", origins),
  "metricsProvider.className": fileKey("metricsProviderClass", text("a class name")),
  "metricsProvider.httpPort": fileKey("metricsHttpPort", exporterPort),
  "metricsProvider.httpsPort": fileKey("metricsHttpsPort", optionalExporterPort),
  "metricsProvider.ssl.need.client.auth": strict(fileKey("metricsNeedClientAuth", flag), MEANS_OFF),
  "metricsProvider.ssl.want.client.auth": fileKey("metricsWantClientAuth", flag),
  "metricsProvider.prometheusMetricsSummaryRotateIntervalSeconds": fileKey(
    "quantileWindowSeconds",
    integer(1, "seconds"),
  ),
  "metricsProvider.httpHost": fileKey("metricsHttpHost", address),
  "metricsProvider.exportJvmInfo": fileKey("metricsExportProcess", flag),
} satisfies Record<string, KeyRule>;

export const AUDIT_DEFAULTS: AuditSettings = {
  auditEnabled: false,
  auditClass: "",
  auditFile: null,
  auditFormat: "text",
};

export const AUDIT_KEYS = {
  "audit.enable": strict(systemProperty("auditEnabled", flag), MEANS_OFF),
  "audit.impl.class": systemProperty("auditClass", {
    expected: "the name of a Java class",
    parse: (value: string) => value,
  }),
  // In Apache ZooKeeper, the file and the format are settings of the logging framework.
  "zoetrope.auditFile": fileKey("auditFile", text("a file")),
  "zoetrope.auditFormat": fileKey(
    "auditFormat",
    words("text or json", { text: "text", json: "json" } as const),
  ),
} satisfies Record<string, KeyRule>;

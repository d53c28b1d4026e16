/** Keys of the AdminServer and of the metrics exporter. */
import { type KeyRule, key, strict } from "./key-rule.ts";
import { address, flag, integer, MEANS_OFF, MEANS_ON, port, text, words } from "./value-kinds.ts";

export interface AdminSettings {
  readonly adminEnabled: boolean;
  readonly adminPort: number;
  /** null: all addresses. */
  readonly adminAddress: string | null;
  /** Prefix of the commands' URLs, without a slash at the end. */
  readonly adminCommandUrl: string;
  readonly adminIdleTimeoutMs: number;
  /** Whether the port accepts HTTPS in addition to HTTP, or alone, with the certificates of `ssl.quorum.*`. */
  readonly adminPortUnification: boolean;
  readonly adminForceHttps: boolean;
  readonly adminNeedClientAuth: boolean;
  /** Whether `/commands/snapshot` is enabled. */
  readonly adminSnapshotEnabled: boolean;
  /** Whether `/commands/restore` is enabled. */
  readonly adminRestoreEnabled: boolean;
  /** Minimum time in ms between two restores. */
  readonly restoreIntervalMs: number;
  /** Browsers that may connect as clients through the live page. "local": only those on this machine. */
  readonly adminClients: "local" | "all" | "none";
  /** URLs of the ensemble's AdminServers: their host names are accepted, and their pages may use this server. */
  readonly adminOrigins: readonly string[];
  /** Java class name, as in Apache's configurations. The name of a Prometheus provider enables the exporter. */
  readonly metricsProviderClass: string | null;
  readonly metricsHttpPort: number;
  readonly metricsHttpHost: string | null;
  /** Whether to export memory, CPU and event loop metrics of the process. */
  readonly metricsExportProcess: boolean;
}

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
    const isOrigin = (url: string): boolean => /^https?:\/\/[^/@*]+\/?$/.test(url) && URL.canParse(url);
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

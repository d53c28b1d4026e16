/**
 * The ports of the exporter of metrics for Prometheus, as Apache's PrometheusMetricsProvider opens
 * them, and the checks of their settings for TLS.
 */

import type { ConfigDraft } from "./config-draft.ts";
import { KEY_NAMES } from "./keys/config-keys.ts";
import type { AdminSettings } from "./settings.ts";

/** The exporter's ports; null for one that is not open. If both are equal, one port does both. */
interface MetricsPorts {
  readonly http: number | null;
  readonly https: number | null;
}

const DEFAULT_HTTP_PORT = 7000;
const NO_PORT = -1;

const HTTPS_PORT_KEY = "metricsProvider.httpsPort";
const NEED_KEY = "metricsProvider.ssl.need.client.auth";

export function metricsPortsOf(settings: AdminSettings): MetricsPorts {
  if (!hasExporter(settings)) return { http: null, https: null };

  // Beside a port for HTTPS, one without TLS is open only if the operator has asked for it.
  const https = settings.metricsHttpsPort === NO_PORT ? null : settings.metricsHttpsPort;
  const http = settings.metricsHttpPort ?? (https === null ? DEFAULT_HTTP_PORT : NO_PORT);
  return { http: http === NO_PORT ? null : http, https };
}

function hasExporter({ metricsProviderClass }: AdminSettings): boolean {
  return metricsProviderClass?.endsWith(".PrometheusMetricsProvider") === true;
}

/** @throws ConfigError if the port for HTTPS cannot work, or if its protection would be missing */
export function checkMetricsPorts(draft: ConfigDraft): void {
  const { settings } = draft;
  const { metricsTls, metricsNeedClientAuth } = settings;
  const { http, https } = metricsPortsOf(settings);
  if (https === null) {
    checkWithoutHttps(draft);
    return;
  }

  if (metricsTls.keyStoreLocation === null) {
    const expected = `a file with a certificate and its key, because ${HTTPS_PORT_KEY} is set`;
    throw draft.missing("metricsProvider.ssl.keyStore.location", expected);
  }
  if (!metricsNeedClientAuth) return;

  if (metricsTls.trustStoreLocation === null) {
    const expected =
      "a file with the CA certificates that sign the scrapers' " +
      `certificates, or ${NEED_KEY}=false`;
    throw draft.missing("metricsProvider.ssl.trustStore.location", expected);
  }
  if (http !== null) {
    draft.warn(
      `${NEED_KEY} protects nothing until metricsProvider.httpPort is removed, because that ` +
        "port needs no certificate.",
    );
  }
}

function checkWithoutHttps(draft: ConfigDraft): void {
  const { settings } = draft;
  if (hasExporter(settings) && settings.metricsNeedClientAuth && draft.has(NEED_KEY)) {
    const expected = `a port, because ${NEED_KEY} is set and HTTP has no certificates`;
    throw draft.missing(HTTPS_PORT_KEY, expected);
  }

  const unused = KEY_NAMES.filter(
    (key) => key.startsWith("metricsProvider.ssl.") && draft.has(key),
  );
  if (settings.metricsHttpsPort !== NO_PORT) unused.push(HTTPS_PORT_KEY);

  const needed = hasExporter(settings)
    ? HTTPS_PORT_KEY
    : "the PrometheusMetricsProvider as metricsProvider.className";
  for (const key of unused) draft.warnOrRefuse(key, `${key} has no effect without ${needed}.`);
}

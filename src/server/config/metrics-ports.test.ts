import { expect, test } from "vitest";
import { parseConfig } from "./config.ts";
import { metricsPortsOf } from "./metrics-ports.ts";

const EXPORTER = "className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";
const STORES = "ssl.keyStore.location=k ssl.trustStore.location=t";

/** @param settings separated by spaces, and without their prefix */
function parsed(settings: string) {
  const lines = settings.split(" ").map((setting) => `metricsProvider.${setting}\n`);
  return parseConfig(`dataDir=d\nclientPort=1\n${lines.join("")}`, "zoo.cfg");
}

test.each([
  ["exportJvmInfo=true", null, 7000],
  ["httpsPort=-1", null, 7000],
  [`httpsPort=7443 ${STORES}`, 7443, null],
  [`httpsPort=7443 httpPort=-1 ${STORES}`, 7443, null],
  ["httpsPort=7443 httpPort=80 ssl.keyStore.location=k ssl.need.client.auth=false", 7443, 80],
])("with %s, HTTPS is on port %s and HTTP on port %s", (settings, https, http) => {
  const { config, warnings } = parsed(`${EXPORTER} ${settings}`);
  expect(metricsPortsOf(config)).toEqual({ http, https });
  expect(warnings).toEqual([]);
});

test.each([
  ["httpsPort=7443", "ssl.keyStore.location is missing"],
  ["httpsPort=7443 ssl.keyStore.location=k", "ssl.trustStore.location is missing"],
  ["ssl.need.client.auth=true", "httpsPort is missing"],
  [`httpsPort=7443 ${STORES} ssl.need.client.auth=yes`, "expected true or false"],
  [`httpsPort=https ${STORES}`, "expected a port"],
])("%s prevents the start", (settings, message) => {
  expect(() => parsed(`${EXPORTER} ${settings}`)).toThrow(message);
});

test.each([
  [`${EXPORTER} httpsPort=7443 httpPort=7443 ${STORES}`, "protects nothing"],
  [`${EXPORTER} ssl.keyStore.location=k`, "has no effect without metricsProvider.httpsPort"],
  ["httpsPort=7443", "has no effect without the PrometheusMetricsProvider"],
])("a setting that protects nothing causes a warning (%#)", (settings, message) => {
  expect(parsed(settings).warnings).toEqual([expect.stringContaining(message)]);
});

/**
 * Security settings that are not supported yet. They stop the start, because a server must not run without protection
 * that was requested. Remove a line here when its setting is implemented.
 */
import { ConfigError, type Place } from "../config-error.ts";
import { MEANS_OFF } from "../keys/value-kinds.ts";

const on = (value: string) => value.toLowerCase() !== "false" && !MEANS_OFF.test(value);
const named = (value: string) => value !== "";
const CONTEXT = "the class of Java that it names would not decide who is trusted";
const METRICS = "anybody could read the metrics over HTTP (the AdminServer has /metrics with admin.forceHttps)";

/** By key: whether a value requests the protection, and the consequence of not having it. */
const UNSUPPORTED: ReadonlyMap<string, readonly [asked: (value: string) => boolean, without: string]> = new Map([
  ["ssl.ocsp", [on, "revoked certificates would be accepted (ssl.crl=true checks revocation lists)"]],
  ["ssl.context.supplier.class", [named, CONTEXT]],
  ["ssl.quorum.context.supplier.class", [named, CONTEXT]],
  ["ssl.authProvider", [(value) => value !== "x509", "certificates would be judged by their signatures alone"]],
  ["ssl.quorum.ocsp", [on, "revoked certificates would be accepted (ssl.quorum.crl=true checks revocation lists)"]],
  ["metricsProvider.httpsPort", [(value) => named(value) && value !== "-1", METRICS]],
  ["metricsProvider.ssl.need.client.auth", [on, METRICS]],
]);

/** @throws ConfigError if the line requests protection that is not supported */
export function refuseUnsupportedProtection(place: Place, key: string, value: string): void {
  const entry = UNSUPPORTED.get(key) ?? UNSUPPORTED.get(key.replace(/^zookeeper\./, ""));
  if (entry === undefined || !entry[0](value)) return;
  const problem = `${key}=${value} is not supported yet, and without it ${entry[1]}. Remove the line to start without it.`;
  throw new ConfigError(place, key, value, "no such line", problem);
}

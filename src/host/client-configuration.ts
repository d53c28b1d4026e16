/**
 * TLS and login settings of command line clients: reads the file given by zkCli's `-client-configuration`, whose keys
 * are system properties in Java's client (`zookeeper.client.secure`, `zookeeper.ssl.*`,
 * `java.security.auth.login.config`).
 */
import { readFileSync } from "node:fs";
import type { ConnectionOptions } from "node:tls";
import { ConfigError } from "../settings/config-error.ts";
import { DEFAULTS, type MutableSettings, ruleFor } from "../settings/config-keys.ts";
import { parseJaasFile } from "../settings/jaas-file.ts";
import { parseProperties } from "../settings/properties.ts";
import { StartError } from "./start-error.ts";
import { certificateFits } from "./tls/host-names.ts";
import { LiveContext } from "./tls/live-context.ts";

export interface ClientProtection {
  readonly tls?: ConnectionOptions;
  readonly sasl?: { readonly username: string; readonly password: string };
}

/** @throws ConfigError, StartError */
export function readClientConfiguration(file: string): ClientProtection {
  const settings: MutableSettings = { ...DEFAULTS };
  let secure = false;
  let section = "Client";
  for (const { key, value, line } of parseProperties(read(file))) {
    if (key === "zookeeper.client.secure") secure = value === "true";
    else if (key === "zookeeper.sasl.clientconfig") section = value;
    else if (key !== "zookeeper.clientCnxnSocket") {
      const rule = ruleFor(key);
      if (rule === undefined) throw new ConfigError({ file, line }, key, "…", "a setting of a client");
      if (rule.apply(settings, value, DEFAULTS) === "wrong")
        throw new ConfigError({ file, line }, key, rule.secret ? "…" : value, rule.expected);
    }
  }
  const sasl = settings.jaasFile === null ? undefined : credentialsIn(settings.jaasFile, section);
  return { ...(secure ? { tls: tlsOptions(settings) } : {}), ...(sasl === undefined ? {} : { sasl }) };
}

function tlsOptions({ clientTls }: MutableSettings): ConnectionOptions {
  const context = new LiveContext(clientTls, "ssl.", () => {});
  context.close();
  const { hostnameVerification } = clientTls;
  return {
    ...context.options,
    ...(context.options.ca === undefined ? { ca: trustedByDefault() } : {}),
    checkServerIdentity: (host, certificate) =>
      hostnameVerification ? certificateFits(certificate, [host]) : undefined,
  };
}

/** Node's trusted CAs, with the certificates of NODE_EXTRA_CA_CERTS, which the launcher passes in another variable. */
function trustedByDefault(): string[] {
  const extra = process.env["ZOETROPE_EXTRA_CA_CERTS"] ?? "";
  const { rootCertificates } = process.getBuiltinModule("node:tls");
  return extra === "" ? [...rootCertificates] : [...rootCertificates, read(extra)];
}

function credentialsIn(file: string, section: string): { username: string; password: string } {
  const [module] = parseJaasFile(read(file)).get(section) ?? [];
  const username = module?.options.get("username");
  const password = module?.options.get("password");
  if (username !== undefined && password !== undefined) return { username, password };
  throw new StartError("NO_LOGIN", `${file} has no section ${section} with username and password.`);
}

function read(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch (error) {
    throw new StartError("UNREADABLE", `Cannot read ${file}: ${(error as Error).message}.`, { cause: error });
  }
}

/**
 * TLS and login settings of command line clients: reads the file given by zkCli's
 * `-client-configuration`, whose keys are system properties in Java's client
 * (`zookeeper.client.secure`, `zookeeper.ssl.*`, `java.security.auth.login.config`).
 */
import { readFileSync } from "node:fs";
import type { ConnectionOptions } from "node:tls";
import { ConfigError, type Place } from "../../server/config/config-error.ts";
import { DEFAULTS, ruleFor } from "../../server/config/keys/config-keys.ts";
import { trueFalse } from "../../server/config/keys/value-kinds.ts";
import { parseProperties } from "../../server/config/properties.ts";
import { parseJaasFile } from "../../server/config/security/jaas-file.ts";
import {
  checkRevocation,
  refuseUnsupportedProtection,
} from "../../server/config/security/protection.ts";
import type { MutableSettings } from "../../server/config/settings.ts";
import { StartError } from "../start-error.ts";
import { certificateFits } from "../tls/host-names.ts";
import { LiveContext } from "../tls/live-context.ts";

export interface ClientProtection {
  readonly tls?: ConnectionOptions;
  readonly sasl?: { readonly username: string; readonly password: string };
}

const COMMAND_LINE: Place = { file: "command line", line: null };

/**
 * @param properties Java system properties. The file has precedence, and unknown ones are ignored.
 * @throws ConfigError, StartError
 */
export function readClientConfiguration(
  file: string | null,
  properties: ReadonlyMap<string, string> = new Map(),
): ClientProtection {
  const settings: MutableSettings = { ...DEFAULTS };
  let secure = false;
  let section = "Client";
  /** Returns false for an unknown key. */
  const take = (place: Place, key: string, value: string): boolean => {
    refuseUnsupportedProtection(place, key, value);
    if (key === "zookeeper.client.secure") {
      const parsed = trueFalse.parse(value);
      if (parsed === undefined) throw new ConfigError(place, key, value, trueFalse.expected);
      secure = parsed;
    } else if (key === "zookeeper.sasl.clientconfig") {
      section = value;
    } else if (key !== "zookeeper.clientCnxnSocket") {
      const rule = ruleFor(key);
      if (rule === undefined) return false;
      if (rule.apply(settings, value, DEFAULTS) === "wrong") {
        throw new ConfigError(place, key, rule.secret ? "…" : value, rule.expected);
      }
    }
    return true;
  };
  for (const [key, value] of properties) take(COMMAND_LINE, key, value);
  if (file !== null) {
    for (const { key, value, line } of parseProperties(read(file))) {
      if (!take({ file, line }, key, value)) {
        throw new ConfigError({ file, line }, key, "…", "a setting of a client");
      }
    }
  }
  const source = file === null ? COMMAND_LINE : { file, line: null };
  checkRevocation(settings, (key, expected) => new ConfigError(source, key, null, expected));
  const sasl =
    settings.jaasFile === null ? undefined : credentialsIn(settings.jaasFile, section, properties);
  // JVMFLAGS often name a file that is only meant for the server.
  if (sasl === null && file !== null) {
    throw new StartError(
      "NO_LOGIN",
      `${settings.jaasFile} has no section ${section} with username and password.`,
    );
  }
  return { ...(secure ? { tls: tlsOptions(settings) } : {}), ...(sasl ? { sasl } : {}) };
}

function tlsOptions({ clientTls }: MutableSettings): ConnectionOptions {
  const context = new LiveContext(clientTls, "ssl.", () => {});
  context.close();
  const { hostnameVerification } = clientTls;
  return {
    ...context.options,
    ...(clientTls.trustStoreLocation === null ? { ca: trustedByDefault() } : {}),
    checkServerIdentity: (host, certificate) =>
      hostnameVerification ? certificateFits(certificate, [host]) : undefined,
  };
}

/** Node's trusted CAs, with the certificates of NODE_EXTRA_CA_CERTS. */
function trustedByDefault(): string[] {
  const extra = process.env["NODE_EXTRA_CA_CERTS"] ?? "";
  const { rootCertificates } = process.getBuiltinModule("node:tls");
  return extra === "" ? [...rootCertificates] : [...rootCertificates, read(extra)];
}

function credentialsIn(
  file: string,
  section: string,
  properties: ReadonlyMap<string, string>,
): { username: string; password: string } | null {
  const [module] = parseJaasFile(read(file), properties).get(section) ?? [];
  const username = module?.options.get("username");
  const password = module?.options.get("password");
  return username === undefined || password === undefined ? null : { username, password };
}

function read(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch (error) {
    throw new StartError("UNREADABLE", `Cannot read ${file}: ${(error as Error).message}.`, {
      cause: error,
    });
  }
}

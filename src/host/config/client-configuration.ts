/**
 * Reads the settings of the command line clients, from `-D` flags and from the file
 * that zkCli's option `-client-configuration` names. The keys are those of Apache's Java client:
 * `zookeeper.client.secure`, `zookeeper.ssl.*`, `java.security.auth.login.config` and
 * `jute.maxbuffer`. Most of them are keys of a server too, so its rules parse them.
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
import { decodeText } from "../disk/text.ts";
import { StartError } from "../start-error.ts";
import { hostMismatch } from "../tls/host-names.ts";
import { LiveContext } from "../tls/live-context.ts";
import { withoutCycles } from "../tls/stand-ins.ts";

export interface ClientConfiguration {
  /** Options for `connect`; a missing one means a plain connection, or no login. */
  readonly clientOptions: {
    readonly tls?: ConnectionOptions;
    readonly sasl?: { readonly username: string; readonly password: string };
    readonly maxFrameBytes: number;
  };

  /** The longest request that the servers take, as far as the user has told. */
  readonly maxRequestBytes: number;
}

/** A tool must be able to read each list of children that a server with its defaults sends. */
const MIN_REPLY_LIMIT_BYTES = 2 * DEFAULTS.maxListBytes;

/**
 * The other keys of Apache's ZKClientConfig and ZKConfig. Nothing is less protected without their
 * effect, once `refuseUnsupportedProtection` has accepted their values.
 */
const JAVA_ONLY_KEYS = [
  "zookeeper.clientCnxnSocket",
  "zookeeper.disableAutoWatchReset",
  "zookeeper.fips-mode",
  "zookeeper.hostProvider.dnsSrvRefreshIntervalSeconds",
  "zookeeper.kinit",
  "zookeeper.request.timeout",
  "zookeeper.sasl.client.allowReverseDnsLookup",
  "zookeeper.sasl.client.canonicalize.hostname",
  "zookeeper.sasl.client.username",
  "zookeeper.server.principal",
  "zookeeper.server.realm",
  "zookeeper.shuffleDnsResponse",
  "zookeeper.ssl.allowReverseDnsLookup",
  "zookeeper.ssl.authProvider",
  "zookeeper.ssl.context.supplier.class",
  "zookeeper.ssl.ocsp",
  "zookeeper.ssl.quorum.context.supplier.class",
  "zookeeper.ssl.quorum.ocsp",
  "zookeeper.ssl.sslProvider",
  "sun.security.jgss.native",
];

const COMMAND_LINE: Place = { file: "command line", line: null };

/**
 * @param properties Java system properties. The file has precedence, and unknown ones are ignored.
 * @throws ConfigError, StartError
 */
export function readClientConfiguration(
  file: string | null,
  properties: ReadonlyMap<string, string> = new Map(),
): ClientConfiguration {
  const settings: MutableSettings = { ...DEFAULTS };
  const uses = { tls: false, sasl: true };
  let section = "Client";

  /** Returns false for an unknown key. */
  const applySetting = (place: Place, key: string, value: string): boolean => {
    refuseUnsupportedProtection(place, key, value);

    if (key === "zookeeper.client.secure" || key === "zookeeper.sasl.client") {
      const parsed = trueFalse.parse(value);
      if (parsed === undefined) throw new ConfigError(place, key, value, trueFalse.expected);
      uses[key === "zookeeper.client.secure" ? "tls" : "sasl"] = parsed;
      return true;
    }

    if (key === "zookeeper.sasl.clientconfig") {
      section = value;
      return true;
    }

    if (JAVA_ONLY_KEYS.includes(key)) return true;

    const rule = ruleFor(key);
    if (rule === undefined) return false;
    if (rule.apply(settings, value, DEFAULTS) === "wrong") {
      throw new ConfigError(place, key, rule.isSecret ? "…" : value, rule.expected);
    }
    return true;
  };

  for (const [key, value] of properties) applySetting(COMMAND_LINE, key, value);
  if (file !== null) {
    for (const { key, value, line } of parseProperties(read(file))) {
      const isKnown = applySetting({ file, line }, key, value);
      if (!isKnown) {
        throw new ConfigError(
          { file, line },
          key,
          "…",
          "the name of a client setting, such as zookeeper.client.secure",
        );
      }
    }
  }

  const source = file === null ? COMMAND_LINE : { file, line: null };
  checkRevocation(settings, (key, expected) => new ConfigError(source, key, null, expected));

  const sasl =
    uses.sasl && settings.jaasFile !== null
      ? credentialsIn(settings.jaasFile, section, properties)
      : undefined;
  // Without a file of the client's own, a missing section is no error: JVMFLAGS often name a JAAS
  // file that is meant only for the server.
  if (sasl === null && file !== null) {
    throw new StartError(
      "NO_LOGIN",
      `The client cannot authenticate, because the JAAS file ${settings.jaasFile} has no section ` +
        `${section} with a username and a password.`,
    );
  }

  const clientOptions = {
    ...(uses.tls ? { tls: tlsOptions(settings) } : {}),
    ...(sasl ? { sasl } : {}),
    maxFrameBytes: Math.max(MIN_REPLY_LIMIT_BYTES, settings.juteMaxBuffer),
  };
  return { clientOptions, maxRequestBytes: settings.juteMaxBuffer };
}

function tlsOptions({ clientTls }: MutableSettings): ConnectionOptions {
  // The certificates are read once; closing the context only stops it from watching their files.
  const context = new LiveContext(clientTls, "ssl.", () => {}, "client");
  context.close();

  const { hostnameVerification } = clientTls;
  return {
    ...context.options,
    ca:
      clientTls.trustStoreLocation === null
        ? trustedByDefault()
        : withoutCycles(context.options.ca as string[]),
    checkServerIdentity: (host, certificate) =>
      hostnameVerification ? hostMismatch(certificate, [host]) : undefined,
  };
}

/** Node's trusted CAs, with the certificates of NODE_EXTRA_CA_CERTS. */
function trustedByDefault(): string[] {
  const extra = process.env["NODE_EXTRA_CA_CERTS"] ?? "";
  const { rootCertificates } = process.getBuiltinModule("node:tls");
  return extra === "" ? [...rootCertificates] : [...rootCertificates, read(extra)];
}

/** The user and the password in a section of a JAAS file; null if it lacks one of them. */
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
    return decodeText(readFileSync(file));
  } catch (error) {
    throw new StartError("UNREADABLE", `Cannot read ${file}: ${(error as Error).message}.`, {
      cause: error,
    });
  }
}

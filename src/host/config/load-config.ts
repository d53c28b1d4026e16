/**
 * Does the I/O that reading a server's settings needs: reads zoo.cfg, `myid` and the files that the
 * settings name, and prepares the data directories. The parsing itself is in src/server/config.
 * Each failure is a ConfigError or a StartError, whose message is one sentence for the operator.
 */
import { accessSync, constants, existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join, resolve } from "node:path";
import { parseServerId } from "../../../spec/vocabulary.ts";
import {
  ConfigError,
  type ParsedConfig,
  parseConfig,
  parseSettings,
  type ServerConfig,
  withMyId,
  withServerId,
} from "../../server/config/config.ts";
import type { Memory } from "../../server/config/keys/limit-keys.ts";
import type { TlsSettings } from "../../server/config/settings.ts";
import { makeDirectory } from "../disk/directories.ts";
import { SERVER_MODES } from "../disk/disk.ts";
import { readIfThere, replaceFile } from "../disk/files.ts";
import { decodeText } from "../disk/text.ts";
import { heapLimitBytes } from "../heap-limit.ts";
import { memoryLimitBytes } from "../memory-limit.ts";
import { codeOf, reason, StartError } from "../start-error.ts";
import { checkDataLocation } from "./data-location.ts";

export { StartError } from "../start-error.ts";

/**
 * Reads a zoo.cfg and, for a member of an ensemble, its `myid`.
 * @param properties Java system properties; the file has precedence
 * @param text stands in for the content of the file
 * @throws ConfigError for wrong settings, StartError for files that cannot be read
 */
export function loadConfig(
  file: string,
  properties: ReadonlyMap<string, string> = new Map(),
  text = readText(file, "configuration"),
): ParsedConfig {
  return identify(readConfigFile(file, properties, text));
}

/** Like `loadConfig`, but does not find out which member the server is; `identify` does. */
export function readConfigFile(
  file: string,
  properties: ReadonlyMap<string, string> = new Map(),
  text = readText(file, "configuration"),
): ParsedConfig {
  const parsed = parseConfig(text, file, readText, properties, loadModule, availableMemory());
  return { ...parsed, warnings: [...parsed.warnings, ...checkDataLocation(file, parsed.config)] };
}

/** Like `readConfigFile`, for an object with the keys of zoo.cfg. */
export function readSettings(values: object): ParsedConfig {
  return parseSettings(values, readText, loadModule, availableMemory());
}

/**
 * Finds out which member of its ensemble the server is: `serverId`, or else the one in `myid`.
 * @throws ConfigError if a member has neither, or if the two differ
 */
export function identify(parsed: ParsedConfig, serverId?: number): ParsedConfig {
  const { standalone, dataDir, file, source } = parsed.config;
  const myidFile = join(dataDir, "myid");
  const myid = standalone ? null : readIfThere(myidFile);
  const place = { file: source, line: null };

  if (serverId === undefined) {
    if (!standalone && myid === null && file === null) {
      const expected =
        "the option serverId of startServer, which says which server.N " +
        "line describes this server";
      throw new ConfigError(place, "serverId", null, expected);
    }
    return withMyId(parsed, myid);
  }

  // The directory holds the promises and acknowledgements of the server that has used it. Under
  // another number, the same data could be counted twice in a quorum.
  const member = withServerId(parsed, serverId);
  const owner = myid?.trim().split(/\s/)[0];
  if (owner !== undefined && parseServerId(owner) !== serverId) {
    const expected = `the number in ${myidFile}, which is ${owner || "missing"}`;
    throw new ConfigError(place, "serverId", String(serverId), expected);
  }

  return member;
}

/**
 * Writes `myid` for a member whose number was given as a value. `identify` checks it at the next
 * start, and commands such as `zoetrope cut` know a member's directory by this file.
 * @throws StartError
 */
export async function recordServerId({
  standalone,
  dataDir,
  serverId,
}: ServerConfig): Promise<void> {
  const file = join(dataDir, "myid");
  if (standalone || existsSync(file)) return;

  try {
    await replaceFile(file, `${serverId}\n`);
  } catch (error) {
    const message = `Cannot write ${file}: ${reason(error)}.`;
    throw new StartError(codeOf(error), message, { cause: error });
  }
}

/** Resolves the paths that a server opens after its start against the current directory. */
export function withAbsolutePaths(config: ServerConfig): ServerConfig {
  const absolute = (path: string | null) => (path === null ? null : resolve(path));
  const withAbsoluteStores = (tls: TlsSettings): TlsSettings => ({
    ...tls,
    keyStoreLocation: absolute(tls.keyStoreLocation),
    keyStorePasswordPath: absolute(tls.keyStorePasswordPath),
    trustStoreLocation: absolute(tls.trustStoreLocation),
    trustStorePasswordPath: absolute(tls.trustStorePasswordPath),
    clientKeyStoreLocation: absolute(tls.clientKeyStoreLocation),
    clientKeyStorePasswordPath: absolute(tls.clientKeyStorePasswordPath),
    serverTrustStoreLocation: absolute(tls.serverTrustStoreLocation),
    serverTrustStorePasswordPath: absolute(tls.serverTrustStorePasswordPath),
    crlLocation: absolute(tls.crlLocation),
  });

  const { kerberos } = config;
  return {
    ...config,
    dataDir: resolve(config.dataDir),
    dataLogDir: resolve(config.dataLogDir),
    traceFile: absolute(config.traceFile),
    recordingDir: absolute(config.recordingDir),
    auditFile: absolute(config.auditFile),
    clientTls: withAbsoluteStores(config.clientTls),
    quorumTls: withAbsoluteStores(config.quorumTls),
    kerberos: kerberos && {
      ...kerberos,
      keytab: { ...kerberos.keytab, file: resolve(kerberos.keytab.file) },
    },
  };
}

function availableMemory(): Memory {
  return { processBytes: memoryLimitBytes(), heapBytes: heapLimitBytes() };
}

/**
 * @param what describes the file in the error, such as "configuration"
 * @throws StartError
 */
export function readText(file: string, what: string, encoding: "utf8" | "latin1" = "utf8"): string {
  try {
    const bytes = readFileSync(file);
    return encoding === "utf8" ? decodeText(bytes) : bytes.toString(encoding);
  } catch (error) {
    throw new StartError(codeOf(error), `Cannot read the ${what} ${file}: ${reason(error)}.`, {
      cause: error,
    });
  }
}

/** Loads an `authProvider` synchronously, and returns its default export. */
function loadModule(file: string): unknown {
  try {
    const loaded = createRequire(import.meta.url)(resolve(file));
    return loaded?.default ?? loaded;
  } catch (error) {
    const [why] = String((error as Error)?.message ?? error).split("\n");
    throw new StartError("BAD_MODULE", `Cannot load the authProvider ${file}: ${why}.`, {
      cause: error,
    });
  }
}

/**
 * Creates `version-2` below dataDir and dataLogDir if necessary, unless `datadir.autocreate=false`
 * is set.
 * @throws StartError if one of them cannot be read and written
 */
export function prepareDirectories(config: {
  readonly dataDir: string;
  readonly dataLogDir: string;
  readonly createsDirectories?: boolean;
}): void {
  for (const [key, directory] of [
    ["dataDir", config.dataDir],
    ["dataLogDir", config.dataLogDir],
  ] as const) {
    const versioned = join(directory, "version-2");
    try {
      if (config.createsDirectories !== false) makeDirectory(versioned, SERVER_MODES.directory);
      accessSync(versioned, constants.R_OK | constants.W_OK | constants.X_OK);
    } catch (error) {
      throw new StartError(codeOf(error), `Cannot use ${versioned} (${key}): ${reason(error)}.`, {
        cause: error,
      });
    }
  }
}

/** The message for a failed start, instead of a stack trace; null for internal errors. */
export function startFailure(error: unknown): string | null {
  return error instanceof ConfigError || error instanceof StartError ? error.message : null;
}

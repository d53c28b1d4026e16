/**
 * For `zoetrope check-migration`: reads everything that a server would read at its start (zoo.cfg,
 * key stores and data), and collects what would work, differ from Apache ZooKeeper, or stop the
 * start. It changes nothing.
 */
import { X509Certificate } from "node:crypto";
import { accessSync, constants, existsSync, readdirSync } from "node:fs";
import { isIP } from "node:net";
import { dirname } from "node:path";
import { formatZxid } from "../../../spec/vocabulary.ts";
import { isScarce, SCARCE_SHARE } from "../../common/memory-use.ts";
import { jvmFlagsFor } from "../../host/config/jvm-flags.ts";
import { loadConfig, readText, startFailure } from "../../host/config/load-config.ts";
import { checkDirectories } from "../../host/disk/directory-marks.ts";
import { diskDirs } from "../../host/disk/disk.ts";
import { reason } from "../../host/start-error.ts";
import type { TlsPrefix } from "../../host/tls/certificate-stores.ts";
import { hostMismatch } from "../../host/tls/host-names.ts";
import { LiveContext } from "../../host/tls/live-context.ts";
import { ConfigError, type ServerConfig } from "../../server/config/config.ts";
import { processBytesFor } from "../../server/config/keys/limit-keys.ts";
import { metricsPortsOf } from "../../server/config/metrics-ports.ts";
import {
  explainFailure,
  refusalToRunStandalone,
  withRealPaths,
} from "../../server/config/operator-advice.ts";
import { lacksKeyStore } from "../../server/config/security/protection.ts";
import { storageConfig } from "../../server/config/storage-config.ts";
import type { Database } from "../../server/tree/database.ts";
import { openDirectory } from "../backup/commands/places.ts";
import { Refusal } from "../backup/refusal.ts";
import { verdictWhileRunning } from "../backup/trial-recovery.ts";

/** The findings. Each list has sentences for the operator. */
export interface FilesCheck {
  /** The server's `myid`; null if the configuration cannot be used. */
  id: number | null;
  /** Whether the server would start without data. */
  isEmpty: boolean;
  /** What would work as it is. */
  readonly works: string[];
  /** What would differ from Apache ZooKeeper or deserves a warning, but not prevent the start. */
  readonly differs: string[];
  /** What would stop the start. */
  readonly stops: string[];
  /** Why the server would start, but refuse to create znodes. */
  readonly refuses: string[];
}

/** Checks a zoo.cfg and the files that it names. `flags` are arguments like `-DKEY=VALUE`. */
export async function checkFiles(file: string, flags: readonly string[] = []): Promise<FilesCheck> {
  const found: FilesCheck = {
    id: null,
    isEmpty: false,
    works: [],
    differs: [],
    stops: [],
    refuses: [],
  };

  // A failed check becomes a finding, so that one run shows the operator all problems.
  const attempt = async <T>(check: () => T | Promise<T>): Promise<T | null> => {
    try {
      return await check();
    } catch (error) {
      const sentence =
        error instanceof Refusal
          ? `The data cannot be used. ${error.message}`
          : startFailure(error);
      if (sentence === null) throw error;
      found.stops.push(sentence);
      return null;
    }
  };

  const config = await attempt(() => readSettings(file, flags, found));
  if (config === null) return found;

  found.id = config.serverId;
  found.works.push(...describe(config));

  const { secureClientPort, clientPortUnification, sslQuorum, portUnification, adminEnabled } =
    config;
  const adminHasTls = adminEnabled && (config.adminForceHttps || config.adminPortUnification);
  if ((secureClientPort !== null || clientPortUnification) && !lacksKeyStore(config)) {
    await attempt(() => readStores(config, "ssl.", found));
  }
  if (sslQuorum || portUnification || adminHasTls) {
    await attempt(() => readStores(config, "ssl.quorum.", found));
  }
  if (metricsPortsOf(config).https !== null) {
    await attempt(() => readStores(config, "metricsProvider.ssl.", found));
  }

  await attempt(() => readData(config, found));
  return found;
}

/**
 * Loads the configuration. Loading stops at the first wrong setting, so that setting is recorded
 * and removed, and loading is repeated to find the next one.
 */
function readSettings(file: string, given: readonly string[], found: FilesCheck): ServerConfig {
  const flags = jvmFlagsFor(file, given);
  const properties = new Map(flags.properties);
  const lines = readText(file, "configuration").split(/\r\n|\r|\n/);
  found.differs.push(...flags.warnings);

  for (;;) {
    try {
      const { config, warnings } = loadConfig(file, properties, lines.join("\n"));
      found.differs.push(...warnings);
      return config;
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;

      // The setting is either a line of the file or a -D flag. Other errors cannot be skipped.
      const at = (error.line ?? 0) - 1;
      if (error.message.startsWith(`${file} line `) && lines[at]) {
        lines[at] = "";
      } else {
        const wasFlag = properties.delete(error.key);
        if (!wasFlag) throw error;
      }
      found.stops.push(error.message);
    }
  }
}

/** Sentences about the server's place in its ensemble, its ports, and its ways to log in. */
function describe(config: ServerConfig): string[] {
  const { serverId, servers, clientPort, secureClientPort } = config;
  const sentences = [
    config.standalone
      ? "It is a standalone server."
      : `It is server ${serverId} in the ensemble of the servers ` +
        `${servers.map(({ id }) => id).join(", ")}.`,
  ];

  const ports: string[] = [];
  if (clientPort) ports.push(`port ${clientPort}`);
  if (secureClientPort && !lacksKeyStore(config)) ports.push(`port ${secureClientPort} with TLS`);
  if (ports.length > 0) sentences.push(`Clients connect to ${ports.join(" and ")}.`);
  if (config.adminEnabled && config.adminAddress === "127.0.0.1") {
    sentences.push("Only this machine can reach the AdminServer.");
  }

  const { saslUsers, authProviders, enforcedAuthSchemes } = config;
  if (saslUsers !== null) {
    sentences.push(`These users can authenticate with SASL: ${[...saslUsers.keys()].join(", ")}.`);
  }
  if (config.kerberos !== null) sentences.push("Clients can authenticate with Kerberos.");
  if (authProviders.size > 0) {
    sentences.push(`Modules add these schemes: ${[...authProviders.keys()].join(", ")}.`);
  }
  if (enforcedAuthSchemes.length > 0) {
    sentences.push(`Clients must authenticate (${enforcedAuthSchemes.join(" or ")}).`);
  }
  if (config.quorumAuth !== null) sentences.push("Servers can authenticate to each other.");

  return sentences;
}

/** Opens the key store and the trust store for clients ("ssl.") or for servers ("ssl.quorum."). */
function readStores(config: ServerConfig, prefix: TlsPrefix, found: FilesCheck): void {
  const settings = {
    "ssl.": config.clientTls,
    "ssl.quorum.": config.quorumTls,
    "metricsProvider.ssl.": config.metricsTls,
  }[prefix];
  const context = new LiveContext(settings, prefix, ({ message }) =>
    found.differs.push(`${message}.`),
  );
  context.close();
  if (prefix === "ssl.quorum.") new LiveContext(settings, prefix, () => {}, "client").close();

  const { cert, ca } = context.options;
  if (cert === undefined) return;

  const certificate = new X509Certificate(cert as string | Buffer);
  const subject = certificate.subject.replaceAll("\n", ",");
  found.works.push(
    `The key store of ${prefix}* has a key for ${subject}. Certificates in the trust store: ` +
      `${(ca as string[]).length}.`,
  );

  const peersVerifyHostName =
    prefix === "ssl.quorum." && config.sslQuorum && settings.hostnameVerification;
  if (peersVerifyHostName) checkHostName(config, certificate, found);
}

/** Warns if the certificate does not name the host under which the other servers know this one. */
function checkHostName(
  config: ServerConfig,
  certificate: X509Certificate,
  found: FilesCheck,
): void {
  // An address such as 0.0.0.0 does not tell which name the other servers use.
  const host = config.servers.find(({ id }) => id === config.serverId)?.host ?? "0.0.0.0";
  const isWildcardAddress = /^[0.:]+$/.test(host);
  if (isWildcardAddress) return;

  const mismatch = hostMismatch(certificate.toLegacyObject(), [host]);
  if (mismatch === undefined) return;

  const unless =
    isIP(host) === 0 ? "it names this host's address" : "reverse DNS gives one of its names";
  found.differs.push(
    `Other servers will reject this one's certificate, unless ${unless}: ${mismatch.message}. ` +
      "Some versions of Apache ZooKeeper check this only with fips-mode=false; " +
      "ssl.quorum.hostnameVerification=false turns it off here.",
  );
}

/** Checks the data directories, and runs the server's own recovery on them without writing. */
async function readData(config: ServerConfig, found: FilesCheck): Promise<void> {
  const dirs = diskDirs(config.dataDir, config.dataLogDir);
  for (const directory of new Set([dirs.snap, dirs.log])) {
    try {
      accessSync(
        config.createsDirectories ? nearestExisting(directory) : directory,
        constants.R_OK | constants.W_OK | constants.X_OK,
      );
    } catch (error) {
      throw new Refusal(`This user cannot write to ${directory}: ${reason(error)}.`);
    }
  }

  const has = (directory: string, prefix: "log." | "snapshot.") =>
    existsSync(directory) && readdirSync(directory).some((name) => name.startsWith(prefix));
  if (dirs.snap !== dirs.log && (has(dirs.snap, "log.") || has(dirs.log, "snapshot."))) {
    throw new Refusal(
      `dataLogDir is set, so all transaction logs must be in ${dirs.log}, and all snapshots ` +
        `in ${dirs.snap}. Move the files that are in the wrong one.`,
    );
  }

  if (checkDirectories(dirs, { member: config.standalone ? null : config }) === "log lost") {
    throw new Refusal(`${dirs.log} has lost its log. Is its volume mounted?`);
  }

  found.isEmpty = !has(dirs.snap, "snapshot.") && !has(dirs.log, "log.");
  if (found.isEmpty) {
    found.differs.push(`There is no data in ${config.dataDir}: the server would start empty.`);
    return;
  }

  const hasLog = has(dirs.log, "log.");
  if (!hasLog) {
    found.differs.push(
      `There is no log in ${dirs.log}, so all writes after the last snapshot would be missing. ` +
        "Is dataLogDir right?",
    );
  }

  // The recovery would create a missing directory when it lists it, so it gets existing ones.
  await using open = openDirectory({
    data: nearestExisting(dirs.data),
    snap: nearestExisting(dirs.snap),
    log: nearestExisting(dirs.log),
  });
  const { failure, reach, warnings, database } = await verdictWhileRunning(
    open.directory,
    storageConfig(config),
  );

  found.differs.push(...warnings.map(({ message }) => withRealPaths(message, config)));
  if (failure !== null) throw new Refusal(explainFailure(failure, config));

  const { epochMetadata } = await open.directory.readEpochFiles();
  const refusal = config.standalone ? refusalToRunStandalone(epochMetadata, config) : null;
  if (refusal !== null) throw new Refusal(refusal);

  if (hasLog) {
    found.works.push(
      `The data in ${config.dataDir} is complete, up to transaction ${formatZxid(reach)}.`,
    );
  }
  checkMemory(database, config.treeMemoryBytes, found);
}

/** Says how much memory the tree needs, and whether it has room to grow here. */
function checkMemory(database: Database, limitBytes: number, found: FilesCheck): void {
  const usedBytes = database.memoryBytes;
  const inMiB = (bytes: number) => `${Math.ceil(bytes / 2 ** 20)} MiB`;

  const sentences =
    `The tree has ${database.nodeCount} znodes, and takes ${inMiB(usedBytes)}. Its limit here is ` +
    `${inMiB(limitBytes)} (zoetrope.treeMemory, by default derived from the memory of this ` +
    "machine or container). For this tree and some room to grow, each server needs at least " +
    `${inMiB(processBytesFor(usedBytes / SCARCE_SHARE))} of memory.`;

  if (usedBytes >= limitBytes) {
    found.refuses.push(
      `The tree is full, so creates would get BADARGUMENTS. ${sentences} ` +
        "If zoo.cfg sets zoetrope.treeMemory, raise or remove that setting.",
    );
  } else if (isScarce({ usedBytes, limitBytes })) {
    found.differs.push(`The tree is nearly full. Apache ZooKeeper has no such limit. ${sentences}`);
  } else {
    found.works.push(sentences);
  }
}

/** The directory itself, or the next one above it that exists. */
function nearestExisting(directory: string): string {
  return existsSync(directory) ? directory : nearestExisting(dirname(directory));
}

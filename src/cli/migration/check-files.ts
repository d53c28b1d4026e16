/** Reads all that a server would read at its start, and changes nothing. */
import { X509Certificate } from "node:crypto";
import { accessSync, constants, existsSync, readdirSync } from "node:fs";
import { isIP } from "node:net";
import { dirname } from "node:path";
import { formatZxid } from "../../../spec/vocabulary.ts";
import { jvmFlagsFor } from "../../host/config/jvm-flags.ts";
import { loadConfig, readText, startFailure } from "../../host/config/load-config.ts";
import { checkLogDirectory } from "../../host/disk/directory-marks.ts";
import { diskDirs } from "../../host/disk/disk.ts";
import { reason } from "../../host/start-error.ts";
import { certificateFits } from "../../host/tls/host-names.ts";
import { LiveContext } from "../../host/tls/live-context.ts";
import { ConfigError, type ServerConfig } from "../../server/config/config.ts";
import { storageConfig } from "../../server/config/storage-config.ts";
import { openDirectory } from "../backup/commands/places.ts";
import { verdictWhileRunning } from "../backup/commands/running-server.ts";
import { Refusal } from "../backup/refusal.ts";

/** The lists are of sentences. */
export interface FilesCheck {
  /** The server's `myid`; null if the configuration cannot be used. */
  id: number | null;
  /** Whether the server would start without data. */
  isEmpty: boolean;
  readonly works: string[];
  readonly differs: string[];
  readonly stops: string[];
}

/** `given`: arguments of the form `-DKEY=VALUE`. */
export async function checkFiles(file: string, given: readonly string[] = []): Promise<FilesCheck> {
  const found: FilesCheck = { id: null, isEmpty: false, works: [], differs: [], stops: [] };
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
  const config = await attempt(() => readSettings(file, given, found));
  if (config === null) return found;
  found.id = config.serverId;
  found.works.push(...describe(config));
  const { secureClientPort, clientPortUnification, sslQuorum, portUnification, adminEnabled } =
    config;
  const adminHasTls = adminEnabled && (config.adminForceHttps || config.adminPortUnification);
  if (secureClientPort !== null || clientPortUnification) {
    await attempt(() => readStores(config, "ssl.", found));
  }
  if (sslQuorum || portUnification || adminHasTls) {
    await attempt(() => readStores(config, "ssl.quorum.", found));
  }
  await attempt(() => readData(config, found));
  return found;
}

/** Goes on without each setting that stops the start, to find the next one. */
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
      const at = (error.line ?? 0) - 1;
      if (error.message.startsWith(`${file} line `) && lines[at]) {
        lines[at] = "";
      } else if (!properties.delete(error.key)) {
        throw error;
      }
      found.stops.push(error.message);
    }
  }
}

function describe(config: ServerConfig): string[] {
  const {
    standalone,
    serverId,
    servers,
    clientPort,
    secureClientPort,
    saslUsers,
    kerberos,
    enforcedAuthSchemes,
  } = config;
  const ports = [
    clientPort && `port ${clientPort}`,
    secureClientPort && `port ${secureClientPort} with TLS`,
  ].filter(Boolean);
  return [
    standalone
      ? "It is a standalone server."
      : `It is server ${serverId} of ${servers.map(({ id }) => id).join(", ")}.`,
    ports.length > 0 && `Clients connect to ${ports.join(" and ")}.`,
    saslUsers !== null && `These users can log in with SASL: ${[...saslUsers.keys()].join(", ")}.`,
    kerberos !== null && "Clients can log in with Kerberos.",
    config.authProviders.size > 0 &&
      `Modules add these schemes: ${[...config.authProviders.keys()].join(", ")}.`,
    enforcedAuthSchemes.length > 0 && `Clients must log in (${enforcedAuthSchemes.join(" or ")}).`,
    config.quorumAuth !== null && "Servers can log in to each other.",
  ].filter((sentence) => sentence !== false);
}

function readStores(config: ServerConfig, prefix: "ssl." | "ssl.quorum.", found: FilesCheck): void {
  const settings = prefix === "ssl." ? config.clientTls : config.quorumTls;
  const context = new LiveContext(settings, prefix, ({ message }) =>
    found.differs.push(`${message}.`),
  );
  context.close();
  const { cert, ca } = context.options;
  if (cert === undefined) return;
  const own = new X509Certificate(cert as string | Buffer);
  const subject = own.subject.replaceAll("\n", ",");
  found.works.push(
    `The stores of ${prefix}* have a key for ${subject}; trusted certificates: ` +
      `${(ca as string[]).length}.`,
  );
  const host = config.servers.find(({ id }) => id === config.serverId)?.host ?? "0.0.0.0";
  if (
    prefix === "ssl." ||
    !config.sslQuorum ||
    !settings.hostnameVerification ||
    /^[0.:]+$/.test(host)
  ) {
    return;
  }
  const misfit = certificateFits(own.toLegacyObject(), [host]);
  if (misfit === undefined) return;
  const unless =
    isIP(host) === 0 ? "it names this host's address" : "reverse DNS gives one of its names";
  found.differs.push(
    `Other servers will refuse this one's certificate, unless ${unless}: ${misfit.message}. ` +
      "Apache ZooKeeper 3.9 checks this only with fips-mode=false; " +
      "ssl.quorum.hostnameVerification=false turns it off here.",
  );
}

async function readData(config: ServerConfig, found: FilesCheck): Promise<void> {
  const dirs = diskDirs(config.dataDir, config.dataLogDir);
  for (const directory of new Set([dirs.snap, dirs.log])) {
    try {
      accessSync(
        config.createsDirectories ? nearest(directory) : directory,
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
      `With a dataLogDir, logs belong only into ${dirs.log}, and snapshots only into ${dirs.snap}.`,
    );
  }
  found.isEmpty = !has(dirs.snap, "snapshot.") && !has(dirs.log, "log.");
  if (found.isEmpty) {
    return void found.differs.push(
      `There is no data in ${config.dataDir}: the server would start empty.`,
    );
  }
  checkLogDirectory(dirs, "Is its volume mounted?");
  const hasLog = has(dirs.log, "log.");
  if (!hasLog) {
    found.differs.push(
      `There is no log in ${dirs.log}, so all writes after the last snapshot would be missing. ` +
        "Is dataLogDir right?",
    );
  }
  // Listing a directory would create it.
  await using open = openDirectory({
    data: nearest(dirs.data),
    snap: nearest(dirs.snap),
    log: nearest(dirs.log),
  });
  const { failure, reach, warnings } = await verdictWhileRunning(
    open.directory,
    storageConfig(config),
  );
  found.differs.push(...warnings.map(({ message }) => message));
  if (failure !== null) throw new Refusal(`${failure.message} ${failure.advice ?? ""}`.trim());
  if (hasLog) {
    found.works.push(
      `The data in ${config.dataDir} is complete, up to transaction ${formatZxid(reach)}.`,
    );
  }
}

/** The directory itself, or the next one above it that exists. */
function nearest(directory: string): string {
  return existsSync(directory) ? directory : nearest(dirname(directory));
}

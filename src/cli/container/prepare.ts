/**
 * Writes the files of a server in a container (zoo.cfg, myid, a JAAS file), from the `Setup` that
 * its environment variables ask for.
 *
 * Zoetrope's image has a variant for each ZooKeeper image that it replaces (the *original*), and
 * each variant has its own variables and data directory. A user who picks the wrong variant could
 * get a server that starts empty, alone or unprotected. So the start is refused if there are signs
 * of that.
 */
import {
  chownSync,
  existsSync,
  lchownSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { hasData } from "../../host/config/data-location.ts";
import { readText } from "../../host/config/load-config.ts";
import { makeDirectory } from "../../host/disk/directories.ts";
import { readIfThere, writePrivateFile } from "../../host/disk/files.ts";
import { reason } from "../../host/start-error.ts";
import { lastValueOf, parseProperties } from "../../server/config/properties.ts";
import { UNPROTECTED_MARKER } from "./demands.ts";
import { type Image, type Owner, refusal, type Setup, type Variables } from "./image.ts";
import { volumeWarnings } from "./volumes.ts";

/** Writable for every user, even if the container's file system is read-only. */
const FALLBACK_DIR = "/dev/shm/zoetrope";

/** Names of variables that may decide membership, the place of data, or protection. */
const CRITICAL_NAME = new RegExp(
  "SERVERS|PEER|GROUPS|WEIGHTS|DYNAMIC|CFG|DATA|" +
    "SSL|TLS|AUTH|SASL|ACL|PASSWORD|SECURE|JAAS_?(CONF|FILE)|KERBEROS|SUPER",
);

/** Variables that belong to the start scripts, and so are not reported as having no effect. */
const SCRIPT_VARIABLE = /^ZOO_(LOG_DIR|LOG_FILE|USER|NOEXEC|DATADIR_AUTOCREATE_DISABLE)$/;

/** The first line of a JAAS file that we have written, and may therefore overwrite. */
const GENERATED_JAAS_HEADER = "// Written from the variables of the container at each start.\n";

export interface Prepared {
  readonly configFile: string;
  /** Variables for zkServer.sh. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** The user that this process has become instead of root; null if the user has not changed. */
  readonly user: Owner | null;
  readonly warnings: readonly string[];
}

/**
 * Checks the container, writes the server's files, and gives up root's privileges.
 * @param others the other variants of the image
 * @throws StartError, ConfigError
 */
export function prepare(
  image: Image,
  others: readonly Image[],
  variables: Variables,
  setup: Setup,
): Prepared {
  // A zoo.cfg that the user has mounted takes the place of the variables' settings.
  const isMounted = !image.overwrites && existsSync(image.configFile);
  const text = isMounted ? readText(image.configFile, "configuration") : textOf(setup.settings);
  const dataDir = lastValueOf(text, "dataDir") ?? image.dataDir;
  const directories = [dataDir, lastValueOf(text, "dataLogDir") ?? dataDir];
  checkDataIsNotElsewhere(dataDir, image, others);

  // An existing myid wins over the variable, except in an image that overwrites its files.
  const myid =
    (image.overwrites ? setup.myid : undefined) ??
    readIfThere(join(dataDir, "myid"))?.trim() ??
    setup.myid;
  const warnings = [
    ...checkUnusedVariables(image, variables, { myid, directories }),
    ...checkVolumes(dataDir, others),
  ];

  // The user is changed before any file is written, so that the server can read them all.
  const user = process.getuid?.() === 0 ? leaveRoot(image, variables, directories) : null;

  const configFile = isMounted ? image.configFile : writeWithFallback(image.configFile, text);
  if (configFile !== image.configFile && existsSync(image.configFile)) {
    throw refusal(
      `${image.configFile} is read-only, but this image must write it from the environment ` +
        "variables. Do not mount that file, and set the variables instead.",
    );
  }
  const jaasFile =
    setup.jaas && provideJaas(join(dirname(image.configFile), "zoo_jaas.conf"), setup.jaas);

  // Only the server with the lowest id protects a new tree. A server that is added later has no
  // data either, but may join an ensemble whose tree is open on purpose.
  const protectsRoot = setup.owners !== undefined && hasLowestId(text, myid);
  writeDataFiles(dataDir, { myid, protectsRoot });

  // The flags are passed in JDK_JAVA_OPTIONS, because the operator's java.env may assign the other
  // variables for JVM flags. Flags in those variables have precedence.
  const flags = [
    jaasFile && `-Djava.security.auth.login.config=${jaasFile}`,
    variables.peek("JDK_JAVA_OPTIONS"),
    ...(setup.flags ?? []),
  ];
  const JDK_JAVA_OPTIONS = flags.filter(Boolean).join(" ");

  linkConfigFile(configFile);

  const environment = { ...setup.environment, JDK_JAVA_OPTIONS };
  return { configFile, environment, user, warnings };
}

/** Whether the configuration has no server with a lower id than this one. */
function hasLowestId(configText: string, myid: string | undefined): boolean {
  return !parseProperties(configText).some(({ key }) => {
    const id = /^server\.(\d+)$/.exec(key)?.[1];
    return id !== undefined && Number(id) < Number(myid);
  });
}

/** Creates the data directory with its `myid`, and marks a new tree that is to be protected. */
function writeDataFiles(
  dataDir: string,
  { myid, protectsRoot }: { readonly myid: string | undefined; readonly protectsRoot: boolean },
): void {
  try {
    makeDirectory(dataDir);
    if (protectsRoot && !hasData(dataDir)) writeFileSync(join(dataDir, UNPROTECTED_MARKER), "");
    if (myid !== undefined && readIfThere(join(dataDir, "myid"))?.trim() !== myid) {
      writeFileSync(join(dataDir, "myid"), `${myid}\n`);
    }
  } catch (error) {
    throw refusal(
      `User ${process.getuid?.()} cannot write to ${dataDir}: ${reason(error)}. Make that ` +
        "user the owner of the volume, or start the container as root.",
    );
  }
}

/** The settings in the format of Java's properties files. */
function textOf(settings: Setup["settings"]): string {
  const values = new Map(settings.filter(([, value]) => value !== undefined));
  return [...values]
    .map(([key, value]) => `${key}=${value!.replaceAll("\\", "\\\\").replaceAll("\n", " ")}\n`)
    .join("");
}

/** A server must not start empty if there is data in the directory that some variant would use. */
function checkDataIsNotElsewhere(dataDir: string, image: Image, others: readonly Image[]): void {
  if (hasData(dataDir)) return;

  const elsewhere = [image, ...others].find((variant) => hasData(variant.dataDir));
  if (elsewhere !== undefined) {
    throw refusal(
      `There is data in ${elsewhere.dataDir}, and the server would start empty in ${dataDir}. ` +
        `Use the ${elsewhere.name} image with that directory, or move the data.`,
    );
  }
}

/**
 * A new server must not keep its data outside the user's volume, because the next container would
 * start empty. One that has data there already gets warnings, so that the data can be copied.
 */
function checkVolumes(dataDir: string, others: readonly Image[]): string[] {
  const warnings = volumeWarnings(readIfThere("/proc/self/mountinfo") ?? "", dataDir, others);
  if (warnings.length > 0 && !hasData(dataDir)) throw refusal(warnings.join(" "));
  return warnings;
}

/** Writes the JAAS file, unless the operator has put one there. Returns the path to use. */
function provideJaas(file: string, text: string): string {
  const existing = readIfThere(file);
  const isOperatorsFile = existing?.startsWith(GENERATED_JAAS_HEADER) === false;

  return isOperatorsFile ? file : writeWithFallback(file, GENERATED_JAAS_HEADER + text);
}

/**
 * Deals with the variables that this variant does not know, which may be meant for another one. It
 * refuses to start if ignoring one could do harm, and returns a warning about the rest.
 */
function checkUnusedVariables(
  image: Image,
  variables: Variables,
  actual: { myid: string | undefined; directories: string[] },
): string[] {
  const unused = variables.unused.filter((name) => !SCRIPT_VARIABLE.test(name));

  // A variable is harmless if it asks for what is the case anyway, or turns something off.
  const isCritical = (name: string): boolean => {
    const value = variables.peek(name)!;
    if (/_(MY|SERVER)_?ID$|^ZOOKEEPER_ID$/.test(name)) return value !== (actual.myid ?? "1");
    if (/_OPTS$|^EXTRA_ARGS$/.test(name)) return /-D(zookeeper|java\.security)\./.test(value);

    const isOff = /^(no|false)$/i.test(value);
    return CRITICAL_NAME.test(name) && !actual.directories.includes(value) && !isOff;
  };

  const critical = unused.filter(isCritical);
  if (critical.length > 0) {
    throw refusal(
      `The ${image.name} image does not know these: ${critical.join(", ")}. Such variables may ` +
        "set the members of the ensemble, the location of the data, or security. Remove them, or " +
        "use the image that they are for: official, bitnami or confluent.",
    );
  }

  return unused.length === 0 ? [] : [`These variables have no effect: ${unused.join(", ")}.`];
}

/**
 * Changes from root to the user that the original would run as, and makes that user the owner of
 * the directories, of which the first is dataDir. Returns null if the process stays root.
 */
function leaveRoot(
  image: Image,
  variables: Variables,
  directories: readonly string[],
): Owner | null {
  // Only the official image changes the owner of existing data. The others run as that owner.
  const dataDir = directories[0]!;
  const keepsOwner = image.name !== "official" && hasData(dataDir);
  const { uid, gid } = keepsOwner ? statSync(join(dataDir, "version-2")) : image.user;
  if (uid === 0 || variables.peek("ZOO_USER") === "root") return null;

  try {
    process.setgroups!([gid]);
  } catch {
    // Root without capabilities stays root.
    return null;
  }

  if (!keepsOwner) {
    const logDir = variables.peek("ZOO_LOG_DIR") ?? "/logs";
    for (const directory of [...directories, logDir]) tryToChown(directory, { uid, gid });
  }

  process.setgid!(gid);
  process.setuid!(uid);
  return { uid, gid };
}

/** Creates a directory if necessary, and gives it and everything in it to this user. */
function tryToChown(directory: string, { uid, gid }: Owner): void {
  try {
    makeDirectory(directory);
    chownSync(directory, uid, gid);
    for (const name of readdirSync(directory, { recursive: true, encoding: "utf8" })) {
      lchownSync(join(directory, name), uid, gid);
    }
  } catch {
    // It is read-only, or its file system has no owners. If that matters, the server says so.
  }
}

/**
 * Writes a file that only its owner can read. If that fails, as in a read-only directory, the file
 * is written to FALLBACK_DIR instead. Returns the path that was written.
 */
function writeWithFallback(file: string, text: string): string {
  const fallback = join(FALLBACK_DIR, file.slice(file.lastIndexOf("/")));

  let failure: unknown;
  for (const path of [file, fallback]) {
    try {
      makeDirectory(dirname(path));
      writePrivateFile(path, text);
      return path;
    } catch (error) {
      failure ??= error;
    }
  }

  throw refusal(
    `Cannot write ${file}, and cannot write ${fallback} in its place either: ${reason(failure)}.`,
  );
}

/** Leaves a link at a fixed place, by which `zkServer.sh status` finds the file (see zkEnv.sh). */
function linkConfigFile(configFile: string): void {
  const link = process.env["ZOETROPE_CONFIG_LINK"];
  if (link === undefined) return;

  try {
    rmSync(link, { force: true });
    symlinkSync(configFile, link);
  } catch {
    // The server itself does not need the link.
  }
}

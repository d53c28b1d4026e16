/**
 * Turns a container's variables into the files of a server, and checks that they do what the
 * variables ask for.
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
import { jvmFlagsFor } from "../../host/config/jvm-flags.ts";
import { loadConfig, makeDirectory, readText } from "../../host/config/load-config.ts";
import { readIfThere } from "../../host/disk/files.ts";
import { reason } from "../../host/start-error.ts";
import { parseProperties } from "../../server/config/properties.ts";
import { type Image, type Owner, refusal, type Setup, type Variables } from "./image.ts";

/** Writable for every user, even if the container's file system is read-only. */
const FALLBACK_DIR = "/dev/shm/zoetrope";
/** In the data directory, until the root of a new tree has its ACL. */
export const UNPROTECTED = "zoetrope.unprotected";

/** Names of variables that may decide membership, the place of data, or protection. */
const DECISIVE =
  /SERVERS|PEER|GROUPS|WEIGHTS|DYNAMIC|CFG|DATA|SSL|TLS|AUTH|SASL|ACL|PASSWORD|SECURE|JAAS_?(CONF|FILE)|KERBEROS|SUPER/;
const OWN_JAAS = "// Written from the variables of the container at each start.\n";

export interface Prepared {
  readonly configFile: string;
  readonly dataDir: string;
  /** Variables for zkServer.sh. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** The user that root has become; null if the user has not changed. */
  readonly user: Owner | null;
  readonly warnings: readonly string[];
}

/** `others`: the other targets of the Containerfile. @throws StartError, ConfigError */
export function prepare(
  image: Image,
  others: readonly Image[],
  variables: Variables,
  setup: Setup,
): Prepared {
  const isMounted = !image.overwrites && existsSync(image.configFile);
  const text = isMounted ? readText(image.configFile, "configuration") : textOf(setup.settings);
  const setting = (key: string) =>
    parseProperties(text).findLast((entry) => entry.key === key)?.value;
  const dataDir = setting("dataDir") ?? image.dataDir;
  const directories = [dataDir, setting("dataLogDir") ?? dataDir];
  checkPlaces(dataDir, image, others);
  const myid =
    (image.overwrites ? setup.myid : undefined) ??
    readIfThere(join(dataDir, "myid"))?.trim() ??
    setup.myid;
  const warnings = [
    ...checkUnused(image, variables, { myid, directories }),
    ...unusedVolumes(dataDir, others),
  ];
  // A later server may join an ensemble whose tree is open on purpose.
  const isFirst = parseProperties(text).every(
    ({ key }) => !(Number(/^server\.(\d+)$/.exec(key)?.[1]) < Number(myid)),
  );
  const user = process.getuid?.() === 0 ? leaveRoot(image, variables, directories) : null;

  const configFile = isMounted ? image.configFile : writeSomewhere(image.configFile, text);
  if (configFile !== image.configFile && existsSync(image.configFile)) {
    throw refusal(
      `${image.configFile} is read-only, but this image writes it from the variables. ` +
        "Use those instead.",
    );
  }
  const jaasFile =
    setup.jaas && provideJaas(join(dirname(image.configFile), "zoo_jaas.conf"), setup.jaas);
  try {
    makeDirectory(dataDir);
    if (setup.owners !== undefined && isFirst && !hasData(dataDir)) {
      writeFileSync(join(dataDir, UNPROTECTED), "");
    }
    if (myid !== undefined && readIfThere(join(dataDir, "myid"))?.trim() !== myid) {
      writeFileSync(join(dataDir, "myid"), `${myid}\n`);
    }
  } catch (error) {
    throw refusal(
      `User ${process.getuid?.()} cannot write to ${dataDir}: ${reason(error)}. ` +
        "Give it the volume, or start as root.",
    );
  }
  // The operator's java.env may assign the other variables, and flags in them have precedence.
  const flags = [
    jaasFile && `-Djava.security.auth.login.config=${jaasFile}`,
    variables.peek("JDK_JAVA_OPTIONS"),
    ...(setup.flags ?? []),
  ];
  const JDK_JAVA_OPTIONS = flags.filter(Boolean).join(" ");
  Object.assign(process.env, { JDK_JAVA_OPTIONS });
  const { config } = loadConfig(configFile, jvmFlagsFor(configFile, []).properties);
  for (const [name, isMet] of Object.entries(setup.demands)) {
    if (!isMet(config)) {
      throw refusal(
        `${configFile} does not do what ${name} asks for. ` +
          "Change that file, or remove one of the two.",
      );
    }
  }
  leaveLink(configFile);
  const environment = { ...setup.environment, JDK_JAVA_OPTIONS };
  return { configFile, dataDir, environment, user, warnings };
}

function textOf(settings: Setup["settings"]): string {
  const values = new Map(settings.filter(([, value]) => value !== undefined));
  return [...values]
    .map(([key, value]) => `${key}=${value!.replaceAll("\\", "\\\\").replaceAll("\n", " ")}\n`)
    .join("");
}

/** A server must not start empty beside data that it does not see. */
function checkPlaces(dataDir: string, image: Image, others: readonly Image[]): void {
  const elsewhere = hasData(dataDir)
    ? undefined
    : [image, ...others].find((one) => hasData(one.dataDir));
  if (elsewhere !== undefined) {
    throw refusal(
      `There is data in ${elsewhere.dataDir}, and the server would start empty in ${dataDir}. ` +
        `Use the ${elsewhere.name} image with that directory, or move the data.`,
    );
  }
}

/** The original would start too, so these are only warnings. */
function unusedVolumes(dataDir: string, others: readonly Image[]): string[] {
  const mounts = (readIfThere("/proc/self/mounts") ?? "")
    .split("\n")
    .map((line) => `${line.split(" ")[1]}/`);
  const hidden = mounts.filter(
    (mount) => mounts.includes(`${dataDir}/`) && dataDir.startsWith(mount),
  );
  if (hidden.length > 0) {
    return [`${dataDir} is a volume of its own, so the data is outside the volume at ${hidden}.`];
  }
  return others.flatMap((other) =>
    mounts
      .filter((mount) => `${other.dataDir}/`.startsWith(mount) && !`${dataDir}/`.startsWith(mount))
      .map(
        (mount) =>
          `The data is in ${dataDir}, outside the volume at ${mount}, ` +
          `which the ${other.name} image would use.`,
      ),
  );
}

function hasData(dataDir: string): boolean {
  try {
    return readdirSync(join(dataDir, "version-2")).some((name) => /^(log|snapshot)\./.test(name));
  } catch (error) {
    // Data that this user may not read is data too.
    return (error as NodeJS.ErrnoException).code === "EACCES";
  }
}

/** A file that the operator has put there is used instead. */
function provideJaas(file: string, text: string): string {
  return readIfThere(file)?.startsWith(OWN_JAAS) === false
    ? file
    : writeSomewhere(file, OWN_JAAS + text);
}

function checkUnused(
  image: Image,
  variables: Variables,
  now: { myid: string | undefined; directories: string[] },
): string[] {
  const unused = variables.unused.filter(
    (name) => !/^ZOO_(LOG_DIR|LOG_FILE|USER|NOEXEC|DATADIR_AUTOCREATE_DISABLE)$/.test(name),
  );
  const decides = (name: string): boolean => {
    const value = variables.peek(name)!;
    if (/_(MY|SERVER)_?ID$|^ZOOKEEPER_ID$/.test(name)) return value !== (now.myid ?? "1");
    if (/_OPTS$|^EXTRA_ARGS$/.test(name)) return /-D(zookeeper|java\.security)\./.test(value);
    return DECISIVE.test(name) && !now.directories.includes(value) && !/^(no|false)$/i.test(value);
  };
  const decisive = unused.filter(decides);
  if (decisive.length > 0) {
    throw refusal(
      `The ${image.name} image does not know these: ${decisive.join(", ")}. ` +
        "They may decide membership, the place of data, or protection. " +
        "Remove them, or use the image that they are for: official, bitnami or confluent.",
    );
  }
  return unused.length === 0 ? [] : [`These variables have no effect: ${unused.join(", ")}.`];
}

/**
 * Becomes the user that the original would run as, and gives it the directories. Returns null if
 * that is root.
 */
function leaveRoot(
  image: Image,
  variables: Variables,
  directories: readonly string[],
): Owner | null {
  const kept = image.name !== "official" && hasData(directories[0]!);
  const { uid, gid } = kept ? statSync(join(directories[0]!, "version-2")) : image.user;
  if (uid === 0 || variables.peek("ZOO_USER") === "root") return null;
  try {
    process.setgroups!([gid]);
  } catch {
    // Root without capabilities stays root.
    return null;
  }
  for (const directory of kept ? [] : [...directories, variables.peek("ZOO_LOG_DIR") ?? "/logs"]) {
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
  process.setgid!(gid);
  process.setuid!(uid);
  return { uid, gid };
}

/**
 * Returns the file's path, which is another one if its directory is read-only. Only the owner can
 * read it.
 */
function writeSomewhere(file: string, text: string): string {
  const fallback = join(FALLBACK_DIR, file.slice(file.lastIndexOf("/")));
  let failure: unknown;
  for (const path of [file, fallback]) {
    try {
      makeDirectory(dirname(path));
      writeFileSync(path, text, { mode: 0o600 });
      return path;
    } catch (error) {
      failure ??= error;
    }
  }
  throw refusal(`Cannot write ${file}, nor ${fallback}: ${reason(failure)}.`);
}

/** With it, `zkServer.sh status` finds the configuration (zkEnv.sh). */
function leaveLink(configFile: string): void {
  const link = process.env["ZOETROPE_CONFIG_LINK"];
  try {
    if (link === undefined) return;
    rmSync(link, { force: true });
    symlinkSync(configFile, link);
  } catch {
    // The server does not need it.
  }
}

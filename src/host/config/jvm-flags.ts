/**
 * Finds the `-D` flags that Apache ZooKeeper's scripts would pass to Java. These scripts take them
 * from environment variables, and from shell scripts beside zoo.cfg that set those variables
 * (zkEnv.sh). Logins and certificates are often configured there, so a server that ignored them
 * would start unprotected.
 */
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { systemProperties } from "../../server/config/properties.ts";
import { StartError } from "../start-error.ts";

/** The shell scripts beside zoo.cfg. The first is Debian's, and has the flags in JAVA_OPTS. */
const FILES = ["environment", "zookeeper-env.sh", "java.env"];

/** Variables of Apache's scripts that only a JVM could obey. */
const FOR_JAVA = ["JMXPORT", "ZOOMAIN", "ZOO_LOG4J_PROP"];

/**
 * Variables with flags; later ones have precedence. Java itself reads the first two and the last.
 */
const FLAGS = [
  "JAVA_TOOL_OPTIONS",
  "JDK_JAVA_OPTIONS",
  "JVMFLAGS",
  "SERVER_JVMFLAGS",
  "_JAVA_OPTIONS",
];

const VARIABLES = [...FLAGS, "ZOO_DATADIR_AUTOCREATE_DISABLE", ...FOR_JAVA];

export interface JvmFlags {
  /** Java system properties. */
  readonly properties: ReadonlyMap<string, string>;
  /** Sentences about what has no effect. */
  readonly warnings: readonly string[];
}

/**
 * Collects the system properties for the server that `configFile` describes.
 * @param given arguments of the form `-DKEY=VALUE`, which have precedence
 * @throws StartError if one of the files cannot be run
 */
export function jvmFlagsFor(configFile: string, given: readonly string[]): JvmFlags {
  const env = variablesIn(resolve(dirname(configFile)));
  const flags = FLAGS.flatMap((name) => env[name]?.split(/\s+/) ?? []).filter(Boolean);
  if (env["ZOO_DATADIR_AUTOCREATE_DISABLE"]) flags.push("-Dzookeeper.datadir.autocreate=false");

  // Java sets these properties itself, and a JAAS file may refer to them.
  const userFlags = Object.entries({
    home: process.env["HOME"],
    name: process.env["USER"],
    dir: process.cwd(),
  }).flatMap(([name, value]) => (value ? [`-Duser.${name}=${value}`] : []));

  // Only the name of an ignored flag is shown, because its value may be a password.
  const isProperty = (flag: string) => flag.startsWith("-D");
  const ignored = [
    ...flags
      .filter((flag) => flag.startsWith("-") && !isProperty(flag))
      .map((flag) => flag.split("=")[0]),
    ...FOR_JAVA.filter((name) => env[name]),
  ];

  return {
    properties: systemProperties([...userFlags, ...flags.filter(isProperty), ...given]),
    warnings:
      ignored.length === 0
        ? []
        : [`These settings are for Java, and have no effect: ${ignored.join(", ")}.`],
  };
}

/** The environment as it is after the shell scripts in `directory` have run. */
function variablesIn(directory: string): Readonly<Record<string, string | undefined>> {
  const files = FILES.map((name) => join(directory, name)).filter((file) => existsSync(file));
  if (files.length === 0) return process.env;

  // Bash checks the syntax of each file, runs it, and at the end prints the variables with a NUL
  // after each. What the files print goes to standard error.
  const values = VARIABLES.map((name) => `"$${name}"`).join(" ");
  const script =
    'for file; do test -r "$file" && bash -n "$file" || exit; . "$file" >&2; done; ' +
    `JVMFLAGS="$JAVA_OPTS $JVMFLAGS"; printf '%s\\0' ${values}`;
  const env = { ...process.env, ZOOCFGDIR: directory, JAVA_OPTS: "" };
  const { stdout, stderr, error } = spawnSync("bash", ["-c", script, "bash", ...files], {
    env,
    encoding: "utf8",
  });

  const found = stdout?.split("\0") ?? [];
  if (found.length > VARIABLES.length) {
    return Object.fromEntries(VARIABLES.map((name, index) => [name, found[index]]));
  }

  const why =
    error?.message ?? (stderr.split("\n")[0] || "it cannot be read, or it ends the shell");
  throw new StartError(
    "BAD_ENVIRONMENT",
    `Cannot take the flags for the JVM from ${files.join(" and ")}: ${why}.`,
  );
}

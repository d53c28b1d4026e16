/**
 * Finds the `-D` flags that Apache ZooKeeper's scripts would pass to Java. These scripts take them
 * from environment variables, and from shell scripts beside zoo.cfg that set those variables
 * (zkEnv.sh). Logins and certificates are often configured there, so a server that ignored them
 * would start unprotected.
 */
import { spawnSync } from "node:child_process";
import { lstatSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { splitAtBlanks } from "../../common/blanks.ts";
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

/** Flags with which Java reads further flags from a file. */
const NAMES_FILE = /^(@|-XX:(Flags|VMOptionsFile)=)/;

/**
 * A setting that does not begin a word with exactly `-D`: the word has a quote or another dash
 * before it, or the blank after the previous flag is missing.
 */
const MALFORMED_SETTING = /(?:^-*d?|(?<!^-)D)((?:zookeeper|java\.security)\.[\w.]+)=/;

/** A setting with a blank inside, as in `-DKEY = VALUE`: the next word is no flag. */
const SPLIT_SETTING = /^-D((?:zookeeper|java\.security)\.[\w.]+)[^ ]* [^-@]/;

/**
 * What bash accepts without setting anything: a carriage return as the only line end, after which
 * the text can be part of a comment, and the `set NAME=VALUE` of Windows.
 */
const IDLE_TEXT = /\r[^\r\n]|^[ \t]*set[ \t]+"?\w+=/m;

/**
 * Bash checks the syntax of each file, runs it, and at the end prints the variables with a NUL
 * after each. An array counts with all its elements. What the files print goes to standard error.
 * So does the place of each command that fails, even in `$(…)`, in the form of bash's own errors.
 */
const SCRIPT = `
  set -o errtrace
  trap '[ -z "\${BASH_SOURCE-}" ] || echo "$BASH_SOURCE: line $LINENO: failed" >&3' ERR
  exec 3>&2
  for file; do
    ZOOCFGDIR="\${file%/*}"
    test -r "$file" && bash -n "$file" || exit
    . "$file" >&2
  done
  IFS=" "
  JVMFLAGS=("\${JAVA_OPTS[*]-} \${JVMFLAGS[*]-}")
  printf '%s\\0' ${VARIABLES.map((name) => `"\${${name}[*]-}"`).join(" ")}`;

export interface JvmFlags {
  /** Java system properties. */
  readonly properties: ReadonlyMap<string, string>;
  /** Sentences about what has no effect. */
  readonly warnings: readonly string[];
}

/**
 * Collects the system properties for the server that `configFile` describes.
 * @param given arguments of the form `-DKEY=VALUE`, which have precedence
 * @throws StartError if a line of one of the files fails, or if a flag would be lost
 */
export function jvmFlagsFor(configFile: string, given: readonly string[]): JvmFlags {
  const env = variablesIn(resolve(dirname(configFile)));
  const flags = FLAGS.flatMap((name) => flagsIn(name, env[name] ?? ""));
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

/**
 * The words of a variable.
 * @throws StartError if one of them has settings that would not take effect
 */
function flagsIn(variable: string, value: string): string[] {
  const flags = splitAtBlanks(value);

  for (const [at, flag] of flags.entries()) {
    if (NAMES_FILE.test(flag)) {
      throw refusal(
        `${variable} has ${flag}, but flags are not read from such a file. Move its -D flags ` +
          `into ${variable}.`,
      );
    }

    const withNextWord = flags.slice(at, at + 2).join(" ");
    const [, key] = MALFORMED_SETTING.exec(flag) ?? SPLIT_SETTING.exec(withNextWord) ?? [];
    if (key !== undefined) {
      throw refusal(
        `${variable} has ${key} in a form that would have no effect. Write -D${key}=VALUE, with ` +
          "a plain space before it, and no spaces or quotes inside.",
      );
    }
  }

  return flags;
}

/** The environment as it is after the shell scripts have run. */
function variablesIn(directory: string): Readonly<Record<string, string | undefined>> {
  const files = scriptsFor(directory);
  if (files.length === 0) return process.env;

  // Bash must report its errors in English, because they are parsed below.
  const env = { ...process.env, JAVA_OPTS: "", LC_ALL: "C" };
  const { stdout, stderr, error } = spawnSync("bash", ["-c", SCRIPT, "bash", ...files], {
    env,
    encoding: "utf8",
  });
  const cannotRead = `Cannot take the flags for the JVM from ${files.join(" and ")}`;

  // Bash continues after a line that fails, but that line may be the one that demands
  // authentication. The rest of its message is not shown, because it may quote a password.
  const [, file, line] = /^(.+?): line (\d+): /m.exec(stderr ?? "") ?? [];
  if (file !== undefined) {
    throw refusal(
      `${cannotRead}: line ${line} of ${file} fails. Run that file with bash to see why. Common ` +
        "causes are spaces around =, a byte order mark, and Windows line ends.",
    );
  }

  const found = stdout?.split("\0") ?? [];
  if (found.length <= VARIABLES.length) {
    const why =
      error?.message ?? (stderr.split("\n")[0] || "it cannot be read, or it ends the shell");
    throw refusal(`${cannotRead}: ${why}.`);
  }

  const idle = files.find((script) => IDLE_TEXT.test(readFileSync(script, "latin1")));
  if (idle !== undefined) {
    throw refusal(
      `${cannotRead}: ${idle} has a line that bash would skip. End each line with a line feed, ` +
        "and write NAME=VALUE instead of set NAME=VALUE.",
    );
  }

  return Object.fromEntries(VARIABLES.map((name, index) => [name, found[index]]));
}

/** The scripts that zkServer.sh has run, if it started this process, and those in `directory`. */
function scriptsFor(directory: string): string[] {
  const beside = FILES.map((name) => join(directory, name));
  const elsewhere = (process.env["ZOETROPE_ENV_FILES"]?.match(/.+/g) ?? [])
    .map((file) => resolve(file))
    .filter((file) => !beside.includes(file));

  return [...elsewhere, ...beside].filter(isThere);
}

/** A link counts even if its target is missing, as when a secret is not mounted. */
function isThere(file: string): boolean {
  try {
    lstatSync(file);
    return true;
  } catch {
    return false;
  }
}

function refusal(sentence: string): StartError {
  return new StartError("BAD_ENVIRONMENT", sentence);
}

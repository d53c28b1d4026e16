/**
 * Finds the `-D` flags that Apache ZooKeeper's scripts would pass to Java. These scripts take them
 * from environment variables, and from shell scripts beside zoo.cfg that set those variables
 * (zkEnv.sh). Logins and certificates are often configured there, so a server that ignored them
 * would start unprotected.
 */
import { spawnSync } from "node:child_process";
import { lstatSync, readFileSync, realpathSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { splitAtBlanks } from "../../common/blanks.ts";
import { ruleFor } from "../../server/config/keys/config-keys.ts";
import { systemProperties } from "../../server/config/properties.ts";
import { PACKAGE_ROOT } from "../http/built-file.ts";
import { StartError } from "../start-error.ts";

/** The shell scripts beside zoo.cfg. The first is Debian's, and has the flags in JAVA_OPTS. */
const FILES = ["environment", "zookeeper-env.sh", "java.env"];

/** Variables of Apache's scripts that only a JVM could obey. */
const FOR_JAVA = ["JMXPORT", "ZOOMAIN", "ZOO_LOG4J_PROP"];

/**
 * Variables with flags; later ones have precedence. Java itself reads the first two and the last.
 * zkServer.sh does not read JAVA_OPTS, so that counts only if one of the scripts sets it.
 */
const FLAGS = [
  "JAVA_TOOL_OPTIONS",
  "JDK_JAVA_OPTIONS",
  "JAVA_OPTS",
  "SERVER_JVMFLAGS",
  "JVMFLAGS",
  "_JAVA_OPTIONS",
];

/** The variables that other start scripts and unit files may pass to Java, such as KAFKA_OPTS. */
const MAY_HAVE_FLAGS = /OPT|FLAG|ARG|JVM|JAVA/i;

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

/** `${OLD:+-XX:+UseG1GC}`: whatever the variable is, this adds only switches for Java itself. */
const OPTIONAL_JAVA_SWITCHES = /\$\{\w+:?\+ ?-X[\w:+ -]*\}/g;

/** Runs the scripts like zkEnv.sh, and prints the environment with a NUL after each variable. */
const SCRIPT = `
  for ENV_FILE; do
    ZOOCFGDIR="\${ENV_FILE%/*}"
    . "$0" >&2
  done
  for name in $(compgen -e); do printf '%s\\0' "$name=\${!name}"; done`;

type Variables = Readonly<Record<string, string | undefined>>;

export interface JvmFlags {
  /** Java system properties. */
  readonly properties: ReadonlyMap<string, string>;
  /** Sentences about what has no effect. */
  readonly warnings: readonly string[];
}

/**
 * Collects the system properties for the server that `configFile` describes.
 * @param given arguments of the form `-DKEY=VALUE`, which have precedence
 * @throws StartError if a flag could be lost
 */
export function jvmFlagsFor(configFile: string, given: readonly string[]): JvmFlags {
  const haveRun = scriptsThatRan();
  const beside = FILES.map((name) => join(resolve(dirname(configFile)), name)).filter(isThere);
  const text = [...haveRun, ...beside].map(textOfScript).join("\n");

  const isNew = (file: string) => !haveRun.some((it) => realpathSync(it) === realpathSync(file));
  const env = variablesAfter(beside.filter(isNew));
  refuseFailedLines(env["ZOETROPE_ENV_ERRORS"] ?? "", text, FLAGS);

  // Apache would use only the scripts that zkServer.sh has run, so no other one undoes their flags.
  const sources = haveRun.length === 0 ? [env] : [env, process.env];
  const names = FLAGS.filter(
    (name) => name !== "JAVA_OPTS" || /^[^#\n]*\bJAVA_OPTS\+?=/m.test(text),
  );
  const flags = sources.flatMap((it) => names.flatMap((name) => flagsIn(name, it[name] ?? "")));
  for (const variables of [process.env, env]) refuseUnreadFlags(variables, [...flags, ...given]);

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
        : [`These settings are for Java, and have no effect: ${[...new Set(ignored)].join(", ")}.`],
  };
}

/**
 * The same checks for zkCli.sh, which would otherwise connect without TLS or a login.
 * @throws StartError if a flag could be lost
 */
export function checkClientFlags(): void {
  const names = ["CLIENT_JVMFLAGS", "JVMFLAGS"];
  const text = scriptsThatRan().map(textOfScript).join("\n");
  refuseFailedLines(process.env["ZOETROPE_ENV_ERRORS"] ?? "", text, names);
  for (const name of names) flagsIn(name, process.env[name] ?? "");
}

function scriptsThatRan(): readonly string[] {
  return process.env["ZOETROPE_ENV_FILES"]?.match(/.+/g) ?? [];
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

/**
 * Another start script would have passed such flags to Java, or they are meant for another program,
 * such as a Kafka broker. Either guess could leave the server unprotected.
 * @throws StartError if a variable has a setting of the server that is not among the `used` flags
 */
function refuseUnreadFlags(variables: Variables, used: readonly string[]): void {
  const known = [...used, ...splitAtBlanks(variables["CLIENT_JVMFLAGS"] ?? "")];

  for (const [name, value = ""] of Object.entries(variables)) {
    const isRead = FLAGS.includes(name) && name !== "JAVA_OPTS";
    if (isRead || !MAY_HAVE_FLAGS.test(name)) continue;

    for (const [flag, key = ""] of value.matchAll(/-D([\w.-]+)=[^\s"']*/g)) {
      const isSetting = (ruleFor(key) ?? ruleFor(key.replace(/^zookeeper\./, ""))) !== undefined;
      if (!isSetting || known.some((it) => it.startsWith(flag))) continue;

      throw refusal(
        `${name} sets ${key}, but the server does not take flags from that variable. Add them to ` +
          `SERVER_JVMFLAGS, or unset ${name} if it is meant for another program.`,
      );
    }
  }
}

/** The environment as it is after these shell scripts have run. */
function variablesAfter(files: readonly string[]): Variables {
  if (files.length === 0) return process.env;

  const runner = fileURLToPath(new URL("bin/zkEnvFile.sh", PACKAGE_ROOT));
  const { stdout, error } = spawnSync("bash", ["-c", SCRIPT, runner, ...files], {
    encoding: "utf8",
  });
  if (error !== undefined || !stdout.endsWith("\0")) {
    throw cannotTake(files.join(" and "), error?.message ?? "bash did not run it to its end");
  }

  const assignments = stdout.matchAll(/(\w+)=([^\0]*)\0/g);
  return Object.fromEntries(assignments.map(([, name, value]) => [name, value]));
}

/**
 * Bash continues after a line that fails, but that line may be the one that demands authentication.
 * @param errors bash's own errors, and the commands that have failed, from bin/zkEnvFile.sh
 * @param text that of all scripts
 * @param names the variables whose flags are used
 */
function refuseFailedLines(errors: string, text: string, names: readonly string[]): void {
  const assignmentsOfFlags = new RegExp(`\\b(${names.join("|")})\\+?=("[^"]*"|\\\\\\n|.)*`, "g");
  const inputs =
    text
      .match(assignmentsOfFlags)
      ?.join()
      .replace(OPTIONAL_JAVA_SWITCHES, "")
      .match(/(?<=\$\{?)\w+/g) ?? [];
  const setsFlags = new RegExp(`\\b(${[...names, ...inputs].join("|")})\\+?=`);

  for (const [, file, line, command] of errors.matchAll(/^(.+?): line (\d+): (failed: .*)?/gm)) {
    // Other commands may fail, such as a grep that finds nothing, or the rotation of a missing log.
    if (command !== undefined && !setsFlags.test(command)) continue;

    // The error itself is not shown, because it may quote a password.
    throw cannotTake(
      "a script",
      `line ${line} of ${file} fails. Run that file with bash to see why. Common causes are ` +
        "spaces around =, a byte order mark, and Windows line ends. If the line is allowed to " +
        "fail, end it with 2>/dev/null || true",
    );
  }
}

/** @throws StartError if the script cannot be read, or has text that bash would skip */
function textOfScript(file: string): string {
  let text: string;
  try {
    text = readFileSync(file, "latin1");
  } catch {
    throw cannotTake(file, "it cannot be read");
  }
  if (!IDLE_TEXT.test(text)) return text;

  throw cannotTake(
    "a script",
    `${file} has a line that bash would skip. End each line with a line feed, and write ` +
      "NAME=VALUE instead of set NAME=VALUE",
  );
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

function cannotTake(source: string, why: string): StartError {
  return refusal(`Cannot take the flags for the JVM from ${source}: ${why}.`);
}

function refusal(sentence: string): StartError {
  return new StartError("BAD_ENVIRONMENT", sentence);
}

/**
 * Finds the other software that tests use, if it is installed: Apache ZooKeeper, Curator, kazoo and
 * so on. It looks for Debian's packages, and in ZOOKEEPER_HOME and CURATOR_HOME. Tests that need a
 * missing program are skipped.
 */

import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { execaSync } from "execa";
import { CACHE } from "../cache.ts";

const SLF4J = "/usr/share/java/slf4j-simple.jar";

/** Whether the command can be run, and succeeds. */
function run(command: string, args: readonly string[]): boolean {
  return !execaSync(command, args, { stdio: "ignore", reject: false }).failed;
}

/** Class path of Apache ZooKeeper's server, shell and client library, or null. */
export const apacheClassPath: string | null = (() => {
  const home = process.env["ZOOKEEPER_HOME"];
  if (home !== undefined && existsSync(join(home, "lib"))) return `${join(home, "lib")}/*`;

  const jar = "/usr/share/java/zookeeper.jar";
  if (!existsSync(jar) || !run("java", ["-version"])) return null;
  return existsSync(SLF4J) ? `${jar}:${SLF4J}` : jar;
})();

/** The class path including the libraries that Apache ZooKeeper needs for TLS, or null. */
export const apacheTlsClassPath: string | null = (() => {
  if (apacheClassPath === null || apacheClassPath.endsWith("/*")) return apacheClassPath;

  const jars = readdirSync("/usr/share/java").filter(
    (name) => /^netty-[a-z-]+\.jar$/.test(name) && name !== "netty-all.jar",
  );
  return jars.length === 0
    ? null
    : [apacheClassPath, ...jars.map((name) => `/usr/share/java/${name}`)].join(":");
})();

/** The folder with ClickHouse's engine for Python, which `.ci/fetch-clickhouse` makes, or null. */
export const clickHouseHome: string | null = existsSync(join(CACHE, "clickhouse", "release"))
  ? join(CACHE, "clickhouse")
  : null;

/** Class path of a release that `.ci/fetch-apache` has downloaded, or null. */
export function fetchedClassPath(release: string): string | null {
  const home = join(CACHE, `apache-${release}`);
  return existsSync(join(home, "artifacts")) ? join(home, "lib", "*") : null;
}

/** The release that Zoetrope follows where Apache's releases differ. */
const REFERENCE = "3.10.0";

export const referenceClassPath: string | null = fetchedClassPath(REFERENCE);

/** Class path of Apache Curator with its recipes and service discovery, or null. */
export const curatorClassPath: string | null = (() => {
  const home = process.env["CURATOR_HOME"];
  if (home !== undefined) return join(home, "*");

  const curator = ["client", "framework", "recipes", "x-discovery"].map(
    (part) => `curator-${part}`,
  );
  const names = [...curator, "guava", "jackson-core", "jackson-annotations", "jackson-databind"];
  const jars = names.map((name) => `/usr/share/java/${name}.jar`);

  return apacheClassPath !== null && jars.every((jar) => existsSync(jar))
    ? [apacheClassPath, ...jars].join(":")
    : null;
})();

/** Whether Java source files can be run. */
export const javaCompiler: boolean = apacheClassPath !== null && run("javac", ["-version"]);

/** ZooKeeper's C client shell, or null. */
export const cShell: string | null =
  ["/usr/lib/zookeeper/bin/cli_mt", "/usr/share/zookeeper/bin/cli_mt", "/usr/bin/cli_mt"].find(
    (file) => existsSync(file),
  ) ?? null;

/** Path of a Python interpreter with kazoo, or null. */
export const kazooPython: string | null =
  ["/usr/bin/python3", "python3"].find((python) => run(python, ["-c", "import kazoo"])) ?? null;

/** Whether curl is installed. */
export const curl: boolean = run("curl", ["--version"]);

/** A suffix for the name of a test, which says why it did not run; empty if it can run. */
export function unless(installed: boolean, what: string): string {
  return installed ? "" : ` (not run: ${what} is not installed)`;
}

/** Version of the installed Apache server, such as 3.8.0, or null. */
export const apacheVersion: string | null = (() => {
  if (apacheClassPath === null) return null;

  const folder = apacheClassPath.endsWith("/*") ? apacheClassPath.slice(0, -2) : "/usr/share/java";
  const names = readdirSync(folder).map(
    (name) => /^zookeeper-(\d+\.\d+\.\d+)\.jar$/.exec(name)?.[1],
  );
  return names.find((version) => version !== undefined) ?? null;
})();

/** The server that runs if no version is named: ZOOKEEPER_HOME, the reference, or Debian's. */
export const defaultApache: { readonly version: string | null; readonly classPath: string | null } =
  referenceClassPath === null || process.env["ZOOKEEPER_HOME"] !== undefined
    ? { version: apacheVersion, classPath: apacheTlsClassPath ?? apacheClassPath }
    : { version: REFERENCE, classPath: referenceClassPath };

/** The versions of Apache ZooKeeper that Zoetrope is tested beside. The first is the reference. */
export const APACHE_VERSIONS = [
  { version: "3.10", classPath: referenceClassPath },
  { version: "3.9", classPath: fetchedClassPath("3.9.7") },
  { version: "3.8", classPath: apacheVersion?.startsWith("3.8.") ? apacheClassPath : null },
].map(({ version, classPath }) => ({
  version,
  classPath,
  lacks: unless(classPath !== null, `Apache ZooKeeper ${version}`),
}));

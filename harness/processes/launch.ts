/**
 * The command lines with which tests start real processes: servers of Zoetrope and of Apache
 * ZooKeeper, the commands of bin/zoetrope, and Apache's shell.
 */
import { globSync, readFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { execa } from "execa";
import { inCheckout } from "../checkout.ts";
import { defaultApache } from "./installed.ts";
import { InteractiveProgram } from "./interactive-program.ts";

export type ServerKind = "zoetrope" | "apache";

/** How to start one server process. */
export interface Launch {
  readonly command: string;
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;

  /**
   * Opens an IPC channel. A Zoetrope server with one ends when this process does, even by SIGKILL.
   */
  readonly ipc?: boolean;

  /**
   * Sends a signal to the server, if that is not the process `pid` itself. The process then leads a
   * group of its own.
   */
  readonly signal?: (name: NodeJS.Signals, pid: number) => void;
}

/** Gives the launch of a server with this zoo.cfg. */
export type Launcher = (configFile: string) => Launch;

const EXECUTABLE = inCheckout("bin/zoetrope");

/** The entry point among the sources of a checkout. */
export function entryOf(checkout: string): string {
  return join(checkout, "src", "cli", "main.ts");
}

interface ZoetropeOptions extends Pick<Launch, "env" | "ipc"> {
  /** bin/zoetrope of a built checkout, or an entry point; default: this checkout. */
  readonly main?: string;

  readonly nodeArgs?: readonly string[];
}

/** Starts Zoetrope's server. */
export function zoetropeLauncher({
  main,
  nodeArgs = [],
  env,
  ipc = false,
}: ZoetropeOptions = {}): Launcher {
  // bin/zoetrope is executed as users do it, and must find this process's version of Node.
  const PATH = `${dirname(process.execPath)}${delimiter}${process.env["PATH"]}`;
  const file = main ?? EXECUTABLE;
  const [command, ...args] =
    /\.[jt]s$/.test(file) || nodeArgs.length > 0 ? [process.execPath, ...nodeArgs, file] : [file];

  // Users run the bundle without the compile cache that tools pass on (bin/tool.js).
  const cache = file.endsWith(".ts") ? {} : { NODE_COMPILE_CACHE: "" };

  return (configFile) => ({
    command,
    args: [...args, "server", configFile],
    env: { ZOETROPE_SKIP_BUILD: "1", PATH, ...cache, ...env },
    ipc,
  });
}

/** Starts Apache ZooKeeper's server. The default options make the JVM small and quick to start. */
export function apacheLauncher(
  jvmArgs = ["-Xmx256m", "-XX:TieredStopAtLevel=1"],
  classPath = defaultApache.classPath,
): Launcher {
  return (configFile) => {
    if (classPath === null)
      throw new Error(
        "Apache ZooKeeper is not installed. Install Debian's package " +
          "zookeeper, or set ZOOKEEPER_HOME.",
      );

    // Apache ZooKeeper reads this setting only from a system property.
    const readOnly = /^readonlymode\.enabled=true$/m.test(readFileSync(configFile, "utf8"));
    const properties = ["-Dzookeeper.jmx.log4j.disable=true", `-Dreadonlymode.enabled=${readOnly}`];

    // Only Debian's own JDK finds Debian's native library for Snappy by itself.
    const natives = `-Djava.library.path=${globSync("/usr/lib/*/jni").join(":")}`;

    const main = "org.apache.zookeeper.server.quorum.QuorumPeerMain";
    return {
      command: "java",
      args: [...jvmArgs, ...properties, natives, "-cp", classPath, main, configFile],
    };
  };
}

export interface CommandResult {
  readonly exitCode: number | undefined;

  /** Standard output and error, interleaved. */
  readonly output: string;
}

/** Runs a command of bin/zoetrope to its end. */
export async function zoetrope(...args: readonly string[]): Promise<CommandResult> {
  const { exitCode, all } = await execa(EXECUTABLE, args, {
    all: true,
    reject: false,
    timeout: 60_000,
    stdin: "ignore",
  });
  return { exitCode, output: all };
}

/** Starts a command of bin/zoetrope that runs until it is stopped. */
export function zoetropeConversation(...args: readonly string[]): InteractiveProgram {
  return new InteractiveProgram(EXECUTABLE, args, { timeoutMs: 30_000 });
}

/** Apache ZooKeeper's own shell, unmodified. */
export function apacheShell(classPath: string, options: readonly string[]): InteractiveProgram {
  const java = [
    "-Xmx64m",
    "-XX:TieredStopAtLevel=1",
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
  ];
  return new InteractiveProgram("java", [
    ...java,
    "-cp",
    classPath,
    "org.apache.zookeeper.ZooKeeperMain",
    ...options,
  ]);
}

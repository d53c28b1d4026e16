/**
 * The system under test: the kind of servers that a tool such as `npm run faults` starts. It is
 * Zoetrope, a release of Apache ZooKeeper, a local command, or a container image. This file has the
 * command-line options that choose it, and the way to launch each.
 */

import { randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { InvalidArgumentError, Option } from "@commander-js/extra-typings";
import { execaSync } from "execa";
import { UsageError } from "../../src/cli/command-line.ts";
import { quoted } from "../../src/common/untrusted-text.ts";
import { inCheckout } from "../checkout.ts";
import { defaultApache } from "./installed.ts";
import {
  apacheLauncher,
  entryOf,
  type Launcher,
  type ServerKind,
  zoetropeLauncher,
} from "./launch.ts";
import { argsOf, containerEngine } from "./shell.ts";

export interface System {
  /** For reports: "Apache ZooKeeper 3.9.3". */
  readonly name: string;

  /** Every server other than Zoetrope counts as "apache": only Apache's behaviour is expected. */
  readonly kind: ServerKind;
  readonly launcher: Launcher;

  /** Set for a release of Apache ZooKeeper, for tools that start it with their own JVM options. */
  readonly classPath?: string;

  /** Set for Zoetrope: the checkout with the sources of its servers. */
  readonly build?: string;

  /** Whether another program stands between this process and the server. */
  readonly isWrapped: boolean;

  /** The words of a command line that choose it. */
  readonly args: readonly string[];
}

/** The values of `SYSTEM_OPTIONS`. */
export interface SystemOptions {
  readonly peer?: string | undefined;
  readonly serverBuild?: string;
  readonly command?: string;
  readonly image?: string;
}

/** In a user's command, this stands for the path of the server's zoo.cfg. */
const CONFIG = "{config}";
const IN_AN_IMAGE = `zkServer.sh start-foreground ${CONFIG}`;
const VERSION = /^\d+\.\d+\.\d+$/;

/** The option `--peer` of all tools. `systemOf` resolves its value. */
export function peerOption(purpose = "the servers to test instead of Zoetrope's") {
  return new Option(
    "--peer <system>",
    `${purpose}: a version of Apache ZooKeeper, such as 3.9.3, which is downloaded; or ` +
      "zookeeper: the one in ZOOKEEPER_HOME, or Debian's",
  );
}

export const SYSTEM_OPTIONS = {
  peer: peerOption().conflicts(["command", "image"]),
  serverBuild: new Option(
    "--server-build <dir>",
    "run the servers from the sources in this checkout",
  )
    .argParser(buildIn)
    .conflicts(["command", "image"]),
  command: new Option(
    "--command <line>",
    `a shell command that runs one server in the foreground; ${CONFIG} stands for its zoo.cfg`,
  ),
  image: new Option(
    "--image <name>",
    `runs --command in containers of this image, by default "${IN_AN_IMAGE}"`,
  ),
};

/**
 * The system that the options choose. A release of Apache ZooKeeper is downloaded if need be.
 * @throws UsageError
 */
export function systemOf({
  peer = "zoetrope",
  serverBuild,
  command,
  image,
}: SystemOptions): System {
  if (command?.includes(CONFIG) === false) {
    throw new UsageError(
      `--command must contain ${CONFIG}, which stands for the server's zoo.cfg.`,
    );
  }

  const args = argsOf({
    peer: peer === "zoetrope" ? undefined : peer,
    "server-build": serverBuild,
    command,
    image,
  });

  const common = { kind: "apache", isWrapped: (image ?? command) !== undefined, args } as const;
  if (image !== undefined) {
    return { ...common, name: image, launcher: inContainer(image, command ?? IN_AN_IMAGE) };
  }
  if (command !== undefined) return { ...common, name: command, launcher: inShell(command) };

  if (peer === "zoetrope") {
    const launcher = zoetropeLauncher({
      // The servers of this checkout run the bundle, as those of users do.
      main: serverBuild === undefined ? inCheckout("build/bundle/main.js") : entryOf(serverBuild),
      ipc: true,
    });
    const build = serverBuild ?? inCheckout(".");
    return { ...common, name: "Zoetrope", kind: peer, launcher, build };
  }

  if (serverBuild !== undefined) {
    throw new UsageError("--server-build is only for Zoetrope's servers.");
  }

  const { version, classPath } = apacheRelease(peer);
  const launcher = apacheLauncher(undefined, classPath);
  return { ...common, name: `Apache ZooKeeper ${version}`, classPath, launcher };
}

/** The release of Apache ZooKeeper that a value of `--peer` names. */
function apacheRelease(peer: string): { readonly version: string; readonly classPath: string } {
  if (!VERSION.test(peer) && peer !== "zookeeper" && peer !== "apache") {
    throw new UsageError(
      `--peer takes zoetrope, zookeeper, or a version such as 3.9.3, and not "${peer}".`,
    );
  }
  if (execaSync("java", ["-version"], { reject: false }).failed) {
    throw new UsageError("Apache ZooKeeper needs Java. Put a working java in the PATH.");
  }
  if (VERSION.test(peer)) return { version: peer, classPath: fetchRelease(peer) };

  const { version, classPath } = defaultApache;
  if (classPath === null) {
    throw new UsageError(
      "Apache ZooKeeper is not installed. Set ZOOKEEPER_HOME, or name a version: --peer 3.10.0",
    );
  }
  return { version: version ?? "of unknown version", classPath };
}

/** Downloads a release of Apache ZooKeeper unless it is cached. Returns its class path. */
function fetchRelease(version: string): string {
  const { failed, stdout, stderr } = execaSync(inCheckout(".ci/fetch-apache"), [version], {
    reject: false,
  });
  if (failed) throw new UsageError(`Apache ZooKeeper ${version} cannot be downloaded: ${stderr}`);
  return join(stdout, "lib", "*");
}

const withConfig = (line: string, file: string): string =>
  line.replaceAll(CONFIG, () => quoted(file));

/** The shell and all that it starts are one group of processes, which gets the signals. */
function inShell(line: string): Launcher {
  const signal = (name: NodeJS.Signals, pid: number): void => {
    try {
      process.kill(-pid, name);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
    }
  };
  return (file) => ({ command: "sh", args: ["-c", withConfig(line, file)], signal });
}

/**
 * The container shares the host's network and the server's folder, so that proxies and checks work
 * as for processes.
 */
function inContainer(image: string, line: string): Launcher {
  const engine = containerEngine();
  // podman's own limits are higher than a process in another container may ask for.
  const limits = ["--ulimit=nofile=4096", "--ulimit=nproc=4096"];

  // With either engine, the server's files must belong to the user who runs the tool.
  const engineOptions = engine.endsWith("podman")
    ? ["--cgroups=disabled", "--user=0", ...limits]
    : [`--user=${process.getuid!()}`];

  return (file) => {
    const name = `zoetrope-test-${randomUUID()}`;
    const folder = dirname(file);
    const options = [
      "--rm",
      `--name=${name}`,
      "--network=host",
      `--volume=${folder}:${folder}`,
      `--env=ZOO_LOG_DIR=${folder}`,
      ...engineOptions,
    ];

    return {
      command: engine,
      args: ["run", ...options, "--entrypoint=sh", image, "-c", `exec ${withConfig(line, file)}`],
      signal: (signal, pid) => {
        const { failed } = execaSync(engine, ["kill", `--signal=${signal}`, name], {
          reject: false,
        });
        if (!failed || signal !== "SIGKILL") return;

        // The container does not run yet, so the command that is starting it is killed.
        execaSync("sh", ["-c", `kill -9 ${pid}`], { reject: false });
        execaSync(engine, ["rm", "--force", name], { reject: false });
      },
    };
  };
}

/** Parses the argument of --server-build. */
function buildIn(directory: string): string {
  if (existsSync(entryOf(directory))) return resolve(directory);
  throw new InvalidArgumentError("That directory is not a checkout of Zoetrope.");
}

/**
 * `zoetrope container`: the first step of the container image's entry point (deploy/README.md).
 *
 * Zoetrope's image replaces the official ZooKeeper image, Bitnami's or Confluent's, and understands
 * their environment variables. This command writes the server's files from those variables. It
 * prints `export` commands, which the entry point's shell evaluates before it runs zkServer.sh.
 */
import { spawn } from "node:child_process";
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { BadVersion, connect, NoAuth } from "../../client/index.ts";
import { Perms } from "../../common/protocol/opcodes.ts";
import { jvmFlagsFor } from "../../host/config/jvm-flags.ts";
import { loadConfig, startFailure } from "../../host/config/load-config.ts";
import { commandLine, runnable, UsageError } from "../command-line.ts";
import { bitnami } from "./bitnami.ts";
import { confluent } from "./confluent.ts";
import { Variables } from "./image.ts";
import { official } from "./official.ts";
import { prepare, UNPROTECTED_MARKER } from "./prepare.ts";

/** The pause between attempts to set the ACLs, while the server does not serve yet. */
const RETRY_MS = 200;

const command = commandLine(
  "zoetrope container",
  `For the scripts of the image. Writes a server's files from the variables of the official
  ZooKeeper image, Bitnami's or Confluent's, and prints the variables for zkServer.sh as commands of
  the shell.`,
)
  .argument("[image]", "official, bitnami or confluent (default: ZOETROPE_IMAGE, or else official)")
  .option(
    "--only-official",
    "do nothing for the other images, whose entry points only prepare a server's start",
  )
  .option(
    "--protect <config>",
    "write no files; wait for this server to start, and give its SASL users the " +
      "permissions on the root znode",
  );

export const containerCommand = runnable(
  command,
  async (name = process.env["ZOETROPE_IMAGE"] || "official", options) => {
    try {
      if (options.protect !== undefined) {
        await protectRoot(options.protect);
      } else {
        setUp(name, { onlyOfficial: options.onlyOfficial === true });
      }
      return 0;
    } catch (error) {
      // An expected failure, such as a wrong variable, is printed without a stack trace.
      const sentence = startFailure(error);
      if (sentence === null) throw error;
      process.stderr.write(`${sentence}\n`);
      return 1;
    }
  },
);

/** Writes the server's files as the named image would, and prints the variables for zkServer.sh. */
function setUp(name: string, { onlyOfficial }: { readonly onlyOfficial: boolean }): void {
  const variables = new Variables(process.env);
  const images = [official(process.env), bitnami, confluent];
  const image = images.find((candidate) => candidate.name === name);
  if (image === undefined) {
    throw new UsageError(`There is no image ${name}; expected official, bitnami or confluent.`);
  }
  if (onlyOfficial && image.name !== "official") return;

  const setup = image.setUp(variables);
  const others = images.filter((other) => other !== image);
  const { configFile, dataDir, environment, user, warnings } = prepare(
    image,
    others,
    variables,
    setup,
  );
  for (const warning of warnings) process.stderr.write(`${warning}\n`);

  // ACLs can be set only once the server runs, so a background process waits for that.
  if (setup.owners !== undefined && existsSync(join(dataDir, UNPROTECTED_MARKER))) {
    const args = [process.argv[1]!, "container", "--protect", configFile];
    spawn(process.execPath, args, {
      stdio: ["ignore", "ignore", "inherit"],
      detached: true,
    }).unref();
  }

  // With --only-official the container runs a command of the user's, which may name its own
  // configuration. If it does not, zkEnv.sh finds this one.
  const ZOOCFG = onlyOfficial ? undefined : configFile;
  printExports({
    ...environment,
    ZOOCFG,
    ZOETROPE_RUN_AS: user === null ? "" : `${user.uid}:${user.gid}`,
  });
}

/** Prints `export` commands for a shell to evaluate. A variable without a value is left out. */
function printExports(variables: Readonly<Record<string, string | undefined>>): void {
  for (const [key, value] of Object.entries(variables)) {
    if (value !== undefined) {
      process.stdout.write(`export ${key}='${value.replaceAll("'", "'\\''")}'\n`);
    }
  }
}

/**
 * Gives the root of the tree to the server's SASL users, as Bitnami's image does at its first
 * start. It retries until the server serves.
 */
async function protectRoot(configFile: string): Promise<void> {
  const { config } = loadConfig(configFile, jvmFlagsFor(configFile, []).properties);
  const users = [...(config.saslUsers ?? [])];
  const [username, password] = users[0] ?? [];
  if (username === undefined || password === undefined || config.clientPort === null) return;

  const acl = users.map(([id]) => ({ scheme: "sasl", id, perms: Perms.ALL }));
  const host = config.clientPortAddress ?? "127.0.0.1";
  const address = `${host.includes(":") ? `[${host}]` : host}:${config.clientPort}`;

  for (;;) {
    const zk = connect(address, { sasl: { username, password } });
    try {
      // The expected version 0 leaves an ACL alone that somebody else has set meanwhile.
      for (const path of ["/", "/zookeeper", "/zookeeper/quota"]) {
        await zk.setAcl(path, acl, 0).catch((error: unknown) => {
          if (!(error instanceof BadVersion || error instanceof NoAuth)) throw error;
        });
      }

      rmSync(join(config.dataDir, UNPROTECTED_MARKER), { force: true });
      return;
    } catch {
      await sleep(RETRY_MS);
    } finally {
      await zk.close();
    }
  }
}

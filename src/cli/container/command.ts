/** `zoetrope container`: the entry point of the image (deploy/README.md). */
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
import { prepare, UNPROTECTED } from "./prepare.ts";

const RETRY_MS = 200;

const command = commandLine(
  "zoetrope container",
  `For the scripts of the image. Writes a server's files from the variables of the official ZooKeeper image, Bitnami's or
  Confluent's, and prints the variables for zkServer.sh as commands of the shell.`,
)
  .argument("[image]", "official, bitnami or confluent (default: ZOETROPE_IMAGE, or else official)")
  .option(
    "--only-official",
    "do nothing for the other images, whose entry points only prepare a server's start",
  )
  .option(
    "--protect <config>",
    "instead: wait for this server, and give the root of its tree to its SASL users",
  );

export const containerCommand = runnable(
  command,
  async (name = process.env["ZOETROPE_IMAGE"] || "official", options) => {
    try {
      if (options.protect !== undefined) {
        await protectRoot(options.protect);
      } else {
        setUp(name, options.onlyOfficial === true);
      }
      return 0;
    } catch (error) {
      const sentence = startFailure(error);
      if (sentence === null) throw error;
      process.stderr.write(`${sentence}\n`);
      return 1;
    }
  },
);

function setUp(name: string, onlyOfficial: boolean): void {
  const variables = new Variables(process.env);
  const images = [official(process.env), bitnami, confluent];
  const image = images.find((one) => one.name === name);
  if (image === undefined) {
    throw new UsageError(`There is no image ${name}; expected official, bitnami or confluent.`);
  }
  if (onlyOfficial && image.name !== "official") return;
  const setup = image.setUp(variables);
  const others = images.filter((one) => one !== image);
  const { configFile, dataDir, environment, user, warnings } = prepare(
    image,
    others,
    variables,
    setup,
  );
  for (const warning of warnings) process.stderr.write(`${warning}\n`);
  if (setup.owners !== undefined && existsSync(join(dataDir, UNPROTECTED))) {
    const args = [process.argv[1]!, "container", "--protect", configFile];
    spawn(process.execPath, args, {
      stdio: ["ignore", "ignore", "inherit"],
      detached: true,
    }).unref();
  }
  // Another command may name its own configuration. If it does not, zkEnv.sh finds this one.
  const ZOOCFG = onlyOfficial ? undefined : configFile;
  const exported = {
    ...environment,
    ZOOCFG,
    ZOETROPE_RUN_AS: user === null ? "" : `${user.uid}:${user.gid}`,
  };
  for (const [key, value] of Object.entries(exported)) {
    if (value !== undefined) {
      process.stdout.write(`export ${key}='${value.replaceAll("'", "'\\''")}'\n`);
    }
  }
}

/** Sets the ACLs that Bitnami's image sets at a first start, unless somebody has set others. */
async function protectRoot(configFile: string): Promise<void> {
  const { config } = loadConfig(configFile, jvmFlagsFor(configFile, []).properties);
  const users = [...(config.saslUsers ?? [])];
  const [username, password] = users[0] ?? [];
  if (username === undefined || password === undefined || config.clientPort === null) return;
  const acl = users.map(([id]) => ({ scheme: "sasl", id, perms: Perms.ALL }));
  const host = config.clientPortAddress ?? "127.0.0.1";
  for (;;) {
    const zk = connect(`${host.includes(":") ? `[${host}]` : host}:${config.clientPort}`, {
      sasl: { username, password },
    });
    try {
      for (const path of ["/", "/zookeeper", "/zookeeper/quota"]) {
        await zk.setAcl(path, acl, 0).catch((error: unknown) => {
          if (!(error instanceof BadVersion || error instanceof NoAuth)) throw error;
        });
      }
      return rmSync(join(config.dataDir, UNPROTECTED), { force: true });
    } catch {
      await sleep(RETRY_MS);
    } finally {
      await zk.close();
    }
  }
}

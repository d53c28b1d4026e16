/**
 * `zoetrope container`: the first step of the container image's entry point (deploy/README.md).
 *
 * Zoetrope's image replaces the official ZooKeeper image, Bitnami's or Confluent's, and understands
 * their environment variables. This command writes the server's files from those variables. It
 * prints `export` commands, which the entry point's shell evaluates before it runs zkServer.sh.
 */
import { startFailure } from "../../host/config/load-config.ts";
import { commandLine, runnable, UsageError } from "../command-line.ts";
import { bitnami } from "./bitnami.ts";
import { confluent } from "./confluent.ts";
import { Variables } from "./image.ts";
import { official } from "./official.ts";
import { prepare } from "./prepare.ts";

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
  );

export const containerCommand = runnable(
  command,
  (name = process.env["ZOETROPE_IMAGE"] || "official", options) => {
    try {
      setUp(name, { onlyOfficial: options.onlyOfficial === true });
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
  const { configFile, environment, user, warnings } = prepare(image, others, variables, setup);
  for (const warning of warnings) process.stderr.write(`${warning}\n`);

  // With --only-official the container runs a command of the user's, which may name its own
  // configuration. If it does not, zkEnv.sh finds this one.
  const ZOOCFG = onlyOfficial ? undefined : configFile;
  printExports({
    ...environment,
    ZOOCFG,
    ZOETROPE_DEMANDS: JSON.stringify(setup.demands),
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

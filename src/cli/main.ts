/**
 * The entry point of `bin/zoetrope`, which runs the command that its first argument names. Only
 * that command's modules are loaded, so that a server stays small and starts fast.
 */
import { closestName } from "../common/suggestion.ts";
import { FULL_VERSION, PRODUCT_VERSION } from "../common/version.ts";
import {
  commandLine,
  onClosedOutput,
  type Runnable,
  runnable,
  UsageError,
} from "./command-line.ts";
import { formatTable } from "./table.ts";

const VERSION = `Zoetrope ${PRODUCT_VERSION} (ZooKeeper ${FULL_VERSION})`;

/** A command: its line in the help, and a function that imports it. */
type Entry = readonly [summary: string, load: () => Promise<Runnable>];

/** The commands that work on a server's data files share one module. */
const dataCommands = () => import("./backup/commands/commands.ts");

const COMMANDS: Readonly<Record<string, Entry>> = {
  server: [
    "run one server in the foreground with a zoo.cfg",
    async () => (await import("./server.ts")).serverCommand,
  ],
  start: [
    "run an ensemble on this machine, one process per server",
    async () => (await import("./start/command.ts")).startCommand,
  ],
  cli: [
    "a shell like zkCli.sh, or a single command",
    async () => (await import("./shell/command.ts")).cliCommand,
  ],
  status: [
    "show the role, zxid, lag, clients and alarms of running servers",
    async () => (await import("./status/command.ts")).statusCommand,
  ],
  lead: [
    "make another server the leader of a running ensemble",
    async () => (await import("./lead.ts")).leadCommand,
  ],
  "check-migration": [
    "check a zoo.cfg and its data, and plan a migration from Apache ZooKeeper",
    async () => (await import("./migration/command.ts")).checkMigrationCommand,
  ],
  test: [
    "run an in-memory ensemble for tests in any language",
    async () => (await import("./test-ensemble.ts")).testCommand,
  ],
  explain: [
    "explain outages of an ensemble from its servers' logs or traces",
    async () => (await import("./explain/command.ts")).explainCommand,
  ],
  backup: [
    "copy a server's data continuously while it runs",
    async () => (await dataCommands()).backupCommand,
  ],
  restore: [
    "restore all znodes, or a subtree, as they were at an earlier moment",
    async () => (await dataCommands()).restoreCommand,
  ],
  inspect: [
    "show the content of logs and snapshots, and who wrote a node",
    async () => (await dataCommands()).inspectCommand,
  ],
  compare: [
    "show the nodes that differ between two directories or snapshots",
    async () => (await dataCommands()).compareCommand,
  ],
  purge: ["remove old snapshots and logs", async () => (await dataCommands()).purgeCommand],
  cut: [
    "remove the corrupt end of a standalone server's transaction log",
    async () => (await dataCommands()).cutCommand,
  ],
  salvage: [
    "recover an ensemble in which too few servers have intact data",
    async () => (await dataCommands()).salvageCommand,
  ],
  rejoin: [
    "make a server replace its own data with the leader's",
    async () => (await dataCommands()).rejoinCommand,
  ],
  "force-new-ensemble": [
    "keep the data and change the voters, without a quorum of the old ones",
    async () => (await dataCommands()).forceNewEnsembleCommand,
  ],
  toolkit: [
    "read logs and snapshots like the scripts of Apache ZooKeeper",
    async () => (await import("./toolkits/command.ts")).toolkitCommand,
  ],
  container: [
    "configure a server from a container's environment variables",
    async () => (await import("./container/command.ts")).containerCommand,
  ],
  "script-settings": [
    "read a zoo.cfg for zkServer.sh",
    async () => (await import("./script-settings.ts")).scriptSettingsCommand,
  ],
  version: ["print the version", async () => versionCommand],
  help: ["show this text, or the options of a command", async () => helpCommand],
};

// People may take these scripts of package.json for commands, but this package lacks their code.
const IN_TOOLS_PACKAGE = ["faults", "check:linearizability", "replay", "bench"];
const TOOLS_OF_A_CLONE = ["diagrams", "lab"];

const summaries = Object.entries(COMMANDS).map(([name, [summary]]) => [name, summary]);

// The arguments after the command's name are passed on untouched: `zoetrope cli` has zkCli's own
// syntax.
const program = commandLine(
  "zoetrope",
  `Zoetrope ${PRODUCT_VERSION}: ` +
    "a coordination service for ZooKeeper clients, built from statecharts.",
)
  .argument("[command]")
  .argument("[arguments...]")
  .passThroughOptions()
  .version(VERSION, "-v, --version", "print the version")
  .addHelpText("after", ["\nCommands:", ...formatTable(summaries, { indent: 2 })].join("\n"))
  .addHelpText("after", "\nzoetrope COMMAND --help lists the options of a command.");

const versionCommand = runnable(commandLine("zoetrope version", "Prints the version."), () => {
  process.stdout.write(`${VERSION}\n`);
  return 0;
});

const helpCommand = runnable(
  commandLine("zoetrope help", "Lists the commands, or the options of one command.").argument(
    "[command]",
  ),
  (name) => run(name, ["--help"]),
);

/** Loads and runs the named command, and returns its exit code. Without a name, prints the help. */
async function run(name: string | undefined, args: readonly string[]): Promise<number> {
  if (name === undefined) return program.help();
  if (IN_TOOLS_PACKAGE.includes(name)) {
    throw new UsageError(
      `${name} is in the package zoetrope-tools. Install that (docs/guide/ci.md), and run: npx ` +
        `zoetrope-tools ${name}\nIn a clone, run: npm run ${name}`,
    );
  }
  if (TOOLS_OF_A_CLONE.includes(name)) {
    throw new UsageError(
      `${name} is not a command of zoetrope. It needs a clone of Zoetrope's repository, in which ` +
        `you run npm ci, and then: npm run ${name}`,
    );
  }
  if (!Object.hasOwn(COMMANDS, name)) {
    const meant = closestName(name, Object.keys(COMMANDS));
    const hint = meant === undefined ? "" : ` Did you mean ${meant}?`;
    throw new UsageError(
      `There is no command ${JSON.stringify(name)}.${hint}\nSee zoetrope --help.`,
    );
  }

  const [, load] = COMMANDS[name]!;
  const command = await load();
  return command(args);
}

// If the output is closed (`… | head -1`), a command still finishes its work: a server goes on
// serving, and a shell closes its session.
onClosedOutput(() => {});
process.exitCode = await runnable(program, run)(process.argv.slice(2));

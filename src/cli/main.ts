/** `bin/zoetrope`: runs the given command. Commands load only the modules that they need, so that `help` is fast. */
import { FULL_VERSION, PRODUCT_VERSION } from "../common/version.ts";

const HELP = `Zoetrope ${PRODUCT_VERSION}: a coordination service for ZooKeeper clients, built from statecharts.

  zoetrope server CONFIG              run one server in the foreground with this zoo.cfg; options before CONFIG
                                      set a key as in Java: -Dzookeeper.snapCount=10000
  zoetrope start [OPTIONS]            run an ensemble on this machine, one process per server;
                                      a killed server is restarted after 5 seconds
      --servers 1|3|5                 number of servers (3)
      --client-port PORT              of the first server; the others use the next ports (2181)
      --data DIR                      directory for their data (./data)
  zoetrope cli [-server LIST] [COMMAND …]
                                      a shell like zkCli.sh, or a single command
  zoetrope lead SERVER                make another server the leader of a running ensemble
  zoetrope check-migration SERVERS    replace the servers of an Apache ZooKeeper ensemble one after the other
  zoetrope test [OPTIONS]             run an in-memory ensemble for tests in any language
  zoetrope explain FILE…              explain outages of an ensemble from its servers' logs or traces
  zoetrope backup SOURCE TARGET       copy a server's data continuously while it runs
  zoetrope restore BACKUP …           restore the tree, or a part of it, at an earlier moment
  zoetrope inspect WHERE              show the content of logs and snapshots, and who wrote a node
  zoetrope compare FIRST SECOND       show the nodes that differ between two directories or snapshots
  zoetrope cut DIRECTORY              remove the damaged end of a history
  zoetrope version
  zoetrope help [COMMAND]

zoetrope COMMAND --help lists the options of a command.
`;

const ASKS_FOR_HELP: readonly (string | undefined)[] = ["--help", "-h"];

const HAS_OWN_HELP: ReadonlySet<string> = new Set([
  "cli",
  "lead",
  "check-migration",
  "test",
  "explain",
  "backup",
  "restore",
  "inspect",
  "compare",
  "cut",
]);

/** Takes the arguments after the command's name and returns the exit code. */
type Command = (args: readonly string[]) => Promise<number>;

const COMMANDS: Readonly<Record<string, () => Promise<Command>>> = {
  server: async () => (await import("./server.ts")).serverCommand,
  start: async () => (await import("./start/command.ts")).startCommand,
  lead: async () => (await import("./lead.ts")).leadCommand,
  "check-migration": async () => (await import("./migration/command.ts")).checkMigrationCommand,
  test: async () => (await import("./test-ensemble.ts")).testCommand,
  explain: async () => (await import("./explain/command.ts")).explainCommand,
  backup: async () => (await import("./backup/commands/commands.ts")).backupCommand,
  restore: async () => (await import("./backup/commands/commands.ts")).restoreCommand,
  inspect: async () => (await import("./backup/commands/commands.ts")).inspectCommand,
  compare: async () => (await import("./backup/commands/commands.ts")).compareCommand,
  cut: async () => (await import("./backup/commands/commands.ts")).cutCommand,
  cli: async () => (await import("./shell/command.ts")).cliCommand,
  version: async () => withoutOptions(`Zoetrope ${PRODUCT_VERSION} (ZooKeeper ${FULL_VERSION})\n`),
  help: async () => withoutOptions(HELP),
};

const ALIASES: Readonly<Record<string, string>> = {
  "--help": "help",
  "-h": "help",
  "--version": "version",
  "-v": "version",
};

function withoutOptions(text: string): Command {
  return async (args) => {
    const option = args.find((arg) => arg.startsWith("-"));
    return option === undefined ? print(text) : complain(`There is no option ${option}.\n`);
  };
}

async function print(text: string): Promise<number> {
  process.stdout.write(text);
  return 0;
}

function complain(text: string): number {
  process.stderr.write(text);
  return 2;
}

/** If the output is closed (`… | head -1`), a command continues its work: a server serves, a session is closed. */
function outliveReaders(): void {
  for (const stream of [process.stdout, process.stderr]) {
    stream.on("error", (error: NodeJS.ErrnoException) => {
      if (error.code !== "EPIPE") throw error;
    });
  }
}

async function main([first = "help", ...rest]: readonly string[]): Promise<number> {
  outliveReaders();
  // `help COMMAND` is `COMMAND --help`.
  const topic = first === "help" && rest[0]?.startsWith("-") === false ? rest[0] : undefined;
  const [name, args] = topic === undefined ? [first, rest] : [topic, ["--help"]];
  const command = ALIASES[name] ?? name;
  const load = Object.hasOwn(COMMANDS, command) ? COMMANDS[command] : undefined;
  if (load === undefined) return complain(`There is no command ${JSON.stringify(name)}.\n\n${HELP}`);
  const asksForHelp = ASKS_FOR_HELP.includes(args[0]) && !HAS_OWN_HELP.has(command);
  return asksForHelp ? print(HELP) : (await load())(args);
}

/** Not awaited here, because code that is bundled for `require` cannot have a top-level await. */
export const ended: Promise<void> = main(process.argv.slice(2)).then((exitCode) => {
  process.exitCode = exitCode;
});

/** `zoetrope cli`: an interactive shell like zkCli.sh, or a single command. */

import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import { CliError } from "../../client/shell/line-syntax.ts";
import { errorText } from "../../client/shell/output-format.ts";
import { Shell } from "../../client/shell/shell.ts";
import { escapeLines } from "../../common/untrusted-text.ts";
import {
  type ClientProtection,
  readClientConfiguration,
} from "../../host/config/client-configuration.ts";
import { systemProperties } from "../../server/config/properties.ts";
import { complete } from "./completion.ts";

export interface CliIo {
  readonly input: Readable;
  readonly output: Writable;
  readonly errors: Writable;
  /**
   * Whether the input is a terminal: then show a prompt, complete words and keep a history for the
   * arrow keys.
   */
  readonly terminal: boolean;
}

interface CliOptions {
  readonly server: string;
  readonly timeoutMs: number;
  readonly readOnly: boolean;
  readonly waitForConnection: boolean;
  readonly protection: ClientProtection;
  /** Whether to print results as JSON. */
  readonly json: boolean;
  /** The command to run; empty for the interactive shell. */
  readonly command: readonly string[];
}

const HELP = `Usage: zoetrope cli [OPTIONS] [COMMAND …]

Without a command: a shell that reads commands line by line.

  -server LIST                 host:port,host:port/path (localhost:2181)
  -timeout MS                  session timeout (30000)
  -r                           accept a server that has no leader and answers only reads
  -waitforconnection           fail if no server answers within the session timeout
  -client-configuration FILE   for TLS and SASL, in the format of zkCli.sh
  -DKEY=VALUE                  a key of that file: -Dzookeeper.client.secure=true
  --json                       print results as JSON

Commands:
`;

export async function cliCommand(argv: readonly string[]): Promise<number> {
  const { stdin: input, stdout: output, stderr: errors } = process;
  // A later `--help` may be data: `cli create /a --help`.
  if (argv[0] === "--help" || argv[0] === "-h") {
    output.write(HELP + Shell.commandUsages);
    return 0;
  }
  return runCli(argv, {
    input,
    output,
    errors,
    terminal: input.isTTY === true && output.isTTY === true,
  });
}

/**
 * `[-server LIST] [-timeout MS] [-r] [-waitforconnection] [-client-configuration FILE] [--json]
 * [COMMAND …]`
 * @returns the exit code: that of the last command
 */
export async function runCli(argv: readonly string[], io: CliIo): Promise<number> {
  const printError = (text: string): void => void io.errors.write(escapeLines(text));
  try {
    const options = parseOptions(argv);
    return await run(options, io, printError);
  } catch (error) {
    printError(`${errorText(error)}\n`);
    return error instanceof CliError ? error.exitCode : 1;
  }
}

async function run(
  options: CliOptions,
  io: CliIo,
  printError: (text: string) => void,
): Promise<number> {
  // A terminal would obey control characters in a node's data. A pipe gets the data as it is; JSON
  // means the same either way.
  const escapes = options.json || ("isTTY" in io.output && io.output.isTTY === true);
  const print = (text: string): void => void io.output.write(escapes ? escapeLines(text) : text);
  if (!options.json) print(`Connecting to ${options.server}\n`);
  let interrupting = (text: () => void): void => text();
  const shell = new Shell({
    ...options,
    interactive: options.command.length === 0,
    print,
    printError,
    interrupting: (text) => interrupting(text),
  });
  try {
    if (options.waitForConnection) await connectedWithin(shell, options.timeoutMs);
    if (options.command.length > 0) {
      await shell.run(options.command);
    } else {
      if (!options.json) print("Welcome to ZooKeeper!\n");
      await interact(shell, io, (hook) => {
        interrupting = hook;
      });
    }
    return shell.exitCode;
  } finally {
    await shell.close();
  }
}

async function interact(
  shell: Shell,
  { input, output, terminal }: CliIo,
  onInterruption: (hook: (print: () => void) => void) => void,
): Promise<void> {
  const reader = createInterface({
    input,
    terminal,
    ...(terminal ? { output } : {}),
    completer: (line, callback) => {
      complete(line, Shell.commandNames, shell.zk).then((result) => callback(null, result));
    },
  });
  let waiting = false;
  const ask = (): void => {
    if (!terminal) return;
    waiting = true;
    reader.setPrompt(shell.prompt);
    reader.prompt();
  };
  onInterruption((print) => {
    print();
    // The event interrupted the line being typed: print the prompt and the line again, since the
    // state in the prompt may have changed.
    if (!waiting) return;
    reader.setPrompt(shell.prompt);
    reader.prompt(true);
  });
  reader.on("SIGINT", () => reader.close());
  ask();
  for await (const line of reader) {
    waiting = false;
    await shell.line(line);
    // The program that reads the output has exited.
    if (shell.ended || output.destroyed || output.errored !== null) break;
    ask();
  }
  waiting = false;
  reader.close();
}

async function connectedWithin(shell: Shell, timeoutMs: number): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new CliError("KeeperErrorCode = ConnectionLoss")), timeoutMs);
  });
  try {
    await Promise.race([shell.zk.connected(), late]);
  } finally {
    clearTimeout(timer);
  }
}

function parseOptions(argv: readonly string[]): CliOptions {
  let server = "localhost:2181";
  let timeoutMs = 30_000;
  let readOnly = false;
  let waitForConnection = false;
  let file: string | null = null;
  const properties: string[] = [];
  let json = false;
  let i = 0;
  for (; argv[i]?.startsWith("-") === true; i++) {
    const option = argv[i]!;
    switch (option) {
      case "-server":
        server = argumentOf(option, argv[++i]);
        break;
      case "-timeout":
        timeoutMs = Number(argumentOf(option, argv[++i]));
        if (!Number.isInteger(timeoutMs) || timeoutMs <= 0) {
          throw new CliError(`-timeout takes milliseconds`);
        }
        break;
      case "-r":
        readOnly = true;
        break;
      case "--json":
        json = true;
        break;
      case "-waitforconnection":
        waitForConnection = true;
        break;
      case "-client-configuration":
        file = argumentOf(option, argv[++i]);
        break;
      default:
        if (!option.startsWith("-D")) throw new CliError(`Unrecognized option: ${option}`);
        properties.push(option);
    }
  }
  const protection = protectionIn(file, properties);
  return {
    server,
    timeoutMs,
    readOnly,
    waitForConnection,
    protection,
    json,
    command: argv.slice(i),
  };
}

function protectionIn(file: string | null, properties: readonly string[]): ClientProtection {
  try {
    return readClientConfiguration(file, systemProperties(properties));
  } catch (error) {
    throw new CliError((error as Error).message);
  }
}

function argumentOf(option: string, value: string | undefined): string {
  if (value === undefined) throw new CliError(`Error: no argument found for option ${option}`);
  return value;
}

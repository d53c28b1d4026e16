/**
 * `zoetrope cli`: an interactive shell like ZooKeeper's zkCli.sh, or a single command.
 *
 * The shell's commands are in src/client/shell. This file connects them to the process: it parses
 * the options, in zkCli's syntax, and reads lines from a terminal or a pipe.
 */

import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import { CliError } from "../../client/shell/line-syntax.ts";
import { errorText } from "../../client/shell/output-format.ts";
import { Shell } from "../../client/shell/shell.ts";
import { closestName } from "../../common/suggestion.ts";
import {
  type ClientConfiguration,
  readClientConfiguration,
} from "../../host/config/client-configuration.ts";
import { checkClientFlags } from "../../host/config/jvm-flags.ts";
import { systemProperties } from "../../server/config/properties.ts";
import { Output } from "../output.ts";
import { endProgress, showProgress } from "../progress-line.ts";
import { complete } from "./completion.ts";

/** The streams of the shell, which tests replace. */
export interface CliIo {
  readonly input: Readable;
  readonly output: Writable;
  readonly errors: Writable;
  /**
   * Whether the user is at a terminal. The shell then shows a prompt, completes words, and keeps a
   * history for the arrow keys.
   */
  readonly terminal: boolean;
}

interface CliOptions extends ClientConfiguration {
  /** The connect string. */
  readonly server: string;
  readonly timeoutMs: number;
  readonly readOnly: boolean;
  readonly waitForConnection: boolean;
  /** Whether to print results as JSON. */
  readonly json: boolean;
  /** The command to run; empty for the interactive shell. */
  readonly command: readonly string[];
}

/** Wraps the printing of a watch event, which may arrive while the user is typing. */
type Interruption = (print: () => void) => void;

const HELP = `Usage: zoetrope cli [OPTIONS] [COMMAND …]

Without a command: a shell that reads commands line by line.

  -server LIST                 host:port,host:port/path (localhost:2181)
  -timeout MS                  session timeout (30000)
  -r                           accept a server that has no leader and serves only reads
  -waitforconnection           fail if no server responds within the session timeout
  -client-configuration FILE   for TLS and SASL, in the format of zkCli.sh
  -DKEY=VALUE                  a key of that file: -Dzookeeper.client.secure=true
  --json                       print results as JSON

Commands:
`;

/** Runs the shell on the streams of this process, and returns the exit code. */
export async function cliCommand(argv: readonly string[]): Promise<number> {
  const { stdin: input, stdout: output, stderr: errors } = process;

  // Only a first `--help` asks for help. A later one may be data: `cli create /a --help`.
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
 * Runs the shell, or the single command in `argv`. See HELP for the options.
 * @returns the exit code: that of the last command, or 1 if a script was run only in part
 */
export async function runCli(argv: readonly string[], io: CliIo): Promise<number> {
  const errors = new Output(io.errors, { alwaysEscapes: true });

  try {
    const options = parseOptions(argv);
    return await run(options, io, errors);
  } catch (error) {
    errors.print(`${errorText(error)}\n`);
    return error instanceof CliError ? error.exitCode : 1;
  }
}

async function run(options: CliOptions, io: CliIo, errors: Output): Promise<number> {
  // In JSON, escaping control characters does not change the meaning.
  const output = new Output(io.output, { alwaysEscapes: options.json });
  const print = (text: string): void => output.print(text);
  const untilPrinted = async (): Promise<void> => {
    await output.untilPrinted();
    await errors.untilPrinted();
  };
  if (!options.json) print(`Connecting to ${options.server}\n`);

  // Until there is a prompt, events are simply printed. `interact` replaces this function.
  let interrupting: Interruption = (printEvent) => printEvent();
  const shell = new Shell({
    ...options,
    interactive: options.command.length === 0,
    print,
    printError: (text) => errors.print(text),
    streaming: { printAll: (pieces) => output.printAll(pieces), untilPrinted, showProgress },
    interrupting: (printEvent) => interrupting(printEvent),
  });

  try {
    if (options.waitForConnection) await connectedWithin(shell, options.timeoutMs);

    if (options.command.length > 0) {
      await shell.run(options.command);
    } else {
      if (!options.json) print("Welcome to ZooKeeper!\n");
      const lines = io.terminal
        ? typedLines(shell, io, (hook) => {
            interrupting = hook;
          })
        : pipedLines(io.input);

      for await (const line of lines) {
        // Nobody reads the output any more, and the input may never end.
        if (output.isClosed && line !== "") return 1;

        await shell.line(line);
        endProgress();

        await untilPrinted();
        if (shell.ended) break;
      }
    }

    // A user at a terminal has seen each error, but the caller of a script sees only this code.
    return shell.exitCode || (shell.hasFailed && !io.terminal ? 1 : 0);
  } finally {
    await shell.close();
  }
}

/**
 * The lines of a pipe or a file. In newer versions of Node, readline also ends a line at U+2028 and
 * U+2029, which would cut a path or a value short.
 */
async function* pipedLines(input: Readable): AsyncGenerator<string> {
  let unfinished = "";
  for await (const chunk of input.setEncoding("utf8")) {
    const lines = (unfinished + chunk).split(/[\r\n]/);
    unfinished = lines.pop()!;
    yield* lines;
  }
  yield unfinished;
}

/** The lines that the user types. A prompt is shown whenever the next one is needed. */
async function* typedLines(
  shell: Shell,
  { input, output }: CliIo,
  setInterruption: (hook: Interruption) => void,
): AsyncGenerator<string> {
  const reader = createInterface({
    input,
    output,
    terminal: true,
    completer: (line, callback) => {
      complete(line, Shell.commandNames, shell.zk).then(
        (result) => callback(null, result),
        callback,
      );
    },
  });

  let isPrompting = false;
  const showPrompt = (): void => {
    isPrompting = true;
    reader.setPrompt(shell.prompt);
    reader.prompt();
  };

  setInterruption((print) => {
    print();
    if (!isPrompting) return;

    // The event has interrupted the line being typed, so the line is shown again. The prompt is
    // renewed too, because it contains the state of the connection, which may have changed.
    reader.setPrompt(shell.prompt);
    reader.prompt(true);
  });

  reader.on("SIGINT", () => {
    reader.close();

    // A command can run for many minutes. Without its session, it ends at its next request.
    if (!isPrompting) {
      endProgress();
      output.write("Interrupted. The shell closes its session.\n");
      shell.ended = true;
      void shell.close();
    }
  });

  try {
    showPrompt();
    for await (const line of reader) {
      isPrompting = false;
      yield line;
      showPrompt();
    }
  } finally {
    isPrompting = false;
    reader.close();
  }
}

/**
 * Waits for the connection. If it does not come in time, this fails with zkCli's message, and a
 * second line with the reason for each server.
 */
async function connectedWithin(shell: Shell, timeoutMs: number): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<never>((_, reject) => {
    timer = setTimeout(() => {
      const reasons = shell.zk.core.outage?.message ?? "";
      reject(new CliError(`KeeperErrorCode = ConnectionLoss\n${reasons}`.trim()));
    }, timeoutMs);
  });

  try {
    await Promise.race([shell.zk.connected(), timeout]);
  } finally {
    clearTimeout(timer);
  }
}

function parseOptions(argv: readonly string[]): CliOptions {
  let server = "localhost:2181";
  let timeoutMs = 30_000;
  let readOnly = false;
  let waitForConnection = false;
  let configFile: string | null = null;
  const properties: string[] = [];
  let json = false;

  // Options are taken from the front. What remains is the command.
  const rest = [...argv];
  const given = new Set<string>();
  const takeValue = (option: string): string => {
    if (given.has(option)) throw new CliError(`Option given twice: ${option}`);
    given.add(option);

    const value = rest.shift();
    if (value === undefined) throw new CliError(`Error: no argument found for option ${option}`);
    return value;
  };

  while (rest[0]?.startsWith("-") === true) {
    const option = rest.shift()!;
    switch (option) {
      case "-server":
        server = takeValue(option);
        break;
      case "-timeout":
        timeoutMs = Number(takeValue(option));
        if (!Number.isInteger(timeoutMs) || timeoutMs <= 0) {
          throw new CliError("-timeout must be a number of milliseconds");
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
        configFile = takeValue(option);
        break;
      default:
        if (!option.startsWith("-D")) throw unrecognized(option);
        properties.push(option);
    }
  }

  return {
    server,
    timeoutMs,
    readOnly,
    waitForConnection,
    ...readSettings(configFile, properties),
    json,
    command: rest,
  };
}

/** zkCli's message, and a second line if the help has an option with a similar name. */
function unrecognized(option: string): CliError {
  const meant = closestName(option, HELP.match(/(?<=^ {2})-[a-z-]+(?= )/gm) ?? []);
  const hint = meant === undefined ? "" : `\nDid you mean ${meant}?`;
  return new CliError(`Unrecognized option: ${option}${hint}`);
}

/** Reads the settings from the client's configuration file and the `-D` flags. */
function readSettings(file: string | null, properties: readonly string[]): ClientConfiguration {
  try {
    checkClientFlags();
    return readClientConfiguration(file, systemProperties(properties));
  } catch (error) {
    throw new CliError((error as Error).message);
  }
}

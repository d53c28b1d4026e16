/**
 * What all command lines of the repository share, on top of commander: wrong usage is answered with a sentence and exit
 * code 2, and numbers are parsed in one way.
 */

import { parseArgs } from "node:util";
import { Command, CommanderError, InvalidArgumentError, type OptionValues } from "@commander-js/extra-typings";
import { FileFormatError } from "../common/errors.ts";

/** Wrong usage that the declaration of the options cannot express; the message is a full sentence. */
export class UsageError extends Error {
  override readonly name = "UsageError";
}

const EXIT_CODE_OF_MISUSE = 2;

/** The parsed options of a command. */
export type OptionsOf<C extends { opts(): unknown }> = ReturnType<C["opts"]>;

/** The work of a command: receives the declared arguments, then the options, and returns the exit code. */
type Main<Args extends unknown[], Options> = (...given: [...Args, Options]) => number | Promise<number>;

/**
 * Begins the declaration of a command. `name` is what a user types, such as `npm run bench --`. Empty lines separate the
 * paragraphs of `description`, which are wrapped to the width of the terminal.
 */
export function commandLine(name: string, description: string): Command {
  const paragraphs = description.split("\n\n").map((text) => text.trim().replaceAll(/\n */g, " "));
  return new Command(name)
    .description(paragraphs.join("\n\n"))
    .exitOverride()
    .configureOutput({ outputError: printMisuse });
}

export function setMain<Args extends unknown[], Options extends OptionValues>(
  command: Command<Args, Options>,
  main: NoInfer<Main<Args, Options>>,
): void {
  command.action(async () => {
    process.exitCode = await main(...command.processedArgs, command.opts());
  });
}

/** Parses the arguments, runs the command and sets `process.exitCode`. Wrong usage and damaged files are reported. */
export async function execute<Args extends unknown[], Options extends OptionValues>(
  command: Command<Args, Options>,
  args: readonly string[],
): Promise<void> {
  try {
    await command.parseAsync(args, { from: "user" });
  } catch (error) {
    if (error instanceof UsageError) process.stderr.write(`${error.message}\n`);
    else if (error instanceof FileFormatError) process.stderr.write(`${error.message}\n`);
    else if (!(error instanceof CommanderError)) throw error;
    // commander also throws after it has printed the help that was asked for.
    process.exitCode = error instanceof CommanderError && error.exitCode === 0 ? 0 : EXIT_CODE_OF_MISUSE;
  }
}

/**
 * Runs a development tool with the arguments of this process. It ends silently when its output is closed (`… | head`).
 *
 * ```ts
 * const command = commandLine("npm run x --", "Does x.").argument("[files...]").option("--runs <n>", "…", integer(1), 3);
 * await runTool(command, (files, { runs }) => 0);
 * ```
 */
export function runTool<Args extends unknown[], Options extends OptionValues>(
  command: Command<Args, Options>,
  main: NoInfer<Main<Args, Options>>,
): Promise<void> {
  onClosedOutput(() => process.exit());
  setMain(command, main);
  return execute(command, process.argv.slice(2));
}

/** For a script that works at the top level: returns its arguments, or exits after help or wrong usage. */
export async function argumentsOf<Args extends unknown[], Options extends OptionValues>(
  command: Command<Args, Options>,
): Promise<[...Args, Options]> {
  let parsed: [...Args, Options] | undefined;
  await runTool(command, (...given) => {
    parsed = given;
    return 0;
  });
  return parsed ?? process.exit();
}

/** Calls `then` instead of failing when the reader of the output has exited. */
export function onClosedOutput(then: () => void): void {
  for (const stream of [process.stdout, process.stderr]) {
    stream.on("error", (error: NodeJS.ErrnoException) => {
      if (error.code !== "EPIPE") throw error;
      then();
    });
  }
}

/** Parser of a whole number within inclusive bounds. */
export function integer(least: number, most = Number.POSITIVE_INFINITY): (text: string) => number {
  const range = Number.isFinite(most) ? `from ${least} to ${most}` : `of at least ${least}`;
  return numberParser(`a whole number ${range}`, (value) => Number.isInteger(value) && value >= least && value <= most);
}

/** Parser of a number that may have a fraction. */
export function atLeast(least: number): (text: string) => number {
  return numberParser(`a number of at least ${least}`, (value) => value >= least);
}

export const positive = numberParser("a number above 0", (value) => value > 0);

export function commaList(text: string): string[] {
  return text.split(",");
}

function numberParser(expected: string, isValid: (value: number) => boolean): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (text.trim() !== "" && Number.isFinite(value) && isValid(value)) return value;
    throw new InvalidArgumentError(`It must be ${expected}.`);
  };
}

/** Turns commander's `error: unknown option '--x'` into a sentence. */
function printMisuse(message: string): void {
  const sentence = message.replace(/^error: (.)(.*?)\.?$/m, (_, first, rest) => `${first.toUpperCase()}${rest}.`);
  process.stderr.write(`${sentence.trimEnd()}\nSee --help.\n`);
}

// Everything below is being replaced by `commandLine` and `runTool`.

/**
 * `main` receives the arguments and returns the exit code. Errors other than invalid arguments are printed with their
 * stack.
 */
export async function runCommand(usage: string, main: (args: string[]) => number | Promise<number>): Promise<void> {
  endWhenUnread();
  const args = process.argv.slice(2);
  if (args.includes("--help") || args.includes("-h")) {
    process.stdout.write(`${usage.trim()}\n`);
    return;
  }
  try {
    process.exitCode = await main(args);
  } catch (error) {
    if (!isMisuse(error)) throw error;
    process.stderr.write(`${sentenceOf(error)}\nSee --help.\n`);
    process.exitCode = EXIT_CODE_OF_MISUSE;
  }
}

/** Arguments of a command without options. Throws the errors of Node's parser. */
export function filesOnly(args: readonly string[]): string[] {
  return parseArgs({ args: [...args], options: {}, allowPositionals: true }).positionals;
}

/** Arguments of a command that takes none. Throws the errors of Node's parser. */
export function noArguments(args: readonly string[]): void {
  parseArgs({ args: [...args], options: {} });
}

/** The reader of the output has exited, so the command can stop. */
export function endWhenUnread(): void {
  for (const stream of [process.stdout, process.stderr]) {
    stream.on("error", (error: NodeJS.ErrnoException) => {
      if (error.code !== "EPIPE") throw error;
      process.exit();
    });
  }
}

/** Returns only the first sentence of a message by Node's parser. */
function sentenceOf({ message }: Error): string {
  return message.replace(/\. To specify a positional argument .*$/s, "").replace(/\.?$/, ".");
}

/** Whether the error was thrown by Node's argument parser, whose first sentence describes the problem. */
export function isMisuse(error: unknown): error is Error {
  if (error instanceof UsageError) return true;
  return error instanceof Error && "code" in error && String(error.code).startsWith("ERR_PARSE_ARGS");
}

/**
 * What all command lines of the repository share, on top of commander: wrong usage is answered with
 * a sentence and exit code 2, and numbers are parsed in one way.
 */

import {
  Command,
  CommanderError,
  InvalidArgumentError,
  type Option,
  type OptionValues,
} from "@commander-js/extra-typings";
import { FileFormatError } from "../common/errors.ts";

/**
 * Wrong usage that the declaration of the options cannot express. The message is a full sentence,
 * and is printed without a stack trace.
 */
export class UsageError extends Error {
  override readonly name = "UsageError";
}

const EXIT_CODE_OF_MISUSE = 2;

/** The parsed options of a command. */
export type OptionsOf<C extends { opts(): unknown }> = ReturnType<C["opts"]>;

/** Takes the arguments of a command as they were typed, and returns the exit code. */
export type Runnable = (args: readonly string[]) => Promise<number>;

/**
 * The function that does a command's work. It receives the declared arguments and then the options,
 * and returns the exit code.
 */
type Main<Args extends unknown[], Options> = (
  ...argumentsAndOptions: [...Args, Options]
) => number | Promise<number>;

/**
 * Begins the declaration of a command. `name` is what a user types, such as `npm run bench --`.
 * Empty lines separate the paragraphs of `description`, which are wrapped to the width of the
 * terminal.
 */
export function commandLine(name: string, description: string): Command {
  const paragraphs = description.split("\n\n").map((text) => text.trim().replaceAll(/\n */g, " "));
  return new Command(name)
    .description(paragraphs.join("\n\n"))
    .exitOverride()
    .configureOutput({ outputError: printMisuse });
}

/**
 * Joins the declaration of a command and its work. Wrong usage and damaged files are reported in
 * one message, with exit code 2.
 */
export function runnable<Args extends unknown[], Options extends OptionValues>(
  command: Command<Args, Options>,
  main: NoInfer<Main<Args, Options>>,
): Runnable {
  // commander would let a second value replace the first.
  const given = new Set<Option>();
  for (const option of command.options.filter(takesOneValue)) {
    command.on(`option:${option.name()}`, () => {
      if (given.has(option)) {
        throw new UsageError(`Option '${option.flags}' can be given only once.\nSee --help.`);
      }
      given.add(option);
    });
  }

  return async (args) => {
    try {
      given.clear();
      refuseOptionAsValue(command.options, args);
      command.parse(args, { from: "user" });
      return await main(...command.processedArgs, command.opts());
    } catch (error) {
      // commander also throws after it has printed the help that was asked for.
      if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : EXIT_CODE_OF_MISUSE;
      if (!(error instanceof UsageError || error instanceof FileFormatError)) throw error;

      process.stderr.write(`${error.message}\n`);
      return EXIT_CODE_OF_MISUSE;
    }
  };
}

/** An option collects its values if it is variadic, or if its own parser takes the earlier ones. */
function takesOneValue({ required, optional, variadic, parseArg, argChoices }: Option): boolean {
  const collects = variadic || (argChoices === undefined && parseArg?.length === 2);
  return (required || optional) && !collects;
}

/**
 * commander takes whatever follows an option as its value. With an empty variable, `--auth $SECRET
 * --dry-run` would then not be a dry run. A value that begins with a dash can be given as
 * `--name=-value`.
 */
function refuseOptionAsValue(options: readonly Option[], args: readonly string[]): void {
  for (const [at, arg] of args.entries()) {
    if (arg === "--") return;

    // `required` means that the option takes a value. A negative number counts as a value.
    const option = options.find(
      ({ long, short, required }) => required && (arg === long || arg === short),
    );
    const isFollowedByOption = /^-\D/.test(args[at + 1] ?? "");
    if (option !== undefined && isFollowedByOption) {
      throw new UsageError(`Option '${option.flags}' argument missing.\nSee --help.`);
    }
  }
}

/**
 * Runs a development tool with the arguments of this process. It ends silently when its output is
 * closed (`… | head`).
 *
 * ```ts
 * const command = commandLine("npm run x --", "Does x.")
 *   .argument("[files...]")
 *   .option("--runs <n>", "…", integer(1), 3);
 * await runTool(command, (files, { runs }) => 0);
 * ```
 */
export async function runTool<Args extends unknown[], Options extends OptionValues>(
  command: Command<Args, Options>,
  main: NoInfer<Main<Args, Options>>,
): Promise<void> {
  onClosedOutput(() => process.exit());
  process.exitCode = await runnable(command, main)(process.argv.slice(2));
}

/** Calls `onClosed` instead of failing when the program that reads our output has exited. */
export function onClosedOutput(onClosed: () => void): void {
  for (const stream of [process.stdout, process.stderr]) {
    stream.on("error", (error: NodeJS.ErrnoException) => {
      if (error.code === "EPIPE") return onClosed();

      // The output is incomplete, for example because its disk is full.
      if (stream === process.stdout) console.error(`Cannot write the output: ${error.message}`);
      process.exit(1);
    });
  }
}

/** A parser for an option's value: a whole number within inclusive bounds. */
export function integer(min: number, max = Number.POSITIVE_INFINITY): (text: string) => number {
  const range = Number.isFinite(max) ? `from ${min} to ${max}` : `of at least ${min}`;
  return numberParser(
    `an integer ${range}`,
    (value) => Number.isInteger(value) && value >= min && value <= max,
  );
}

/** A parser for an option's value: a number that may have a fraction. */
export function atLeast(min: number): (text: string) => number {
  return numberParser(`a number of at least ${min}`, (value) => value >= min);
}

/** Parses an option's value as a number above 0. */
export const positive = numberParser("a number above 0", (value) => value > 0);

/** Parses an option's value as a list: "a,b,c". */
export function commaList(text: string): string[] {
  return text.split(",");
}

/** `expected` completes the error message "It must be …". */
function numberParser(
  expected: string,
  isValid: (value: number) => boolean,
): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (text.trim() !== "" && Number.isFinite(value) && isValid(value)) return value;
    throw new InvalidArgumentError(`It must be ${expected}.`);
  };
}

/** Turns commander's `error: unknown option '--x'` into a sentence. */
function printMisuse(message: string): void {
  const sentence = message.replace(
    /^error: (.)(.*?)\.?$/m,
    (_, first, rest) => `${first.toUpperCase()}${rest}.`,
  );
  process.stderr.write(`${sentence.trimEnd()}\nSee --help.\n`);
}

/**
 * The syntax of the shell's command lines, which is that of zkCli: how a line is split into words,
 * and the words into options and positional arguments.
 */
import { BLANKS } from "../../common/blanks.ts";

/** Exit code for an unknown command, as in a Unix shell. */
export const COMMAND_NOT_FOUND = 127;

/** Ends a command with a message and an exit code. */
export class CliError extends Error {
  override readonly name = "CliError";
  readonly exitCode: number;

  constructor(message: string, exitCode = 1) {
    super(message);
    this.exitCode = exitCode;
  }
}

/** A word in quotes that a blank or the end of the line follows, or else any other word. */
const WORD = new RegExp(`(?:"([^"]*)"|'([^']*)')(?![^${BLANKS}])|[^${BLANKS}]+`, "g");

/**
 * Splits a line into words. Quoted words keep their spaces and lose their quotes
 * (ZooKeeperMain.MyCommandOptions.parseCommand).
 * @throws CliError if a quote is not closed. zkCli drops it, and so runs another command.
 */
export function splitLine(line: string): string[] {
  // No command begins with a space of any kind, but a file may begin with a byte order mark.
  return Array.from(line.trimStart().matchAll(WORD), ([word, doubleQuoted, singleQuoted]) => {
    const quoted = doubleQuoted ?? singleQuoted;
    if (quoted === undefined && /^["']/.test(word)) {
      throw new CliError("A word that begins with a quote must end with the next such quote");
    }
    return quoted ?? word;
  });
}

/** The parsed arguments of a command. Options are named without their dash. */
export interface Arguments {
  /** The positional arguments, in order. */
  readonly words: readonly string[];
  /** Whether the option was given. */
  has(option: string): boolean;
  /** The option's value: "" if it takes none, undefined if it was not given. */
  value(option: string): string | undefined;
}

/**
 * Separates options from positional arguments. Options can be at any position and can be combined
 * (`-se`), as in zkCli, which uses Commons CLI.
 * @param spec the letters of the command's options, with a colon after each that takes a value:
 * "sev:". Long options follow after vertical bars, and all take a value: "sv:|file:"
 * @throws CliError if an option is unknown, lacks its value or has two, or if a word is not UTF-8
 */
export function parseArguments(args: readonly string[], spec: string): Arguments {
  // Node decodes any bytes that are not UTF-8 as this character, so the original is lost.
  if (args.some((arg) => arg.includes("\ufffd"))) {
    throw new CliError("The command is not valid UTF-8. Convert it, or use set -b for other bytes");
  }

  const [letters = "", ...longOptions] = spec.split("|");
  const words: string[] = [];
  const options = new Map<string, string>();
  const remaining = [...args];

  const takeValue = (option: string): string => {
    const value = remaining.shift();
    if (value === undefined) throw new CliError(`Missing argument for option: ${option}`);
    return value;
  };

  const setValue = (option: string, value: string): void => {
    if (options.has(option)) throw new CliError(`Option given twice: -${option}`);
    options.set(option, value);
  };

  const parseLetters = (arg: string): void => {
    for (let index = 1; index < arg.length; index++) {
      const option = arg[index]!;
      if (option === ":" || !letters.includes(option)) {
        throw new CliError(`Unrecognized option: ${arg}`);
      }

      const takesValue = letters[letters.indexOf(option) + 1] === ":";
      if (takesValue) {
        // The value is the rest of this argument, as in `-v3`, or else the next argument.
        const rest = arg.slice(index + 1);
        setValue(option, rest === "" ? takeValue(option) : rest);
        return;
      }

      options.set(option, "");
    }
  };

  while (remaining.length > 0) {
    const arg = remaining.shift()!;
    const name = arg.slice(1);
    // A negative number is data or a version, not an option.
    const isOption = /^-\D/.test(arg);

    if (arg === "--") {
      words.push(...remaining.splice(0));
    } else if (!isOption) {
      words.push(arg);
    } else if (longOptions.includes(`${name}:`)) {
      setValue(name, takeValue(name));
    } else {
      parseLetters(arg);
    }
  }

  return { words, has: (option) => options.has(option), value: (option) => options.get(option) };
}

/** Parses an integer like Java's Integer.parseInt. */
export function parseInteger(text: string): number {
  const number = Number(text);
  if (!/^[+-]?\d+$/.test(text) || number < -(2 ** 31) || number >= 2 ** 31) {
    throw new CliError(`For input string: "${text}"`);
  }
  return number;
}

/** Decodes Base64, with or without padding. Node alone would skip the characters that are wrong. */
export function parseBase64(text: string): Buffer {
  const digits = text.replace(/==?$/, "");
  if (!/^[A-Za-z0-9+/]*$/.test(digits) || digits.length % 4 === 1) {
    throw new CliError("With -b, the data must be in Base64");
  }
  return Buffer.from(digits, "base64");
}

/** Ends a command with a message and an exit code. */
export class CliError extends Error {
  override readonly name = "CliError";
  readonly exitCode: number;

  constructor(message: string, exitCode = 1) {
    super(message);
    this.exitCode = exitCode;
  }
}

/** Quoted words keep their spaces (ZooKeeperMain.MyCommandOptions.parseCommand). */
export function splitLine(line: string): string[] {
  const words: string[] = [];
  for (const [, word = ""] of line.trim().matchAll(/\s*([^"']\S*|"[^"]*"|'[^']*')\s*/g)) {
    const quoted = /^(["'])(.*)\1$/s.exec(word);
    words.push(quoted === null ? word : quoted[2]!);
  }
  return words;
}

export interface Arguments {
  /** Arguments other than options, without the command, in order. */
  readonly words: readonly string[];
  has(option: string): boolean;
  value(option: string): string | undefined;
}

/**
 * Options can be at any position and can be combined (`-se`), as in zkCli, which uses Commons CLI.
 * @param spec options of the command; a colon after an option means that it takes a value: "sev:".
 * Long options follow after a vertical bar: "sv:|file:"
 */
export function parseArguments(args: readonly string[], spec: string): Arguments {
  const words: string[] = [];
  const options = new Map<string, string>();
  const [letters = "", ...long] = spec.split("|");
  const takesValue = (option: string): boolean => letters[letters.indexOf(option) + 1] === ":";
  for (let i = 0; i < args.length; i++) {
    const arg = args[i]!;
    if (arg === "--") {
      words.push(...args.slice(i + 1));
      break;
    }
    // A negative number is data or a version, not an option.
    if (!/^-\D/.test(arg)) {
      words.push(arg);
      continue;
    }
    if (long.includes(`${arg.slice(1)}:`)) {
      const value = args[++i];
      if (value === undefined) throw new CliError(`Missing argument for option: ${arg.slice(1)}`);
      options.set(arg.slice(1), value);
      continue;
    }
    for (let at = 1; at < arg.length; at++) {
      const option = arg[at]!;
      if (option === ":" || !letters.includes(option)) {
        throw new CliError(`Unrecognized option: ${arg}`);
      }
      if (!takesValue(option)) {
        options.set(option, "");
        continue;
      }
      const value = at + 1 < arg.length ? arg.slice(at + 1) : args[++i];
      if (value === undefined) throw new CliError(`Missing argument for option: ${option}`);
      options.set(option, value);
      break;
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

/** Exit code for an unknown command, as in a shell. */
export const COMMAND_NOT_FOUND = 127;

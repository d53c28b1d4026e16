/**
 * Common behaviour of all commands in the repository: `--help` prints the usage, a wrong option is answered with a
 * sentence, and they end silently when their output is closed (`… | head`).
 */

import { parseArgs } from "node:util";

/** Invalid arguments; the message is a full sentence. */
export class UsageError extends Error {
  override readonly name = "UsageError";
}

const EXIT_CODE_OF_MISUSE = 2;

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

/**
 * What a command of the shell is. The shell (shell.ts) is Zoetrope's counterpart of zkCli. It
 * parses a line, looks the command up in commands.ts, and runs it with a `CommandScope`.
 */

import type { Sequence } from "../batches.ts";
import type { Watcher, ZooKeeper } from "../index.ts";
import type { Arguments } from "./line-syntax.ts";

/** What a command can use. */
export interface CommandScope {
  readonly zk: ZooKeeper;

  /** The watcher for every watch that a command sets. It prints the events. */
  readonly watcher: Watcher;

  /** Whether `--json` was given, so that the output is read by a program. */
  readonly json: boolean;

  /** Whether commands are typed interactively. */
  readonly interactive: boolean;

  /** The servers' jute.maxbuffer, if the user has given it. */
  readonly maxRequestBytes: number | undefined;

  /** Prints text to the standard output, without adding a newline. */
  print(text: string): void;

  /** Prints output of any length, only as fast as it is read. Stops early if nobody reads it. */
  printAll(pieces: Sequence<string>): Promise<void>;

  /** Resolves when the readers of both outputs have taken what was printed so far. */
  untilPrinted(): Promise<void>;

  /** Says how far the command is. `describe` is called only when a terminal needs a new text. */
  showProgress(describe: () => string): void;

  /** Prints a result: with `--json` the value itself, otherwise its text. */
  show(value: unknown, text: () => string): void;

  /** Prints a line to the error output, where zkCli also confirms creates. */
  printErrorLine(line: string): void;
}

/** One command, such as `ls` or `create`. */
export interface Command {
  /** Its arguments, as `help` shows them. */
  readonly usage: string;

  /**
   * The letters of its options. A colon follows each that takes a value, as in "sv:". Long options
   * follow after a vertical bar. See `parseArguments`.
   */
  readonly options: string;

  /** The letters of options that exclude each other. */
  readonly exclusive?: string;

  /** With fewer positional arguments than this, the usage is printed instead. */
  readonly minWords: number;

  /**
   * Only a comment may follow this many positional arguments. Each command that changes something
   * has this limit, because a surplus word usually is the rest of a path or a value.
   */
  readonly maxWords?: number;

  /** The position at which a `#` begins a comment. Default: `maxWords`. */
  readonly commentFrom?: number;

  /** Runs the command. The shell prints what it throws. */
  run(scope: CommandScope, args: Arguments): Promise<void>;
}

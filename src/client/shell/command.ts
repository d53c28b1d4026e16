import type { Watcher, ZooKeeper } from "../index.ts";
import type { Arguments } from "./line-syntax.ts";

/** What a command can use. */
export interface CommandScope {
  readonly zk: ZooKeeper;
  /** Prints events of watches. */
  readonly watcher: Watcher;
  print(text: string): void;
  /** Prints a result: with `--json` the value itself, otherwise its text. */
  show(value: unknown, text: () => string): void;
  /** Whether `--json` was given, so that the output is read by a program. */
  readonly json: boolean;
  /** Whether commands are typed interactively. */
  readonly interactive: boolean;
  /** Prints a line to the error output, where zkCli also confirms creates. */
  complain(line: string): void;
}

export interface Command {
  /** Arguments as shown by `help`. */
  readonly usage: string;
  /** Options for `parseArguments`. */
  readonly options: string;
  /** With fewer words than this, the usage is printed. */
  readonly words: number;
  run(scope: CommandScope, args: Arguments): Promise<void>;
}

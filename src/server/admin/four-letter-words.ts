/**
 * Four-letter words: the operator's commands as text. The first four bytes of a new client
 * connection select the command; the connection is closed after the answer (Apache ZooKeeper's
 * server.command.*).
 */
import type { Buffer } from "node:buffer";
import type { Arguments, Command } from "./command.ts";
import { COMMANDS } from "./commands/index.ts";
import type { OperatedServer } from "./view.ts";

const NOT_SERVING = "This ZooKeeper instance is not currently serving requests\n";

/** Sent by telnet on Ctrl-C; the connection is closed without an answer. */
const TELNET_CLOSE = "\xff\xf4\xff\xfd";

const WORDS: ReadonlyMap<string, Command> = new Map(
  COMMANDS.flatMap((command) => (command.word === null ? [] : [[command.word, command] as const])),
);

export class FourLetterWords {
  readonly #server: OperatedServer;
  readonly #enabled: ReadonlySet<string>;

  constructor(server: OperatedServer) {
    this.#server = server;
    const { fourLetterWordWhitelist: list, readOnlyModeEnabled } = server.view.config;
    const enabled = new Set(list.includes("*") ? WORDS.keys() : list);
    // Clients use isro to find a read-write server.
    if (readOnlyModeEnabled) enabled.add("isro");
    this.#enabled = enabled;
  }

  /**
   * @param word the first four bytes as latin1
   * @param rest the bytes after them
   * @returns the answer, which is computed while it is read; null if the bytes are no such word,
   * but the length of a frame
   */
  pieces(word: string, rest: Buffer): Iterable<string> | null {
    if (word === TELNET_CLOSE) return [];
    const command = WORDS.get(word);
    if (command === undefined) return null;
    if (!this.#enabled.has(word)) {
      return [`${word} is not executed because it is not in the whitelist.\n`];
    }
    return this.#run(command, argumentsIn(rest));
  }

  /** The whole answer at once. */
  answer(word: string, rest: Buffer): string | null {
    const pieces = this.pieces(word, rest);
    return pieces === null ? null : [...pieces].join("");
  }

  *#run(command: Command, args: Arguments): Generator<string> {
    const refused = command.whileNotServing === null && this.#server.view.mode() === null;
    const text = refused ? NOT_SERVING : command.text(this.#server, args);
    yield* typeof text === "string" ? [text] : text;
  }
}

/** Only stmk has an argument: a long after the word. */
function argumentsIn(rest: Buffer): Arguments {
  // The bytes are no longer valid when the command runs.
  const mask = String(rest.length >= 8 ? rest.readBigInt64BE(0) : 0n);
  return (name) => (name === "traceMask" ? mask : undefined);
}

/**
 * Four-letter words: the operator's commands as text, as in `echo srvr | nc localhost 2181` (Apache
 * ZooKeeper's server.command.*).
 *
 * The first four bytes of a new client connection are either such a word or the length of the
 * client's first frame. After the answer to a word, the connection is closed. Only the words in
 * `4lw.commands.whitelist` are executed. The commands themselves are defined in commands/.
 */
import type { Buffer } from "node:buffer";
import type { WordText } from "../requests/connection/word-answers.ts";
import type { Arguments, Command } from "./command.ts";
import { COMMANDS } from "./commands/index.ts";
import type { OperatedServer } from "./view.ts";

const NOT_SERVING = "This ZooKeeper instance is not currently serving requests\n";

/** Sent by telnet on Ctrl-C; the connection is closed without an answer. */
const TELNET_CLOSE = "\xff\xf4\xff\xfd";

/** Without `zoetrope.keeperExtensions`, this word is unknown, as it is to Apache ZooKeeper. */
const KEEPER_WORD = "ftfl";

const WORDS: ReadonlyMap<string, Command> = new Map(
  COMMANDS.flatMap((command) => (command.word === null ? [] : [[command.word, command] as const])),
);

/** Recognizes and answers the four-letter words of one server. */
export class FourLetterWords {
  readonly #server: OperatedServer;
  readonly #enabled: ReadonlySet<string>;

  constructor(server: OperatedServer) {
    this.#server = server;

    const { fourLetterWordWhitelist: whitelist, readOnlyModeEnabled } = server.view.config;
    const enabled = new Set(whitelist.includes("*") ? WORDS.keys() : whitelist);

    // Clients use isro to find a read-write server.
    if (readOnlyModeEnabled) enabled.add("isro");

    // Any client can read the same from /keeper/feature_flags, so the word needs no whitelist.
    enabled.add(KEEPER_WORD);
    this.#enabled = enabled;
  }

  /**
   * Answers a word in short pieces, which are computed while they are read.
   *
   * @param word the first four bytes of the connection, as Latin-1
   * @param rest the bytes after them
   * @returns null if the bytes are not a known word, and so must be the length of a frame
   */
  pieces(word: string, rest: Buffer): WordText | null {
    if (word === TELNET_CLOSE) return [];

    const command = WORDS.get(word);
    if (command === undefined) return null;
    if (word === KEEPER_WORD && !this.#server.view.config.keeperExtensions) return null;

    if (!this.#enabled.has(word)) {
      return [`${word} is not executed because it is not in the whitelist.\n`];
    }

    return this.#run(command, argumentsIn(rest));
  }

  /** Like `pieces`, but returns the whole answer at once. The host must be a simulated one. */
  answer(word: string, rest: Buffer): string | null {
    const pieces = this.pieces(word, rest);
    return pieces === null ? null : [...pieces].join("");
  }

  *#run(command: Command, args: Arguments): WordText {
    if (command.showsFilesIn.includes("text")) {
      let isListed = false;
      this.#server.view.host.listDataFiles(() => {
        isListed = true;
      });
      while (!isListed) yield null;
    }

    const isRefused = command.whileNotServing === null && this.#server.view.mode() === null;
    const text = isRefused ? NOT_SERVING : command.text(this.#server, args);
    yield* typeof text === "string" ? [text] : text;
  }
}

/** Only stmk has an argument: the trace mask, as a binary long after the word. */
function argumentsIn(rest: Buffer): Arguments {
  // The bytes are decoded now, because they are no longer valid when the command runs.
  const mask = String(rest.length >= 8 ? rest.readBigInt64BE(0) : 0n);
  return (name) => (name === "traceMask" ? mask : undefined);
}

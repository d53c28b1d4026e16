/**
 * Sends the answers to four-letter words (`ruok`, `mntr`, `wchp`, ...). A list of all watches can
 * have hundreds of megabytes, and must neither block the event loop nor fill the memory. So answers
 * are created in parts, for a few milliseconds of each turn. A connection gets its next part only
 * when it has accepted the earlier ones.
 */

import { stackOf } from "../../../common/errors.ts";
import type { Logger } from "../../../common/io/environment.ts";
import { threshold } from "../../../common/threshold.ts";
import { CLIENT_SLICE_MS, TimeSlice } from "../../../common/time-slice.ts";
import type { ServingOptions } from "../base/serving-options.ts";
import type { ClientConnection } from "./client-connection.ts";
import { awaitsFirstFrame } from "./connection-table.ts";
import type { Connections } from "./connections.ts";

const PART_CHARACTERS = threshold("word slice", 65_536, 200);

const FAILED = "The command failed. The server's log says why.\n";

/**
 * The answer to a word, in short pieces that are computed while they are read. A piece that is null
 * means that the answer waits for the host, which causes a turn when it is ready.
 */
export type WordText = Iterable<string | null>;
type Pieces = Iterator<string | null>;

/** What follows a part of an answer: nothing, more text, or a wait for the host. */
type Rest = "nothing" | "text" | "wait";

export class WordAnswers {
  readonly #connections: Connections;
  readonly #logger: Logger;
  readonly #slice: TimeSlice;

  /**
   * The rest of each unfinished answer, which is computed as it is read. The answer that has waited
   * longest is first.
   */
  readonly #answers = new Map<ClientConnection, Pieces>();

  constructor(
    connections: Connections,
    { stopwatch, logger }: Pick<ServingOptions, "stopwatch" | "logger">,
  ) {
    this.#logger = logger;
    this.#connections = connections;
    this.#slice = new TimeSlice(stopwatch, CLIENT_SLICE_MS);
  }

  /** Starts an answer: at once if no other is in progress, otherwise when its turn comes. */
  add(connection: ClientConnection, text: WordText): void {
    const pieces = text[Symbol.iterator]();
    if (this.#answers.size > 0 || this.#slice.isOver()) {
      this.#answers.set(connection, pieces);
    } else {
      this.#writePart(connection, pieces);
    }

    // Tools like nc end their side after the word. Once the host has read that end, it closes the
    // socket after the turn. So an answer that may take longer keeps the end unread.
    if (this.has(connection)) this.#connections.setReceiving(connection, { isReceiving: false });
  }

  /** Whether the connection has an unfinished answer. */
  has(connection: ClientConnection): boolean {
    return this.#answers.has(connection);
  }

  /** Called before the turn's output is sent. Returns whether another turn is needed. */
  endTurn(nowMs: number): boolean {
    this.#slice.renew();
    if (this.#answers.size === 0) return false;

    let needsTurn = false;
    for (const [connection, pieces] of [...this.#answers]) {
      if (!awaitsFirstFrame[connection.state]) {
        // The connection has ended before its answer.
        pieces.return?.();
        this.#answers.delete(connection);
      } else if (!connection.hasBacklog) {
        // This client waits for the server, so it must not be closed for its silence.
        connection.lastActiveMs = nowMs;

        const mustWait = connection.unflushedBytes > 0 || this.#slice.isOver();
        if (mustWait || this.#writePart(connection, pieces) === "text") needsTurn = true;
      }
    }

    this.#slice.renew();
    return needsTurn;
  }

  #writePart(connection: ClientConnection, pieces: Pieces): Rest {
    const { part, rest } = this.#nextPart(pieces);
    connection.output().raw(Buffer.from(part));

    // An unfinished answer goes to the end of the line.
    this.#answers.delete(connection);
    if (rest === "nothing") {
      this.#connections.step(connection, "WORD_ANSWERED");
    } else {
      this.#answers.set(connection, pieces);
    }

    return rest;
  }

  #nextPart(pieces: Pieces): { readonly part: string; readonly rest: Rest } {
    let part = "";
    try {
      while (part.length < PART_CHARACTERS.value) {
        const { done, value } = pieces.next();
        if (done === true) return { part, rest: "nothing" };
        if (value === null) return { part, rest: "wait" };
        part += value;
      }
      return { part, rest: "text" };
    } catch (error) {
      // A word changes neither the tree nor the log, so the server can go on without its answer.
      const message = "A four-letter word failed.";
      this.#logger({ level: "error", message, data: { error: stackOf(error) } });
      return { part: part + FAILED, rest: "nothing" };
    }
  }
}

/**
 * Sends the answers to four-letter words (`ruok`, `mntr`, `wchp`, ...). A list of all watches can
 * have hundreds of megabytes, and must neither block the event loop nor fill the memory. So answers
 * are created in parts, for a few milliseconds of each turn. A connection gets its next part only
 * when it has accepted the earlier ones.
 */
import { threshold } from "../../../common/threshold.ts";
import { CLIENT_SLICE_MS, type Stopwatch, TimeSlice } from "../../../common/time-slice.ts";
import type { ClientConnection } from "./client-connection.ts";
import { awaitsFirstFrame } from "./connection-table.ts";
import type { Connections } from "./connections.ts";

const PART_CHARACTERS = threshold("word slice", 65_536, 200);

export class WordAnswers {
  readonly #connections: Connections;
  readonly #slice: TimeSlice;

  /**
   * The rest of each unfinished answer, which is computed as it is read. The answer that has waited
   * longest is first.
   */
  readonly #answers = new Map<ClientConnection, Iterator<string>>();

  constructor(connections: Connections, stopwatch: Stopwatch) {
    this.#connections = connections;
    this.#slice = new TimeSlice(stopwatch, CLIENT_SLICE_MS);
  }

  /** Starts an answer: at once if no other is in progress, otherwise when its turn comes. */
  add(connection: ClientConnection, text: Iterable<string>): void {
    // Tools like nc end their side after the word, and the answer may take several turns. The
    // socket stays open for as long as that end is not read.
    this.#connections.setReceiving(connection, { isReceiving: false });

    const pieces = text[Symbol.iterator]();
    if (this.#answers.size > 0 || this.#slice.isOver()) {
      this.#answers.set(connection, pieces);
    } else {
      this.#writePart(connection, pieces);
    }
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
        if (mustWait || this.#writePart(connection, pieces) === "more") needsTurn = true;
      }
    }

    this.#slice.renew();
    return needsTurn;
  }

  #writePart(connection: ClientConnection, pieces: Iterator<string>): "more" | "done" {
    let part = "";
    while (part.length < PART_CHARACTERS.value) {
      const piece = pieces.next();
      if (piece.done === true) break;
      part += piece.value;
    }
    connection.output().raw(Buffer.from(part));

    this.#answers.delete(connection);
    if (part.length < PART_CHARACTERS.value) {
      this.#connections.step(connection, "WORD_ANSWERED");
      return "done";
    }

    // An unfinished answer goes to the end of the line.
    this.#answers.set(connection, pieces);
    return "more";
  }
}

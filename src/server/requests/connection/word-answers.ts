/**
 * Sends the answers to four-letter words (`ruok`, `mntr`, `wchp`, ...). A list of all watches can
 * have hundreds of megabytes, and must neither block the event loop nor fill the memory. So each
 * turn of the event loop creates one slice of one answer, and only for a connection that has
 * accepted the earlier slices.
 */
import type { Effects } from "../../../common/io/inputs-and-effects.ts";
import { threshold } from "../../../common/threshold.ts";
import type { ClientConnection } from "./client-connection.ts";
import { awaitsFirstFrame } from "./connection-table.ts";
import type { Connections } from "./connections.ts";

const SLICE_CHARACTERS = threshold("word slice", 65_536, 200);

interface Answer {
  /** The rest of the text, which is computed as it is read. */
  readonly pieces: Iterator<string>;

  /** Whether reading from the socket has been paused. */
  isSocketPaused: boolean;
}

export class WordAnswers {
  readonly #connections: Connections;

  /** The unfinished answers. The one that has waited longest is first. */
  readonly #answers = new Map<ClientConnection, Answer>();

  /** Whether the one slice of this turn has been created. */
  #hasWrittenSlice = false;

  constructor(connections: Connections) {
    this.#connections = connections;
  }

  /** Starts an answer: at once if no other is in progress, otherwise when its turn comes. */
  add(connection: ClientConnection, text: Iterable<string>): void {
    const answer = { pieces: text[Symbol.iterator](), isSocketPaused: false };
    if (this.#hasWrittenSlice || this.#answers.size > 0) {
      this.#answers.set(connection, answer);
      return;
    }

    this.#hasWrittenSlice = true;
    this.#writeSlice(connection, answer);
  }

  /** Whether the connection has an unfinished answer. */
  has(connection: ClientConnection): boolean {
    return this.#answers.has(connection);
  }

  /** Called before the turn's output is sent. Returns whether another turn is needed. */
  endTurn(nowMs: number, effects: Effects): boolean {
    let hasWrittenSlice = this.#hasWrittenSlice;
    this.#hasWrittenSlice = false;
    if (this.#answers.size === 0) return false;

    for (const [connection, answer] of this.#answers) {
      if (!awaitsFirstFrame[connection.state]) {
        // The connection has ended before its answer.
        answer.pieces.return?.();
        this.#answers.delete(connection);
      } else if (!hasWrittenSlice && !connection.hasBacklog) {
        hasWrittenSlice = true;
        connection.lastActiveMs = nowMs;
        this.#writeSlice(connection, answer);
      } else if (!answer.isSocketPaused) {
        // Tools like nc end their side after the word. Reading that end would close the socket
        // before the answer is sent.
        answer.isSocketPaused = true;
        effects.push({ type: "socket.pause", socket: connection.socket });
      }
    }

    return hasWrittenSlice && this.#answers.size > 0;
  }

  #writeSlice(connection: ClientConnection, answer: Answer): void {
    let slice = "";
    while (slice.length < SLICE_CHARACTERS.value) {
      const piece = answer.pieces.next();
      if (piece.done === true) break;
      slice += piece.value;
    }
    connection.output().raw(Buffer.from(slice));

    // An unfinished answer moves to the end of the map, where the loop of `endTurn` visits it
    // again.
    this.#answers.delete(connection);
    if (slice.length < SLICE_CHARACTERS.value) {
      this.#connections.step(connection, "WORD_ANSWERED");
    } else {
      this.#answers.set(connection, answer);
    }
  }
}

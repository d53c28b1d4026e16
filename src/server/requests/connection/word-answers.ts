/**
 * Sends the answers to four-letter words. A list of all watches can have hundreds of megabytes, so
 * each turn creates one slice of one answer, and only for a connection that has accepted the slices
 * before.
 */
import type { Effects } from "../../../common/io/inputs-and-effects.ts";
import { threshold } from "../../../common/threshold.ts";
import type { ClientConnection } from "./client-connection.ts";
import { awaitsFirstFrame } from "./connection-table.ts";
import type { Connections } from "./connections.ts";

const SLICE_CHARACTERS = threshold("word slice", 65_536, 200);

interface Answer {
  readonly pieces: Iterator<string>;
  paused: boolean;
}

export class WordAnswers {
  readonly #connections: Connections;
  /** The one that has waited longest is first. */
  readonly #answers = new Map<ClientConnection, Answer>();
  /** Whether the slice of this turn has been created. */
  #written = false;

  constructor(connections: Connections) {
    this.#connections = connections;
  }

  add(connection: ClientConnection, text: Iterable<string>): void {
    const answer = { pieces: text[Symbol.iterator](), paused: false };
    if (this.#written || this.#answers.size > 0) return void this.#answers.set(connection, answer);
    this.#written = true;
    this.#writeSlice(connection, answer);
  }

  has(connection: ClientConnection): boolean {
    return this.#answers.has(connection);
  }

  /** Called before the turn's output is sent. Returns whether another turn is needed. */
  endTurn(nowMs: number, effects: Effects): boolean {
    let written = this.#written;
    this.#written = false;
    if (this.#answers.size === 0) return false;
    for (const [connection, answer] of this.#answers) {
      if (!awaitsFirstFrame[connection.state]) {
        answer.pieces.return?.();
        this.#answers.delete(connection);
      } else if (!written && !connection.writing) {
        written = true;
        connection.heardMs = nowMs;
        this.#writeSlice(connection, answer);
      } else if (!answer.paused) {
        // Tools like nc end their side after the word. Reading that end would close the socket
        // before the answer is sent.
        answer.paused = true;
        effects.push({ type: "socket.pause", socket: connection.socket });
      }
    }
    return written && this.#answers.size > 0;
  }

  /**
   * An unfinished answer moves to the end of the queue, where the loop of `endTurn` visits it
   * again.
   */
  #writeSlice(connection: ClientConnection, answer: Answer): void {
    let slice = "";
    while (slice.length < SLICE_CHARACTERS.value) {
      const piece = answer.pieces.next();
      if (piece.done === true) break;
      slice += piece.value;
    }
    connection.output().raw(Buffer.from(slice));
    this.#answers.delete(connection);
    if (slice.length < SLICE_CHARACTERS.value) {
      this.#connections.step(connection, "WORD_ANSWERED");
    } else {
      this.#answers.set(connection, answer);
    }
  }
}

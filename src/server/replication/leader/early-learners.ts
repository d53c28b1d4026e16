/**
 * Holds the connections of learners that know the result of an election before the elected server
 * does. The votes of these learners decide the election, so they connect at the moment at which
 * they send them. A server that is LOOKING therefore opens its quorum port already, and keeps such
 * connections here until it leads. If the port were closed until then, every learner would have to
 * connect twice.
 */
import type { Effects } from "../../../common/io/inputs-and-effects.ts";
import type { Timers } from "../../../common/io/timers.ts";
import type { OwnPorts } from "../membership/own-ports.ts";

/** Id of the timer that ends the wait. */
export const EARLY_LEARNERS = "early-learners";

/**
 * How long connections wait for the end of the election. A learner tries for as long to connect to
 * a server whose port is closed (spec/peer/setup.ts).
 */
export const MAX_WAIT_MS = 500;

export interface EarlyLearnersOptions {
  readonly ports: Pick<OwnPorts, "open" | "close">;
  effects(): Effects;
  readonly timers: Timers;
}

/**
 * A learner introduces itself with some 50 bytes, and sends nothing else before the leader answers.
 */
export const MAX_INTRODUCTION_BYTES = 4096;

export interface EarlyLearner {
  readonly socket: number;
  readonly remote: { readonly host: string; readonly port: number };

  /** The bytes that the learner has sent so far. */
  received: Buffer;
}

export class EarlyLearners {
  readonly #options: EarlyLearnersOptions;

  /** The waiting connections by socket; null unless this server is LOOKING with an open port. */
  #waiting: Map<number, EarlyLearner> | null = null;

  constructor(options: EarlyLearnersOptions) {
    this.#options = options;
  }

  /** An election has begun: opens the quorum port. */
  open(): void {
    if (this.#waiting !== null) return;

    this.#waiting = new Map();
    this.#options.ports.open("quorum");
  }

  /** Another server leads, or the port cannot be opened: closes the port and all connections. */
  close(): void {
    if (this.#waiting === null) return;

    this.refuse();
    this.#waiting = null;
    this.#options.ports.close("quorum");
  }

  /**
   * This server leads, and takes over the open port.
   * @returns the connections that wait; null if the port is not open yet
   */
  take(): readonly EarlyLearner[] | null {
    const waiting = this.#waiting;
    if (waiting === null) return null;

    this.#waiting = null;
    this.#options.timers.clear(EARLY_LEARNERS);
    return [...waiting.values()];
  }

  /** Takes a new connection. Returns false if this server is not waiting to be elected. */
  accepted(socket: number, remote: EarlyLearner["remote"]): boolean {
    if (this.#waiting === null) return false;

    if (this.#waiting.size === 0) {
      this.#options.timers.set(EARLY_LEARNERS, MAX_WAIT_MS, () => this.refuse());
    }
    this.#waiting.set(socket, { socket, remote, received: Buffer.alloc(0) });
    return true;
  }

  /**
   * Keeps the bytes for the leader's role. A waiting connection must be read: otherwise its end
   * would not be noticed, and a learner that has connected again would seem to be connected twice.
   */
  data(socket: number, chunk: Buffer): void {
    const learner = this.#waiting?.get(socket);
    if (learner === undefined) return;

    learner.received = Buffer.concat([learner.received, chunk]);
    if (learner.received.length <= MAX_INTRODUCTION_BYTES) return;

    // This is no learner, and it must not fill the memory.
    this.closed(socket);
    this.#options.effects().push({ type: "socket.destroy", socket });
  }

  closed(socket: number): void {
    this.#waiting?.delete(socket);
  }

  /** Closes all waiting connections, so that their learners begin a new election. */
  refuse(): void {
    for (const socket of this.#waiting?.keys() ?? []) {
      this.#options.effects().push({ type: "socket.destroy", socket });
    }
    this.#waiting?.clear();
  }
}

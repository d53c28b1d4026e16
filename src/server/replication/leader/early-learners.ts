/**
 * Connections of learners that know the result of an election before the elected server does. Their
 * votes decide it, so they connect at the moment at which they send them. A server that is LOOKING
 * accepts these connections and answers when it leads; if its quorum port were closed until then,
 * every learner would have to connect twice.
 */
import type { Effects } from "../../../common/io/inputs-and-effects.ts";
import type { Timers } from "../../../common/io/timers.ts";
import type { OwnPorts } from "../own-ports.ts";

/** Id of the timer that ends the wait. */
export const EARLY_LEARNERS = "early-learners";

/** As long as a learner tries to connect to a server whose port is closed (spec/peer/setup.ts). */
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
  /** What it has sent. */
  received: Buffer;
}

export class EarlyLearners {
  readonly #options: EarlyLearnersOptions;
  /** By socket; null unless this server is LOOKING and its quorum port is open. */
  #waiting: Map<number, EarlyLearner> | null = null;

  constructor(options: EarlyLearnersOptions) {
    this.#options = options;
  }

  /** An election has begun. */
  open(): void {
    if (this.#waiting !== null) return;
    this.#waiting = new Map();
    this.#options.ports.open("quorum");
  }

  /** Another server leads, or the port cannot be opened. */
  close(): void {
    if (this.#waiting === null) return;
    this.refuse();
    this.#waiting = null;
    this.#options.ports.close("quorum");
  }

  /** This server leads. Returns those that wait; null if the port is not open yet. */
  take(): readonly EarlyLearner[] | null {
    const waiting = this.#waiting;
    if (waiting === null) return null;
    this.#waiting = null;
    this.#options.timers.clear(EARLY_LEARNERS);
    return [...waiting.values()];
  }

  /**
   * Returns false if the connection cannot wait. It is read meanwhile: otherwise its end would not
   * be noticed, and a learner that has connected again would seem to be connected twice.
   */
  accepted(socket: number, remote: EarlyLearner["remote"]): boolean {
    if (this.#waiting === null) return false;
    if (this.#waiting.size === 0) {
      this.#options.timers.set(EARLY_LEARNERS, MAX_WAIT_MS, () => this.refuse());
    }
    this.#waiting.set(socket, { socket, remote, received: Buffer.alloc(0) });
    return true;
  }

  data(socket: number, chunk: Buffer): void {
    const learner = this.#waiting?.get(socket);
    if (learner === undefined) return;
    learner.received = Buffer.concat([learner.received, chunk]);
    if (learner.received.length <= MAX_INTRODUCTION_BYTES) return;
    this.closed(socket);
    this.#options.effects().push({ type: "socket.destroy", socket });
  }

  closed(socket: number): void {
    this.#waiting?.delete(socket);
  }

  /** The election takes long, so the learners must vote again. */
  refuse(): void {
    for (const socket of this.#waiting?.keys() ?? []) {
      this.#options.effects().push({ type: "socket.destroy", socket });
    }
    this.#waiting?.clear();
  }
}

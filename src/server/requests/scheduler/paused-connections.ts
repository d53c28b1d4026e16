import type { ClientConnection } from "../connection/client-connection.ts";
import { isPaused } from "../connection/connection-table.ts";
import { isCostly, isRunnable, type PendingRequest } from "../connection/request-queue.ts";
import { kindOf, RequestKind } from "../request-kinds.ts";
import { type Turn, WORK_OF_PAUSED, WORK_OF_TURN } from "./cost.ts";
import type { RequestLimits } from "./request-limits.ts";

export interface HeldBackOptions {
  /** Answers the requests at the head of the connection's queue. */
  advance(connection: ClientConnection): void;
  /** Continues to read the connection, beginning with the request at which it was held back. */
  resumeReading(connection: ClientConnection): void;
}

/** Connections that are not read at present, in the order in which reading will continue. */
export class PausedConnections {
  readonly #turn: Turn;
  readonly #limits: RequestLimits;
  readonly #options: HeldBackOptions;
  connections: ClientConnection[] = [];

  constructor(turn: Turn, limits: RequestLimits, options: HeldBackOptions) {
    this.#turn = turn;
    this.#limits = limits;
    this.#options = options;
  }

  add(connection: ClientConnection): void {
    this.connections.push(connection);
  }

  clear(): void {
    this.connections = [];
  }

  /**
   * Called at the end of a turn. Continues with the connections that need not be held back any longer, one after the
   * other, as long as the turn's limit allows. `heard` is called for clients that have sent data meanwhile, because
   * their pings are unread too. Returns whether another turn must be scheduled.
   */
  resumeReading(heard: (connection: ClientConnection) => void): boolean {
    const turn = this.#turn;
    const connections = this.connections;
    this.connections = [];
    const waiting: ClientConnection[] = [];
    let work = 0;
    let again = false;
    turn.someWait = false;
    for (const connection of connections) {
      if (!isPaused[connection.state]) continue;
      const hadItsTurn = connection.turn === turn.number && connection.work > WORK_OF_TURN;
      const isLate = hadItsTurn || work > WORK_OF_PAUSED || this.#asksTooMuch(connection);
      if (!isLate && isRunnable(connection.queue.head)) this.#options.advance(connection);
      if (isLate || this.#awaitsWrite(connection) || !this.#limits.allows(connection)) {
        again ||= isLate || isRunnable(connection.queue.head);
        turn.someWait ||= isCostly(connection.stash);
        // Its answers may wait for a lease, and its pings for those answers. It has accepted all earlier output.
        if (!isLate && connection.outputOfTurn > 0 && !connection.writing) heard(connection);
        waiting.push(connection);
        continue;
      }
      heard(connection);
      this.#options.resumeReading(connection);
      work += connection.work;
      again ||= connection.work > WORK_OF_TURN || isCostly(connection.stash);
    }
    this.connections = waiting.concat(this.connections);
    return again;
  }

  /** Whether its next request is costly and enough costly requests were executed in this turn. */
  #asksTooMuch({ stash, queue }: ClientConnection): boolean {
    return this.#turn.isFull && (isRunnable(queue.head) || isCostly(stash));
  }

  /** Only one costly write is in progress at a time. Others wait until it has been applied. */
  #awaitsWrite({ stash }: ClientConnection): boolean {
    return (
      isCostly(stash) && kindOf((stash as PendingRequest).op) === RequestKind.write && this.#turn.writesUnderWay > 0
    );
  }
}

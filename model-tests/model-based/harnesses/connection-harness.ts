/**
 * The test harness (see ../replay.ts) for the server-connection chart in a real
 * ClientService, which runs the chart as a compiled table. The harness plays one client: its inputs
 * are the client's bytes, and the outputs that it compares are what the server does to the socket.
 */
import type { AnyMachineSnapshot, EventObject } from "xstate";
import type { StandaloneClient } from "../../../harness/in-memory/standalone-server.ts";
import { StandaloneServer } from "../../../harness/in-memory/standalone-server.ts";
import { createTxn } from "../../../harness/in-memory/storage-harness.ts";
import { request } from "../../../harness/wire/raw-client.ts";
import * as op from "../../../harness/wire/raw-requests.ts";
import type {
  ServerConnectionEvent,
  serverConnectionMachine,
} from "../../../spec/connection/server-connection.machine.ts";
import type { SessionId } from "../../../spec/vocabulary.ts";
import { AddWatchMode } from "../../../src/common/protocol/opcodes.ts";
import type { Txn } from "../../../src/common/protocol/txn.ts";
import {
  connectionTable,
  isServed,
} from "../../../src/server/requests/connection/connection-table.ts";
import { Connections } from "../../../src/server/requests/connection/connections.ts";
import { listedIn } from "../pair-graph.ts";
import { type ChartEffect, type Obstacle, RecordingHarness, type Reference } from "../replay.ts";

/** A server that ends its turn only while `turns` is set, so that a flush is a separate event. */
class QuietServer extends StandaloneServer {
  turns = false;
  override endTurn(): void {
    if (this.turns) super.endTurn();
  }
}

/** The events to try in a state. */
export const connectionAlphabet = (snapshot: AnyMachineSnapshot): readonly EventObject[] =>
  listedIn(snapshot).map((type) => ({ type }));

export const PATHS_TO_OVERFLOW = [[], ["LAST_REQUEST"]].map((between) =>
  ["SESSION_REQUESTED", "SESSION_CONFIRMED", ...between, "OVERFLOWED"].map((type) => ({ type })),
);

/** The size of a node of which a few unread replies make the server pause the connection. */
const FLOOD_BYTES = 900_000;
const CLIENT_MEMORY_BYTES = 16 * 2 ** 20;
const SILENCE_MS = 100_000;
const LOGIN = op.auth("digest", "ann:secret");
const GARBAGE = Buffer.from("ffffffff", "hex");

export interface ConnectionVariant {
  /** Whether the client continues an existing session instead of requesting a new one. */
  readonly returns: boolean;
  /** Whether requests are served only after a digest login. */
  readonly enforced: boolean;
  /** Whether the client watches the whole tree, so that unread events can pile up. */
  readonly watches?: boolean;
}

export class ConnectionHarness extends RecordingHarness {
  readonly timers = null;
  readonly #server: QuietServer;
  readonly #client: StandaloneClient;
  readonly #socket: number;
  readonly #returns: boolean;
  readonly #enforced: boolean;
  readonly #watches: boolean;
  #session = 0n as SessionId;
  /** Whether the client has sent closeSession. */
  #closing = false;
  /** The request with which the client provokes LOGIN_REFUSED. */
  #refused = op.auth("unheard-of", "");
  readonly #effects: Parameters<StandaloneServer["perform"]>[0] = [];

  constructor({ returns, enforced, watches = false }: ConnectionVariant) {
    super();
    this.#server = new QuietServer({
      enforcedAuthSchemes: enforced ? ["digest"] : [],
      clientMemoryBytes: CLIENT_MEMORY_BYTES,
    });

    // Only the owner of an ephemeral node loses its connection with its lease.
    this.#server.database.ownsEphemerals = (sessionId) => sessionId !== 0n;
    const server = this.#server;
    this.#returns = returns;
    this.#enforced = enforced;
    this.#watches = watches;

    // Another client creates the large node, and the session to which this one may return.
    server.turns = true;
    const other = server.connect();
    other.one(...LOGIN);
    other.one(...op.create("/big", { data: Buffer.alloc(FLOOD_BYTES) }));
    if (returns) {
      this.#session = other.sessionId;
      other.hangUp();
    }

    // From now on the harness decides when a txn commits, a session is confirmed and a turn ends.
    server.immediate = false;
    server.revalidates = false;
    server.turns = false;
    this.#client = server.accept();
    this.#socket = this.#client.socket;
  }

  /**
   * Exceeding the limit for unsent output is noticed in the same step, and so is the end of this
   * condition.
   */
  override mayFollow({ type }: EventObject): boolean {
    return ["PAUSED", "FLUSHED", "RESUMED", "IDENTITY_REQUIRED"].includes(type);
  }

  provoke(event: EventObject, chart: Reference<typeof serverConnectionMachine>): Obstacle {
    if (chart.state === "draining" && (event.type === "SILENT" || event.type === "ROLE_ENDED")) {
      return "the server first sends the remaining output, which closes the connection";
    }
    if (chart.state === "established.paused" && event.type === "BAD_BYTES") {
      return "nothing is read from a paused connection";
    }

    // Until a frame begins, the client may be a monitor, which needs no role.
    if (chart.state === "handshaking" && event.type === "ROLE_ENDED") {
      this.#client.send(Buffer.from([0, 0, 0, 45]));
    }

    if (event.type === "LOGIN_REFUSED") {
      if (chart.state === "established.paused") return "nothing is read from a paused connection";
      if (chart.state === "established.identifying") {
        this.#refused = op.getData("/nothing");
      } else {
        this.#refused = op.auth("unheard-of", "");
      }
    }

    // The compiled table does not report its steps, so the harness intercepts them.
    const step = Connections.prototype.step;
    const perform = this.#client.perform;
    const { socket } = this.#client;
    const steps = this.steps;
    Connections.prototype.step = function (this: Connections, connection, type): void {
      step.call(this, connection, type);
      if (connection.socket !== socket) return;
      steps.push({ event: { type }, to: connectionTable.states[connection.state] as string });
    };
    this.#client.perform = (effect) => {
      const name = /^socket\.(pause|resume|close|destroy)$/.exec(effect.type)?.[1];
      if (name !== undefined) this.outputs.push(`effect connection.${name}`);
      perform.call(this.#client, effect);
    };

    try {
      return this.#provoke(event as ServerConnectionEvent);
    } finally {
      Connections.prototype.step = step;
      this.#client.perform = perform;
    }
  }

  #provoke({ type }: ServerConnectionEvent): Obstacle {
    const server = this.#server;
    const client = this.#client;
    switch (type) {
      case "WORD_ANSWERED":
        client.send(Buffer.from("ruok"));
        return null;

      case "SESSION_REQUESTED":
        client.connect(this.#returns ? { sessionId: this.#session } : {});
        return null;

      case "SESSION_CONFIRMED":
        if (this.#returns) {
          server.service.sessions.revalidated(this.#session, true);
        } else {
          server.commit();
        }
        this.#perform();
        if (this.#watches)
          client.send(request(5, ...op.addWatch("/", AddWatchMode.persistentRecursive)));
        return null;

      case "SESSION_REFUSED":
        return this.#refuse();

      case "BAD_BYTES":
        client.send(GARBAGE);
        return null;

      case "REQUEST":
        client.send(request(1, ...op.auth("ip", "")));
        return null;

      case "IDENTITY_REQUIRED":
        return this.#enforced
          ? "this event comes only in the same step as SESSION_CONFIRMED"
          : "this server requires no login";

      case "IDENTIFIED":
        client.send(request(4, ...LOGIN));
        return null;

      case "LOGIN_REFUSED":
        client.send(request(4, ...this.#refused));
        return null;

      case "PAUSED":
        for (let i = 0; i < 6 && this.steps.length === 0; i++) {
          client.send(request(2, ...op.getData("/big")));
        }
        return null;

      case "RESUMED":
        this.#turn();
        client.drain();
        this.#turn();
        return null;

      case "LAST_REQUEST":
        this.#closing = true;
        client.send(request(3, ...op.closeSession));
        return null;

      case "ENDED":
        return this.#end();

      case "FLUSHED":
        this.#turn();
        return null;

      case "OVERFLOWED":
        return this.#overflow();

      case "SILENT":
        server.time.ms += SILENCE_MS;
        this.#turn();
        return null;

      case "ROLE_ENDED":
        server.service.close(this.#effects);
        server.perform(this.#effects.splice(0));
        return null;

      case "LEASE_ENDED":
        return this.#endLease();

      case "LOST":
        client.hangUp();
        return null;
    }
  }

  /** Effects of steps caused by the ensemble are returned with the next input of any client. */
  #perform(): void {
    this.#server.accept();
    this.#server.perform(this.#effects.splice(0));
  }

  #turn(): void {
    this.#server.turns = true;
    this.#server.endTurn();
    this.#server.turns = false;
  }

  get #connection() {
    return [...this.#server.service.connections()].find(({ socket }) => socket === this.#socket);
  }

  /** Another server's clients create nodes with long names, whose events this one does not read. */
  #overflow(): string | null {
    if (!this.#watches) return "the client has no watch whose events could pile up";

    const server = this.#server;
    for (let bytes = 0; bytes <= CLIENT_MEMORY_BYTES + FLOOD_BYTES; bytes += FLOOD_BYTES) {
      const { txn } = createTxn(server.database.lastProcessedZxid + 1);
      const path = `/${bytes}`.padEnd(FLOOD_BYTES, "n");
      server.apply({ ...txn, body: { ...txn.body, path } } as Txn);
    }
    server.service.memory.enforceLimit();
    this.#turn();
    return null;
  }

  /** The server has no leader for most of the session's timeout. */
  #endLease(): string | null {
    const connection = this.#connection;
    if (connection === undefined || !isServed[connection.state]) {
      return "only a session that is served has a lease";
    }

    this.#server.service.suspend(Number.POSITIVE_INFINITY);
    this.#server.time.ms += connection.timeoutMs * 0.75;
    this.#turn();
    return null;
  }

  /** Presents an unknown session, or lets the leader refuse the one that the client returns to. */
  #refuse(): string | null {
    const client = this.#client;
    const connection = this.#connection;
    if (connection === undefined) return "the connection is closed";
    if (connectionTable.states[connection.state] === "handshaking") {
      client.connect({ sessionId: 0x77n, passwd: Buffer.alloc(16, 1) });
      return null;
    }

    if (!this.#returns) return "a session that is being created is not refused";
    this.#server.service.sessions.revalidated(this.#session, false);
    this.#perform();
    return null;
  }

  /** Either its closeSession is applied, or another connection takes over its session. */
  #end(): string | null {
    const server = this.#server;
    if (this.#closing) {
      this.#closing = false;
      server.commit();
      this.#perform();
      return null;
    }

    const connection = this.#connection;
    if (connection === undefined || connection.sessionId === 0n) {
      return "the connection has no session that could end or move";
    }

    const rival = server.accept();
    rival.connect({ sessionId: connection.sessionId });
    return this.steps.length > 0 ? null : "the connection no longer belongs to its session";
  }

  expected(effect: ChartEffect): readonly string[] {
    return [`effect ${effect.type}`];
  }
}

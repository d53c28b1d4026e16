/**
 * A well-behaved client that is cheap enough to have 10,000 of them in one process. Like the Java
 * client, it reads all answers, leaves a server that is silent, and returns with its session and
 * its watches after a disconnection.
 */

import type { SecureContext } from "node:tls";
import { sleep } from "../../harness/processes/until.ts";
import { type Reply, request } from "../../harness/wire/raw-client.ts";
import { closeSession, type RawRequest } from "../../harness/wire/raw-requests.ts";
import { TcpClient } from "../../harness/wire/tcp-client.ts";
import type { Losses } from "./case.ts";
import { replyError } from "./reply-error.ts";

/** The Java client waits for a random time of up to a second before it tries the next server. */
const MAX_RETRY_DELAY_MS = 1000;

/** A client gives up its connection after a silence of this part of its session timeout. */
const GIVE_UP_AFTER = 2 / 3;

/** Requests that are encoded once, and can then be sent by any number of clients. */
export interface Batch {
  readonly bytes: Buffer;
  readonly count: number;
  readonly opCodes: readonly number[];

  /** An error code that is a normal answer to these requests. */
  readonly expectedError: number;
}

export function batchOf(requests: readonly RawRequest[], expectedError = 0): Batch {
  const frames = requests.map(([type, write], index) => request(index + 1, type, write));
  const opCodes = requests.map(([opCode]) => opCode);
  return { bytes: Buffer.concat(frames), count: requests.length, opCodes, expectedError };
}

const CLOSE = batchOf([closeSession]);

interface SessionOptions {
  /** The client ports, in the order in which they are tried. */
  readonly ports: readonly number[];

  /** The certificates for TLS; default: no TLS. */
  readonly tls?: SecureContext | undefined;

  readonly timeoutMs: number;

  /** Where the session counts what happens to it. */
  readonly losses: Losses;
}

interface PendingBatch {
  readonly batch: Batch;
  readonly resolve: (lastReply: Reply | null) => void;
  unanswered: number;
}

/** Connects when it is created. Its owner must call `ping` regularly. */
export class Session {
  /** The number of watch events so far. */
  events = 0;

  /** The number of connections that the session has had. */
  connections = 0;

  /** The highest zxid in any reply. */
  lastZxid = 0;

  /** The request that is sent first on each new connection. */
  setWatches: Batch | null = null;

  readonly #options: SessionOptions;

  /** Null between two connections, and after the session's end. */
  #client: TcpClient | null = null;

  /** Resolves when the session has a connection again, or has ended. */
  #connected: Promise<void>;

  #credentials: { readonly sessionId: bigint; readonly passwd: Buffer | null } | null = null;
  #attempts = 0;
  #isClosing = false;
  #hasEnded = false;
  #expectsDisconnection = false;

  readonly #pendingBatches: PendingBatch[] = [];
  readonly #pendingPings: (() => void)[] = [];
  #eventWaiter: { readonly count: number; readonly resolve: () => void } | null = null;

  constructor(options: SessionOptions) {
    this.#options = options;
    this.#connected = this.#connect();
  }

  get isConnected(): boolean {
    return this.#client !== null;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /**
   * Sends the requests as soon as there is a connection. Returns the last reply, or null if the
   * connection or the session was lost.
   */
  async send(batch: Batch): Promise<Reply | null> {
    if (this.#client === null) await this.#connected;

    const client = this.#client;
    if (client === null) return null;

    client.send(batch.bytes);
    return new Promise((resolve) => {
      this.#pendingBatches.push({ batch, resolve, unanswered: batch.count });
    });
  }

  /** Resolves when the ping is answered, or when there is no connection. */
  async ping(): Promise<void> {
    if (this.#client === null || this.#isClosing) return;

    this.#client.ping();
    await new Promise<void>((resolve) => this.#pendingPings.push(resolve));
  }

  /** Resolves when `events` has reached `count`, or when there is no connection. */
  async untilEvents(count: number): Promise<void> {
    if (this.events >= count || this.#client === null) return;

    await new Promise<void>((resolve) => {
      this.#eventWaiter = { count, resolve };
    });
  }

  /** The loss of the current connection will not be counted, because a server is to be killed. */
  expectDisconnection(): void {
    this.#expectsDisconnection = true;
  }

  /** Breaks the connection, as a network does, and connects again at once. */
  reconnect(): void {
    // Without a connection, an attempt is under way already.
    if (this.#client === null) return;

    this.#disconnect();
    this.#connected = this.#connect();
  }

  /** Resolves when the session has left this port, or at once if it is not connected there. */
  async untilAwayFrom(port: number): Promise<void> {
    if (this.#client?.socket.remotePort === port) await this.#client.untilOrGiveUp(() => false);
  }

  /** Ends the session with a request. */
  async close(): Promise<void> {
    this.#isClosing = true;
    await this.send(CLOSE);
    this.abandon();
  }

  /** Goes away without a word, so that the session expires. */
  abandon(): void {
    this.#hasEnded = true;
    this.#disconnect();
  }

  /** Tries one server after another, until one of them grants or refuses the session. */
  async #connect(): Promise<void> {
    const { ports, tls, timeoutMs, losses } = this.#options;
    const limitMs = timeoutMs / ports.length;
    let maxDelayMs = MAX_RETRY_DELAY_MS;

    while (!this.#hasEnded) {
      const startedMs = performance.now();
      const client = new TcpClient(ports[this.#attempts++ % ports.length]!, { tls });
      const fields = { ...this.#credentials, timeOut: timeoutMs, lastZxidSeen: this.lastZxid };
      const isGranted = await client.openSession(fields, limitMs);
      if (isGranted && !client.closed && !this.#hasEnded) return this.#use(client);

      client.drop();
      if (client.isGarbled) losses.disconnections++;
      if (client.isRefused) {
        losses.lostSessions++;
        this.#hasEnded = true;
      } else {
        // A late timer shows that this one process is too busy with the TLS handshakes of all its
        // clients to finish any in time. Unless they spread out, that goes on and on.
        const wasTimerLate = performance.now() - startedMs > 1.1 * limitMs;
        if (wasTimerLate) maxDelayMs = Math.min(4 * maxDelayMs, 2 * timeoutMs);
        await sleep(Math.random() * maxDelayMs);
      }
    }
  }

  #use(client: TcpClient): void {
    this.#client = client;
    this.connections++;
    this.#credentials = { sessionId: client.sessionId, passwd: client.passwd };

    client.onReply = (reply) => this.#onReply(reply);
    client.onPingReply = () => this.#pendingPings.shift()?.();
    client.onNotification = () => {
      this.events++;
      if (this.events === this.#eventWaiter?.count) this.#eventWaiter.resolve();
    };

    limitSilence(client, this.#options.timeoutMs * GIVE_UP_AFTER);
    client.onLost = () => {
      if (!this.#expectsDisconnection) this.#options.losses.disconnections++;
      this.reconnect();
    };

    if (this.setWatches !== null) void this.send(this.setWatches);
  }

  #onReply(reply: Reply): void {
    const pending = this.#pendingBatches[0];
    if (pending === undefined) return;

    const { errors } = this.#options.losses;
    const { opCodes, expectedError } = pending.batch;
    const error = replyError(opCodes.at(-pending.unanswered), reply);
    if (error !== 0 && error !== expectedError) errors[error] = (errors[error] ?? 0) + 1;
    this.lastZxid = Math.max(this.lastZxid, reply.zxid);

    pending.unanswered--;
    if (pending.unanswered === 0) {
      this.#pendingBatches.shift();
      pending.resolve(reply);
    }
  }

  /** Drops the connection, and releases everybody who waits for something on it. */
  #disconnect(): void {
    this.#client?.drop();
    this.#client = null;
    this.#expectsDisconnection = false;

    for (const { resolve } of this.#pendingBatches.splice(0)) resolve(null);
    for (const resolve of this.#pendingPings.splice(0)) resolve();
    this.#eventWaiter?.resolve();
  }
}

/** Breaks the connection if nothing arrives for `limitMs`. */
function limitSilence({ socket }: TcpClient, limitMs: number): void {
  const timer = setTimeout(() => {
    // This process may have been too busy to read what has arrived.
    const { bytesRead } = socket;
    setImmediate(() => {
      if (socket.bytesRead === bytesRead) socket.destroy();
    });
  }, limitMs);

  socket.on("data", () => timer.refresh()).on("close", () => clearTimeout(timer));
}

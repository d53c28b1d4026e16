/**
 * A `RawClient`, which speaks the wire protocol without any checks, on a real TCP connection to a
 * local port. Benchmarks and tests of server processes use it.
 */

import { connect, type Socket } from "node:net";
import { connect as connectSecurely, type SecureContext } from "node:tls";
import { JuteError } from "../../src/common/protocol/jute/jute-reader.ts";
import { OpCode, Xid } from "../../src/common/protocol/opcodes.ts";
import { type ConnectFields, RawClient, type Reply, request } from "./raw-client.ts";
import type { RawRequest } from "./raw-requests.ts";

const PING = request(Xid.ping, OpCode.ping);

/** How a client connects. */
export interface SocketOptions {
  /** The source address. One address has only 28,000 ports, but 127.0.0.0/8 has many addresses. */
  readonly localAddress?: string | undefined;

  /** The certificates for TLS; default: no TLS. */
  readonly tls?: SecureContext | undefined;
}

/** The options of `TcpClient.open`. */
export interface SessionOptions extends ConnectFields, SocketOptions {
  readonly port: number;
  /** Time limit for the handshake; default: none. */
  readonly timeoutMs?: number;
}

/** Connects when it is created. A session needs `openSession`, or use `TcpClient.open`. */
export class TcpClient extends RawClient {
  /** After `openSession`, all frames go to these three. */
  onReply: (reply: Reply) => void = () => {};
  onNotification: () => void = () => {};
  onPingReply: () => void = () => {};

  /** Called when the connection is lost; not after `close` or `drop`. */
  onLost: () => void = () => {};

  /** The password of the session; null before `openSession`. */
  passwd: Buffer | null = null;

  /** Whether the server has answered `openSession` with a refusal. */
  isRefused = false;

  /** Whether it has answered with something else, as Apache ZooKeeper has done under overload. */
  isGarbled = false;

  readonly socket: Socket;

  /** The checks of `untilOrGiveUp`, which run whenever something has happened. */
  readonly #waiting = new Set<() => void>();

  /** The number of replies so far, without pings and watch events. */
  #answered = 0;

  constructor(port: number, { localAddress, tls }: SocketOptions = {}) {
    const address = { host: "127.0.0.1", port, ...(localAddress && { localAddress }) };
    const socket = tls ? connectSecurely({ ...address, secureContext: tls }) : connect(address);
    socket.setNoDelay(true);
    super((bytes) => {
      socket.write(bytes);
    });
    this.socket = socket;

    // An error is followed by "close".
    socket.on("error", () => {});
    socket.on("data", (chunk: Buffer) => {
      this.received.push(chunk);
      if (this.passwd !== null) this.#dispatch();
      for (const check of this.#waiting) check();
    });
    socket.on("close", () => {
      this.closed = true;
      this.onLost();
      for (const check of this.#waiting) check();
    });
  }

  /**
   * Connects and opens a session.
   *
   * @throws Error if the server cannot be reached, does not answer, or refuses the session
   */
  static async open({
    port,
    localAddress,
    tls,
    timeoutMs,
    ...fields
  }: SessionOptions): Promise<TcpClient> {
    const client = new TcpClient(port, { localAddress, tls });
    if (await client.openSession(fields, timeoutMs)) return client;
    client.drop();
    throw new Error(`The server at port ${port} did not open a session for the test client`);
  }

  /** Returns whether the server has granted the session. */
  async openSession(fields: ConnectFields = {}, timeoutMs?: number): Promise<boolean> {
    this.connect(fields);
    await this.untilOrGiveUp(() => {
      const response = this.#readConnectResponse();
      if (response === null) return this.isGarbled;

      // A timeout of 0 is a refusal. The password is copied, because a view would keep the whole
      // chunk in memory.
      this.isRefused = response.timeOut <= 0;
      if (!this.isRefused) this.passwd = Buffer.from(response.passwd ?? []);
      return true;
    }, timeoutMs);
    return this.passwd !== null;
  }

  /**
   * Waits until the condition holds, and gives up without an error when the connection is closed or
   * the time is over. Tests provoke both on purpose, so the caller looks at what has arrived.
   */
  untilOrGiveUp(condition: () => boolean, timeoutMs?: number): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        clearTimeout(timer);
        this.#waiting.delete(check);
        resolve();
      };
      const check = (): void => {
        if (condition() || this.closed) end();
      };

      const timer = timeoutMs === undefined ? undefined : setTimeout(end, timeoutMs);
      this.#waiting.add(check);
      check();
    });
  }

  /** Waits until at most `left` requests of `pipeline` and `repeat` are unanswered. */
  answered(left = 0): Promise<void> {
    const count = this.nextXid - 1 - left;
    return this.untilOrGiveUp(() => this.#answered >= count);
  }

  /** Sends requests and waits for their answers. */
  call(requests: readonly RawRequest[]): Promise<void> {
    return this.pipeline(requests).answered();
  }

  ping(): void {
    this.send(PING);
  }

  /** Ends the session and the connection. */
  close(): Promise<void> {
    this.onLost = () => {};

    // With the xid 0, the txn would look like an expiry.
    this.socket.end(request(this.nextXid, OpCode.closeSession));
    return this.untilOrGiveUp(() => false);
  }

  /** Ends only the connection. */
  drop(): void {
    this.onLost = () => {};
    this.socket.destroy();
  }

  #readConnectResponse() {
    try {
      return this.connectResponse();
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      this.isGarbled = true;
      return null;
    }
  }

  #dispatch(): void {
    for (const reply of this.replies()) {
      if (reply.xid === Xid.notification) {
        this.onNotification();
      } else if (reply.xid === Xid.ping) {
        this.onPingReply();
      } else {
        this.#answered++;
        this.onReply(reply);
      }
    }
  }
}

/**
 * Sends bytes on a new connection, and returns all that arrives until the server closes it; null if
 * the server does not close it in time.
 */
export async function exchange(
  port: number,
  chunks: readonly Buffer[],
  timeoutMs = 3000,
): Promise<Buffer | null> {
  const client = new TcpClient(port);
  for (const chunk of chunks) client.send(chunk);
  await client.untilOrGiveUp(() => false, timeoutMs);
  client.drop();
  return client.closed ? Buffer.concat(client.received) : null;
}

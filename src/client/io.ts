/**
 * The boundary between a client and the outside world. The client's connection (`ConnectionCore`)
 * does no I/O. It describes what it wants done with sockets and timers as data, called effects. A
 * runtime performs the effects in order, and reports what happens through `ClientInputs`.
 *
 * There is one runtime for real sockets and clocks (system/system-runtime.ts), and one for the
 * in-memory ensemble of tests and simulations (src/testing).
 */

/**
 * Names a socket. The client chooses ids, never reuses them, and ignores events of sockets that it
 * has dropped.
 */
export type ClientSocketId = number;

/** Where a server listens for clients. */
export interface ServerAddress {
  /** Name or address, an IPv6 address without brackets. */
  readonly host: string;
  readonly port: number;
}

/** An action that a client asks its runtime to perform. */
export type ClientIoEffect =
  | {
      readonly type: "socket.connect";
      readonly socket: ClientSocketId;
      readonly address: ServerAddress;
    }
  /** The socket keeps a reference to the bytes, so they must not change. */
  | { readonly type: "socket.write"; readonly socket: ClientSocketId; readonly bytes: Buffer }
  | { readonly type: "socket.destroy"; readonly socket: ClientSocketId }
  | { readonly type: "timer.set"; readonly id: string; readonly delayMs: number }
  | { readonly type: "timer.clear"; readonly id: string }
  /** Asks for a call of `turnEnded` after all other events of this turn of the event loop. */
  | { readonly type: "turn.end" };

/** What a runtime calls on a client, and reads from it. */
export interface ClientInputs {
  /**
   * The host name of a socket that is being opened stands for this number of servers. The runtime
   * tries them in turn.
   */
  nameResolved?(socket: ClientSocketId, servers: number): void;

  socketConnected(socket: ClientSocketId): void;

  /** The client may keep a reference to the chunk. */
  socketData(socket: ClientSocketId, chunk: Buffer): void;

  /** The last event of a socket. It is not reported for sockets that the client has destroyed. */
  socketClosed(socket: ClientSocketId, error?: string): void;

  timerFired(id: string): void;

  /** The answer to the effect `turn.end`. */
  turnEnded(): void;

  /** Whether a call waits for a server. A simulated clock advances by itself while one does. */
  readonly pending: boolean;

  /**
   * The calls that wait for more than a reply. A simulated clock may advance to their deadlines.
   */
  readonly waits: ReadonlySet<Wait>;
}

/** A call that waits for more than an answer, for example for a lock. */
export interface Wait {
  /** The deadline of the call on the monotonic clock; infinite if it has none. */
  readonly untilMs: number;
  /** Whether the call waits for nothing but its deadline. */
  readonly isSleep?: boolean;
}

/**
 * The network and the clock of clients: either the real ones, or those of an in-memory ensemble.
 */
export interface ClientRuntime {
  readonly environment: ClientEnvironment;
  /**
   * Attaches a new client.
   * @returns the function that performs the effects of this client
   */
  open(client: ClientInputs): (effect: ClientIoEffect) => void;
}

/** Clocks and randomness for the core. */
export interface ClientEnvironment {
  /** Milliseconds of a clock that never goes backwards. */
  monotonicMs(): number;
  /** Ms since 1970. */
  wallMs(): number;
  /** Uniform in [0, 1). */
  random(): number;
}

/** Formats an address as `127.0.0.1:2181` or `[::1]:2181`. */
export function formatAddress(address: ServerAddress): string {
  return address.host.includes(":")
    ? `[${address.host}]:${address.port}`
    : `${address.host}:${address.port}`;
}

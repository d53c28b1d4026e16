/**
 * The boundary between a client and its environment: `ConnectionCore` returns these effects as
 * data. Production (socket.ts, clock.ts), tests and the simulator perform them in order, and report
 * results through the core's methods.
 */

/** Chosen by the core, never reused. Events of a socket that the core has dropped are ignored. */
export type ClientSocketId = number;

export interface ServerAddress {
  /** Name or address, an IPv6 address without brackets. */
  readonly host: string;
  readonly port: number;
}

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

/** Methods that the environment calls on a client. */
export interface ClientInputs {
  /**
   * The host of a socket that is being opened stands for so many servers, which the environment
   * tries in turn.
   */
  nameResolved?(socket: ClientSocketId, servers: number): void;
  socketConnected(socket: ClientSocketId): void;
  /** The client may keep a reference to the chunk. */
  socketData(socket: ClientSocketId, chunk: Buffer): void;
  /** The last event of a socket; not reported for sockets that the client destroyed. */
  socketClosed(socket: ClientSocketId, error?: string): void;
  timerFired(id: string): void;
  turnEnded(): void;
  /** Whether a call waits for a server. A simulated clock then advances. */
  readonly pending: boolean;
  readonly waits: ReadonlySet<Wait>;
}

/** A call that waits for more than an answer, for example for a lock. */
export interface Wait {
  /** Its deadline on the monotonic clock. */
  readonly untilMs: number;
  /** Whether it waits for nothing but that moment. */
  readonly isSleep?: boolean;
}

/**
 * Network and clock for clients: the real ones (system-runtime.ts), or an in-memory ensemble
 * (src/testing).
 */
export interface ClientRuntime {
  readonly environment: ClientEnvironment;
  /** @returns the function that performs the effects of this client */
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

/** `127.0.0.1:2181`, `[::1]:2181`. */
export function formatAddress(address: ServerAddress): string {
  return address.host.includes(":")
    ? `[${address.host}]:${address.port}`
    : `${address.host}:${address.port}`;
}

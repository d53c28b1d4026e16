import type { Logger } from "../../../common/io/environment.ts";
import { slabPool } from "../../../common/io/slab.ts";
import { threshold } from "../../../common/threshold.ts";
import type { ClientConnection } from "./client-connection.ts";
import type { PendingRequest } from "./request-queue.ts";

/**
 * Checking ten thousand connections takes a millisecond, so it is done only after this many bytes
 * of traffic, or an eighth of the limit.
 */
const BYTES_BETWEEN_CHECKS = threshold("memory check", 16 * 2 ** 20, 500);
const MIN_CHECK_INTERVAL_MS = 20;

/** Memory of a waiting request, in addition to the copy of its record. */
const PENDING_REQUEST_BYTES = 256;

/** A warning is logged when this share of a limit is used. */
export const WARNING_SHARE = 0.8;

/** The warning is repeated only if the usage has fallen below this share in the meantime. */
const WARNING_RESET_SHARE = 0.6;

/** Memory in bytes that clients use. */
export interface ClientMemoryUsage {
  /** Of all clients together. */
  readonly totalBytes: number;
  /** Of the client that uses most. */
  readonly largestBytes: number;
}

export interface ClientMemoryOptions {
  /** The setting `zoetrope.clientMemory`. */
  readonly limitBytes: number;
  readonly logger: Logger;

  /** All open connections. */
  connections(): Iterable<ClientConnection>;

  /** Memory used by the connection's watches, including their paths. */
  watchBytes(connection: ClientConnection): number;

  /** Closes a connection that uses `bytes` of memory. `reason` is for the log. */
  disconnect(connection: ClientConnection, reason: string, bytes: number): void;
}

/**
 * Limits the memory that all clients of a server use together: for unsent output, waiting requests,
 * identities and watches. Above the limit, the client that uses most is disconnected. It keeps its
 * session, and can reconnect. The spare slabs of the pool count too, and are given up first.
 */
export class ClientMemory {
  /**
   * Bytes by which the usage may have grown since it was last measured: received bytes, new
   * watches, and output that was unsent at the end of a turn. The caller adds to it.
   */
  trafficBytes = 0;

  readonly #options: ClientMemoryOptions;
  #lastCheckMs = 0;
  #hasWarned = false;

  constructor(options: ClientMemoryOptions) {
    this.#options = options;
  }

  /** Memory in bytes that one connection uses. */
  usedBy(connection: ClientConnection): number {
    const { heldBytes, decoder, queue, account, login } = connection;
    const requestBytes = decoder.memoryBytes + bytesOf(queue.head) + bytesOf(account.deferred);

    return heldBytes + requestBytes + login.identityBytes + this.#options.watchBytes(connection);
  }

  /** To be called at the end of each turn of the event loop. Enforces the limit now and then. */
  check(nowMs: number): void {
    if (this.trafficBytes < Math.min(BYTES_BETWEEN_CHECKS.value, this.#options.limitBytes / 8))
      return;
    if (nowMs - this.#lastCheckMs < MIN_CHECK_INTERVAL_MS) return;

    this.#lastCheckMs = nowMs;
    this.enforceLimit();
  }

  /** Measures the usage, and disconnects clients until it is within the limit. */
  enforceLimit(): void {
    this.trafficBytes = 0;

    const readers = new Map<Buffer, number>();
    const usage = this.#sum(readers);
    this.#warnIfNearLimit(usage);

    const excessBytes = usage.totalBytes - this.#options.limitBytes;
    if (excessBytes + slabPool.spareBytes > 0) slabPool.clear();
    if (excessBytes > 0) this.#disconnectLargest(excessBytes, readers);
  }

  /** Measures the current usage. */
  usage(): ClientMemoryUsage {
    return this.#sum(new Map());
  }

  #warnIfNearLimit({ totalBytes, largestBytes }: ClientMemoryUsage): void {
    const { limitBytes, logger } = this.#options;

    if (!this.#hasWarned && totalBytes >= WARNING_SHARE * limitBytes) {
      logger({
        level: "warn",
        message:
          "Clients use most of zoetrope.clientMemory. At the limit, the client that uses the " +
          "most memory is disconnected.",
        data: { code: "CLIENT_MEMORY_LOW", totalBytes, largestBytes, limitBytes },
      });
    }

    this.#hasWarned =
      totalBytes >= (this.#hasWarned ? WARNING_RESET_SHARE : WARNING_SHARE) * limitBytes;
  }

  /** Disconnects clients, largest first, until `excessBytes` are freed. */
  #disconnectLargest(excessBytes: number, readers: ReadonlyMap<Buffer, number>): void {
    const { limitBytes, connections, disconnect } = this.#options;

    // A buffer that several clients share is divided evenly among them.
    const clients = Array.from(connections(), (connection) => {
      let ofOthers = 0;
      for (const { memory, bytes: sharedBytes } of connection.sharedRanges()) {
        ofOthers += sharedBytes - memory.length / (readers.get(memory) as number);
      }
      return { connection, bytes: Math.ceil(this.usedBy(connection) - ofOthers) };
    });
    clients.sort((a, b) => b.bytes - a.bytes);

    const limit = `${limitBytes} bytes that all clients share (zoetrope.clientMemory)`;
    let freedBytes = 0;
    for (const { connection, bytes } of clients) {
      if (freedBytes >= excessBytes) return;

      freedBytes += bytes;
      disconnect(connection, `it uses the largest part of the ${limit}`, bytes);
    }
  }

  /**
   * Adds up all connections. A buffer from which several of them send answers or events
   * counts once. `readers` is filled with the number of connections that have each such buffer.
   */
  #sum(readers: Map<Buffer, number>): ClientMemoryUsage {
    let totalBytes = 0;
    let largestBytes = 0;

    for (const connection of this.#options.connections()) {
      const bytes = this.usedBy(connection);
      totalBytes += bytes;
      largestBytes = Math.max(largestBytes, bytes);

      for (const { memory, bytes: sharedBytes } of connection.sharedRanges()) {
        const others = readers.get(memory) ?? 0;
        readers.set(memory, others + 1);

        totalBytes -= sharedBytes;
        if (others === 0) totalBytes += memory.length;
      }
    }

    return { totalBytes, largestBytes };
  }
}

/** Memory of the request and of those that follow it in its queue. */
function bytesOf(first: PendingRequest | null): number {
  let bytes = 0;
  for (let request = first; request !== null; request = request.next) {
    bytes += PENDING_REQUEST_BYTES + request.end - request.start;
  }
  return bytes;
}

import type { Logger } from "../../../common/io/environment.ts";
import type { ClientConnection } from "../connection/client-connection.ts";
import type { PendingRequest } from "../connection/request-queue.ts";

/**
 * Checking ten thousand connections takes a millisecond, so it is done only after this many bytes
 * of traffic, or an eighth of the limit.
 */
const BYTES_BETWEEN_LOOKS = 16 * 2 ** 20;
const MS_BETWEEN_LOOKS = 20;
/** Memory of a waiting request, in addition to the copy of its record. */
const PENDING_REQUEST_BYTES = 256;
/** The log warns when this share of a limit is used. */
export const WARNING_SHARE = 0.8;
/** It warns again only if the use has been below this share meanwhile. */
const CALM_SHARE = 0.6;

export interface ClientMemoryOptions {
  readonly limitBytes: number;
  connections(): Iterable<ClientConnection>;
  /** Memory used by the connection's watches, including their paths. */
  watchBytes(connection: ClientConnection): number;
  disconnect(connection: ClientConnection, reason: string, bytes: number): void;
  readonly logger: Logger;
}

/**
 * Limits the memory that all clients use together. Above the limit, the client that uses most is
 * disconnected.
 */
export class ClientMemory {
  /**
   * Bytes received from clients, bytes of new watches, and bytes that wait to be sent to them at
   * the end of a turn, since the last check.
   */
  traffic = 0;
  readonly #options: ClientMemoryOptions;
  #lookedMs = 0;
  #hasWarned = false;

  constructor(options: ClientMemoryOptions) {
    this.#options = options;
  }

  of(connection: ClientConnection): number {
    const { unsent, decoder, queue, account, login } = connection;
    const { deferred } = account;
    const requests = decoder.pendingBytes + bytesOf(queue.head) + bytesOf(deferred);
    return unsent + requests + login.identityBytes + this.#options.watchBytes(connection);
  }

  /** To be called at the end of each turn. */
  check(nowMs: number): void {
    if (this.traffic < Math.min(BYTES_BETWEEN_LOOKS, this.#options.limitBytes / 8)) return;
    if (nowMs - this.#lookedMs < MS_BETWEEN_LOOKS) return;
    this.#lookedMs = nowMs;
    this.look();
  }

  look(): void {
    this.traffic = 0;
    const { limitBytes, connections, disconnect, logger } = this.#options;
    const readers = new Map<Buffer, number>();
    const { totalBytes, largestBytes } = this.#sum(readers);
    if (!this.#hasWarned && totalBytes >= WARNING_SHARE * limitBytes) {
      const message =
        "Clients use most of zoetrope.clientMemory. " +
        "At the limit, the one that uses most is disconnected.";
      logger({
        level: "warn",
        message,
        data: { code: "CLIENT_MEMORY_LOW", totalBytes, largestBytes, limitBytes },
      });
    }
    this.#hasWarned = totalBytes >= (this.#hasWarned ? CALM_SHARE : WARNING_SHARE) * limitBytes;
    let excess = totalBytes - limitBytes;
    if (excess <= 0) return;
    const accounts = Array.from(connections(), (connection) => {
      const { sharedList: list } = connection;
      const ofOthers = list === null ? 0 : list.length * (1 - 1 / (readers.get(list) as number));
      return { connection, bytes: Math.ceil(this.of(connection) - ofOthers) };
    });
    accounts.sort((a, b) => b.bytes - a.bytes);
    for (const { connection, bytes } of accounts) {
      if (excess <= 0) return;
      excess -= bytes;
      disconnect(
        connection,
        `it has most of the ${limitBytes} bytes that all may have (zoetrope.clientMemory)`,
        bytes,
      );
    }
  }

  /** Of all clients together, and of the one that has most. */
  now(): { totalBytes: number; largestBytes: number } {
    return this.#sum(new Map());
  }

  /** A shared list counts once. `readers` receives the number of connections that have each. */
  #sum(readers: Map<Buffer, number>): { totalBytes: number; largestBytes: number } {
    let totalBytes = 0;
    let largestBytes = 0;
    for (const connection of this.#options.connections()) {
      const bytes = this.of(connection);
      totalBytes += bytes;
      largestBytes = Math.max(largestBytes, bytes);
      const { sharedList: list } = connection;
      if (list === null) continue;
      const others = readers.get(list) ?? 0;
      readers.set(list, others + 1);
      if (others > 0) totalBytes -= list.length;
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

/**
 * Which server a client tries next, and how long it waits before that (StaticHostProvider in Apache
 * ZooKeeper).
 */
import { assert } from "../../common/assert.ts";
import { formatAddress, type ServerAddress } from "../io.ts";
import { shuffled } from "./connect-string.ts";
import type { ConnectionCoreOptions } from "./connection-options.ts";

/** The servers of a connect string, which are tried round-robin. */
export class ServerList {
  #servers: readonly ServerAddress[] = [];
  #next = 0;

  /** By "host:port": how many servers the name stood for when it was last resolved. */
  readonly #counts = new Map<string, number>();

  readonly #random: (() => number) | null;

  /** @param random shuffles the list; null keeps its order */
  constructor(servers: readonly ServerAddress[], random: (() => number) | null) {
    this.#random = random;
    this.replace(servers);
  }

  /** Number of servers. A name that resolves to several addresses counts as that many. */
  get size(): number {
    return this.#servers.reduce(
      (sum, address) => sum + (this.#counts.get(formatAddress(address)) ?? 1),
      0,
    );
  }

  /** Records that the name in `server` ("host:port") resolves to `count` servers. */
  resolved(server: string, count: number): void {
    this.#counts.set(server, count);
  }

  /** The server whose turn it is; the next call returns the one after it. */
  next(): ServerAddress {
    const address = this.#servers[this.#next] as ServerAddress;
    this.#next = (this.#next + 1) % this.#servers.length;
    return address;
  }

  /** Makes this server the next one, if it is still in the list. */
  prefer(server: string): void {
    const index = this.#indexOf(server);
    if (index >= 0) this.#next = index;
  }

  /** Whether the list has this "host:port". */
  includes(server: string): boolean {
    return this.#indexOf(server) >= 0;
  }

  /** Replaces the list, and begins again with its first server. */
  replace(servers: readonly ServerAddress[]): void {
    assert(servers.length > 0, "A client has the address of at least one server.");
    this.#servers = this.#random === null ? servers : shuffled(servers, this.#random);
    this.#next = 0;
  }

  #indexOf(server: string): number {
    return this.#servers.findIndex((address) => formatAddress(address) === server);
  }
}

/**
 * The delay in ms before the next server is tried: exponential backoff with full jitter, so that
 * clients that lost a server at the same time do not all reconnect at the same time.
 */
export function backoffMs(
  { backoff, environment }: Pick<ConnectionCoreOptions, "backoff" | "environment">,
  attempts: number,
): number {
  const ceilingMs = Math.min(backoff.maxMs, backoff.firstMs * 2 ** attempts);
  return Math.floor(environment.random() * ceilingMs);
}

/**
 * Knows at which address another server can be reached, for elections and for learner connections.
 *
 * This server's configuration is asked first. But it may lack a server (an ensemble that grows by
 * restarts), or have an outdated address (a reconfig that this server has missed). So addresses are
 * also collected from the configurations of other servers, and from the first message of a server
 * that connects to the election port.
 */
import type { ServerId } from "../../../../spec/vocabulary.ts";
import type { Membership } from "../../config/ensemble/membership.ts";
import {
  type Endpoint,
  endpointsOf,
  type ServerSpec,
  splitAddress,
  wildcardAsNull,
} from "../../config/ensemble/server-address.ts";

/** The address to try next. */
export interface ServerAddress {
  readonly host: string;

  /** null if only the election port is known. */
  readonly quorumPort: number | null;
  readonly electionPort: number;

  /** Further addresses of the server, in the order in which they are tried. */
  readonly others: readonly Endpoint[];
}

/**
 * Limits for the two collections, far above the size of an ensemble. A peer could otherwise use up
 * memory by naming new servers in every message.
 */
const MAX_LISTED = 1024;
const MAX_INTRODUCED = 256;

export class AddressBook {
  readonly #membership: () => Membership;

  /** From the configurations of other servers. */
  readonly #listed = new Map<ServerId, { readonly server: ServerSpec; readonly version: number }>();

  /** Addresses that servers outside all known configurations have sent themselves. */
  readonly #introduced = new Map<ServerId, ServerAddress>();

  /** Number of failed attempts to reach each server. */
  readonly #failures = new Map<ServerId, number>();

  constructor(membership: () => Membership) {
    this.#membership = membership;
  }

  /** The address at which to try this server next; null if none is known. */
  of(id: ServerId): ServerAddress | null {
    const { servers, version } = this.#membership();
    const own = servers.find((server) => server.id === id);
    const endpoints = own === undefined ? [] : [...endpointsOf(own)];

    // The server may have moved by a reconfig of which this server does not know yet.
    const listed = this.#listed.get(id);
    if (listed !== undefined && (own === undefined || listed.version > version)) {
      const additional = endpointsOf(listed.server).filter(
        (endpoint) => !endpoints.some((known) => isSame(endpoint, known)),
      );
      endpoints.push(...additional);
    }
    if (endpoints.length === 0) return this.#introduced.get(id) ?? null;

    // Each failure moves on to the next address.
    const index = (this.#failures.get(id) ?? 0) % endpoints.length;
    return {
      ...(endpoints[index] as Endpoint),
      others: [...endpoints.slice(index + 1), ...endpoints.slice(0, index)],
    };
  }

  /**
   * Called when the server was not reached at the address that `of` returned. The next call returns
   * the next address.
   */
  failed(id: ServerId): void {
    this.#failures.set(id, (this.#failures.get(id) ?? 0) + 1);
  }

  /** Adds the addresses in the configuration of another member. */
  addConfiguration({ servers, version }: Membership): void {
    for (const server of servers) {
      // A wildcard such as 0.0.0.0 says where a server listens, but not how to reach it.
      const isReachable = wildcardAsNull(server.host) !== null;
      const hasRoom = this.#listed.size < MAX_LISTED || this.#listed.has(server.id);
      if (isReachable && hasRoom) this.#listed.set(server.id, { server, version });
    }
  }

  /**
   * Adds the addresses that a server outside all known configurations has sent.
   * @returns whether one of them (`host:electionPort`) is usable
   */
  addIntroduction(id: ServerId, addresses: readonly string[]): boolean {
    if (this.#introduced.size >= MAX_INTRODUCED && !this.#introduced.has(id)) return false;

    for (const address of addresses) {
      const parts = splitAddress(address);
      if (parts === null || wildcardAsNull(parts.host) === null) continue;

      this.#introduced.set(id, {
        host: parts.host,
        quorumPort: null,
        electionPort: parts.port,
        others: [],
      });
      return true;
    }

    return false;
  }
}

function isSame(a: Endpoint, b: Endpoint): boolean {
  return a.host === b.host && a.quorumPort === b.quorumPort && a.electionPort === b.electionPort;
}

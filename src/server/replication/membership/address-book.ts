/**
 * Addresses of servers. The server's own configuration has precedence. Servers that appear only in
 * other servers' configurations (an ensemble that grows by restarts) are found through those
 * configurations or their own election messages. So are servers that have moved by a reconfig of
 * which this server has not heard yet.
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

export interface ServerAddress {
  readonly host: string;
  /** null if only the election port is known. */
  readonly quorumPort: number | null;
  readonly electionPort: number;
  /** Further addresses of the server, in the order in which they are tried. */
  readonly others: readonly Endpoint[];
}

/** Far more than an ensemble has. A peer could otherwise add new servers with every message. */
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

  of(id: ServerId): ServerAddress | null {
    const { servers, version } = this.#membership();
    const own = servers.find((server) => server.id === id);
    const listed = this.#listed.get(id);
    const endpoints = own === undefined ? [] : [...endpointsOf(own)];
    if (listed !== undefined && (own === undefined || listed.version > version)) {
      endpoints.push(
        ...endpointsOf(listed.server).filter((at) => !endpoints.some((known) => isSame(at, known))),
      );
    }
    if (endpoints.length === 0) return this.#introduced.get(id) ?? null;
    const at = (this.#failures.get(id) ?? 0) % endpoints.length;
    return {
      ...(endpoints[at] as Endpoint),
      others: [...endpoints.slice(at + 1), ...endpoints.slice(0, at)],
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
  heard({ servers, version }: Membership): void {
    for (const server of servers) {
      if (
        wildcardAsNull(server.host) !== null &&
        (this.#listed.size < MAX_LISTED || this.#listed.has(server.id))
      ) {
        this.#listed.set(server.id, { server, version });
      }
    }
  }

  /**
   * Adds the addresses that a server outside all known configurations has sent.
   * @returns whether one of them (`host:electionPort`) is usable
   */
  introduced(id: ServerId, addresses: readonly string[]): boolean {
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

const isSame = (a: Endpoint, b: Endpoint): boolean =>
  a.host === b.host && a.quorumPort === b.quorumPort && a.electionPort === b.electionPort;

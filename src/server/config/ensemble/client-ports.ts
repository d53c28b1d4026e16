/**
 * Decides where a server listens for clients, while reconfigs change its line. Each of the two
 * ports is named by that line, or else by its setting (`clientPort`, `secureClientPort`). A port is
 * closed if a reconfig takes it out of the line, so `;2181;2281` can become `;;2281`. A line
 * without any address for clients closes nothing, because nobody could connect then.
 */

import { type ClientAddress, clientAddressesOf, type ServerSpec } from "./server-address.ts";

/** The port for clients without TLS, and the one for clients with TLS. */
export const CLIENT_PORTS = ["client", "secureClient"] as const;
export type ClientPort = (typeof CLIENT_PORTS)[number];

/** The address of each port; null if it is closed. */
type ClientAddresses = Record<ClientPort, ClientAddress | null>;

/** What this file reads of the `ServerConfig` with which the server started. */
interface StartSettings {
  readonly clientPort: number | null;
  readonly clientPortAddress: string | null;
  readonly secureClientPort: number | null;
  readonly secureClientPortAddress: string | null;
  readonly serverId: number;
  readonly servers: readonly ServerSpec[];
}

export class ClientPorts {
  /** The address of each port while the line has none for it. */
  readonly #fallback: ClientAddresses;

  /** The ports that this server's line has named at some time since the start. */
  readonly #named = new Set<ClientPort>();

  constructor(config: StartSettings) {
    const at = (host: string | null, port: number | null) =>
      port === null ? null : { host, port };
    this.#fallback = {
      client: at(config.clientPortAddress, config.clientPort),
      secureClient: at(config.secureClientPortAddress, config.secureClientPort),
    };

    this.follow(config.servers.find(({ id }) => id === config.serverId));
  }

  /** Takes note of this server's current line, and returns the addresses that apply with it. */
  follow(line: ServerSpec | undefined): ClientAddresses {
    const addresses = { ...this.#fallback };
    if (line === undefined || clientAddressesOf(line).length === 0) return addresses;

    for (const port of CLIENT_PORTS) {
      const inLine = line[port] ?? null;
      if (inLine !== null) this.#named.add(port);
      if (!this.#named.has(port)) continue;

      addresses[port] = inLine;
      if (inLine === null) this.#fallback[port] = null;
    }

    return addresses;
  }
}

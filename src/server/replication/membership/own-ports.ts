/**
 * Opens and closes this server's listening ports, at the addresses that the current configuration
 * gives them. A reconfig can change these addresses while the server runs
 * (QuorumPeer.processReconfig): the port is then opened at the new address. Existing connections
 * stay.
 */
import type { Logger } from "../../../common/io/environment.ts";
import type { Effect, Effects } from "../../../common/io/inputs-and-effects.ts";
import type { ServerConfig } from "../../config/config.ts";
import { type ClientPort, ClientPorts } from "../../config/ensemble/client-ports.ts";
import { withOwnWildcard } from "../../config/ensemble/membership.ts";
import {
  bracketed,
  type ClientAddress,
  type Endpoint,
  endpointsOf,
  type ServerSpec,
} from "../../config/ensemble/server-address.ts";
import { lacksKeyStore } from "../../config/security/protection.ts";
import type { LearnerPort } from "../services/role-services.ts";
import type { EnsembleMembership } from "./ensemble-membership.ts";

export type OwnPort = ClientPort | "election" | LearnerPort;

/** The effect that opens a port at one address. */
type Listen = Extract<Effect, { type: "listen" }>;

export interface OwnPortsOptions {
  readonly config: ServerConfig;
  readonly membership: EnsembleMembership;
  readonly logger: Logger;
  effects(): Effects;
}

interface OpenPort {
  readonly at: readonly Listen[];

  /**
   * Where the port was open before a reconfig moved it; null if it was not moved. The list is empty
   * if there is no address to go back to.
   */
  readonly previous: readonly Listen[] | null;
}

export class OwnPorts {
  readonly #options: OwnPortsOptions;
  readonly #open = new Map<OwnPort, OpenPort>();
  readonly #clientPorts: ClientPorts;

  /** This server's line in the latest configuration that has one. */
  #own: ServerSpec | undefined;

  constructor(options: OwnPortsOptions) {
    this.#options = options;
    this.#clientPorts = new ClientPorts(options.config);
  }

  open(port: OwnPort): void {
    this.#listen(port, this.#addressesOf(port), null);
  }

  close(port: OwnPort): void {
    this.#open.delete(port);
    this.#options.effects().push({ type: "unlisten", port });
  }

  /** The configuration has changed: moves the ports that have another address in it. */
  update(): void {
    const ports = [...this.#open].map(([port, { at }]) => ({
      port,
      at,
      wanted: this.#addressesOf(port),
    }));

    // Ports that are closed come first, because another port may get their number.
    ports.sort((a, b) => Math.sign(a.wanted.length) - Math.sign(b.wanted.length));

    for (const { port, at, wanted } of ports) {
      if (JSON.stringify(wanted) === JSON.stringify(at)) continue;

      const change = wanted.length === 0 ? "is closed" : `moves to ${textOf(wanted)}`;
      this.#options.logger({ level: "info", message: `the ${port} port ${change}` });
      this.#move(port, wanted, at);
    }
  }

  /**
   * The port could not be opened. If a reconfig has moved it, its former address is used again: the
   * operator can correct the configuration while the server runs.
   * @returns whether the failure is handled; false if the port was not moved
   */
  failed(port: OwnPort, error: string): boolean {
    const { at, previous } = this.#open.get(port) ?? { at: [], previous: null };
    if (previous === null) return false;

    const message = `cannot open the ${port} port at its new address ${textOf(at)}: ${error}`;
    if (previous.length === 0) {
      this.#options.logger({ level: "error", message });
    } else {
      this.#options.logger({
        level: "error",
        message: `${message}. It stays at ${textOf(previous)}`,
      });
      this.#move(port, previous, []);
    }

    return true;
  }

  /** Where clients can connect to this port; null if they cannot. */
  addressOf(port: ClientPort): ClientAddress | null {
    const [at] = this.#open.get(port)?.at ?? [];
    return at === undefined ? null : { host: at.host, port: at.number };
  }

  #move(port: OwnPort, to: readonly Listen[], previous: readonly Listen[]): void {
    this.#options.effects().push({ type: "unlisten", port });
    this.#listen(port, to, previous);
  }

  #listen(port: OwnPort, at: readonly Listen[], previous: readonly Listen[] | null): void {
    this.#open.set(port, { at, previous });
    this.#options.effects().push(...at);
  }

  /** The addresses at which this port should be open. */
  #addressesOf(port: OwnPort): Listen[] {
    const { config, membership } = this.#options;

    // A server that a reconfig has removed keeps its last addresses.
    this.#own = membership.current.servers.find(({ id }) => id === config.serverId) ?? this.#own;
    const own = this.#own;

    if (port === "secureClient" && lacksKeyStore(config)) return [];
    if (port === "client" || port === "secureClient") {
      const at = this.#clientPorts.follow(own)[port];
      return at === null ? [] : [{ type: "listen", port, host: at.host, number: at.port }];
    }
    if (own === undefined) return [];

    const endpoints = endpointsOf(withOwnWildcard(own, config));
    const numberOf = ({ electionPort, quorumPort }: Endpoint): number => {
      if (port === "election") return electionPort;
      if (port === "quorum") return quorumPort;
      return config.observerMasterPort ?? 0;
    };

    // On all interfaces, each port number can be opened only once.
    if (config.quorumListenOnAllIps) {
      const numbers = [...new Set(endpoints.map(numberOf))];
      return numbers.map((number) => ({ type: "listen", port, host: null, number }));
    }

    return endpoints.map((endpoint) => ({
      type: "listen",
      port,
      host: endpoint.host,
      number: numberOf(endpoint),
    }));
  }
}

function textOf(listens: readonly Listen[]): string {
  return listens.map(({ host, number }) => `${bracketed(host ?? "0.0.0.0")}:${number}`).join(", ");
}

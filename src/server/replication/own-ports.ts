/**
 * This server's listening ports. A reconfig can change their addresses while the server runs
 * (QuorumPeer.processReconfig): the port is then opened at the new address. Existing connections
 * stay.
 */
import type { Logger } from "../../common/io/environment.ts";
import type { Effect, Effects } from "../../common/io/inputs-and-effects.ts";
import type { ServerConfig } from "../config/config.ts";
import { withOwnWildcard } from "../config/ensemble/membership.ts";
import {
  bracketed,
  type Endpoint,
  endpointsOf,
  type ServerSpec,
} from "../config/ensemble/server-address.ts";
import type { EnsembleMembership } from "./membership/ensemble-membership.ts";
import type { LearnerPort } from "./role-services.ts";

export type OwnPort = "client" | "election" | LearnerPort;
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
   * Where it was open before a reconfig moved it; none: it cannot go back. null: it was not moved.
   */
  readonly before: readonly Listen[] | null;
}

export class OwnPorts {
  readonly #options: OwnPortsOptions;
  readonly #open = new Map<OwnPort, OpenPort>();
  /** This server's line in the latest configuration that has one. */
  #own: ServerSpec | undefined;

  constructor(options: OwnPortsOptions) {
    this.#options = options;
  }

  open(port: OwnPort): void {
    this.#listen(port, this.#wanted(port), null);
  }

  close(port: OwnPort): void {
    this.#open.delete(port);
    this.#options.effects().push({ type: "unlisten", port });
  }

  /** The configuration has changed: moves the ports that have another address in it. */
  update(): void {
    for (const [port, { at }] of [...this.#open]) {
      const wanted = this.#wanted(port);
      if (JSON.stringify(wanted) === JSON.stringify(at)) continue;
      this.#options.logger({
        level: "info",
        message: `the ${port} port moves to ${textOf(wanted)}`,
      });
      this.#move(port, wanted, at);
    }
  }

  /**
   * The port could not be opened. If a reconfig has moved it, its former address is used again: the
   * operator can correct the configuration while the server runs.
   * @returns false if the port was not moved
   */
  failed(port: OwnPort, error: string): boolean {
    const { at, before } = this.#open.get(port) ?? { at: [], before: null };
    if (before === null) return false;
    const message = `cannot open the ${port} port at its new address ${textOf(at)}: ${error}`;
    if (before.length === 0) {
      this.#options.logger({ level: "error", message });
    } else {
      this.#options.logger({
        level: "error",
        message: `${message}. It stays at ${textOf(before)}`,
      });
      this.#move(port, before, []);
    }
    return true;
  }

  /** null if clients cannot connect without TLS. */
  get clientAddress(): { readonly host: string | null; readonly port: number } | null {
    const [at] = this.#open.get("client")?.at ?? [];
    return at === undefined ? null : { host: at.host, port: at.number };
  }

  #move(port: OwnPort, to: readonly Listen[], before: readonly Listen[]): void {
    this.#options.effects().push({ type: "unlisten", port });
    this.#listen(port, to, before);
  }

  #listen(port: OwnPort, at: readonly Listen[], before: readonly Listen[] | null): void {
    this.#open.set(port, { at, before });
    this.#options.effects().push(...at);
  }

  #wanted(port: OwnPort): Listen[] {
    const { config, membership } = this.#options;
    this.#own = membership.current.servers.find(({ id }) => id === config.serverId) ?? this.#own;
    const own = this.#own;
    if (port === "client") {
      const { clientPort, clientPortAddress } = config;
      // A line without a client address leaves it to clientPort.
      const at =
        own?.client ?? (clientPort === null ? null : { host: clientPortAddress, port: clientPort });
      return at === null ? [] : [{ type: "listen", port, host: at.host, number: at.port }];
    }
    if (own === undefined) return [];
    const numberOf = ({ electionPort, quorumPort }: Endpoint): number =>
      ({
        election: electionPort,
        quorum: quorumPort,
        observerMaster: config.observerMasterPort ?? 0,
      })[port];
    const endpoints = endpointsOf(withOwnWildcard(own, config));
    if (!config.quorumListenOnAllIps) {
      return endpoints.map((endpoint) => ({
        type: "listen",
        port,
        host: endpoint.host,
        number: numberOf(endpoint),
      }));
    }
    return [...new Set(endpoints.map(numberOf))].map((number) => ({
      type: "listen",
      port,
      host: null,
      number,
    }));
  }
}

const textOf = (listens: readonly Listen[]): string =>
  listens.map(({ host, number }) => `${bracketed(host ?? "0.0.0.0")}:${number}`).join(", ");

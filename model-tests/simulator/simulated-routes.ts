/**
 * The simulated network as nemeses and workloads see it: it offers the same routes
 * (../../harness/processes/testbed.ts) as the TCP proxies of a run on real processes.
 *
 * Servers are the hosts `s1`, `s2`, and so on. Each group of clients is a host `g1`, `g2`, and so
 * on. An address names both ends: group 1 reaches server 2 as `g1.s2:<port>`.
 */

import {
  type ClientRoutes,
  type LinkKind,
  PEER_PORTS,
  type Route,
  type Routes,
} from "../../harness/processes/testbed.ts";
import { CLIENT_PORT } from "../../src/testing/ensemble-config.ts";
import { type NetworkOptions, SimNetwork } from "../../src/testing/host/network.ts";
import type { Path, Stream, StreamEnd } from "../../src/testing/host/tcp.ts";

/** All simulated servers use the same ports. */
export const PORTS: Readonly<Record<LinkKind, number>> = {
  client: CLIENT_PORT,
  quorum: 2888,
  election: 3888,
};

export class SimulatedRoutes extends SimNetwork implements Routes {
  readonly peerLinks: Route[] = [];

  /** Wrong addresses: by `HOST ADDRESS`, where a connection of that host leads instead. */
  readonly detours = new Map<string, string>();

  readonly #ids: readonly number[];
  readonly #groups = new Set<readonly Route[]>();
  #lastGroup = 0;

  constructor(ids: readonly number[], options: NetworkOptions) {
    super(options);
    this.#ids = ids;

    for (const from of ids) {
      for (const to of ids.filter((id) => id !== from)) {
        for (const kind of PEER_PORTS) this.peerLinks.push(this.#route(`s${from}`, to, kind));
      }
    }
  }

  get clientLinks(): readonly Route[] {
    return [...this.#groups].flat();
  }

  async openClientLinks(): Promise<ClientRoutes> {
    this.#lastGroup++;
    const host = `g${this.#lastGroup}`;
    const links = this.#ids.map((id) => this.#route(host, id, "client"));
    this.#groups.add(links);

    return {
      links,
      addresses: links.map(({ address }) => address).join(","),
      close: async () => {
        this.#groups.delete(links);
        for (const link of links) {
          link.forth.disturb({ refuse: true });
          link.reset();
        }
      },
    };
  }

  serverOf(address: string): number {
    return Number(/s(\d+):\d+$/.exec(address)?.[1] ?? 0);
  }

  /** Drops the name of the connecting host from the address. */
  override connect(address: string, end: StreamEnd): Stream {
    const meant = address.slice(address.indexOf(".") + 1);
    return super.connect(this.detours.get(`${end.host} ${meant}`) ?? meant, end);
  }

  /** The port of an observer master shares the faults of the quorum port. */
  override path(from: string, to: string, port: number): Path {
    return super.path(from, to, Object.values(PORTS).includes(port) ? port : PORTS.quorum);
  }

  #route(host: string, to: number, kind: LinkKind): Route {
    const { forth, back, open } = this.path(host, `s${to}`, PORTS[kind]);
    return {
      to,
      kind,
      forth,
      back,
      address: `${host}.s${to}:${PORTS[kind]}`,
      from: host.startsWith("s") ? Number(host.slice(1)) : 0,
      get connections() {
        return open.size;
      },
      reset: () => [...open].map((connection) => connection.reset()),
      forget: () => {
        const connections = [...open];
        for (const connection of connections) connection.isForgotten = true;
        return () => connections.map((connection) => connection.reset());
      },
    };
  }
}

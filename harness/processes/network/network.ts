/**
 * The network of an ensemble of real processes under test. All traffic passes through links, TCP
 * proxies in which faults can be injected (link.ts). There is one link from every server to the
 * quorum port and to the election port of every other, and one from each group of clients to every
 * server.
 */

import type { ServerAddress } from "../../../src/client/io.ts";
import { Random } from "../../../src/testing/random.ts";
import { freePorts, type ServerPorts, serverPorts } from "../ports.ts";
import {
  type ClientRoutes,
  type LinkKind,
  PEER_PORTS,
  type PeerPort,
  type Routes,
} from "../testbed.ts";
import { Link, type LinkOptions, type Tap, type TappedConnection } from "./link.ts";

/** Stands in place of a server id for the start of a link from clients. */
const CLIENTS = 0;

interface ClientLinkOptions {
  /** The address of the first server's link. The others get the next ports. Default: free ports. */
  readonly listen?: ServerAddress | undefined;

  /** Makes the tap for a new connection to the server with this id. */
  readonly tap?: (server: number, connection: TappedConnection) => Tap;
}

/** The links of one group of clients. */
class ClientLinks implements ClientRoutes {
  readonly links: readonly Link[];
  readonly #closed: () => void;

  constructor(links: readonly Link[], closed: () => void) {
    this.links = links;
    this.#closed = closed;
  }

  get addresses(): string {
    return this.links.map((link) => link.address).join(",");
  }

  async close(): Promise<void> {
    this.#closed();
    await Promise.all(this.links.map((link) => link.close()));
  }
}

export class Network implements Routes {
  readonly servers: readonly ServerPorts[];

  /** By "from to kind". */
  readonly #peerLinks = new Map<string, Link>();
  readonly #clientLinks = new Set<ClientLinks>();
  readonly #serverOfPort = new Map<number, number>();
  readonly #random: Random;

  constructor(servers: readonly ServerPorts[], seed: number) {
    this.servers = servers;
    this.#random = Random.of(seed, "network");
  }

  /** Reserves free ports and listens on those of the links. */
  static async open(servers: number, seed: number): Promise<Network> {
    const network = new Network(await serverPorts(servers), seed);
    await network.#openPeerLinks();
    return network;
  }

  /** The link from a server to a port of another server. */
  link(from: number, to: number, kind: PeerPort): Link {
    const link = this.#peerLinks.get(`${from} ${to} ${kind}`);
    if (link === undefined)
      throw new Error(
        `The test network has no link from server ${from} to the ${kind} port of server ${to}`,
      );
    return link;
  }

  get peerLinks(): readonly Link[] {
    return [...this.#peerLinks.values()];
  }

  get clientLinks(): readonly Link[] {
    return [...this.#clientLinks].flatMap((group) => group.links);
  }

  /** @throws the error of a link that cannot listen */
  async openClientLinks({ listen, tap }: ClientLinkOptions = {}): Promise<ClientLinks> {
    const ports =
      listen === undefined
        ? await freePorts(this.servers.length)
        : this.servers.map((_, index) => listen.port + index);
    const links = this.servers.map((server, index) =>
      this.#newLink(CLIENTS, server, "client", ports[index]!, {
        listenHost: listen?.host,
        tap: tap && ((connection) => tap(server.id, connection)),
      }),
    );
    await Promise.all(links.map((link) => link.listen()));
    for (const link of links) this.#serverOfPort.set(link.port, link.to);

    const group = new ClientLinks(links, () => this.#clientLinks.delete(group));
    this.#clientLinks.add(group);
    return group;
  }

  serverOf(address: string): number {
    return this.#serverOfPort.get(Number(address.slice(address.lastIndexOf(":") + 1))) ?? 0;
  }

  async close(): Promise<void> {
    await Promise.all([...this.#peerLinks.values()].map((link) => link.close()));
    await Promise.all([...this.#clientLinks].map((group) => group.close()));
  }

  async #openPeerLinks(): Promise<void> {
    const pairs = this.servers.flatMap((from) =>
      this.servers
        .filter((to) => to !== from)
        .flatMap((to) => PEER_PORTS.map((kind) => ({ from, to, kind }))),
    );

    const ports = await freePorts(pairs.length);
    for (const [index, { from, to, kind }] of pairs.entries()) {
      const link = this.#newLink(from.id, to, kind, ports[index]!);
      this.#peerLinks.set(`${from.id} ${to.id} ${kind}`, link);
      await link.listen();
    }
  }

  #newLink(
    from: number,
    to: ServerPorts,
    kind: LinkKind,
    listenPort: number,
    more: Pick<LinkOptions, "listenHost" | "tap"> = {},
  ): Link {
    const rewrite =
      kind === "election" ? (first: Buffer) => this.#rewriteAddress(first, from, to.id) : undefined;
    return new Link({
      from,
      to: to.id,
      kind,
      listenPort,
      targetPort: to[kind],
      targetHost: to.host,
      random: this.#random,
      rewrite,
      ...more,
    });
  }

  /**
   * In its first election message, an Apache server sends its own election address, to which the
   * receiver may connect back. That would bypass the links, so the address is replaced by that of a
   * link. Ports have the same number of digits, so the length of the message does not change.
   */
  #rewriteAddress(first: Buffer, from: number, to: number): Buffer {
    const own = this.servers.find((server) => server.id === from)?.election;
    const back = this.#peerLinks.get(`${to} ${from} election`)?.port;
    if (own === undefined || back === undefined) return first;

    const text = `127.0.0.1:${own}`;
    const at = first.subarray(0, 64).indexOf(text);
    const replacement = `127.0.0.1:${back}`;
    if (at < 0 || replacement.length !== text.length) return first;

    const changed = Buffer.from(first);
    changed.write(replacement, at, "latin1");
    return changed;
  }
}

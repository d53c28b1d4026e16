/**
 * Whom an HTTP port serves. Any web page can make a browser send requests to any address, and it
 * can read the answers if it lets its own host name resolve to that address (DNS rebinding). The
 * headers Origin and Host show both.
 */
import type { IncomingHttpHeaders } from "node:http";
import { isIP, type Socket } from "node:net";
import { hostname } from "node:os";
import type { TLSSocket } from "node:tls";
import type { ServerConfig } from "../../server/config/config.ts";
import { endpointsOf } from "../../server/config/ensemble/server-address.ts";

export interface Site {
  /**
   * Host names of the port, in lower case. IP addresses are always accepted, since no other site
   * can have them.
   */
  readonly names: readonly string[];
  /** Origins of other pages that may use the port. */
  readonly origins: readonly string[];
  /**
   * Whether programs may use any other name too, as scrapers and load balancers do. Browsers never
   * may.
   */
  readonly aliases: boolean;
}

/** @param address at which the port listens; null: all addresses */
export function siteOf(
  config: Pick<ServerConfig, "adminOrigins" | "servers">,
  address: string | null,
): Site {
  const { adminOrigins: origins, servers } = config;
  const names = [
    "localhost",
    hostname(),
    ...(address === null ? [] : [address]),
    ...servers.flatMap(endpointsOf).map(({ host }) => host),
    ...origins.map((origin) => new URL(origin).hostname),
  ];
  return {
    names: names.map((name) => name.toLowerCase()),
    origins,
    aliases: !isLoopback(address ?? ""),
  };
}

/** Why the request may come from a foreign page; null if it does not. */
export function foreignPage(
  headers: IncomingHttpHeaders,
  { names, origins, aliases }: Site,
): string | null {
  const { host, origin, "sec-fetch-site": from, "user-agent": agent = "" } = headers;
  const isOwn =
    origin === undefined
      ? from === undefined || from === "none" || from === "same-origin"
      : [`http://${host}`, `https://${host}`, ...origins].includes(origin);
  if (!isOwn) {
    return (
      "Not for pages of other sites or links on them. " +
      "zoetrope.adminOrigins lists the pages that may ask"
    );
  }
  const isBrowser = origin !== undefined || from !== undefined || agent.startsWith("Mozilla/");
  if (!isBrowser && (aliases || host === undefined)) return null;
  const name = nameIn(host);
  if (isIP(name) !== 0 || names.includes(name)) return null;
  return (
    "The Host header is no name of a server here. " +
    "Use an IP address, or add this URL to zoetrope.adminOrigins"
  );
}

/**
 * Why a server whose clients all need TLS does not accept this connection in their place; null if
 * it does.
 */
export function missingTls(
  socket: Socket,
  config: Pick<ServerConfig, "clientPort" | "clientTls">,
): string | null {
  if (config.clientPort !== null) return null;
  const { encrypted, authorized } = socket as Partial<TLSSocket>;
  if (encrypted !== true) {
    return "Clients need TLS here, because there is no clientPort: see admin.forceHttps";
  }
  if (config.clientTls.clientAuth !== "need" || authorized === true) return null;
  return "Clients need a certificate here (ssl.clientAuth): see admin.needClientAuth";
}

/** The name or address in a Host header; empty if there is none. */
export function nameIn(host = ""): string {
  const [, address, name] = /^(?:\[(.*)\]|([^:]*))(?::\d+)?$/.exec(host) ?? [];
  return (address ?? name ?? "").toLowerCase();
}

export function isLoopback(host: string): boolean {
  return host === "localhost" || host === "::1" || /^(::ffff:)?127(\.\d+){3}$/.test(host);
}

/**
 * Decides which callers an HTTP port serves. Any web page can make a browser send requests to any
 * address, even one behind a firewall. The page can also read the answers, if it lets its own host
 * name resolve to that address (DNS rebinding). The header Origin reveals the first attack, and the
 * header Host the second.
 */
import type { IncomingHttpHeaders } from "node:http";
import { isIP, type Socket } from "node:net";
import { hostname } from "node:os";
import type { TLSSocket } from "node:tls";
import type { ServerView } from "../../server/admin/view.ts";
import type { ServerConfig } from "../../server/config/config.ts";
import { endpointsOf } from "../../server/config/ensemble/server-address.ts";

/** The names under which an HTTP port is known, and the pages that may use it. */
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
  readonly allowsOtherNames: boolean;
}

/**
 * The site of one of a server's HTTP ports.
 * @param address at which the port listens; null: all addresses
 */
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
    allowsOtherNames: !isLoopback(address ?? ""),
  };
}

/** Why the request is refused as one that a page of another site may have caused; null if not. */
export function foreignPageRefusal(
  headers: IncomingHttpHeaders,
  { names, origins, allowsOtherNames }: Site,
): string | null {
  const { host, origin, "sec-fetch-site": fetchSite, "user-agent": agent = "" } = headers;

  // Browsers send no Origin when a link is followed, but Sec-Fetch-Site tells where it was.
  const isFromAllowedPage =
    origin === undefined
      ? fetchSite === undefined || fetchSite === "none" || fetchSite === "same-origin"
      : [`http://${host}`, `https://${host}`, ...origins].includes(origin);
  if (!isFromAllowedPage) {
    return (
      "Requests from web pages of other sites, and from links on such pages, are rejected. To " +
      "allow a site, add it to zoetrope.adminOrigins"
    );
  }

  const isBrowser = origin !== undefined || fetchSite !== undefined || agent.startsWith("Mozilla/");
  if (!isBrowser && (allowsOtherNames || host === undefined)) return null;

  // After a DNS rebinding, the page has the same origin as this port, but under a foreign name.
  const name = nameIn(host);
  if (isIP(name) !== 0 || names.includes(name)) return null;
  return (
    "The Host header is not a known name of these servers. Use an IP address, or add this URL " +
    "to zoetrope.adminOrigins"
  );
}

/**
 * What a server asks of its clients at any moment: a reconfig can close or open its port without
 * TLS.
 */
export function clientRulesOf(
  view: ServerView,
): Pick<ServerConfig, "adminClients" | "clientPort" | "clientTls"> {
  return {
    adminClients: view.config.adminClients,
    clientTls: view.config.clientTls,
    get clientPort() {
      return view.clientAddress()?.port ?? null;
    },
  };
}

/**
 * A server without a plain client port requires TLS from its clients, and the HTTP port must not be
 * a way around that.
 * @returns why this connection is less protected than a client's must be; null if it is not
 */
export function missingTlsRefusal(
  socket: Socket,
  config: Pick<ServerConfig, "clientPort" | "clientTls">,
): string | null {
  if (config.clientPort !== null) return null;

  const { encrypted, authorized } = socket as Partial<TLSSocket>;
  if (encrypted !== true) {
    return (
      "This server accepts clients only over TLS, because it has no clientPort. To connect " +
      "here, use HTTPS (admin.forceHttps)"
    );
  }

  if (config.clientTls.clientAuth !== "need" || authorized === true) return null;
  return (
    "This server accepts only clients with a certificate (ssl.clientAuth). To connect here, " +
    "the AdminServer must ask for one too (admin.needClientAuth)"
  );
}

/** Headers that reveal a proxy. A proxy need not add any of them. */
const PROXY_HEADER = /^(forwarded|via|x-forwarded-.*|x-real-ip|x-envoy-.*)$/;

/** Whether a request came over loopback, with no sign that a proxy has passed it on. */
export function isFromThisMachine(headers: IncomingHttpHeaders, socket: Socket): boolean {
  const isProxied = Object.keys(headers).some((name) => PROXY_HEADER.test(name));
  return !isProxied && isLoopback(socket.remoteAddress ?? "") && isLoopback(nameIn(headers.host));
}

/** The name or address in a Host header; empty if there is none. */
function nameIn(host = ""): string {
  const [, address, name] = /^(?:\[(.*)\]|([^:]*))(?::\d+)?$/.exec(host) ?? [];
  return (address ?? name ?? "").toLowerCase();
}

/** Whether this name or address is reachable only from the machine itself. */
function isLoopback(host: string): boolean {
  return host === "localhost" || host === "::1" || /^(::ffff:)?127(\.\d+){3}$/.test(host);
}

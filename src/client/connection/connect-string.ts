/**
 * Parses a connect string, `host:port,host:port/chroot`, as all ZooKeeper clients do
 * (ConnectStringParser in Apache ZooKeeper). The optional chroot is a node that the client treats
 * as the root of the tree.
 */
import { validatePath } from "../../common/protocol/path.ts";
import { BadArguments } from "../errors.ts";
import type { ServerAddress } from "../io.ts";

const DEFAULT_PORT = 2181;
const MAX_PORT = 65535;

/** The parts of a connect string. */
export interface ConnectString {
  readonly servers: readonly ServerAddress[];
  /** Prefix of every path, such as "/app"; "" if there is none. */
  readonly chroot: string;
}

/**
 * The default port is 2181. A chroot of "/" is ignored.
 * @throws BadArguments with the invalid part
 */
export function parseConnectString(text: string): ConnectString {
  // JavaScript callers can pass anything, for example an environment variable that is not set.
  if (typeof text !== "string") {
    throw new BadArguments(null, `The connect string must be like "127.0.0.1:2181", not ${text}`);
  }

  if (text.includes("://")) {
    throw new BadArguments(
      null,
      `The connect string must be like "zk1:2181", not a URL: "${text}"`,
    );
  }

  const slash = text.indexOf("/");
  const list = slash < 0 ? text : text.slice(0, slash);
  const path = slash < 0 ? "" : text.slice(slash);

  const servers = list
    .split(",")
    .map((part) => part.trim())
    .filter((part) => part !== "")
    .map(parseServer);
  if (servers.length === 0) {
    throw new BadArguments(null, `The connect string must name at least one server: "${text}"`);
  }

  const chroot = path === "/" ? "" : path;
  const reason = chroot === "" ? null : validatePath(chroot);
  if (reason !== null) throw new BadArguments(null, `Invalid chroot "${chroot}": ${reason}`);
  return { servers, chroot };
}

/** Parses `host`, `host:port`, `[ipv6]`, `[ipv6]:port`, `ipv6:port` or `ipv6`. */
function parseServer(part: string): ServerAddress {
  const bracketed = /^\[([^\]]+)\](?::(.*))?$/.exec(part);
  if (bracketed !== null) return { host: bracketed[1]!, port: parsePort(bracketed[2], part) };

  const colon = part.lastIndexOf(":");
  if (colon < 0) return { host: part, port: DEFAULT_PORT };

  // Java prints an IPv6 address and its port without brackets. So as in Apache, a number after the
  // last colon is the port, unless the address would be incomplete without it.
  const host = part.slice(0, colon);
  const isIpv6WithPort = isCompleteIpv6(host) && /:\d+$/.test(part);
  if (host.includes(":") && !isIpv6WithPort) return { host: part, port: DEFAULT_PORT };

  if (host === "")
    throw new BadArguments(null, `A server in the connect string has no host: "${part}"`);
  return { host, port: parsePort(part.slice(colon + 1), part) };
}

/** Whether an address has all eight groups, or "::" for some. An IPv4 part counts as two. */
function isCompleteIpv6(address: string): boolean {
  return address.includes("::") || /^([^:]+:){6}([^:]+:[^:]+|\d+(\.\d+){3})$/.test(address);
}

function parsePort(text: string | undefined, part: string): number {
  if (text === undefined) return DEFAULT_PORT;

  const port = Number(text);
  if (!/^\d{1,5}$/.test(text) || port < 1 || port > MAX_PORT) {
    throw new BadArguments(null, `The port must be a number from 1 to 65535: "${part}"`);
  }
  return port;
}

/** Fisher-Yates shuffle, so that clients with the same list spread over the servers. */
export function shuffled<T>(items: readonly T[], random: () => number): T[] {
  const result = [...items];
  for (let i = result.length - 1; i > 0; i--) {
    const j = Math.floor(random() * (i + 1));
    [result[i], result[j]] = [result[j]!, result[i]!];
  }
  return result;
}

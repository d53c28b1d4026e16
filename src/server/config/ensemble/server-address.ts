/**
 * Parses and formats the line that describes one member of an ensemble, as it stands in zoo.cfg and
 * in /zookeeper/config (QuorumPeer.QuorumServer):
 *
 *     server.N=host:quorumPort:electionPort[:participant|observer][;[client][;secureClient]]
 *
 * `client` and `secureClient` are `[host:]port`. IPv6 addresses are in brackets. With
 * `multiAddress.enabled`, the part before `;` may consist of several addresses, separated by `|`.
 */
import type { LearnerKind, ServerId } from "../../../../spec/vocabulary.ts";

/** An address at which other servers reach a server. IPv6 hosts are stored without brackets. */
export interface Endpoint {
  readonly host: string;
  /** Port on which the leader listens for learners. */
  readonly quorumPort: number;
  /** Port on which the server receives votes. */
  readonly electionPort: number;
}

/** An address at which clients reach a server. `host` is null for "all addresses". */
export interface ClientAddress {
  readonly host: string | null;
  readonly port: number;
}

/** One member of the ensemble as configured, with its first address. */
export interface ServerSpec extends Endpoint {
  readonly id: ServerId;
  /** Its further addresses, if it has several. */
  readonly others?: readonly Endpoint[];
  /** A participant votes, and an observer does not. */
  readonly kind: LearnerKind;
  /** From the part after the first `;`; null if the line has none. */
  readonly client: ClientAddress | null;
  /** The address for clients with TLS, if the line has a part after a second `;`. */
  readonly secureClient?: ClientAddress;
}

/** The format of a server line, for messages. */
export const SERVER_SPEC_SHAPE =
  "host:quorumPort:electionPort[:participant|observer]" +
  "[;[[clientHost:]clientPort][;[clientHost:]secureClientPort]], IPv6 addresses in brackets";

/** All addresses of a server, in the order in which they are tried. */
export function endpointsOf({
  host,
  quorumPort,
  electionPort,
  others = [],
}: ServerSpec): readonly Endpoint[] {
  return [{ host, quorumPort, electionPort }, ...others];
}

/** Returns null if the text does not have the format above; ports are 1–65535. */
export function parseServerSpec(id: ServerId, text: string): ServerSpec | null {
  const [server = "", client = "", secure = "", ...more] = text
    .split(";")
    .map((part) => part.trim());
  if (more.length > 0) return null;

  const endpoints: Endpoint[] = [];
  const kinds = new Set<string>();
  for (const part of server.split("|")) {
    const parts = splitColons(part.trim());
    if (parts === null || parts.length < 3 || parts.length > 4) return null;

    const [host = "", quorum = "", election = "", role] = parts;
    const quorumPort = parsePort(quorum);
    const electionPort = parsePort(election);
    if (host === "" || quorumPort === null || electionPort === null) return null;
    endpoints.push({ host, quorumPort, electionPort });
    if (role !== undefined) kinds.add(role.toLowerCase());
  }

  // Each address may name the role, but they must agree.
  const [kind = "participant", otherKind] = kinds;
  if ((kind !== "participant" && kind !== "observer") || otherKind !== undefined) return null;

  const [first, ...others] = endpoints as [Endpoint, ...Endpoint[]];
  const spec = { id, ...first, ...(others.length === 0 ? {} : { others }), kind } as const;

  const clientAddress = parseClientAddress(client);
  if (client !== "" && clientAddress === null) return null;
  if (secure === "") return { ...spec, client: clientAddress };

  const secureClient = parseClientAddress(secure);
  return secureClient === null ? null : { ...spec, client: clientAddress, secureClient };
}

/** Parses `[host:]port`; null if the text has another form. */
function parseClientAddress(text: string): ClientAddress | null {
  const parts = splitColons(text);
  if (parts === null || parts.length > 2) return null;

  const port = parsePort(parts.at(-1)!);
  const host = parts.length === 2 ? parts[0]! : null;
  return port === null || host === "" ? null : { host: wildcardAsNull(host), port };
}

/** The addresses for clients that a server's line has: none, one or both. */
export function clientAddressesOf({ client, secureClient }: ServerSpec): ClientAddress[] {
  return [client, secureClient].filter((address) => address != null);
}

/** Splits `host:port`, where an IPv6 host is in brackets; null if the text has another form. */
export function splitAddress(
  text: string,
): { readonly host: string; readonly port: number } | null {
  const parts = splitColons(text);
  const port = parsePort(parts?.[1] ?? "");
  if (parts === null || parts.length !== 2 || parts[0] === "" || port === null) return null;
  return { host: parts[0]!, port };
}

/** A TCP port 1–65535 in plain decimal digits, or null. */
export function parsePort(text: string): number | null {
  if (!/^\d{1,5}$/.test(text)) return null;
  const port = Number(text);
  return port >= 1 && port <= 65535 ? port : null;
}

/** Returns null for each spelling of "all addresses". */
export function wildcardAsNull(host: string | null): string | null {
  return host === null || host === "0.0.0.0" || host === "::" || host === "*" ? null : host;
}

/**
 * Splits at colons outside brackets; null if a bracket is not closed or is in the middle of a part.
 */
function splitColons(text: string): string[] | null {
  const parts: string[] = [];
  let rest = text;

  for (;;) {
    const match = /^(?:\[([0-9a-fA-F:.%\w]+)\]|([^[\]:\s]*))(:|$)/.exec(rest);
    if (match === null) return null;

    const [consumed, inBrackets, plain, colon] = match;
    parts.push(inBrackets ?? plain ?? "");
    if (colon === "") return parts;
    rest = rest.slice(consumed.length);
  }
}

/** `[::1]` for an IPv6 literal, the host itself otherwise. */
export function bracketed(host: string): string {
  return host.includes(":") ? `[${host}]` : host;
}

/** `host:quorumPort:electionPort|…` */
export function formatEndpoints(server: ServerSpec): string {
  const texts = endpointsOf(server).map(
    ({ host, quorumPort, electionPort }) => `${bracketed(host)}:${quorumPort}:${electionPort}`,
  );
  return texts.join("|");
}

/** The value of a `server.N` line, with the role and the client's host spelt out. */
export function formatServerSpec(server: ServerSpec): string {
  const { kind, client, secureClient } = server;
  const start = `${formatEndpoints(server)}:${kind}`;
  const plain = client === null ? "" : formatClientAddress(client);

  if (secureClient !== undefined) return `${start};${plain};${formatClientAddress(secureClient)}`;
  return client === null ? start : `${start};${plain}`;
}

/** `host:port`, with 0.0.0.0 for all addresses. */
export function formatClientAddress({ host, port }: ClientAddress): string {
  return `${bracketed(host ?? "0.0.0.0")}:${port}`;
}

/**
 * Text of /zookeeper/config (QuorumMaj.toString): sorted `server.N=` lines, group and weight lines,
 * then `version=<hex>`.
 */
export function ensembleConfigText(
  servers: readonly ServerSpec[],
  groups: ReadonlyMap<number, readonly ServerId[]>,
  weights: ReadonlyMap<ServerId, number>,
  version: number,
): string {
  const lines = servers.map((server) => `server.${server.id}=${formatServerSpec(server)}`);
  if (groups.size > 0) {
    for (const [group, members] of groups) lines.push(`group.${group}=${members.join(":")}`);
    for (const server of servers) lines.push(`weight.${server.id}=${weights.get(server.id) ?? 1}`);
  }
  return `${lines.map((line) => `${line}\n`).join("")}version=${version.toString(16)}`;
}

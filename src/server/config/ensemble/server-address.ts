/**
 * Parses and formats the line that describes one member of an ensemble, as it stands in zoo.cfg and
 * in /zookeeper/config (QuorumPeer.QuorumServer):
 *
 *     server.N=host:quorumPort:electionPort[:participant|observer][;[clientHost:]clientPort]
 *
 * IPv6 addresses are in brackets. With `multiAddress.enabled`, the part before `;` may consist of
 * several addresses, separated by `|`.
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

/** One member of the ensemble as configured, with its first address. */
export interface ServerSpec extends Endpoint {
  readonly id: ServerId;
  /** Its further addresses, if it has several. */
  readonly others?: readonly Endpoint[];
  /** A participant votes, and an observer does not. */
  readonly kind: LearnerKind;
  /** From the part after `;`; null if the line has none. `host` is null for "all addresses". */
  readonly client: { readonly host: string | null; readonly port: number } | null;
}

/** The format of a server line, for messages. */
export const SERVER_SPEC_SHAPE =
  "host:quorumPort:electionPort[:participant|observer][;[clientHost:]clientPort], " +
  "IPv6 addresses in brackets";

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
  const [server = "", client, ...more] = text.split(";").map((part) => part.trim());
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

  if (client === undefined) return { ...spec, client: null };

  const clientParts = splitColons(client);
  if (clientParts === null || clientParts.length < 1 || clientParts.length > 2) return null;
  const port = parsePort(clientParts.at(-1)!);
  const clientHost = clientParts.length === 2 ? clientParts[0]! : null;
  if (port === null || clientHost === "") return null;
  return { ...spec, client: { host: wildcardAsNull(clientHost), port } };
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
  const client =
    server.client === null
      ? ""
      : `;${bracketed(server.client.host ?? "0.0.0.0")}:${server.client.port}`;
  return `${formatEndpoints(server)}:${server.kind}${client}`;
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

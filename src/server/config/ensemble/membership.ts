/**
 * The members of an ensemble as a value: servers with their roles and addresses, groups and
 * weights, and a version that tells which of two configurations is newer. Its text form is that of
 * /zookeeper/config, notifications and NEWLEADER (QuorumVerifier.toString).
 */

import type { QuorumConfig } from "../../../../spec/quorum.ts";
import { parseServerId, type ServerId } from "../../../../spec/vocabulary.ts";
import {
  ensembleConfigText,
  formatEndpoints,
  parseServerSpec,
  type ServerSpec,
  wildcardAsNull,
} from "./server-address.ts";

export interface Membership {
  /** Zxid of the txn that established this configuration; 0 for a configuration from a file. */
  readonly version: number;
  /** Sorted by id. */
  readonly servers: readonly ServerSpec[];
  /** Members by group number, for hierarchical quorums; empty: a simple majority decides. */
  readonly groups: ReadonlyMap<number, readonly ServerId[]>;
  /** Default 1. Used only with groups. */
  readonly weights: ReadonlyMap<ServerId, number>;
}

export function membershipText({ servers, groups, weights, version }: Membership): string {
  return ensembleConfigText(servers, groups, weights, version);
}

/** Enough for 255 servers. Parsing the 512 KB that fit into a message would delay clients. */
export const MAX_CONFIGURATION_CHARACTERS = 65_536;

/**
 * The inverse of `membershipText`, for text from other servers; null if a line is invalid or there
 * is no voter.
 */
export function parseMembership(text: string): Membership | null {
  const servers = new Map<ServerId, ServerSpec>();
  const groups = new Map<number, readonly ServerId[]>();
  const weights = new Map<ServerId, number>();
  let version = 0;
  for (const line of text.split("\n")) {
    if (line.trim() === "" || line.startsWith("#")) continue;
    // Peers send this text. If two parts of the pattern could match the same blanks, a line could
    // take minutes.
    const match = /^(?:(server|group|weight)\.(\d{1,10})|version)\s*=\s*(\S.*)?$/.exec(line.trim());
    if (match === null) return null;
    const [, kind, number = "0", value = ""] = match;
    const id = parseServerId(number);
    if (id === null) return null;
    if (kind === "server") {
      const spec = parseServerSpec(id, value);
      if (spec === null) return null;
      servers.set(id, spec);
    } else if (kind === "group") {
      if (!/^\d+(:\d+)*$/.test(value)) return null;
      groups.set(id, value.split(":").map(Number) as ServerId[]);
    } else if (kind === "weight") {
      if (!/^\d{1,9}$/.test(value)) return null;
      weights.set(id, Number(value));
    } else {
      version = Number.parseInt(value, 16);
      if (!/^[0-9a-f]{1,16}$/i.test(value) || !Number.isSafeInteger(version)) return null;
    }
  }
  const sorted = [...servers.values()].sort((a, b) => a.id - b.id);
  return sorted.some(({ kind }) => kind === "participant")
    ? { version, servers: sorted, groups, weights }
    : null;
}

/**
 * `next`, with the host from `known` wherever it has a wildcard. A server may list itself as
 * 0.0.0.0, where nobody reaches it.
 */
export function withUsableHosts(next: Membership, known: Membership): Membership {
  const servers = next.servers.map((server) => {
    const host =
      wildcardAsNull(server.host) ??
      known.servers.find(({ id }) => id === server.id)?.host ??
      server.host;
    return wildcardAsNull(host) === null ? server : { ...server, host };
  });
  return { ...next, servers };
}

/**
 * The line as this server uses it for itself. The address by which the others know it may belong to
 * a proxy, so a wildcard in its own files stays.
 */
export function withOwnWildcard(
  server: ServerSpec,
  own: Pick<Membership, "servers"> & { readonly serverId: ServerId },
): ServerSpec {
  const listed =
    server.id === own.serverId ? own.servers.find(({ id }) => id === server.id) : undefined;
  return listed !== undefined && wildcardAsNull(listed.host) === null
    ? { ...server, host: listed.host }
    : server;
}

/** The quorum rule of a configuration. */
export function quorumOf({ servers, groups, weights }: Omit<Membership, "version">): QuorumConfig {
  const voters = servers
    .filter((server) => server.kind === "participant")
    .map((server) => server.id);
  if (groups.size === 0) return { voters };
  const byId: Record<number, number> = {};
  for (const [id, weight] of weights) byId[id] = weight;
  return { voters, groups: [...groups.values()], weights: byId };
}

/**
 * The differences between two configurations, one clause each: "it has server.4". Client addresses
 * are not compared, since a server may have its own in zoo.cfg; nor is a host that stands for all
 * addresses.
 */
export function differences(theirs: Membership, ours: Membership): string[] {
  const found: string[] = [];
  const known = new Map(ours.servers.map((server) => [server.id, server]));
  for (const server of theirs.servers) {
    const own = known.get(server.id);
    known.delete(server.id);
    if (own === undefined) {
      found.push(`it has server.${server.id}`);
    } else if (addressOf(own, server) !== addressOf(server, own)) {
      found.push(
        `its server.${server.id} is ${addressOf(server, own)}, not ${addressOf(own, server)}`,
      );
    }
  }
  for (const id of known.keys()) found.push(`it lacks server.${id}`);
  const groups = ({ groups, servers, weights }: Membership): string =>
    groups.size === 0
      ? ""
      : JSON.stringify([...groups.values(), servers.map(({ id }) => weights.get(id) ?? 1)]);
  if (groups(theirs) !== groups(ours)) found.push("its groups or weights are different");
  return found;
}

function addressOf(server: ServerSpec, other: ServerSpec): string {
  const anywhere = wildcardAsNull(server.host) === null || wildcardAsNull(other.host) === null;
  return `${formatEndpoints(anywhere ? { ...server, host: "*" } : server)}:${server.kind}`;
}

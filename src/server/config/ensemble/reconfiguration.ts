/**
 * Computes the members that an ensemble would have after a client's reconfig request
 * (PrepRequestProcessor, QuorumPeerConfig.parseDynamicConfig). A request either lists all new
 * members, or is incremental: it names servers that join and servers that leave.
 *
 * The leader calls this. It checks separately whether servers can start with the new configuration,
 * and whether a quorum of that configuration is up to date.
 */

import { parseServerId, type ServerId } from "../../../../spec/vocabulary.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { MAX_CONFIGURATION_CHARACTERS, type Membership, parseMembership } from "./membership.ts";
import {
  clientAddressesOf,
  endpointsOf,
  parseServerSpec,
  type ServerSpec,
  wildcardAsNull,
} from "./server-address.ts";

/** The fields of a reconfig request. Lists have commas. A null list differs from an empty one. */
export interface RequestedChange {
  readonly joiningServers: string | null;
  readonly leavingServers: string | null;
  readonly newMembers: string | null;
  /** Version of the configuration that the change is based on; -1: any. */
  readonly curConfigId: number;
}

/** The client gets only the code; the reason is for the server's log. */
export interface Refusal {
  readonly err: ErrorCode;
  readonly reason: string;
}

const badArguments = (reason: string): Refusal => ({ err: ErrorCode.BADARGUMENTS, reason });

const ANY_VERSION = -1;

/** @returns the resulting configuration, which still has the version of the current one */
export function applyReconfig(
  current: Membership,
  request: RequestedChange,
  rules: { readonly standaloneEnabled: boolean },
): Membership | Refusal {
  const { newMembers, joiningServers, leavingServers, curConfigId } = request;

  // Another client may have changed the configuration since this client read it.
  if (curConfigId !== ANY_VERSION && curConfigId !== current.version) {
    return {
      err: ErrorCode.BADVERSION,
      reason:
        "the request is for another version of the configuration; the current version is " +
        `${current.version.toString(16)}`,
    };
  }

  // Parsing a very long request would delay all other clients.
  const characters = [newMembers, joiningServers, leavingServers].join("").length;
  if (characters > MAX_CONFIGURATION_CHARACTERS) {
    return badArguments(`the request has more than ${MAX_CONFIGURATION_CHARACTERS} characters`);
  }

  const next = newMembers === null ? applyIncrement(current, request) : parseMembers(newMembers);
  if ("err" in next) return next;

  const voters = next.servers.filter((server) => server.kind === "participant").length;
  if (voters === 0) return badArguments("no voter would be left");

  // At its next start, that voter would take itself for a standalone server.
  if (voters === 1 && rules.standaloneEnabled) {
    return badArguments(
      "only one voter would be left, which needs standaloneEnabled=false on all servers",
    );
  }

  return { ...next, version: current.version };
}

type Members = Omit<Membership, "version">;

function parseMembers(text: string): Members | Refusal {
  return (
    parseMembership(text.replaceAll(",", "\n")) ??
    badArguments("the configuration has no voter, or a line is invalid")
  );
}

/** Removes the leaving servers, then adds the joining ones. A member that joins is replaced. */
function applyIncrement(
  current: Membership,
  { joiningServers, leavingServers }: RequestedChange,
): Members | Refusal {
  // A request cannot specify the group of a joining server.
  if (current.groups.size > 0) {
    return badArguments(
      "the servers are in groups, so single servers cannot be added or removed; give the " +
        "whole new configuration instead",
    );
  }

  const servers = new Map(current.servers.map((server) => [server.id, server]));
  for (const id of splitList(leavingServers)) {
    if (!/^\d+$/.test(id)) {
      return {
        err: ErrorCode.MARSHALLINGERROR,
        reason: `"${id}" in the list of servers to remove is not a server id`,
      };
    }
    servers.delete(Number(id) as ServerId);
  }

  const lastUsers = new Map<string, ServerSpec>();
  for (const server of servers.values()) {
    for (const address of addressesOf(server)) lastUsers.set(address, server);
  }

  for (const entry of splitList(joiningServers)) {
    const [key, value, ...more] = entry.split("=");
    if (key === undefined || value === undefined || more.length > 0) {
      return badArguments(`${entry} is not of the form server.ID=HOST:PORT:PORT;PORT`);
    }

    const number = key.slice(key.lastIndexOf(".") + 1);
    const id = parseServerId(number);
    if (id === null) {
      return {
        err: ErrorCode.MARSHALLINGERROR,
        reason: `"${number}" in the list of servers to add is not a server id`,
      };
    }

    const server = parseServerSpec(id, value);
    if (server === null) return badArguments(`the address in ${entry} is invalid`);
    if (clientAddressesOf(server).length === 0) {
      return badArguments(`${entry} has no client port: it must end with ;PORT`);
    }

    // Two members must not share an address. It is free again if this request has replaced the line
    // of its last user.
    for (const address of addressesOf(server)) {
      const other = lastUsers.get(address);
      const isTaken =
        other !== undefined && other.id !== server.id && servers.get(other.id) === other;
      if (isTaken) {
        return badArguments(
          `server ${server.id} would get an address that server ${other.id} already uses`,
        );
      }
      lastUsers.set(address, server);
    }

    servers.set(server.id, server);
  }

  return {
    servers: [...servers.values()].sort((a, b) => a.id - b.id),
    groups: new Map(),
    weights: new Map(),
  };
}

function splitList(text: string | null): string[] {
  return (text ?? "")
    .split(",")
    .map((part) => part.trim())
    .filter((part) => part !== "");
}

/** The addresses, as "host port", that no other member may have. */
function addressesOf(server: ServerSpec): string[] {
  const all: [string | null, number][] = [];
  for (const { host, quorumPort, electionPort } of endpointsOf(server)) {
    all.push([host, quorumPort], [host, electionPort]);
  }
  for (const { host, port } of clientAddressesOf(server)) all.push([host, port]);

  return all.filter(([host]) => namesOneMachine(host)).map(([host, port]) => `${host} ${port}`);
}

/** Loopback and "all addresses" mean another machine for each server that uses them. */
function namesOneMachine(host: string | null): boolean {
  if (host === null || wildcardAsNull(host) === null) return false;
  return host !== "localhost" && !/^(127\.|::1$)/.test(host);
}

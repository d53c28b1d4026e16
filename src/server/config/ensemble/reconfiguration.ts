/**
 * Applies a client's reconfig request to the present configuration (PrepRequestProcessor,
 * QuorumPeerConfig.parseDynamicConfig). The leader checks separately whether servers can start with
 * the new configuration, and whether a quorum of it is up to date.
 */

import { parseServerId, type ServerId } from "../../../../spec/vocabulary.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { MAX_CONFIGURATION_CHARACTERS, type Membership, parseMembership } from "./membership.ts";
import { endpointsOf, parseServerSpec, type ServerSpec, wildcardAsNull } from "./server-address.ts";

/** The request's record. A null text was not given, which differs from an empty one. */
export interface ReconfigAsk {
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

/** @returns the resulting configuration, which still has the version of the present one */
export function reconfigured(
  current: Membership,
  ask: ReconfigAsk,
  rules: { readonly standaloneEnabled: boolean },
): Membership | Refusal {
  if (ask.curConfigId !== -1 && ask.curConfigId !== current.version) {
    return {
      err: ErrorCode.BADVERSION,
      reason: `the present version is ${current.version.toString(16)}`,
    };
  }
  if (
    [ask.newMembers, ask.joiningServers, ask.leavingServers].join("").length >
    MAX_CONFIGURATION_CHARACTERS
  ) {
    return badArguments(`it has more than ${MAX_CONFIGURATION_CHARACTERS} characters`);
  }
  const next =
    ask.newMembers === null ? incremental(current, ask) : wholeConfiguration(ask.newMembers);
  if ("err" in next) return next;
  const voters = next.servers.filter((server) => server.kind === "participant").length;
  if (voters === 0) return badArguments("no voter would be left");
  if (voters === 1 && rules.standaloneEnabled) {
    return badArguments(
      "only one voter would be left, which needs standaloneEnabled=false on all servers",
    );
  }
  return { ...next, version: current.version };
}

type Members = Omit<Membership, "version">;

function wholeConfiguration(text: string): Members | Refusal {
  return (
    parseMembership(text.replaceAll(",", "\n")) ??
    badArguments("the configuration has no voter, or a line is invalid")
  );
}

function incremental(
  current: Membership,
  { joiningServers, leavingServers }: ReconfigAsk,
): Members | Refusal {
  // A request cannot specify the group of a joining server.
  if (current.groups.size > 0) {
    return badArguments(
      "the servers are in groups, so only a whole configuration can replace theirs",
    );
  }
  const servers = new Map(current.servers.map((server) => [server.id, server]));
  for (const id of partsOf(leavingServers)) {
    if (!/^\d+$/.test(id)) {
      return { err: ErrorCode.MARSHALLINGERROR, reason: `${id} is not the number of a server` };
    }
    servers.delete(Number(id) as ServerId);
  }
  const lastUsers = new Map<string, ServerSpec>();
  for (const server of servers.values()) {
    for (const address of addressesOf(server)) lastUsers.set(address, server);
  }
  for (const entry of partsOf(joiningServers)) {
    const [key, value, ...more] = entry.split("=");
    if (key === undefined || value === undefined || more.length > 0) {
      return badArguments(`${entry} is not of the form server.ID=HOST:PORT:PORT;PORT`);
    }
    const number = key.slice(key.lastIndexOf(".") + 1);
    const id = parseServerId(number);
    if (id === null) {
      return { err: ErrorCode.MARSHALLINGERROR, reason: `${number} is not the number of a server` };
    }
    const server = parseServerSpec(id, value);
    if (server === null) return badArguments(`the address in ${entry} is invalid`);
    if (server.client === null) {
      return badArguments(`${entry} has no client port: it must end with ;PORT`);
    }
    for (const address of addressesOf(server)) {
      const other = lastUsers.get(address);
      if (other !== undefined && other.id !== server.id && servers.get(other.id) === other) {
        return badArguments(`server ${other.id} already has an address of server ${server.id}`);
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

function partsOf(text: string | null): string[] {
  return (text ?? "")
    .split(",")
    .map((part) => part.trim())
    .filter((part) => part !== "");
}

/** Loopback and "all addresses" can refer to different machines, so they are not compared. */
function addressesOf(server: ServerSpec): string[] {
  const all: [string | null, number][] = [];
  for (const { host, quorumPort, electionPort } of endpointsOf(server)) {
    all.push([host, quorumPort], [host, electionPort]);
  }
  if (server.client !== null) all.push([server.client.host, server.client.port]);
  return all
    .filter(
      ([name]) =>
        wildcardAsNull(name) !== null &&
        name !== "localhost" &&
        !/^(127\.|::1$)/.test(name as string),
    )
    .map(([name, port]) => `${name} ${port}`);
}

/** The server list, group and weight lines of a configuration as a Membership. */
import type { QuorumConfig } from "../../../spec/quorum.ts";
import type { ServerConfig } from "./config.ts";
import { type Membership, quorumOf } from "./ensemble/membership.ts";

/** Without reconfigEnabled, every list is treated like one from a file, whatever its version. */
export function membershipOf(config: ServerConfig): Membership {
  const { servers, groups, weights, reconfigEnabled, membershipVersion } = config;
  return { version: reconfigEnabled ? membershipVersion : 0, servers, groups, weights };
}

/** The quorum rule of a configuration. */
export function deciding(config: ServerConfig): QuorumConfig {
  return config.standalone ? { voters: [config.serverId] } : quorumOf(membershipOf(config));
}

/** For `zoetrope status`: reads the state of one server from its answers. */

import { isScarce, type MemoryUse } from "../../common/memory-use.ts";

export interface ServerState {
  /**
   * The server's own word: leader, follower, observer, standalone or read-only. Otherwise
   * "not serving", "unreachable" or "unknown", and the numbers are null.
   */
  readonly role: string;
  readonly software: "Zoetrope" | "ZooKeeper" | null;
  readonly version: string | null;
  /** The last txn that it has applied. Apache's zxids may be too large for a number. */
  readonly zxid: bigint | null;
  /** The number of client connections, without the one that has asked. */
  readonly clients: number | null;
  /** Why it takes no writes, as the end of a sentence that begins with its name; else null. */
  readonly problem: string | null;
}

export function withoutService(role: string, problem: string): ServerState {
  return { role, software: null, version: null, zxid: null, clients: null, problem };
}

/** Parses any answer to the four-letter word `srvr`. */
export function parseSrvr(answer: string): ServerState {
  if (answer.includes("not currently serving")) {
    return withoutService(
      "not serving",
      "has no leader, or has not received the leader's data yet",
    );
  }
  if (answer.includes("not in the whitelist")) {
    return withoutService(
      "unknown",
      "rejects the four-letter word srvr; add it to 4lw.commands.whitelist",
    );
  }

  const version = /^Zookeeper version: ([^\s,]+)/m.exec(answer)?.[1];
  const role = /^Mode: (\S+)$/m.exec(answer)?.[1];
  const zxid = /^Zxid: (0x[\da-f]+)$/m.exec(answer)?.[1];
  const connections = /^Connections: (\d+)$/m.exec(answer)?.[1];
  if (version === undefined || role === undefined || zxid === undefined) {
    return withoutService("unknown", "does not respond like a ZooKeeper server, or requires TLS");
  }

  // Zoetrope's version follows that of the ZooKeeper release which it is compatible with.
  const ownVersion = /-zoetrope-(.+)/.exec(version)?.[1];
  return {
    role,
    software: ownVersion === undefined ? "ZooKeeper" : "Zoetrope",
    version: ownVersion ?? version.replace(/-.*/, ""),
    zxid: BigInt(zxid),
    clients: connections === undefined ? null : Math.max(Number(connections) - 1, 0),
    problem: role === "read-only" ? "has no quorum, and serves only reads" : null,
  };
}

/** What the metrics of a server say about its health. */
export interface Vitals {
  /** Those that are raised. They have the names of the alerts in deploy/prometheus/alerts.yml. */
  readonly alarms: readonly string[];

  /** The memory of the process and of the tree; null if the server does not tell. */
  readonly memory: MemoryUse | null;
  readonly tree: MemoryUse | null;
}

/** Reads the text of `/metrics` or of `mntr`; null for any other text. */
export function vitalsIn(metrics: string): Vitals | null {
  const lines = metrics.matchAll(/^(?:zk_)?(\w+)\s(\S+)$/gm);
  const values = new Map([...lines].map(([, name, value]) => [name, Number(value)]));
  if (!values.has("znode_count") && !values.has("zoetrope_damaged")) return null;

  const useOf = (name: string): MemoryUse | null => {
    const usedBytes = values.get(`${name}_memory_bytes`);
    const limitBytes = values.get(`${name}_memory_limit_bytes`);
    return usedBytes === undefined || !limitBytes ? null : { usedBytes, limitBytes };
  };
  const memory = useOf("process");
  const tree = useOf("tree");
  const isTreeFull = tree !== null && tree.usedBytes >= tree.limitBytes;

  const has = (name: string): boolean => (values.get(name) ?? 0) > 0;
  const alarms = {
    MemoryFull: memory !== null && isScarce(memory),
    TreeNearlyFull: tree !== null && isScarce(tree) && !isTreeFull,
    TreeFull: isTreeFull,
    ReplicaDiverged: has("digest_mismatches_count"),
    DiskFull: has("zoetrope_disk_full"),
    DiskHangs: has("zoetrope_disk_stalled") && !has("zoetrope_disk_full"),
    VoterUnreachable: has("zoetrope_unreachable_voters"),
    NobodyCanLead: has("zoetrope_election_constrained"),
    WaitsForRepair: has("zoetrope_damaged"),
    FilesWereDamaged: has("zoetrope_repairs") || has("zoetrope_scrub_findings"),
  };
  const raised = Object.entries(alarms).flatMap(([name, isRaised]) => (isRaised ? [name] : []));
  return { alarms: raised, memory, tree };
}

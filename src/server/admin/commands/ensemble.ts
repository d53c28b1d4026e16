/**
 * The operator's commands about this server's role in the ensemble, its health, and the digests of
 * its tree. Their names and answers are Apache ZooKeeper's.
 *
 * Each command computes a record in `run`, which `text` formats for the four-letter `word` and
 * `json` for the AdminServer.
 */

import { counterOf, epochOf, formatZxid } from "../../../../spec/vocabulary.ts";
import { KEEPER_FEATURES } from "../../../common/protocol/keeper.ts";
import {
  bracketed,
  endpointsOf,
  formatClientAddress,
  type ServerSpec,
} from "../../config/ensemble/server-address.ts";
import { DIGEST_VERSION } from "../../tree/digest.ts";
import { CommandError, mutation, query } from "../command.ts";
import { type Json, type JsonObject, Members } from "../json.ts";
import type { ServerView } from "../view.ts";

/** "Are you ok?" The word shows only that the process runs, not that it serves clients. */
const ruok = query({
  names: ["ruok"],
  word: "ruok",
  whileNotServing: "words",
  run: () => null,
  text: () => "imok",
});

/** Whether the server is in read-only mode. The word answers "null" while no clients are served. */
const isro = query({
  names: ["is_read_only", "isro"],
  word: "isro",
  whileNotServing: "words",
  run: (view) => view.mode(),
  text: (mode) => {
    if (mode === null) return "null";
    return mode === "read-only" ? "ro" : "rw";
  },
  json: (mode) => ({ read_only: mode === "read-only" }),
});

/** Digests of the tree at every 128th zxid, as signed 64-bit integers, for comparing servers. */
const hash = query({
  names: ["hash"],
  word: "hash",
  run: (view) =>
    Array.from(view.digestHistory(), ({ zxid, hi, lo }) => ({
      zxid,
      digest: BigInt.asIntN(64, (BigInt(hi) << 32n) | BigInt(lo)),
    })),
  text: (digests) =>
    digests.map(({ zxid, digest }) => `${zxid.toString(16)}: ${digest}\n`).join(""),
  json: (digests) => ({
    digests: digests.map((each) => ({ ...each, digest_version: DIGEST_VERSION })),
  }),
});

/** Which server leads. A standalone server answers with an error. */
const leader = query({
  names: ["leader", "lead"],
  run: (view) => {
    if (view.config.standalone) throw new CommandError("server is not initialized");

    const id = view.leaderId();
    return {
      isLeader: id === view.config.serverId,
      leader: view.members().find((server) => server.id === id),
    };
  },
  json: ({ isLeader, leader: spec }) => ({
    is_leader: isLeader,
    leader_id: spec?.id ?? -1,
    leader_ip: spec?.host ?? "",
  }),
});

/** The observers that learn from this server, with their traffic. */
const observers = query({
  names: ["observers", "obsr"],
  run: (view) => ({
    learners: view.observers() ?? [],
    monotonicToWallMs: view.wallMs() - view.monotonicMs(),
    lastZxid: view.lastProcessedZxid(),
  }),
  json: ({ learners, monotonicToWallMs, lastZxid }) => ({
    synced_observers: learners.length,
    observers: learners.map((learner) => ({
      remote_socket_address: `/${learner.from}`,
      sid: learner.id,
      established: Math.round(learner.connectedAtMs + monotonicToWallMs),
      // All packets of a turn of the event loop are sent with one write, so none is ever queued.
      queued_packets: 0,
      queued_packets_size: learner.unsentBytes,
      packets_received: learner.traffic.received,
      packets_sent: learner.traffic.sent,
      requests: learner.traffic.requests,
      last_zxid: lastZxid,
    })),
  }),
});

/** Resets the counters that `observers` shows. */
const orst = mutation({
  names: ["observer_connection_stat_reset", "orst"],
  run: (actions) => actions.resetLearnerStatistics(),
});

/** The voting members of the current configuration, with their addresses. */
const votingView = query({
  names: ["voting_view"],
  run: (view) =>
    view
      .members()
      .filter((server) => server.kind === "participant")
      .map((server) => withClientAddress(server, view)),
  json: (voters) => ({
    current_config: new Members(voters.map((voter) => [String(voter.id), memberJson(voter)])),
  }),
});

/**
 * Adds this server's own client address, which may come from clientPort instead of the server line.
 */
function withClientAddress(server: ServerSpec, view: ServerView): ServerSpec {
  if (server.id !== view.config.serverId) return server;
  return { ...server, client: view.clientAddress() ?? server.client };
}

function memberJson(server: ServerSpec): Json {
  const endpoints = endpointsOf(server);
  return {
    server_addresses: endpoints.map(({ host, quorumPort }) => `${bracketed(host)}:${quorumPort}`),
    election_addresses: endpoints.map(
      ({ host, electionPort }) => `${bracketed(host)}:${electionPort}`,
    ),
    client_address: server.client === null ? "" : formatClientAddress(server.client),
    learner_type: server.kind,
  };
}

/** This server's addresses, its last zxid, and its phase of Zab. */
const zabstate = query({
  names: ["zabstate"],
  whileNotServing: "all",
  run: (view) => {
    const own = view.members().find((server) => server.id === view.config.serverId);
    const isServingMember = !view.config.standalone && view.mode() !== null && own !== undefined;
    return isServingMember ? { view, own } : null;
  },
  json: (member) =>
    member === null ? { voting: false, zabstate: "" } : zabJson(member.view, member.own),
});

/** @param own this server's entry in the configuration */
function zabJson(view: ServerView, own: ServerSpec): JsonObject {
  const { config } = view;
  const zxid = view.shownZxid();
  const client = view.clientAddress();

  return {
    myid: config.serverId,
    is_leader: view.leaderId() === config.serverId,
    quorum_address: addressJson(own.host, own.quorumPort),
    election_address: addressJson(own.host, own.electionPort),
    client_address: `${bracketed(client?.host ?? "0.0.0.0")}:${client?.port ?? -1}`,
    voting: own.kind === "participant",
    last_zxid: formatZxid(zxid),
    zab_epoch: epochOf(zxid),
    zab_counter: counterOf(zxid),
    // The phase, which is the second part of "leading - broadcast".
    zabstate: view.peerState().split(" - ")[1] ?? "",
  };
}

/** A MultipleAddresses object as printed by Jackson; here, a server has one address. */
function addressJson(host: string, port: number): JsonObject {
  const address = `${bracketed(host)}:${port}`;
  return {
    empty: false,
    all_addresses: [address],
    all_reachable_addresses: [address],
    one: address,
    reachable_address: address,
    wildcard_addresses: [`0.0.0.0:${port}`],
    all_ports: [port],
    all_host_strings: [host],
    all_reachable_addresses_or_all: [address],
    reachable_or_one: address,
  };
}

/** ClickHouse Keeper's word for its feature flags. It needs `zoetrope.keeperExtensions`. */
const ftfl = query({
  word: "ftfl",
  run: (view) => view.keeperFeatures(),
  text: (offered) =>
    KEEPER_FEATURES.map((name) => `${name}\t${Number(offered.includes(name))}\n`).join(""),
});

/** The commands of this file, for the list of all commands. */
export const ENSEMBLE_COMMANDS = [
  ruok,
  isro,
  ftfl,
  hash,
  leader,
  observers,
  orst,
  votingView,
  zabstate,
];

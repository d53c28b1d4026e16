/** Commands about this server's role in the ensemble, its health, and the digests of its tree. */
import { counterOf, epochOf, formatZxid } from "../../../../spec/vocabulary.ts";
import { bracketed, endpointsOf, type ServerSpec } from "../../config/ensemble/server-address.ts";
import { CommandError, order, question } from "../command.ts";
import { type Json, type JsonObject, Members } from "../json.ts";
import type { ServerView } from "../view.ts";

const ruok = question({
  names: ["ruok"],
  word: "ruok",
  whileNotServing: "words",
  run: () => null,
  text: () => "imok",
});

const isro = question({
  names: ["is_read_only", "isro"],
  word: "isro",
  whileNotServing: "words",
  run: (view) => view.mode(),
  text: (mode) => (mode === null ? "null" : mode === "read-only" ? "ro" : "rw"),
  json: (mode) => ({ read_only: mode === "read-only" }),
});

/** Digests of the tree at every 128th zxid, as signed 64-bit integers. */
const hash = question({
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

/** The value of DigestCalculator.DIGEST_VERSION. */
const DIGEST_VERSION = 2;

const leader = question({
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

const observers = question({
  names: ["observers", "obsr"],
  run: (view) => ({
    learners: view.observers() ?? [],
    toWallMs: view.wallMs() - view.monotonicMs(),
    lastZxid: view.lastProcessedZxid(),
  }),
  json: ({ learners, toWallMs, lastZxid }) => ({
    synced_observers: learners.length,
    observers: learners.map((learner) => ({
      remote_socket_address: `/${learner.from}`,
      sid: learner.id,
      established: Math.round(learner.connectedAtMs + toWallMs),
      // All packets of a turn are sent with one write, so there is no queue of packets.
      queued_packets: 0,
      queued_packets_size: learner.unsentBytes,
      packets_received: learner.traffic.received,
      packets_sent: learner.traffic.sent,
      requests: learner.traffic.requests,
      last_zxid: lastZxid,
    })),
  }),
});

const orst = order({
  names: ["observer_connection_stat_reset", "orst"],
  run: (acts) => acts.resetLearnerStatistics(),
});

const votingView = question({
  names: ["voting_view"],
  run: (view) =>
    view
      .members()
      .flatMap((server) => (server.kind === "participant" ? [withClient(server, view)] : [])),
  json: (voters) => ({
    current_config: new Members(voters.map((voter) => [String(voter.id), memberJson(voter)])),
  }),
});

/**
 * Adds this server's own client address, which may come from clientPort instead of the server line.
 */
function withClient(server: ServerSpec, view: ServerView): ServerSpec {
  return server.id === view.config.serverId
    ? { ...server, client: view.clientAddress() ?? server.client }
    : server;
}

function memberJson(server: ServerSpec): Json {
  const endpoints = endpointsOf(server);
  return {
    server_addresses: endpoints.map(({ host, quorumPort }) => `${bracketed(host)}:${quorumPort}`),
    election_addresses: endpoints.map(
      ({ host, electionPort }) => `${bracketed(host)}:${electionPort}`,
    ),
    client_address:
      server.client === null
        ? ""
        : `${bracketed(server.client.host ?? "0.0.0.0")}:${server.client.port}`,
    learner_type: server.kind,
  };
}

const zabstate = question({
  names: ["zabstate"],
  whileNotServing: "all",
  run: (view) => {
    const own = view.members().find((server) => server.id === view.config.serverId);
    return view.config.standalone || view.mode() === null || own === undefined
      ? null
      : { view, own };
  },
  json: (member) =>
    member === null ? { voting: false, zabstate: "" } : zabJson(member.view, member.own),
});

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

export const ENSEMBLE_COMMANDS = [ruok, isro, hash, leader, observers, orst, votingView, zabstate];

/**
 * The simulated run that the introductory pictures show. Three production servers run in virtual
 * time. Their leader crashes, the other two elect a new one, and a client writes.
 *
 * Server 2 has missed the last write before the crash. So the run shows that the zxid counts more
 * than the server id in an election, and that a new leader brings its followers up to date.
 */
import { ScenarioEnsemble } from "../../../harness/in-memory/scenario-ensemble.ts";
import type { Vote, Zxid } from "../../../spec/vocabulary.ts";
import { assert } from "../../../src/common/assert.ts";
import { ElectionDecoder } from "../../../src/common/protocol/quorum/notification.ts";
import {
  isHeartbeat,
  packetName,
  QuorumPacketDecoder,
} from "../../../src/common/protocol/quorum/quorum-packet.ts";
import type { Transmission } from "../../../src/testing/host/network.ts";

/** The names of the hosts, by what they are at the end of the run. */
export const HOSTS = { client: "c1", follower: "s2", leader: "s1", crashed: "s3" } as const;

/** Something that happens in the run. Hosts are given by their names. */
export type Step =
  /** A chart of a server goes to another state. `chart` is its id. */
  | { readonly kind: "state"; readonly host: string; readonly chart: string; readonly to: string }
  /** A server appends txns to its log, and waits for the disk. */
  | { readonly kind: "log"; readonly host: string }
  | Message;

export type Message = { readonly from: string; readonly to: string } & (
  | { readonly kind: "vote"; readonly vote: Vote }
  | { readonly kind: "packet"; readonly name: string; readonly zxid: Zxid }
  /** A request of the client, or its answer. */
  | { readonly kind: "call"; readonly text: string }
);

export interface Failover {
  /** The state of the peer chart and the last zxid of each server, just before the crash. */
  readonly before: Readonly<Record<string, { readonly state: string; readonly lastZxid: Zxid }>>;

  /** Everything after the crash in the order of time, except for pings and heartbeats. */
  readonly steps: readonly Step[];
}

const QUORUM_PORT = 2888;
const ELECTION_PORT = 3888;

export async function simulateFailover(): Promise<Failover> {
  const recording = new Recording();

  // With constant delays, the run does not depend on random numbers.
  const ensemble = new ScenarioEnsemble({
    seed: 1,
    servers: 3,
    config: "preAllocSize=64",
    network: { minDelayMs: 0.1, maxDelayMs: 0.1, observed: (sent) => recording.transmitted(sent) },
    disk: { minDelayMs: 1, maxDelayMs: 1 },
    observed: ({ name }, _input, effects) => {
      const logs = effects.some((it) => it.type === "disk.write" && it.file.startsWith("log."));
      if (logs) recording.add({ kind: "log", host: name });
    },
  });

  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);
  assert(ensemble.leader()?.name === HOSTS.crashed, "The server with the largest id leads first.");

  const client = ensemble.client({ servers: `${HOSTS.follower}:2181` });
  const earlierClient = ensemble.client({ servers: `${HOSTS.leader}:2181` });
  await ensemble.get(Promise.all([client.exists("/"), earlierClient.exists("/")]));
  await ensemble.run(100);

  // The last write is committed without server 2.
  ensemble.network.cut(HOSTS.crashed, HOSTS.follower);
  await ensemble.get(earlierClient.create("/a", ""));
  await ensemble.run(10);

  const before: Record<string, Failover["before"][string]> = {};
  for (const { name, server } of ensemble.servers) {
    assert(server !== null, "All servers run.");
    before[name] = { state: server.member.peer.state, lastZxid: server.view.lastProcessedZxid() };
    server.trace.sink = (chart, from, _event, to) => {
      if (from !== to) recording.add({ kind: "state", host: name, chart, to });
    };
  }

  recording.start();
  ensemble.server(3).crash({ losesPower: false });
  ensemble.network.heal();
  await ensemble.until(() => ensemble.serving().length === 0, 10_000);
  await ensemble.until(() => ensemble.serving().length === 2, 10_000);
  await ensemble.run(100);

  const { client: from, follower: to } = HOSTS;
  recording.add({ kind: "call", from, to, text: "create /b" });
  const path = await ensemble.get(client.create("/b", ""));
  recording.add({ kind: "call", from: to, to: from, text: `created ${path}` });

  return { before, steps: recording.steps };
}

/** Collects the steps, and decodes what the two remaining servers send to each other. */
class Recording {
  readonly steps: Step[] = [];
  #hasStarted = false;

  /** By the name of the sender. The election's connection exists before the recording starts. */
  readonly #decoders = new Map(
    [HOSTS.leader, HOSTS.follower].map((host: string) => [
      host,
      { packets: new QuorumPacketDecoder(), votes: new ElectionDecoder("initiator") },
    ]),
  );

  start(): void {
    this.#hasStarted = true;
  }

  add(step: Step): void {
    if (this.#hasStarted) this.steps.push(step);
  }

  transmitted({ from, to, port, bytes }: Transmission): void {
    const decoders = this.#decoders.get(from);
    if (!this.#hasStarted || decoders === undefined || !this.#decoders.has(to)) return;
    const { packets, votes } = decoders;

    if (port === QUORUM_PORT) {
      packets.push(Buffer.from(bytes));
      for (let packet = packets.next(); packet !== null; packet = packets.next()) {
        if (isHeartbeat(packet)) continue;
        this.add({ kind: "packet", from, to, name: packetName(packet.type), zxid: packet.zxid });
      }
    } else if (port === ELECTION_PORT) {
      votes.push(Buffer.from(bytes));
      for (let message = votes.next(); message !== null; message = votes.next()) {
        if (message.type !== "NOTIFICATION") continue;
        this.add({ kind: "vote", from, to, vote: message.notification.vote });
      }
    }
  }
}

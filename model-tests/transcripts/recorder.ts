/**
 * Records the events in a simulated ensemble for a transcript (play.ts), one per line: steps of the
 * peer and transfer charts, packets between servers, and disk writes.
 */
import { QuorumStream } from "../../harness/wire/quorum-stream.ts";
import { formatZxid } from "../../spec/vocabulary.ts";
import type { Effect, Input } from "../../src/common/io/inputs-and-effects.ts";
import {
  isHeartbeat,
  PacketType,
  packetName,
} from "../../src/common/protocol/quorum/quorum-packet.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";

/** Packet types whose zxid is meaningful. */
const WITH_ZXID: ReadonlySet<number> = new Set([
  PacketType.PROPOSAL,
  PacketType.ACK,
  PacketType.COMMIT,
  PacketType.INFORM,
  PacketType.NEWLEADER,
  PacketType.FOLLOWERINFO,
  PacketType.OBSERVERINFO,
  PacketType.DIFF,
  PacketType.TRUNC,
  PacketType.SNAP,
  PacketType.LEADERINFO,
  PacketType.ACKEPOCH,
]);

export class Recorder {
  readonly #lines: string[] = [];
  /** By server id and socket. */
  readonly #streams = new Map<string, QuorumStream>();
  /** The server processes whose chart steps are recorded already. */
  readonly #traced = new WeakSet<object>();

  line(text: string): void {
    this.#lines.push(text);
  }

  /** The lines since the last call. */
  take(): string[] {
    return this.#lines.splice(0);
  }

  /** To be passed as the option `observed` to `ScenarioEnsemble`. */
  readonly observed = (sim: SimServer, input: Input, effects: readonly Effect[]): void => {
    this.#trace(sim);
    if (input.type === "STARTED") this.line(`${sim.id} starts`);
    if (input.type === "SOCKET_ACCEPTED" && input.port === "quorum") this.#open(sim, input.socket);
    for (const effect of effects) this.#effect(sim, effect);
  };

  /** Subscribes to the chart steps of a server, once for each start of its process. */
  #trace(sim: SimServer): void {
    const { server } = sim;
    if (server === null || this.#traced.has(server)) return;
    this.#traced.add(server);

    server.trace.sink = (chart, from, event, to) => {
      if (chart === "peer" && from !== to) {
        this.line(`${sim.id} ${from === "" ? "·" : from} → ${to}  (${cause(event.type)})`);
      }
      if (chart === "transfer" && from !== to && from !== "") {
        this.line(`${sim.id} ${entered(from, to)}  (${cause(event.type)})`);
      }
    };
  }

  #effect(sim: SimServer, effect: Effect): void {
    switch (effect.type) {
      case "socket.connect":
        if (effect.port === QUORUM_PORT) this.#open(sim, effect.socket);
        return;
      case "socket.write":
        this.#written(sim, effect.socket, effect.bytes);
        return;
      case "disk.write":
        if (effect.sync) this.line(`${sim.id} fsync ${effect.area}/${effect.file}`);
        return;
      case "disk.rename":
        this.line(`${sim.id} rename ${effect.area}/${effect.to}`);
        return;
      case "disk.truncate":
        this.line(`${sim.id} truncate ${effect.area}/${effect.file}`);
        return;
      case "process.exit":
        this.line(`${sim.id} exits: ${effect.reason}`);
    }
  }

  #open(sim: SimServer, socket: number): void {
    this.#streams.set(`${sim.id} ${socket}`, new QuorumStream());
  }

  /** Records the packets in these bytes, except for heartbeats. */
  #written(sim: SimServer, socket: number, bytes: Buffer): void {
    const stream = this.#streams.get(`${sim.id} ${socket}`);
    if (stream === undefined) return;
    const to = (sim.peers.get(socket) ?? "?").replace("s", "");

    for (const packet of stream.read(bytes)) {
      if (Buffer.isBuffer(packet) || isHeartbeat(packet)) continue;

      const zxid = WITH_ZXID.has(packet.type) ? ` ${formatZxid(packet.zxid)}` : "";
      this.line(`${sim.id}→${to} ${packetName(packet.type)}${zxid}`);
    }
  }
}

/**
 * The states of the transfer chart's regions that a step has entered:
 * `transfer.paused.awaitingVote`.
 */
function entered(from: string, to: string): string {
  const states = to.split(",").filter((state) => !from.split(",").includes(state));
  return states.join(", ").replaceAll("running.", "");
}

/** Shortens `xstate.after.initLimit.peer.leading` to `after initLimit`. */
function cause(event: string): string {
  return event.startsWith("xstate.after.") ? `after ${event.split(".")[2]}` : event;
}

/** The quorum port of every simulated server. */
const QUORUM_PORT = 2888;

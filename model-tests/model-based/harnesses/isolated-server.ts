/**
 * One production server in an environment that only does what the test requests: the test answers
 * each disk operation, opens, uses and closes each socket, and fires each timer. All outputs are
 * recorded. The peer harness uses it.
 */
import type { EventObject } from "xstate";
import type { Zxid } from "../../../spec/vocabulary.ts";
import type { DiskEffect, DiskInput } from "../../../src/common/io/disk-io.ts";
import type { Effect, Input } from "../../../src/common/io/inputs-and-effects.ts";
import { JuteWriter } from "../../../src/common/protocol/jute/jute-writer.ts";
import {
  PacketType,
  type QuorumPacket,
  QuorumPacketDecoder,
  writeQuorumPacket,
} from "../../../src/common/protocol/quorum/quorum-packet.ts";
import { parseConfig, type ServerConfig, withMyId } from "../../../src/server/config/config.ts";
import type { Server } from "../../../src/server/server.ts";
import { VirtualClock } from "../../../src/testing/host/clock.ts";
import type { FakeDisk } from "../../../src/testing/host/fake-disk.ts";
import { SimHost } from "../../../src/testing/host/sim-host.ts";

/** A line of the server's trace: its number, its kind, and the fields of that kind. */
export type Line = readonly [number, string, ...unknown[]];

/** A line that records a step of a chart. */
export interface ChartLine {
  readonly chart: string;
  readonly event: EventObject;
  readonly to: string;
}

export class IsolatedServer {
  readonly server: Server;
  readonly disk: FakeDisk;
  /** The clock never runs its events; tests set the time and fire timers themselves. */
  readonly clock = new VirtualClock();
  /** Disk operations without an answer, oldest first. */
  readonly pendingDiskOps: DiskEffect[] = [];
  /** Number of answered disk operations. */
  answered = 0;
  /** The server's effects and the lines of its trace, since they were last taken. */
  readonly effects: Effect[] = [];
  readonly lines: Line[] = [];
  readonly host: SimHost;
  #answer: DiskInput | null = null;

  constructor(id: number, config: readonly string[], disk: FakeDisk) {
    this.disk = disk;
    disk.attach((input) => {
      this.#answer = input;
    });

    this.clock.nowMs = 1000;
    this.host = new SimHost({
      name: `s${id}`,
      config: parsedConfig(id, config),
      clock: this.clock,
      network: null,
      random: () => 0.5,
      disk: (effect) => this.pendingDiskOps.push(effect),
      observed: (_, effects) => this.effects.push(...effects),
      traced: (line) => this.lines.push(JSON.parse(line) as Line),
    });
    this.server = this.host.server;
  }

  /** Passes one input and ends the turn. */
  input(input: Input): void {
    this.host.input(input);
    this.host.endTurn();
  }

  /** Calls the server directly, as part of an input that does nothing. */
  act(act: () => void): void {
    const { server } = this;
    const { step } = server;
    server.step = (input, effects) => {
      server.step = step;
      server.step(input, effects);
      act();
    };
    this.input({ type: "LISTENING", port: "client" });
  }

  /** Answers the oldest operation that `which` selects. @returns false if there is none */
  answer(which: (effect: DiskEffect) => boolean = () => true): boolean {
    const at = this.pendingDiskOps.findIndex(which);
    const effect = this.pendingDiskOps[at];
    if (effect === undefined) return false;

    this.pendingDiskOps.splice(at, 1);
    this.disk.perform(effect);
    this.disk.step();
    this.answered++;

    const answer = this.#answer;
    this.#answer = null;
    if (answer !== null) this.input(answer);
    return true;
  }

  /** Makes the oldest operation fail. @returns false if there is none */
  failDisk(code: string): boolean {
    const effect = this.pendingDiskOps.shift();
    if (effect === undefined) return false;
    this.input({ type: "DISK_FAILED", id: effect.id, code, message: "injected" });
    return true;
  }

  /** Opens a connection to one of the server's ports. @returns its socket */
  accept(port: "client" | "election" | "quorum"): number {
    const socket = this.host.accept(port, "test", null);
    this.host.endTurn();
    return socket;
  }

  data(socket: number, ...chunks: readonly Buffer[]): void {
    for (const chunk of chunks) this.input({ type: "SOCKET_DATA", socket, chunk });
  }

  /** @returns whether the timer was running */
  fire(id: string): boolean {
    if (!this.host.timers.delete(id)) return false;
    this.input({ type: "TIMER", id });
    return true;
  }

  takeEffects(): Effect[] {
    return this.effects.splice(0);
  }

  takeLines(): Line[] {
    return this.lines.splice(0);
  }
}

/** The steps of charts among the lines of a trace. */
export function stepsIn(lines: readonly Line[]): ChartLine[] {
  return lines
    .filter(([, kind]) => kind === "step")
    .map((line) => ({
      chart: line[2] as string,
      event: line[4] as EventObject,
      to: line[5] as string,
    }));
}

/** The bytes of a quorum packet. */
export function packet(type: number, zxid: number, data: Buffer | null = null): Buffer {
  const writer = new JuteWriter(64);
  writeQuorumPacket(writer, type, zxid as Zxid, data, null);
  return writer.take();
}

/** Decodes the packets written to one socket. */
export class PacketReader {
  readonly #decoder = new QuorumPacketDecoder();

  read(bytes: Buffer): QuorumPacket[] {
    this.#decoder.push(Buffer.from(bytes));
    const packets: QuorumPacket[] = [];
    for (let next = this.#decoder.next(); next !== null; next = this.#decoder.next()) {
      packets.push({ ...next });
      // What follows SNAP is a serialized tree, which does not consist of packets.
      if (next.type === PacketType.SNAP) break;
    }
    return packets;
  }
}

const parsed = new Map<string, ServerConfig>();

/**
 * A server's configuration from the lines of its zoo.cfg, parsed once: thousands of harnesses have
 * the same.
 */
export function parsedConfig(id: number, lines: readonly string[]): ServerConfig {
  const text = lines.join("\n");
  const key = `${id}\n${text}`;
  const config = parsed.get(key) ?? withMyId(parseConfig(text, "zoo.cfg"), String(id)).config;
  parsed.set(key, config);
  return config;
}

/** Whether this writes txns. The commit mark is in the same directory. */
export function isLogWrite(effect: DiskEffect): boolean {
  return effect.type === "disk.write" && effect.file.startsWith("log.");
}

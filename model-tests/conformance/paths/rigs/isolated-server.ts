/**
 * One production server in an environment that only does what the test requests: disk operations are answered, and
 * sockets are opened, used and closed explicitly, and time does not advance by itself. All outputs are recorded.
 */
import type { EventObject } from "xstate";
import type { Zxid } from "../../../../spec/vocabulary.ts";
import type { DiskEffect, DiskInput } from "../../../../src/common/io/disk-io.ts";
import type { Effect, Effects, Input } from "../../../../src/common/io/inputs-and-effects.ts";
import { JuteWriter } from "../../../../src/common/protocol/jute/jute-writer.ts";
import {
  PacketType,
  type QuorumPacket,
  QuorumPacketDecoder,
  writeQuorumPacket,
} from "../../../../src/common/protocol/quorum/quorum-packet.ts";
import { Server } from "../../../../src/server/server.ts";
import { repeatable } from "../../../../src/testing/host/cryptography.ts";
import type { FakeDisk } from "../../../../src/testing/host/fake-disk.ts";
import { parsedConfig } from "./parsed-config.ts";

export type Line = readonly [number, string, ...unknown[]];

export interface ChartLine {
  readonly chart: string;
  readonly event: EventObject;
  readonly to: string;
}

export class LoneServer {
  readonly server: Server;
  readonly disk: FakeDisk;
  nowMs = 1000;
  /** Disk operations without an answer, oldest first. */
  readonly underWay: DiskEffect[] = [];
  /** Number of answered disk operations. */
  answered = 0;
  readonly timers = new Map<string, number>();
  readonly effects: Effect[] = [];
  readonly lines: Line[] = [];
  /** Sockets that the server has requested: socket → "host:port". */
  readonly dialled = new Map<number, string>();
  #answer: DiskInput | null = null;
  #nextAccepted = 1;

  constructor(id: number, config: readonly string[], disk: FakeDisk) {
    this.disk = disk;
    disk.attach((input) => {
      this.#answer = input;
    });
    this.server = new Server({
      config: parsedConfig(id, config),
      host: {
        environment: () => [],
        lastSnapshot: () => null,
        dataDirSize: () => 0,
        logDirSize: () => 0,
        openFileDescriptors: () => -1,
        maxFileDescriptors: () => -1,
      },
      traced: (line) => void this.lines.push(JSON.parse(line) as Line),
      cryptography: repeatable,
      environment: {
        monotonicMs: () => this.nowMs,
        wallMs: () => 1_767_225_600_000 + this.nowMs,
        random: () => 0.5,
      },
    });
  }

  /** Passes one input and ends the turn. */
  input(input: Input): void {
    const effects: Effects = [];
    this.server.step(input, effects);
    this.server.step({ type: "TURN_ENDED" }, effects);
    for (const effect of effects) this.#perform(effect);
  }

  /** Answers the oldest operation that `which` selects. @returns false if there is none */
  answer(which: (effect: DiskEffect) => boolean = () => true): boolean {
    const at = this.underWay.findIndex(which);
    const effect = this.underWay[at];
    if (effect === undefined) return false;
    this.underWay.splice(at, 1);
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
    const effect = this.underWay.shift();
    if (effect === undefined) return false;
    this.input({ type: "DISK_FAILED", id: effect.id, code, message: "injected" });
    return true;
  }

  accept(port: "client" | "election" | "quorum"): number {
    const socket = this.#nextAccepted;
    this.#nextAccepted += 2;
    this.input({
      type: "SOCKET_ACCEPTED",
      socket,
      port,
      remote: { host: "127.0.0.1", port: 40_000 + socket },
      tls: null,
    });
    return socket;
  }

  data(socket: number, ...chunks: readonly Buffer[]): void {
    for (const chunk of chunks) this.input({ type: "SOCKET_DATA", socket, chunk });
  }

  /** @returns whether the timer was running */
  fire(id: string): boolean {
    if (!this.timers.delete(id)) return false;
    this.input({ type: "TIMER", id });
    return true;
  }

  takeEffects(): Effect[] {
    return this.effects.splice(0);
  }

  takeLines(): Line[] {
    return this.lines.splice(0);
  }

  #perform(effect: Effect): void {
    this.effects.push(effect);
    switch (effect.type) {
      case "timer.set":
        this.timers.set(effect.id, effect.delayMs);
        return;
      case "timer.clear":
        this.timers.delete(effect.id);
        return;
      case "socket.connect":
        this.dialled.set(effect.socket, `${effect.host}:${effect.port}`);
        return;
      case "disk.list":
      case "disk.read":
      case "disk.write":
      case "disk.rename":
      case "disk.remove":
      case "disk.truncate":
        this.underWay.push(effect);
        return;
      default:
    }
  }
}

export function stepsIn(lines: readonly Line[]): ChartLine[] {
  return lines
    .filter(([, kind]) => kind === "step")
    .map((line) => ({ chart: line[2] as string, event: line[4] as EventObject, to: line[5] as string }));
}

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
      // A raw tree follows.
      if (next.type === PacketType.SNAP) break;
    }
    return packets;
  }
}

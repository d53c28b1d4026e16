/**
 * One real server of an ensemble that follows a trace: converts the model's steps to inputs of the
 * server.
 */
import type { ServerId, Vote, Zxid } from "../../../spec/vocabulary.ts";
import type { DiskEffect } from "../../../src/common/io/disk-io.ts";
import type { Effect } from "../../../src/common/io/inputs-and-effects.ts";
import { JuteWriter } from "../../../src/common/protocol/jute/jute-writer.ts";
import {
  NOTIFICATION_VERSION,
  type Notification,
  writeInitialMessage,
  writeNotification,
} from "../../../src/common/protocol/quorum/notification.ts";
import { IDENTITY_FILE } from "../../../src/server/persistence/identity-file.ts";
import {
  LOG_HEADER_BYTES,
  RECORD_HEAD_BYTES,
} from "../../../src/server/persistence/log/log-format.ts";
import type { PeerChart } from "../../../src/server/replication/peer-chart.ts";
import { Database } from "../../../src/server/tree/database.ts";
import { type FakeDisk, LOSES_UNSYNCED } from "../../../src/testing/host/fake-disk.ts";
import { connectFrame } from "../../../src/testing/support/raw-client.ts";
import { StorageHarness } from "../../../src/testing/support/storage-harness.ts";
import { IsolatedServer, type Line } from "../paths/rigs/isolated-server.ts";
import { electionPhase } from "./real-voter.ts";

const ELECTION_PORT = 3888;
export const QUORUM_PORT = 2888;
const MAX_ANSWERS = 2000;

export class RealMember {
  readonly id: number;
  readonly #servers: number;
  readonly #config: readonly string[];
  #lone: IsolatedServer;
  /** Election channels by the other server's id. */
  readonly #channels = new Map<number, number>();
  /** The connection to a leader that it has requested. */
  dialled: { readonly socket: number; readonly leader: number } | null = null;
  /** Effects that have not been processed yet. */
  readonly effects: Effect[] = [];
  exited = false;

  constructor(id: number, servers: number, config: readonly string[], disk: FakeDisk) {
    this.id = id;
    this.#servers = servers;
    this.#config = config;
    this.#lone = this.#started(disk);
  }

  get world(): IsolatedServer {
    return this.#lone;
  }

  get path(): PeerChart["state"] {
    return this.#lone.server.member.peer.state;
  }

  epochOnDisk(kind: "accepted" | "current"): number {
    const text = this.#lone.disk.files("snap").get(`${kind}Epoch`);
    return text === undefined ? 0 : Number.parseInt(text.toString(), 10);
  }

  /** Zxids of the committed txns in memory, which can be sent to learners. */
  get window(): readonly Zxid[] {
    return this.#lone.server.replica.committedLog.zxids();
  }

  get sessions(): IterableIterator<bigint> {
    return this.#lone.server.database.sessions.keys();
  }

  get tree(): Extent {
    return extentOf(this.#lone.server.database);
  }

  #durable: { readonly answered: number; readonly extent: Extent | null } = {
    answered: -1,
    extent: null,
  };

  /** The state that it would load if its machine failed now; null if it could not start. */
  get durable(): Extent | null {
    const { answered, disk } = this.#lone;
    if (this.#durable.answered !== answered) {
      const copy = disk.clone(LOSES_UNSYNCED);
      copy.crash();
      const recovered = StorageHarness.started(copy, { autoCreate: false, preAllocSizeBytes: 64 });
      const extent =
        recovered.last("RECOVERED") === undefined ? null : extentOf(recovered.database);
      this.#durable = { answered, extent };
    }
    return this.#durable.extent;
  }

  /**
   * Simulates a power failure: of the txns that were being written, the first `kept` are on the
   * disk.
   * @returns how many
   * could be
   */
  crash(kept: number): number {
    const { disk, underWay } = this.#lone;
    const writing = underWay.find(isLogWrite);
    let written = 0;
    if (kept > 0 && writing !== undefined && writing.type === "disk.write") {
      const { bytes, count } = firstRecords(
        Buffer.concat(writing.bytes),
        writing.offset === 0,
        kept,
      );
      written = count;
      const { size: _, ...rest } = writing;
      disk.perform({ ...rest, bytes: [bytes], sync: true });
      disk.step();
    }
    disk.crash();
    this.#restart(disk);
    return written;
  }

  wipe(empty: FakeDisk): void {
    this.#restart(empty);
  }

  #restart(disk: FakeDisk): void {
    this.#channels.clear();
    this.dialled = null;
    this.effects.length = 0;
    this.#lone = this.#started(disk);
  }

  #started(disk: FakeDisk): IsolatedServer {
    this.exited = false;
    this.#durable = { answered: -1, extent: null };
    const lone = new IsolatedServer(this.id, this.#config, disk);
    this.#lone = lone;
    lone.input({ type: "STARTED" });
    this.look();
    for (let other = this.id + 1; other <= this.#servers; other++) this.#callFrom(other);
    this.answerAll();
    return lone;
  }

  /** Collects the server's effects, and accepts its connections to election ports. */
  look(): void {
    const lone = this.#lone;
    for (;;) {
      // The id of the ensemble is no part of these models.
      if (lone.answer(isAboutIdentity)) continue;
      const effects = lone.takeEffects();
      if (effects.length === 0) return;
      for (const effect of effects) {
        if (effect.type === "process.exit") {
          this.exited = true;
        } else if (effect.type === "socket.connect") {
          const other = Number(effect.host.slice(1));
          if (effect.port === QUORUM_PORT) {
            this.dialled = { socket: effect.socket, leader: other };
          } else if (other < this.id) {
            this.#channels.set(other, effect.socket);
            lone.input({ type: "SOCKET_CONNECTED", socket: effect.socket });
          }
        } else if (effect.type === "timer.set" && effect.id.endsWith(":history")) {
          lone.fire(effect.id);
        } else {
          this.effects.push(effect);
        }
      }
    }
  }

  input(input: Parameters<IsolatedServer["input"]>[0]): void {
    this.#lone.input(input);
    this.look();
  }

  #callFrom(other: number): void {
    const socket = this.#lone.accept("election");
    const hello = new JuteWriter(64);
    writeInitialMessage(hello, {
      sid: other as ServerId,
      addresses: [`s${other}:${ELECTION_PORT}`],
    });
    this.#lone.data(socket, hello.take());
    this.#channels.set(other, socket);
    this.look();
  }

  /** Index of the server at the other end of an election channel. */
  peerOf(socket: number): number | null {
    for (const [other, channel] of this.#channels) if (channel === socket) return other - 1;
    return null;
  }

  /** Another server was restarted, and there is a new channel between the two. */
  calledAnew(other: number): void {
    this.#callFrom(other);
  }

  hear(from: number, notification: Notification): void {
    const socket = this.#channels.get(from);
    if (socket === undefined) return;
    const writer = new JuteWriter(256);
    writeNotification(writer, notification);
    this.#lone.data(socket, writer.take());
    this.look();
  }

  /** State of its election. */
  get ballot(): { readonly phase: string; readonly round: number; readonly vote: Vote } {
    const chart = this.#lone.server.member.election?.chart;
    if (chart === undefined) throw new Error("A server of an ensemble has an election.");
    const { round, proposal } = chart.context;
    return { phase: electionPhase(chart), round, vote: proposal };
  }

  /** Sends the votes that make it elect this leader. */
  elect(leader: number): void {
    const chart = this.#lone.server.member.election?.chart;
    if (chart === undefined) return;
    const { initialVote, round } = chart.context;
    const settled = {
      leader,
      zxid: Math.max(initialVote.zxid, 1),
      electionEpoch: round,
      peerEpoch: 1,
    } as Vote;
    for (let from = 1; from <= this.#servers; from++) {
      if (from === this.id) continue;
      const socket = this.#channels.get(from);
      if (socket === undefined) continue;
      const state = leader === this.id ? "LOOKING" : from === leader ? "LEADING" : "FOLLOWING";
      const writer = new JuteWriter(256);
      const vote = leader === this.id ? initialVote : settled;
      writeNotification(writer, { state, vote, version: NOTIFICATION_VERSION, config: "" });
      this.#lone.data(socket, writer.take());
      this.look();
    }
  }

  /** A client requests a session, which takes one txn. @returns the session's id */
  propose(): bigint {
    const socket = this.#lone.accept("client");
    this.#lone.data(socket, connectFrame({ timeOut: 30_000 }));
    this.look();
    const own = [...this.#lone.server.service.connections()].find(
      (connection) => connection.socket === socket,
    );
    return own?.sessionId ?? 0n;
  }

  fire(prefix: string): boolean {
    const id = [...this.#lone.host.timers.keys()].find((timer) => timer.startsWith(prefix));
    const fired = id !== undefined && this.#lone.fire(id);
    this.look();
    return fired;
  }

  /** Answers the disk operations that `which` selects until `done` returns true or none is left. */
  answer(
    which: (effect: DiskEffect) => boolean,
    done: (lines: readonly Line[]) => boolean = () => false,
  ): void {
    this.#lone.takeLines();
    for (let i = 0; i < MAX_ANSWERS && !done(this.#lone.lines); i++) {
      if (!this.#lone.answer(which)) break;
      this.look();
    }
    this.#lone.takeLines();
  }

  answerAll(): void {
    this.answer(() => true);
  }
}

const isAboutIdentity = (effect: DiskEffect): boolean =>
  Object.values(effect).some(
    (value) => typeof value === "string" && value.startsWith(IDENTITY_FILE),
  );
export const isLogWrite = (effect: DiskEffect): boolean =>
  effect.type === "disk.write" && effect.area === "log";
export const isLogCut = (effect: DiskEffect): boolean =>
  effect.area === "log" && (effect.type === "disk.truncate" || effect.type === "disk.remove");

/** The bytes of a group up to the end of its first `most` records. */
function firstRecords(
  bytes: Buffer,
  withHeader: boolean,
  most: number,
): { bytes: Buffer; count: number } {
  let at = withHeader ? LOG_HEADER_BYTES : 0;
  let count = 0;
  while (count < most && at + RECORD_HEAD_BYTES <= bytes.length) {
    const length = bytes.readInt32BE(at + 8);
    if (length <= 0) break;
    at += RECORD_HEAD_BYTES + length + 1;
    count++;
  }
  return { bytes: bytes.subarray(0, at), count };
}

/**
 * The size of a tree and its last zxid. Each txn of a replayed trace creates a session, or a znode
 * before the trace began.
 */
export interface Extent {
  readonly last: Zxid;
  readonly txns: number;
}

const EMPTY_TREE_NODES = new Database().nodeCount;

function extentOf(database: Database): Extent {
  const txns = database.sessions.size + database.nodeCount - EMPTY_TREE_NODES;
  return { last: database.lastProcessedZxid, txns };
}

/**
 * One real server of an ensemble that replays a model's run (zab-replay.ts). It converts the
 * model's steps to inputs of the server, and shows the server's state in the terms of the model.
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
import { IsolatedServer, isLogWrite, type Line } from "../../model-based/rigs/isolated-server.ts";
import { electionPhase } from "./real-voter.ts";

const ELECTION_PORT = 3888;
export const QUORUM_PORT = 2888;
const MAX_ANSWERS = 2000;

export class RealMember {
  readonly id: number;
  readonly #servers: number;
  readonly #config: readonly string[];
  #isolated: IsolatedServer;
  /** Election channels by the other server's id. */
  readonly #channels = new Map<number, number>();
  /** The connection to a leader that the server has requested. */
  dialled: { readonly socket: number; readonly leader: number } | null = null;
  /** Effects that have not been processed yet. */
  readonly effects: Effect[] = [];
  exited = false;

  constructor(id: number, servers: number, config: readonly string[], disk: FakeDisk) {
    this.id = id;
    this.#servers = servers;
    this.#config = config;
    this.#isolated = this.#started(disk);
  }

  get isolated(): IsolatedServer {
    return this.#isolated;
  }

  /** The state of the peer chart. */
  get path(): PeerChart["state"] {
    return this.#isolated.server.member.peer.state;
  }

  epochOnDisk(kind: "accepted" | "current"): number {
    const text = this.#isolated.disk.files("snap").get(`${kind}Epoch`);
    return text === undefined ? 0 : Number.parseInt(text.toString(), 10);
  }

  /** Zxids of the committed txns in memory, which can be sent to learners. */
  get committedLog(): readonly Zxid[] {
    return this.#isolated.server.replica.committedLog.zxids();
  }

  get sessions(): IterableIterator<bigint> {
    return this.#isolated.server.database.sessions.keys();
  }

  get tree(): Extent {
    return extentOf(this.#isolated.server.database);
  }

  /** The last result of `durable`, which is valid until the disk answers another operation. */
  #durable: { readonly answered: number; readonly extent: Extent | null } = {
    answered: -1,
    extent: null,
  };

  /** The tree that the server would load if its machine failed now; null if it could not start. */
  get durable(): Extent | null {
    const { answered, disk } = this.#isolated;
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
   * Simulates a power failure and restarts the server. Of the txns that were being written, the
   * first `kept` are on the disk.
   *
   * @returns how many txns were kept, which is fewer if fewer were being written
   */
  crash(kept: number): number {
    const { disk, pendingDiskOps } = this.#isolated;
    const writing = pendingDiskOps.find(isLogWrite);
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

  /** Restarts the server with an empty disk. */
  wipe(empty: FakeDisk): void {
    this.#restart(empty);
  }

  #restart(disk: FakeDisk): void {
    this.#channels.clear();
    this.dialled = null;
    this.effects.length = 0;
    this.#isolated = this.#started(disk);
  }

  #started(disk: FakeDisk): IsolatedServer {
    this.exited = false;
    this.#durable = { answered: -1, extent: null };

    const isolated = new IsolatedServer(this.id, this.#config, disk);
    this.#isolated = isolated;

    // The model's servers take no snapshot by themselves, and so keep more txns for a DIFF.
    isolated.server.storage.snapshots.takeIfOwed = () => {};

    isolated.input({ type: "STARTED" });
    this.collectEffects();
    for (let other = this.id + 1; other <= this.#servers; other++) this.#callFrom(other);
    this.answerAll();
    return isolated;
  }

  /** Collects the server's effects, and accepts its connections to election ports. */
  collectEffects(): void {
    const isolated = this.#isolated;
    for (;;) {
      // The id of the ensemble is no part of these models.
      if (isolated.answer(isAboutIdentity)) continue;
      const effects = isolated.takeEffects();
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
            isolated.input({ type: "SOCKET_CONNECTED", socket: effect.socket });
          }
        } else if (effect.type === "timer.set" && effect.id.endsWith(":history")) {
          isolated.fire(effect.id);
        } else {
          this.effects.push(effect);
        }
      }
    }
  }

  input(input: Parameters<IsolatedServer["input"]>[0]): void {
    this.#isolated.input(input);
    this.collectEffects();
  }

  /** Another server opens its election channel to this one. */
  #callFrom(other: number): void {
    const socket = this.#isolated.accept("election");
    const hello = new JuteWriter(64);
    writeInitialMessage(hello, {
      sid: other as ServerId,
      addresses: [`s${other}:${ELECTION_PORT}`],
    });
    this.#isolated.data(socket, hello.take());
    this.#channels.set(other, socket);
    this.collectEffects();
  }

  /** Index of the server at the other end of an election channel. */
  peerOf(socket: number): number | null {
    for (const [other, channel] of this.#channels) if (channel === socket) return other - 1;
    return null;
  }

  /** Another server was restarted, and there is a new channel between the two. */
  reopenChannel(other: number): void {
    this.#callFrom(other);
  }

  /** Delivers a notification from the server with this id. */
  receive(from: number, notification: Notification): void {
    const socket = this.#channels.get(from);
    if (socket === undefined) return;
    const writer = new JuteWriter(256);
    writeNotification(writer, notification);
    this.#isolated.data(socket, writer.take());
    this.collectEffects();
  }

  /** State of its election. */
  get ballot(): { readonly phase: string; readonly round: number; readonly vote: Vote } {
    const chart = this.#isolated.server.member.election?.chart;
    if (chart === undefined) throw new Error("A server of an ensemble has an election.");
    const { round, proposal } = chart.context;
    return { phase: electionPhase(chart), round, vote: proposal };
  }

  /** Sends the votes that make the server elect this leader. */
  elect(leader: number): void {
    const chart = this.#isolated.server.member.election?.chart;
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

      // The others agree with this server's vote for itself, or say that they have a leader.
      const settledState = from === leader ? "LEADING" : "FOLLOWING";
      const state = leader === this.id ? "LOOKING" : settledState;
      const vote = leader === this.id ? initialVote : settled;
      const writer = new JuteWriter(256);
      writeNotification(writer, { state, vote, version: NOTIFICATION_VERSION, config: "" });
      this.#isolated.data(socket, writer.take());
      this.collectEffects();
    }
  }

  /** A client requests a session, which takes one txn. @returns the session's id */
  propose(): bigint {
    const socket = this.#isolated.accept("client");
    this.#isolated.data(socket, connectFrame({ timeOut: 30_000 }));
    this.collectEffects();
    const own = [...this.#isolated.server.service.connections()].find(
      (connection) => connection.socket === socket,
    );
    return own?.sessionId ?? 0n;
  }

  /** Fires the first timer whose id begins with the prefix. @returns false if none is running */
  fire(prefix: string): boolean {
    const id = [...this.#isolated.host.timers.keys()].find((timer) => timer.startsWith(prefix));
    const fired = id !== undefined && this.#isolated.fire(id);
    this.collectEffects();
    return fired;
  }

  /** Answers the disk operations that `which` selects until `done` returns true or none is left. */
  answer(
    which: (effect: DiskEffect) => boolean,
    done: (lines: readonly Line[]) => boolean = () => false,
  ): void {
    this.#isolated.takeLines();
    for (let i = 0; i < MAX_ANSWERS && !done(this.#isolated.lines); i++) {
      if (!this.#isolated.answer(which)) break;
      this.collectEffects();
    }
    this.#isolated.takeLines();
  }

  answerAll(): void {
    this.answer(() => true);
  }
}

const isAboutIdentity = (effect: DiskEffect): boolean =>
  Object.values(effect).some(
    (value) => typeof value === "string" && value.startsWith(IDENTITY_FILE),
  );

/** Whether the operation removes txns from the log. */
export const isLogCut = (effect: DiskEffect): boolean =>
  effect.area === "log" && (effect.type === "disk.truncate" || effect.type === "disk.remove");

/** The bytes of a write to the log, up to the end of its first `maxRecords` records. */
function firstRecords(
  bytes: Buffer,
  withHeader: boolean,
  maxRecords: number,
): { bytes: Buffer; count: number } {
  let at = withHeader ? LOG_HEADER_BYTES : 0;
  let count = 0;
  while (count < maxRecords && at + RECORD_HEAD_BYTES <= bytes.length) {
    // A record is a checksum of 8 bytes, the length, the txn, and one byte that marks the end.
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

/**
 * The part of the peer harness (peer-harness.ts) for the time in which the server under test
 * follows or observes. It plays the leader, and keeps a small model of the learner that predicts
 * which txns the server logs, applies and acknowledges.
 */

import { createTxn } from "../../../harness/in-memory/storage-harness.ts";
import type { Comparison } from "../../../spec/ensemble/histories.ts";
import type { PeerContext, PeerEvent } from "../../../spec/peer/setup.ts";
import { epochOf, makeZxid, NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import { encodeSender } from "../../../src/common/protocol/lineage-text.ts";
import { PacketType, SNAP_SIGNATURE } from "../../../src/common/protocol/quorum/quorum-packet.ts";
import { COMMIT_MARK_FILE } from "../../../src/server/persistence/commit-mark.ts";
import { Database } from "../../../src/server/tree/database.ts";
import { TreeSnapshotter } from "../../../src/server/tree/tree-snapshotter.ts";
import { type IsolatedServer, packet } from "./isolated-server.ts";

export class LearnerSide {
  readonly #isolated: IsolatedServer;
  /**
   * Zxids received during synchronization and not logged yet, of which the first `#committed` are
   * committed.
   */
  #waiting: Zxid[] = [];
  #committed = 0;
  /** In the broadcast phase: logged and not committed. */
  #proposed: Zxid[] = [];
  /** In the broadcast phase: logged and not acknowledged. */
  #unacked: Zxid[] = [];
  /** The proposals that were left when the role ended. */
  #uncommitted: Zxid[] = [];
  #lastReceived: Zxid = NO_ZXID;
  #pingedWith: Zxid = NO_ZXID;
  /** Whether SNAP was sent, and its tree not yet. */
  #treeUnderWay = false;
  /** The zxid of the last LOG_APPENDED; the peer harness sets it. */
  durableUpTo: Zxid = NO_ZXID;

  constructor(isolated: IsolatedServer) {
    this.#isolated = isolated;
  }

  /** Sends the packet with a lineage that has none of the server's committed txns. */
  #sendAsStranger(type: "TRUNC" | "SNAP", zxid: Zxid, comparison: Comparison, socket: number) {
    const period = { writer: "leader", first: makeZxid(1, 1), last: zxid, id: "stranger" } as const;
    const data = encodeSender({
      lineage: { periods: [period], lastChange: zxid, lastTxnId: null },
      finding: "unknown",
      isEstablished: comparison.isLeaderEstablished,
      mayLag: false,
    });

    const isolated = this.#isolated;
    isolated.act(() => isolated.server.storage.log.markCommitted(comparison.lastAcknowledged));
    isolated.answer((effect) => "file" in effect && effect.file === COMMIT_MARK_FILE);
    isolated.data(socket, packet(PacketType[type], zxid, data));
  }

  /** Sends the leader's packet that causes the event. @returns why it cannot be sent, or null */
  send(event: PeerEvent, socket: number, context: PeerContext): string | null {
    const isolated = this.#isolated;
    if (this.#treeUnderWay && event.type !== "SNAPSHOT_RECEIVED") {
      return "the leader sends no packet in the middle of a snapshot";
    }
    if (event.type === "SNAP" && epochOf(event.zxid) > context.newEpoch) {
      return "a leader has no txn of a later epoch";
    }
    if ((event.type === "TRUNC" || event.type === "SNAP") && event.comparison !== undefined) {
      this.#sendAsStranger(event.type, event.zxid, event.comparison, socket);
      return null;
    }
    if (
      (event.type === "TRUNC" || event.type === "SNAP") &&
      event.zxid < isolated.server.storage.log.committed
    ) {
      return "a leader does not make a learner drop committed txns";
    }

    this.#treeUnderWay = event.type === "SNAP";
    switch (event.type) {
      case "LEADERINFO":
        isolated.data(
          socket,
          packet(PacketType.LEADERINFO, makeZxid(event.epoch, 0), Buffer.from([0, 1, 0, 0])),
        );
        return null;

      case "DIFF":
      case "TRUNC":
      case "SNAP":
        isolated.data(socket, packet(PacketType[event.type], event.zxid));
        return null;

      case "SNAPSHOT_RECEIVED": {
        const tree = new Database();
        tree.lastProcessedZxid = event.zxid;
        const snapshotter = new TreeSnapshotter(tree);
        const slices: Buffer[] = [];
        for (let slice = snapshotter.next(1000); slice !== null; slice = snapshotter.next(1000)) {
          slices.push(slice);
        }

        const signature = Buffer.alloc(4 + SNAP_SIGNATURE.length);
        signature.writeInt32BE(SNAP_SIGNATURE.length);
        signature.write(SNAP_SIGNATURE, 4, "latin1");
        isolated.data(socket, ...slices, signature);
        return null;
      }

      case "NEWLEADER":
        isolated.data(socket, packet(PacketType.NEWLEADER, makeZxid(event.epoch, 0)));
        return null;

      case "UPTODATE":
        isolated.data(socket, packet(PacketType.UPTODATE, -1));
        return null;

      case "PROPOSAL":
        isolated.data(
          socket,
          packet(PacketType.PROPOSAL, this.#next(), createTxn(this.#next()).entry),
        );
        return null;

      case "COMMIT":
        isolated.data(socket, packet(PacketType.COMMIT, this.#nextCommit()));
        return null;

      case "INFORM":
        if (this.#waiting.length > this.#committed || this.#proposed.length > 0) {
          return "a leader does not inform of a txn before the one that it proposed";
        }
        isolated.data(
          socket,
          packet(PacketType.INFORM, this.#next(), createTxn(this.#next()).entry),
        );
        return null;

      case "PING":
        this.#pingedWith = makeZxid(context.newEpoch, 5);
        isolated.data(socket, packet(PacketType.PING, this.#pingedWith));
        return null;

      case "SYNC":
        isolated.data(socket, packet(PacketType.SYNC, 0));
        return null;

      case "REVALIDATE": {
        const data = Buffer.alloc(9);
        data[7] = 77;
        isolated.data(socket, packet(PacketType.REVALIDATE, -1, data));
        return null;
      }

      default:
        return `a leader has no packet for ${event.type}`;
    }
  }

  /** Whether anything is buffered, committed or unacknowledged. */
  environmentKey(): string {
    let buffered = "";
    if (this.#waiting.length > 0) buffered = this.#committed > 0 ? "committed" : "buffered";
    return `${buffered} ${this.#proposed.length > 0 ? "proposed" : ""}`;
  }

  #next(): Zxid {
    return (this.#lastReceived + 1) as Zxid;
  }

  #nextCommit(): Zxid {
    return this.#proposed[0] ?? this.#waiting[this.#committed] ?? this.#lastReceived;
  }

  // --- expected outputs for the chart's effects

  /** Synchronization begins; the leader's history continues after this zxid. */
  opened(after: Zxid): void {
    this.#waiting = [];
    this.#committed = 0;
    this.#proposed = [];
    this.#unacked = [];
    this.#lastReceived = after;
  }

  /** The committed part of the received history is logged and applied. */
  logged(): string[] {
    const ready = this.#waiting.splice(0, this.#committed);
    this.#committed = 0;
    return ready.flatMap((zxid) => [`log ${zxid}`, `apply ${zxid}`]);
  }

  /** The broadcast phase begins: the rest of the history is logged, and applied if committed. */
  served(kind: string): string[] {
    const rest = this.#waiting.splice(0);
    const committed = this.#committed;
    this.#committed = 0;
    this.#proposed = rest.slice(committed);
    this.#unacked = kind === "participant" ? [...rest] : [];
    return [
      ...rest.map((zxid) => `log ${zxid}`),
      ...rest.slice(0, committed).map((zxid) => `apply ${zxid}`),
    ];
  }

  /** The link has ended, together with everything in transit. */
  linkClosed(): void {
    this.#treeUnderWay = false;
  }

  closed(): void {
    this.#uncommitted = this.#proposed.splice(0);
    this.#unacked = [];
  }

  takeUncommitted(): string[] {
    return this.#uncommitted.splice(0).map((zxid) => `apply ${zxid}`);
  }

  /** Advances the model by a hot event with this handler, and returns the expected outputs. */
  hot(handler: string, kind: string): readonly string[] {
    switch (handler) {
      case "history.proposal":
        this.#waiting.push(this.#received());
        return [];
      case "history.commit":
        if (this.#committed < this.#waiting.length) this.#committed++;
        return [];
      case "history.inform":
        this.#waiting.push(this.#received());
        this.#committed++;
        return [];
      case "learner.proposal": {
        const zxid = this.#received();
        this.#proposed.push(zxid);
        if (kind === "participant") this.#unacked.push(zxid);
        return [`log ${zxid}`];
      }
      case "learner.commit": {
        const zxid = this.#proposed.shift();
        return zxid === undefined ? [] : [`apply ${zxid}`];
      }
      case "learner.inform": {
        const zxid = this.#received();
        return [`log ${zxid}`, `apply ${zxid}`];
      }
      case "learner.ping":
        return [`leader PING ${this.#pingedWith} `];
      case "learner.appended": {
        const acked = this.#unacked.filter((zxid) => zxid <= this.durableUpTo);
        this.#unacked = this.#unacked.filter((zxid) => zxid > this.durableUpTo);
        return acked.map((zxid) => `leader ACK ${zxid} `);
      }
      default:
        return [];
    }
  }

  #received(): Zxid {
    this.#lastReceived = this.#next();
    return this.#lastReceived;
  }
}

/**
 * The part of the trace check (life.ts) for the packets of one link between a leader and a learner,
 * on either side: which packets may be sent, and what must be on the disk at that time.
 */

import type { learnerHandlerMachine } from "../../../spec/ensemble/learner-handler.machine.ts";
import type { peerMachine } from "../../../spec/peer/peer.machine.ts";
import type { QuorumConfig } from "../../../spec/quorum.ts";
import {
  counterOf,
  formatZxid,
  makeZxid,
  NO_ZXID,
  type ServerId,
  type Zxid,
} from "../../../spec/vocabulary.ts";
import type { CrossServerCheck } from "./between-servers.ts";
import type { AskedEffect, ChartReplay } from "./chart-replay.ts";
import type { Durable, Refuse } from "./durable.ts";

/** What a link needs to know of the server that it belongs to. */
export interface LinkOwner {
  readonly self: ServerId;
  readonly quorum: QuorumConfig;
  readonly disk: Durable;
  readonly crossServer: CrossServerCheck;
  readonly peer: ChartReplay<typeof peerMachine>;
  readonly file: string;
  readonly line: number;
  readonly epochAnnounced: number | null;
  /** The last zxid that a quorum has logged. */
  committable(): Zxid;
  readonly refuse: Refuse;
}

/** A packet that a chart has requested. */
interface Asked {
  readonly packet: string;
  readonly zxid: number;
}

/** One end of a link. A packet that ends a phase may only be sent when a chart has asked for it. */
abstract class Link {
  protected readonly server: LinkOwner;
  #asked: Asked[] = [];

  constructor(server: LinkOwner) {
    this.server = server;
  }

  /** Notes the effect `packet.send`. */
  ask(effect: AskedEffect): void {
    const { packet, epoch, zxid } = effect as unknown as {
      packet: string;
      epoch?: number;
      zxid?: number;
    };
    this.#asked.push({ packet, zxid: zxid ?? (epoch === undefined ? -1 : makeZxid(epoch, 0)) });
  }

  /** "ACKEPOCH 0x0" if a requested packet was not sent yet. */
  get missing(): string | undefined {
    const [next] = this.#asked;
    return next === undefined ? undefined : `${next.packet} ${formatZxid(next.zxid as Zxid)}`;
  }

  protected mustBeAsked(packet: string, zxid: Zxid): void {
    const [next] = this.#asked;
    if (next !== undefined && next.packet === packet && next.zxid === zxid) {
      this.#asked.shift();
      return;
    }
    this.server.refuse(
      "asked-for",
      `${packet} ${formatZxid(zxid)} leaves`,
      this.missing ?? "nothing: no chart asks for it",
    );
  }
}

/** The learner's end: its link to the leader. */
export class LeaderLink extends Link {
  /** The server at the other end; for an observer perhaps a follower. */
  leader: ServerId;
  /** Highest zxids that the leader has proposed and committed on this link. */
  proposed: Zxid = NO_ZXID;
  committed: Zxid = NO_ZXID;
  #acked: Zxid = NO_ZXID;

  constructor(leader: ServerId, server: LinkOwner) {
    super(server);
    this.leader = leader;
  }

  received(packet: string, zxid: Zxid): void {
    const { crossServer, self, file, line } = this.server;
    crossServer.received(this.leader, self, packet, zxid, file, line);
    if (packet === "PROPOSAL" || packet === "INFORM") this.proposed = zxid;
    if ((packet === "COMMIT" || packet === "INFORM") && zxid > this.committed) {
      this.committed = zxid;
    }
  }

  sent(packet: string, zxid: Zxid): void {
    const { crossServer, self, peer, refuse } = this.server;
    crossServer.sent(self, this.leader, packet, zxid);

    switch (packet) {
      case "FOLLOWERINFO":
      case "OBSERVERINFO":
        return this.mustBeAsked(packet, zxid);

      case "ACKEPOCH":
        this.#promised("acceptedEpoch", peer.context["newEpoch"] as number);
        return this.mustBeAsked(packet, zxid);

      case "ACK":
        // Txns count from 1, so this zxid acknowledges NEWLEADER, and later UPTODATE.
        return counterOf(zxid) === 0 ? this.#newLeaderAck(zxid) : this.#ack(zxid);

      default:
        // Requests, syncs, revalidations and pings are only allowed in the broadcast phase.
        if (!peer.matches("following.broadcast") && !peer.matches("observing.broadcast")) {
          refuse("admitted", `${packet} leaves while ${peer.state}`, "the broadcast phase");
        }
    }
  }

  /** The ACK of NEWLEADER requires that the epoch and the history before it are durable. */
  #newLeaderAck(zxid: Zxid): void {
    const { disk, refuse, peer } = this.server;
    this.#promised("currentEpoch", peer.context["newEpoch"] as number);
    if (!disk.isAllDurable) {
      const logged =
        `LOG_APPENDED up to ${formatZxid(disk.lastLogged)}, ` + `not ${formatZxid(disk.durable)}`;
      refuse("durable-before-ack", "the ack of NEWLEADER leaves", logged);
    }
    this.mustBeAsked("ACK", zxid);
  }

  /** The epoch that a packet promises must be on the disk, or a crash would break the promise. */
  #promised(kind: "acceptedEpoch" | "currentEpoch", epoch: number): void {
    const { disk, refuse } = this.server;
    if (disk[kind] >= epoch) return;
    const packet = kind === "acceptedEpoch" ? "ACKEPOCH" : "the ack of NEWLEADER";
    refuse(
      "epoch-before-ack",
      `${packet} leaves with ${kind} ${disk[kind]} on disk`,
      `${kind} ${epoch} on disk`,
    );
  }

  /** A follower acknowledges only proposals, in order, and after they are durable. */
  #ack(zxid: Zxid): void {
    const { disk, peer, refuse } = this.server;
    const what = `ACK ${formatZxid(zxid)} leaves`;
    if (!peer.matches("following.broadcast")) {
      refuse("admitted", `${what} while ${peer.state}`, "following.broadcast");
    }
    if (zxid > disk.durable) {
      refuse("durable-before-ack", what, `LOG_APPENDED, which reached ${formatZxid(disk.durable)}`);
    }
    if (zxid <= this.#acked) {
      refuse("zxid-order", `${what} after ${formatZxid(this.#acked)}`, "a later one");
    }
    if (zxid > this.proposed) {
      refuse("caused", what, `a proposal; the last was ${formatZxid(this.proposed)}`);
    }
    this.#acked = zxid;
  }
}

/** The packets with which a leader begins to send its history. */
const HISTORY: ReadonlySet<string> = new Set(["DIFF", "TRUNC", "SNAP"]);

/** The leader's end: its link to one learner. */
export class LearnerLink extends Link {
  readonly name: string;
  acked: Zxid = NO_ZXID;
  historySent = false;
  readonly #chart: ChartReplay<typeof learnerHandlerMachine>;
  #proposed: Zxid = NO_ZXID;
  #committed: Zxid = NO_ZXID;
  #closed = false;

  constructor(name: string, chart: ChartReplay, server: LinkOwner) {
    super(server);
    this.name = name;
    this.#chart = chart;
  }

  /** null until the learner has introduced itself. */
  get sid(): ServerId | null {
    return this.#chart.context["sid"] as ServerId | null;
  }

  /** Whether the learner's acks count towards a quorum. */
  get counts(): boolean {
    return (
      !this.#closed &&
      this.#chart.matches("streaming") &&
      this.#chart.context["kind"] === "participant"
    );
  }

  close(): void {
    this.#closed = true;
  }

  received(packet: string, zxid: Zxid): void {
    const { crossServer, self, file, line } = this.server;
    if (this.sid !== null) crossServer.received(this.sid, self, packet, zxid, file, line);
    if (packet === "ACK" && zxid > this.acked) this.acked = zxid;
  }

  sent(packet: string, zxid: Zxid): void {
    const { crossServer, self, disk, refuse, epochAnnounced } = this.server;
    const { sid } = this;
    if (sid !== null) crossServer.sent(self, sid, packet, zxid);
    const what = `${packet} ${formatZxid(zxid)} leaves`;

    switch (packet) {
      case "LEADERINFO":
        return this.mustBeAsked(packet, zxid);

      // The leader's disk writes each epoch while its learners do; the next phase needs it.
      case "NEWLEADER":
        this.mustBeAsked(packet, zxid);
        if (disk.acceptedEpoch < (epochAnnounced ?? 0)) {
          refuse(
            "epoch-before-ack",
            `${what} with acceptedEpoch ${disk.acceptedEpoch} on disk`,
            `${epochAnnounced}`,
          );
        }
        return;

      case "UPTODATE":
        this.mustBeAsked(packet, zxid);
        if (disk.currentEpoch < (epochAnnounced ?? 0)) {
          refuse(
            "epoch-before-ack",
            `${what} with currentEpoch ${disk.currentEpoch} on disk`,
            `${epochAnnounced}`,
          );
        }
        return;

      case "PROPOSAL":
        if (zxid <= this.#proposed) {
          refuse("zxid-order", `${what} after ${formatZxid(this.#proposed)}`, "a later one");
        }
        this.#proposed = zxid;
        return;

      case "COMMIT":
      case "INFORM":
        return this.#commit(packet, zxid);

      default:
        if (!HISTORY.has(packet)) return;
        if (!this.#chart.matches("sendingHistory") || this.historySent) {
          refuse("admitted", `${what} while ${this.#chart.state}`, "sendingHistory, once");
        }
        this.historySent = true;
    }
  }

  #commit(packet: string, zxid: Zxid): void {
    const { disk, refuse } = this.server;
    const what = `${packet} ${formatZxid(zxid)} leaves`;

    if (zxid <= this.#committed) {
      refuse("zxid-order", `${what} after ${formatZxid(this.#committed)}`, "a later one");
    }
    if (packet === "COMMIT" && zxid > this.#proposed) {
      refuse(
        "zxid-order",
        what,
        `a proposal on this link first; the last was ${formatZxid(this.#proposed)}`,
      );
    }

    // Either the txn was committed earlier, or a quorum has just acknowledged it.
    if (zxid > disk.lastApplied) {
      const upTo = this.server.committable();
      if (zxid > upTo) refuse("quorum", what, `acks of a quorum, which reach ${formatZxid(upTo)}`);
    }
    this.#committed = zxid;
  }
}

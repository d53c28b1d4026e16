/**
 * The part of the trace check (life.ts) for the packets of one link between a leader and a learner,
 * on either side: which packets its charts allow it to send.
 */

import type { learnerHandlerMachine } from "../../spec/ensemble/learner-handler.machine.ts";
import type { peerMachine } from "../../spec/peer/peer.machine.ts";
import {
  counterOf,
  formatZxid,
  makeZxid,
  NO_ZXID,
  type ServerId,
  type Zxid,
} from "../../spec/vocabulary.ts";
import type { CrossServerCheck } from "./between-servers.ts";
import type { AskedEffect, ChartReplay } from "./chart-replay.ts";
import type { Refuse } from "./violation.ts";

/** What a link needs to know of the server that it belongs to. */
export interface LinkOwner {
  readonly self: ServerId;
  readonly crossServer: CrossServerCheck;
  readonly peer: ChartReplay<typeof peerMachine>;
  readonly disk: { readonly durable: Zxid };
  readonly file: string;
  readonly line: number;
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
      `${packet} ${formatZxid(zxid)} is sent`,
      this.missing ?? "no packet, because no chart has requested one",
    );
  }
}

/** The learner's end: its link to the leader. */
export class LeaderLink extends Link {
  /** The server at the other end; for an observer perhaps a follower. */
  leader: ServerId;
  /** The last zxid that the leader has proposed on this link. */
  proposed: Zxid = NO_ZXID;

  constructor(leader: ServerId, server: LinkOwner) {
    super(server);
    this.leader = leader;
  }

  received(packet: string, zxid: Zxid): void {
    const { crossServer, self, file, line } = this.server;
    crossServer.received(this.leader, self, packet, zxid, file, line);
    if (packet === "PROPOSAL" || packet === "INFORM") this.proposed = zxid;
  }

  sent(packet: string, zxid: Zxid): void {
    const { crossServer, self, peer, refuse } = this.server;
    crossServer.sent(self, this.leader, packet, zxid);

    switch (packet) {
      case "FOLLOWERINFO":
      case "OBSERVERINFO":
      case "ACKEPOCH":
        return this.mustBeAsked(packet, zxid);

      case "ACK":
        if (counterOf(zxid) !== 0) return this.#ack(zxid);

        // Txns count from 1, so this zxid acknowledges NEWLEADER, and later UPTODATE.
        return this.mustBeAsked(packet, zxid);

      default:
        // Requests, syncs, revalidations and pings are only allowed in the broadcast phase.
        if (!peer.matches("following.broadcast") && !peer.matches("observing.broadcast")) {
          refuse(
            "admitted",
            `${packet} is sent while ${peer.state}`,
            "that the server is in the broadcast phase",
          );
        }
    }
  }

  /** A follower acknowledges only proposals, and only in the broadcast phase. */
  #ack(zxid: Zxid): void {
    const { peer, disk, refuse } = this.server;
    const what = `ACK ${formatZxid(zxid)} is sent`;
    if (!peer.matches("following.broadcast")) {
      refuse("admitted", `${what} while ${peer.state}`, "following.broadcast");
    }
    if (zxid > this.proposed) {
      refuse(
        "caused",
        what,
        `only a zxid that was proposed; the last proposal was ${formatZxid(this.proposed)}`,
      );
    }

    // A killed process loses nothing that it has written, so no client would notice this.
    if (zxid > disk.durable) {
      const logged = formatZxid(disk.durable);
      refuse("disk-answered", what, `that the log is durable up to there, not only to ${logged}`);
    }
  }
}

/** The packets with which a leader begins to send its history. */
const HISTORY: ReadonlySet<string> = new Set(["DIFF", "TRUNC", "SNAP"]);

/** The leader's end: its link to one learner. */
export class LearnerLink extends Link {
  acked: Zxid = NO_ZXID;
  historySent = false;
  readonly #chart: ChartReplay<typeof learnerHandlerMachine>;

  constructor(chart: ChartReplay, server: LinkOwner) {
    super(server);
    this.#chart = chart;
  }

  /** null until the learner has introduced itself. */
  get sid(): ServerId | null {
    return this.#chart.context["sid"] as ServerId | null;
  }

  received(packet: string, zxid: Zxid): void {
    const { crossServer, self, file, line } = this.server;
    if (this.sid !== null) crossServer.received(this.sid, self, packet, zxid, file, line);
    if (packet !== "ACK") return;

    if (zxid > this.acked) this.acked = zxid;
  }

  sent(packet: string, zxid: Zxid): void {
    const { crossServer, self, refuse } = this.server;
    const { sid } = this;
    if (sid !== null) crossServer.sent(self, sid, packet, zxid);
    const what = `${packet} ${formatZxid(zxid)} is sent`;

    switch (packet) {
      case "LEADERINFO":
      case "NEWLEADER":
      case "UPTODATE":
        return this.mustBeAsked(packet, zxid);

      default:
        if (!HISTORY.has(packet)) return;
        if (!this.#chart.matches("sendingHistory") || this.historySent) {
          refuse(
            "admitted",
            `${what} while ${this.#chart.state}`,
            "only one such packet, in the state sendingHistory",
          );
        }
        this.historySent = true;
    }
  }
}

/**
 * The leader's end of one learner connection, controlled by the learner-handler chart
 * (LearnerHandler.java).
 */

import { decidedId, type Identity } from "../../../../spec/ensemble/identity.ts";
import {
  type LearnerHandlerEffect,
  type LearnerHandlerEvent,
  type LearnerHandlerHot,
  type LearnerHandlerInput,
  learnerHandlerMachine,
} from "../../../../spec/ensemble/learner-handler.machine.ts";
import {
  type Epoch,
  epochOf,
  makeZxid,
  NO_ZXID,
  type ServerId,
  type SessionId,
  type Zxid,
} from "../../../../spec/vocabulary.ts";
import type { RunningChart } from "../../../common/charts/chart-runners.ts";
import type { HandlersOf, HotFunctions } from "../../../common/charts/hot-handlers.ts";
import { JuteError, JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { identityIn, identityLine } from "../../../common/protocol/quorum/identity.ts";
import {
  LEARNER_PROTOCOL_VERSION,
  PacketType,
  packetName,
  type QuorumPacket,
  RECORDS_MOVES,
} from "../../../common/protocol/quorum/quorum-packet.ts";
import { LearnerInfo } from "../../../common/protocol/records.ts";
import type { PacketLink } from "../packet-link.ts";
import { implausibleHistory } from "../plausibility-checks.ts";
import type { RoleServices } from "../role-services.ts";

/** The peer chart's hot events that come from a learner. Packets are valid only during the call. */
export interface LearnerFunctions {
  ACK(learner: LearnerHandler, zxid: Zxid): void;
  REQUEST(learner: LearnerHandler, packet: QuorumPacket): void;
  LEARNER_PING(learner: LearnerHandler, packet: QuorumPacket): void;
  LEARNER_REVALIDATE(learner: LearnerHandler, packet: QuorumPacket): void;
  LEARNER_CAUGHT_UP(learner: LearnerHandler): void;
}

import type { ForwardingLink } from "./leader-broadcast.ts";
import type { PingedLink } from "./leadership-proof.ts";

/** FOLLOWERINFO or OBSERVERINFO, with which a learner introduces itself. */
export type Introduction = Extract<LearnerHandlerEvent, { type: "FOLLOWERINFO" | "OBSERVERINFO" }>;

/**
 * The interface of a leader or observer master for its learners' handlers (implemented by
 * LearnerMaster).
 */
export interface HandlersLeader {
  /** The configuration for NEWLEADER. */
  readonly configText: string;
  /** Whether the leader records moves of sessions as txns. */
  readonly recordsMoves: boolean;
  /** The leader's present phase, for a learner that connects late. */
  readonly progress: Pick<LearnerHandlerInput, "epochAnnounced" | "synchronizing" | "serving">;
  /** The leader answers with `admit` or `refuse`, now or later. */
  introduced(handler: LearnerHandler, introduction: Introduction): void;
  joined(handler: LearnerHandler, acceptedEpoch: Epoch): void;
  epochAcked(handler: LearnerHandler, currentEpoch: number, lastZxid: Zxid): void;
  newLeaderAcked(handler: LearnerHandler): void;
  /** The learner has been sent UPTODATE. */
  served?(handler: LearnerHandler): void;
  left(handler: LearnerHandler, reason: string): void;
  /**
   * Sends the txns that the learner lacks and registers it for live packets; ends with
   * HISTORY_SENT.
   */
  sendHistory(handler: LearnerHandler, learnerZxid: Zxid): void;
  /** Functions for the packets of a served learner in the peer chart's present state. */
  readonly hot: HotFunctions<LearnerFunctions>;
}

/** The chart's hot events: packets of a served learner. */
interface HandlerFunctions {
  ACK(packet: QuorumPacket): void;
  REQUEST(packet: QuorumPacket): void;
  PING(packet: QuorumPacket): void;
  REVALIDATE(packet: QuorumPacket): void;
}

const LEADERINFO_DATA = Buffer.alloc(4);
LEADERINFO_DATA.writeInt32BE(LEARNER_PROTOCOL_VERSION);

export class LearnerHandler implements ForwardingLink, PingedLink {
  readonly link: PacketLink;
  /** The learner's address, for reports. */
  readonly from: string;
  readonly chart: RunningChart<typeof learnerHandlerMachine, HandlerFunctions>;
  pingsSent = 0;
  pingsAnswered = 0;
  /** What the learner has stored of its ensemble's id; undefined for Apache's servers. */
  identity: Identity | null | undefined;
  /**
   * The last zxid that this learner has acknowledged on this connection, in any state: an Apache
   * 3.8 follower may acknowledge a proposal before NEWLEADER (ZOOKEEPER-4685), and does not repeat
   * it.
   */
  highestAck: Zxid = NO_ZXID;
  /**
   * The highest zxid among the acks in the present chunk that the chart accepts and that has not
   * been passed on.
   */
  #acked: Zxid = NO_ZXID;
  readonly #services: RoleServices;
  readonly #leader: HandlersLeader;

  constructor(link: PacketLink, from: string, services: RoleServices, leader: HandlersLeader) {
    this.link = link;
    this.from = from;
    this.#services = services;
    this.#leader = leader;
    link.incoming.limit = MAX_GREETING_BYTES;
    this.chart = services.charts.run<
      typeof learnerHandlerMachine,
      LearnerHandlerEffect,
      HandlerFunctions
    >(learnerHandlerMachine, {
      name: `learner.${link.socket}`,
      input: () => ({ ...leader.progress, initLimitMs: services.limits.initLimitMs }),
      perform: (effect) => this.#perform(effect),
      handlers: () => this.#handlers(),
    });
  }

  get sid(): ServerId {
    return this.chart.context.sid ?? (-1 as ServerId);
  }

  get kind(): "participant" | "observer" {
    return this.chart.context.kind;
  }

  get streaming(): boolean {
    return this.chart.matches("streaming");
  }

  send(type: number, zxid: Zxid, data: Buffer | null): void {
    this.link.send(type, zxid, data);
  }

  /** Answers the REVALIDATE with this zxid, unless the learner has left. */
  revalidated(zxid: Zxid, sessionId: SessionId, valid: boolean): void {
    const writer = new JuteWriter(16);
    writer.int64(sessionId);
    writer.bool(valid);
    if (!this.chart.done) this.send(PacketType.REVALIDATE, zxid, writer.take());
  }

  ping(lastProposed: Zxid): void {
    this.pingsSent++;
    const ours =
      this.identity === undefined || decidedId(this.identity) !== null
        ? null
        : this.#leadersIdentity;
    this.link.send(PacketType.PING, lastProposed, ours && Buffer.from(identityLine(ours)));
  }

  /** `chunk` is valid only during this call. */
  data(chunk: Buffer): void {
    this.link.lastHeardMs = this.#services.nowMs();
    this.link.incoming.push(chunk);
    try {
      for (
        let packet = this.link.incoming.next();
        packet !== null;
        packet = this.link.incoming.next()
      ) {
        this.link.traffic.received++;
        if (this.chart.hot.ACK === undefined && this.#sendsTooEarly()) {
          return this.refuse("it sends packets that do not belong to the handshake");
        }
        if (packet.type === PacketType.REQUEST) this.link.traffic.requests++;
        this.packet(packet);
        if (this.chart.done) return;
      }
      this.tellAcked();
      this.link.incoming.copyUnread();
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      this.tellAcked();
      this.chart.send({ type: "BAD_PACKET", reason: `unreadable packet: ${error.message}` });
    }
  }

  /** Each of these packets costs a step of the chart interpreter, and anybody can send them. */
  #sendsTooEarly(): boolean {
    return this.link.traffic.received > MAX_HANDSHAKE_PACKETS && this.chart.hasTag("handshake");
  }

  closed(reason: string): void {
    if (!this.chart.done) this.chart.send({ type: "LINK_CLOSED", reason });
  }

  /** After the last packet of a chunk, `tellAcked` must be called. */
  packet(packet: QuorumPacket): void {
    const { traced } = this.link;
    if (traced !== null) traced.received(packetName(packet.type), packet.zxid);
    const { hot } = this.chart;
    if (packet.type === PacketType.ACK) {
      if (packet.zxid > this.highestAck) this.highestAck = packet.zxid;
      if (hot.ACK !== undefined) {
        hot.ACK(packet);
      } else {
        this.chart.send({ type: "ACK", zxid: packet.zxid });
      }
      return;
    }
    this.tellAcked();
    switch (packet.type) {
      case PacketType.REQUEST:
        if (hot.REQUEST !== undefined) {
          hot.REQUEST(packet);
        } else {
          this.chart.send({ type: "REQUEST" });
        }
        return;
      case PacketType.PING:
        if (packet.zxid !== NO_ZXID) this.pingsAnswered++;
        if (hot.PING !== undefined) {
          hot.PING(this.#takeIdentity(packet));
        } else {
          this.chart.send({ type: "PING" });
        }
        return;
      case PacketType.REVALIDATE:
        if (hot.REVALIDATE !== undefined) {
          hot.REVALIDATE(packet);
        } else {
          this.chart.send({ type: "REVALIDATE" });
        }
        return;
      case PacketType.FOLLOWERINFO:
      case PacketType.OBSERVERINFO:
        this.#introduction(packet);
        return;
      case PacketType.ACKEPOCH:
        return this.#epochAcked(
          packet.data === null ? -1 : new JuteReader(packet.data).int(),
          packet.zxid,
        );
      default:
        this.chart.send({
          type: "BAD_PACKET",
          reason: `a learner sent ${packetName(packet.type)}`,
        });
    }
  }

  /**
   * Functions for packets of a served learner; the peer chart decides whether the leader still
   * serves.
   */
  #handlers(): HandlersOf<LearnerHandlerHot, HandlerFunctions> {
    const leader = this.#leader;
    return {
      "learnerHandler.ack": ({ zxid }) => {
        if (zxid > this.#acked) this.#acked = zxid;
      },
      "learnerHandler.request": (packet) => leader.hot.REQUEST?.(this, packet),
      "learnerHandler.ping": (packet) => leader.hot.LEARNER_PING?.(this, packet),
      "learnerHandler.revalidate": (packet) => leader.hot.LEARNER_REVALIDATE?.(this, packet),
    };
  }

  /** An ack covers all earlier txns, so only the last one of a chunk needs to be counted. */
  tellAcked(): void {
    const zxid = this.#acked;
    if (zxid === NO_ZXID) return;
    this.#acked = NO_ZXID;
    this.#leader.hot.ACK?.(this, zxid);
  }

  #introduction(packet: QuorumPacket): void {
    if (packet.data === null || packet.data.length < LEARNER_INFO_BYTES) {
      this.chart.send({
        type: "BAD_PACKET",
        reason: "the learner speaks a protocol from before ZooKeeper 3.4",
      });
      return;
    }
    const info = LearnerInfo.read(new JuteReader(packet.data));
    this.identity ??= identityIn(packet.data.toString("latin1", LEARNER_INFO_BYTES));
    if (
      this.#services.identity?.refuses(
        info.serverid as ServerId,
        this.from,
        decidedId(this.identity),
      )
    ) {
      return this.refuse(FOREIGN);
    }
    if ((info.configVersion ?? 0) > this.#services.membership.version) {
      this.chart.send({
        type: "BAD_PACKET",
        reason: "the learner has a newer configuration than its leader",
      });
      return;
    }
    this.#leader.introduced(this, {
      type: packet.type === PacketType.FOLLOWERINFO ? "FOLLOWERINFO" : "OBSERVERINFO",
      sid: info.serverid as ServerId,
      acceptedEpoch: epochOf(packet.zxid),
    });
  }

  /** Accepts the learner with the id that it claims. */
  admit(introduction: Introduction): void {
    this.chart.send(introduction);
  }

  refuse(reason: string): void {
    this.chart.send({ type: "BAD_PACKET", reason });
  }

  #epochAcked(currentEpoch: number, lastZxid: Zxid): void {
    const { epoch } = this.chart.context;
    const implausible = epoch === null ? null : implausibleHistory(currentEpoch, lastZxid, epoch);
    if (implausible !== null) return this.refuse(implausible);
    this.chart.send({ type: "ACKEPOCH", currentEpoch, lastZxid });
  }

  get #leadersIdentity(): Identity | null {
    return this.#services.identity?.of(this.chart.context.epoch as Epoch) ?? null;
  }

  /**
   * Zoetrope's learners report their sessions apart from their answers to pings, whose data is the
   * id that they have stored.
   */
  #takeIdentity(ping: QuorumPacket): QuorumPacket {
    if (this.identity === undefined || ping.zxid === NO_ZXID || !ping.data?.length) return ping;
    this.identity = identityIn(String(ping.data)) ?? this.identity;
    return { ...ping, data: null };
  }

  #withIdentity(data: Buffer): Buffer {
    return this.identity === undefined
      ? data
      : Buffer.concat([data, Buffer.from(identityLine(this.#leadersIdentity))]);
  }

  #perform(effect: LearnerHandlerEffect): void {
    const leader = this.#leader;
    switch (effect.type) {
      case "joined.tell":
        return leader.joined(this, effect.acceptedEpoch);
      case "epochAcked.tell":
        return leader.epochAcked(this, effect.currentEpoch, effect.lastZxid);
      case "newLeaderAcked.tell":
        this.link.incoming.limit = this.#services.limits.maxPacketBytes;
        return leader.newLeaderAcked(this);
      case "caughtUp.tell":
        return leader.hot.LEARNER_CAUGHT_UP?.(this);
      case "left.tell":
        return leader.left(this, effect.reason);
      case "history.send":
        // The leader may have chosen an id since the learner introduced itself.
        if (
          this.#services.identity?.refuses(
            this.sid,
            this.from,
            decidedId(this.identity),
            this.#leadersIdentity?.id,
          )
        ) {
          return this.refuse(FOREIGN);
        }
        return leader.sendHistory(this, effect.learnerZxid);
      case "packet.send":
        switch (effect.packet) {
          case "LEADERINFO":
            return this.link.send(
              PacketType.LEADERINFO,
              makeZxid(effect.epoch, 0),
              LEADERINFO_DATA,
            );
          case "NEWLEADER": {
            const config = this.#withIdentity(Buffer.from(leader.configText, "utf8"));
            this.link.sendBulk(PacketType.NEWLEADER, makeZxid(effect.epoch, 0), config);
            // Live packets that were held back during a snapshot are sent from now on.
            return this.link.release();
          }
          case "UPTODATE":
            // A learner answers no ping before this point, so answers are counted from here.
            this.pingsSent = 0;
            this.pingsAnswered = 0;
            this.link.send(
              PacketType.UPTODATE,
              -1,
              leader.recordsMoves ? this.#withIdentity(RECORDS_MOVES) : null,
            );
            return leader.served?.(this);
        }
        return;
      case "link.close":
        return this.#services.links.close(this.link);
      default:
        effect satisfies never;
    }
  }
}

const FOREIGN = "it belongs to another ensemble";
/** Before a learner has acknowledged a history, it sends only short packets. */
const MAX_GREETING_BYTES = 4096;
/** A learner sends two packets in the handshake. */
const MAX_HANDSHAKE_PACKETS = 16;
/** sid, protocol version, configuration version. */
const LEARNER_INFO_BYTES = 20;

/**
 * The leader's end of the connection to one learner (LearnerHandler.java). An observer master has
 * one for each of its observers too.
 *
 * The learner-handler chart (spec/ensemble/learner-handler.machine.ts) knows how far this learner
 * has come: FOLLOWERINFO, LEADERINFO, ACKEPOCH, history, NEWLEADER, ACK, UPTODATE, and then
 * "streaming" in the broadcast phase. This class decodes packets into events for that chart, and
 * performs its effects. The frequent packets of a streaming learner are "hot": they skip the
 * interpreter, and are passed to the leader by the functions in `chart.hot`.
 */

import { decidedId, type Identity } from "../../../../spec/ensemble/identity.ts";
import {
  type LearnerHandlerEffect,
  type LearnerHandlerEvent,
  type LearnerHandlerHot,
  type LearnerHandlerInput,
  learnerHandlerMachine,
} from "../../../../spec/ensemble/learner-handler.machine.ts";
import { type Lineage, NO_LINEAGE } from "../../../../spec/ensemble/lineage.ts";
import type { SessionSecret } from "../../../../spec/ensemble/session-secret.ts";
import type { Standing } from "../../../../spec/ensemble/standing.ts";
import {
  type Epoch,
  epochOf,
  makeZxid,
  NO_ZXID,
  type ServerId,
  type Zxid,
} from "../../../../spec/vocabulary.ts";
import { unreachable } from "../../../common/assert.ts";
import type { RunningChart } from "../../../common/charts/chart-runners.ts";
import type { HandlersOf, HotFunctions } from "../../../common/charts/hot-handlers.ts";
import { JuteError, JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { lineageIn } from "../../../common/protocol/lineage-text.ts";
import { identityIn, identityLine } from "../../../common/protocol/quorum/identity.ts";
import {
  APACHE,
  type PeerVersion,
  VERSION_LINE,
  versionOfPacket,
} from "../../../common/protocol/quorum/peer-version.ts";
import {
  LEARNER_PROTOCOL_VERSION,
  PacketType,
  PREPARES_KEEPER_WRITES,
  packetName,
  type QuorumPacket,
  RECORDS_MOVES,
} from "../../../common/protocol/quorum/quorum-packet.ts";
import {
  encodeRevalidation,
  floorLine,
  type Revalidation,
} from "../../../common/protocol/quorum/session-packets.ts";
import { secretIn, secretLine } from "../../../common/protocol/quorum/session-secret.ts";
import { standingIn } from "../../../common/protocol/quorum/standing.ts";
import { LearnerInfo } from "../../../common/protocol/records.ts";
import type { PacketLink } from "../links/packet-link.ts";
import { implausibleHistory } from "../links/plausibility-checks.ts";
import type { LearnerFunctions } from "../services/peer-chart.ts";
import type { RoleServices } from "../services/role-services.ts";
import type { ForwardingLink } from "./leader-broadcast.ts";
import type { PingedLink } from "./read-index.ts";

/** FOLLOWERINFO or OBSERVERINFO, with which a learner introduces itself. */
export type Introduction = Extract<LearnerHandlerEvent, { type: "FOLLOWERINFO" | "OBSERVERINFO" }>;

/**
 * The interface of a leader or observer master for its learners' handlers (implemented by
 * LearnerMaster).
 */
export interface LearnerHandlerOwner {
  /** The configuration for NEWLEADER. */
  readonly configText: string;

  /** Whether the leader records it as a txn when a session moves to a new connection. */
  readonly recordsMoves: boolean;

  /** Whether the leader understands the ops that ClickHouse Keeper adds to a multi. */
  readonly preparesKeeperWrites: boolean;

  /** The leader's current phase, for a learner that connects late. */
  readonly progress: Pick<LearnerHandlerInput, "epochAnnounced" | "synchronizing" | "serving">;

  /** The functions for the packets of a streaming learner. They exist while the leader serves. */
  readonly hot: HotFunctions<LearnerFunctions<LearnerHandler>>;

  /** The learner has named its id. The leader answers with `admit` or `refuse`, now or later. */
  introduced(handler: LearnerHandler, introduction: Introduction): void;

  /** The learner was admitted. The new epoch must be larger than its `acceptedEpoch`. */
  joined(handler: LearnerHandler, acceptedEpoch: Epoch): void;

  /** The learner has stored the new epoch. `currentEpoch` is -1 if it had done so before. */
  epochAcked(handler: LearnerHandler, currentEpoch: number, lastZxid: Zxid): void;

  /** Sends the txns that the learner lacks, registers it for new ones, and sends HISTORY_SENT. */
  sendHistory(handler: LearnerHandler, learnerZxid: Zxid): void;

  /** The learner has stored the leader's history. */
  newLeaderAcked(handler: LearnerHandler): void;

  /** Only a leader has these two: its floor for the timeouts of sessions, and a learner's. */
  readonly floorMs?: number | undefined;
  floorReported?(remainingMs: number): void;

  /** The learner has been sent UPTODATE. */
  served?(handler: LearnerHandler): void;

  /** The connection has ended. */
  left(handler: LearnerHandler, reason: string): void;
}

/** The chart's hot events: the packets of a streaming learner. */
interface HandlerFunctions {
  ACK(packet: QuorumPacket): void;
  REQUEST(packet: QuorumPacket): void;
  PING(packet: QuorumPacket): void;
  REVALIDATE(packet: QuorumPacket): void;
}

/** The data of LEADERINFO: the version of Apache's protocol, and then that of Zoetrope's. */
const LEADERINFO_DATA = Buffer.concat([Buffer.alloc(4), Buffer.from(VERSION_LINE)]);
LEADERINFO_DATA.writeInt32BE(LEARNER_PROTOCOL_VERSION);

/** The start of the data of an introduction: sid, protocol version, configuration version. */
const LEARNER_INFO_BYTES = 20;

/**
 * Limits for a connection that may not be a learner at all. A learner sends two packets in the
 * handshake, and only short ones until it has acknowledged a history.
 */
const MAX_HANDSHAKE_PACKETS = 16;
const MAX_GREETING_BYTES = 4096;

const OTHER_ENSEMBLE = "it belongs to another ensemble";

export class LearnerHandler implements ForwardingLink, PingedLink {
  readonly link: PacketLink;
  readonly chart: RunningChart<typeof learnerHandlerMachine, HandlerFunctions>;

  /** The learner's address, for log messages. */
  readonly from: string;

  /** Counted from UPTODATE on. A learner answers each ping, in order. */
  pingsSent = 0;
  pingsAnswered = 0;

  /** What the learner is, from its introduction on. Apache's name none of the next three. */
  version: PeerVersion = APACHE;

  /** What the learner has stored of its ensemble's id. */
  identity: Identity | null = null;

  /** The session secret that the learner has named, or was last sent. */
  secret: SessionSecret | null = null;

  /** The end of the learner's lineage. */
  lineage: Lineage = NO_LINEAGE;

  /** What the learner's history is worth; null if it does not say. */
  standing: Standing | null = null;

  /**
   * The last zxid that this learner has acknowledged on this connection, in any state: an Apache
   * 3.8 follower may acknowledge a proposal before NEWLEADER (ZOOKEEPER-4685), and does not repeat
   * that ack.
   */
  highestAck: Zxid = NO_ZXID;

  /** The highest ack in the current chunk of bytes that was not yet passed to the leader. */
  #pendingAck: Zxid = NO_ZXID;

  readonly #services: RoleServices;
  readonly #leader: LearnerHandlerOwner;

  constructor(link: PacketLink, from: string, services: RoleServices, leader: LearnerHandlerOwner) {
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

  /** The learner's id; -1 until it is admitted. */
  get sid(): ServerId {
    return this.chart.context.sid ?? (-1 as ServerId);
  }

  get kind(): "participant" | "observer" {
    return this.chart.context.kind;
  }

  /** Whether the learner has been sent UPTODATE, and takes part in the broadcast. */
  get streaming(): boolean {
    return this.chart.matches("streaming");
  }

  send(type: number, zxid: Zxid, data: Buffer | null): void {
    this.link.send(type, zxid, data);
  }

  /** Answers a REVALIDATE, unless the learner has left. */
  revalidated(answer: Revalidation): void {
    if (!this.chart.done) this.send(PacketType.REVALIDATE, NO_ZXID, encodeRevalidation(answer));
  }

  /** Whether the session secret has changed since this learner was last sent it. */
  get lacksSecret(): boolean {
    const own = this.#services.secret.stored;
    return this.version !== APACHE && own !== null && own !== this.secret;
  }

  /**
   * Sends a ping. It carries the id of the ensemble until the learner has stored the decision, and
   * each change of the session secret.
   */
  ping(lastProposed: Zxid): void {
    this.pingsSent++;

    const awaitsIdentity = this.version !== APACHE && decidedId(this.identity) === null;
    const identity = awaitsIdentity ? this.#leadersIdentity : null;
    const news = this.#newsOfSecret() + (identity === null ? "" : identityLine(identity));
    this.link.send(PacketType.PING, lastProposed, news === "" ? null : Buffer.from(news));
  }

  /** Handles bytes from the learner. `chunk` is valid only during this call. */
  data(chunk: Buffer): void {
    const { incoming, traffic } = this.link;
    this.link.markActive(this.#services.nowMs());
    incoming.push(chunk);

    try {
      for (let packet = incoming.next(); packet !== null; packet = incoming.next()) {
        traffic.received++;
        if (this.chart.hot.ACK === undefined && this.#floodsHandshake()) {
          this.refuse(
            "it sent too many packets before it had finished synchronizing with this server",
          );
          return;
        }

        if (packet.type === PacketType.REQUEST) traffic.requests++;
        this.packet(packet);
        if (this.chart.done) return;
      }

      this.flushAcks();
      incoming.copyUnread();
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;

      // The acks before the unreadable packet are valid.
      this.flushAcks();
      this.refuse(`it sent an unreadable packet: ${error.message}`);
    }
  }

  /**
   * Whether the connection floods the handshake. Each packet there costs a step of the chart
   * interpreter, and anybody can send them.
   */
  #floodsHandshake(): boolean {
    return this.link.traffic.received > MAX_HANDSHAKE_PACKETS && this.chart.hasTag("handshake");
  }

  /** The connection has ended, or the leader ends it. */
  closed(reason: string): void {
    if (!this.chart.done) this.chart.send({ type: "LINK_CLOSED", reason });
  }

  /**
   * Handles one packet. After the last packet of a chunk, `flushAcks` must be called. A packet that
   * is not hot in the current state goes to the chart, which decides whether it is expected.
   */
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

    // The leader sees the packets in the order in which they were sent.
    this.flushAcks();

    switch (packet.type) {
      case PacketType.REQUEST:
        if (hot.REQUEST !== undefined) {
          hot.REQUEST(packet);
        } else {
          this.chart.send({ type: "REQUEST" });
        }
        return;

      case PacketType.PING:
        // A PING without a zxid answers nothing: the learner reports active sessions with it. It
        // may be older than the leader's last ping, so it does not confirm the leadership.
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
        this.#checkIntroduction(packet);
        return;

      case PacketType.ACKEPOCH:
        this.#epochAcked(packet);
        return;

      default:
        this.refuse(
          `it sent a packet of the type ${packetName(packet.type)}, which a follower ` +
            "or observer must not send",
        );
    }
  }

  /**
   * The functions for the packets of a streaming learner. The leader's functions are missing if its
   * role has just ended; the packet is then dropped.
   */
  #handlers(): HandlersOf<LearnerHandlerHot, HandlerFunctions> {
    const leader = this.#leader;
    return {
      "learnerHandler.ack": ({ zxid }) => {
        if (zxid > this.#pendingAck) this.#pendingAck = zxid;
      },
      "learnerHandler.request": (packet) => leader.hot.REQUEST?.(this, packet),
      "learnerHandler.ping": (packet) => leader.hot.LEARNER_PING?.(this, packet),
      "learnerHandler.revalidate": (packet) => leader.hot.LEARNER_REVALIDATE?.(this, packet),
    };
  }

  /**
   * Passes the collected acks to the leader. An ack covers all earlier txns, so only the last one
   * of a series needs to be counted.
   */
  flushAcks(): void {
    const zxid = this.#pendingAck;
    if (zxid === NO_ZXID) return;

    this.#pendingAck = NO_ZXID;
    this.#leader.hot.ACK?.(this, zxid);
  }

  /** Checks a FOLLOWERINFO or OBSERVERINFO, and asks the leader to admit the learner. */
  #checkIntroduction({ type, zxid, data }: QuorumPacket): void {
    const { identity, membership } = this.#services;
    if (data === null || data.length < LEARNER_INFO_BYTES) {
      this.refuse("the learner speaks a protocol from before ZooKeeper 3.4");
      return;
    }

    const info = LearnerInfo.read(new JuteReader(data));
    const sid = info.serverid as ServerId;

    // A second introduction must not change what the first one has said.
    if (this.version === APACHE) this.#readAdditions(data.subarray(LEARNER_INFO_BYTES));
    this.standing ??= standingIn(data.toString("latin1", LEARNER_INFO_BYTES));

    // A server of another ensemble must neither count for a quorum nor have its history replaced.
    if (identity.refuses(sid, this.from, decidedId(this.identity))) {
      this.refuse(OTHER_ENSEMBLE);
      return;
    }

    // This leader has missed a reconfig, and must not take the learner back to the old members.
    if ((info.configVersion ?? 0) > membership.version) {
      this.refuse("the learner has a newer configuration than its leader");
      return;
    }

    this.#leader.introduced(this, {
      type: type === PacketType.FOLLOWERINFO ? "FOLLOWERINFO" : "OBSERVERINFO",
      sid,
      acceptedEpoch: epochOf(zxid),
    });
  }

  #readAdditions(data: Buffer): void {
    this.version = versionOfPacket(data);
    if (this.version === APACHE) return;

    const text = data.toString("latin1");
    this.identity = identityIn(text);
    this.lineage = lineageIn(text);
    this.secret = secretIn(text);
  }

  /** Accepts the learner with the id that it claims. */
  admit(introduction: Introduction): void {
    this.chart.send(introduction);
  }

  /** Closes the connection because of what the learner has sent. */
  refuse(reason: string): void {
    this.chart.send({ type: "BAD_PACKET", reason });
  }

  #epochAcked({ zxid: lastZxid, data }: QuorumPacket): void {
    const reader = data === null ? null : new JuteReader(data);
    const currentEpoch = reader?.int() ?? -1;

    // A leader gives up if a follower has a more recent history, so an impossible one must not get
    // that far.
    const { epoch } = this.chart.context;
    const problem = epoch === null ? null : implausibleHistory(currentEpoch, lastZxid, epoch);
    if (problem !== null) {
      this.refuse(problem);
      return;
    }

    if (epoch !== null && reader !== null && reader.remaining > 0) {
      this.#leader.floorReported?.(reader.int());
    }
    this.chart.send({ type: "ACKEPOCH", currentEpoch, lastZxid });
  }

  /** The id of the ensemble as the leader has decided or proposed it; null if there is none. */
  get #leadersIdentity(): Identity | null {
    return this.#services.identity.forEpoch(this.chart.context.epoch as Epoch);
  }

  /**
   * In the answer to a ping, Apache's learners list their active sessions, and Zoetrope's name the
   * id that they have stored. Takes that id, and returns the ping with no data but sessions.
   */
  #takeIdentity(ping: QuorumPacket): QuorumPacket {
    if (this.version === APACHE || ping.zxid === NO_ZXID || !ping.data?.length) return ping;

    this.identity = identityIn(String(ping.data)) ?? this.identity;
    return { ...ping, data: null };
  }

  /** The line with the session secret if the learner lacks it, which then counts as sent. */
  #newsOfSecret(): string {
    if (!this.lacksSecret) return "";

    this.secret = this.#services.secret.stored;
    return secretLine(this.secret);
  }

  /** The line with the leader's floor, unless the learner is Apache's. */
  #newsOfFloor(): string {
    const { floorMs } = this.#leader;
    return floorMs === undefined || this.version === APACHE ? "" : floorLine(floorMs);
  }

  /** Appends the id of the ensemble to the data of a packet, unless the learner is Apache's. */
  #withIdentity(data: Buffer): Buffer {
    if (this.version === APACHE) return data;
    return Buffer.concat([data, Buffer.from(identityLine(this.#leadersIdentity))]);
  }

  #perform(effect: LearnerHandlerEffect): void {
    const leader = this.#leader;
    switch (effect.type) {
      case "leader.tellAcceptedEpoch":
        return leader.joined(this, effect.acceptedEpoch);
      case "leader.tellPromise":
        return leader.epochAcked(this, effect.currentEpoch, effect.lastZxid);
      case "history.send":
        return this.#sendHistory(effect.learnerZxid);
      case "leader.tellHistoryStored":
        return this.#newLeaderAcked();
      case "leader.tellUpToDate":
        return leader.hot.LEARNER_CAUGHT_UP?.(this);
      case "leader.tellLinkClosed":
        return leader.left(this, effect.reason);
      case "packet.send":
        return this.#sendHandshakePacket(effect);
      case "link.close":
        return this.#services.links.close(this.link);
      default:
        unreachable(effect, "Every effect of the statechart has a handler.");
    }
  }

  #sendHistory(learnerZxid: Zxid): void {
    // The leader may have chosen an id since the learner introduced itself, so the ids are compared
    // again before the learner's history is changed.
    const theirs = decidedId(this.identity);
    if (this.#services.identity.refuses(this.sid, this.from, theirs, this.#leadersIdentity?.id)) {
      this.refuse(OTHER_ENSEMBLE);
      return;
    }

    this.#leader.sendHistory(this, learnerZxid);
  }

  #newLeaderAcked(): void {
    // The learner will forward the requests of its clients, which may be large.
    this.link.incoming.limit = this.#services.limits.maxPacketBytes;
    this.#leader.newLeaderAcked(this);
  }

  #sendHandshakePacket(effect: Extract<LearnerHandlerEffect, { type: "packet.send" }>): void {
    const leader = this.#leader;

    switch (effect.packet) {
      case "LEADERINFO":
        this.link.send(PacketType.LEADERINFO, makeZxid(effect.epoch, 0), LEADERINFO_DATA);
        return;

      case "NEWLEADER": {
        // NEWLEADER ends the history. So it goes before the proposals and commits that were held
        // back during a snapshot.
        const text = leader.configText + this.#newsOfSecret() + this.#newsOfFloor();
        const config = this.#withIdentity(Buffer.from(text));
        this.link.sendBulk(PacketType.NEWLEADER, makeZxid(effect.epoch, 0), config);
        this.link.release();
        return;
      }

      case "UPTODATE": {
        // A learner answers no ping before this point, so answers are counted from here.
        this.pingsSent = 0;
        this.pingsAnswered = 0;

        const abilities = leader.preparesKeeperWrites
          ? Buffer.concat([RECORDS_MOVES, PREPARES_KEEPER_WRITES])
          : RECORDS_MOVES;
        const data = leader.recordsMoves ? this.#withIdentity(abilities) : null;
        this.link.send(PacketType.UPTODATE, NO_ZXID, data);
        leader.served?.(this);
        return;
      }
    }
  }
}

/**
 * Judges the packets and files of the server under test by Zab's invariants. A history is named by
 * its last zxid.
 */
import { ZAB_INVARIANTS } from "../../spec/invariants/zab.invariants.ts";
import {
  counterOf,
  epochOf,
  formatZxid,
  makeZxid,
  type Vote,
  type Zxid,
} from "../../spec/vocabulary.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import {
  isHeartbeat,
  PacketType,
  packetName,
  type QuorumPacket,
} from "../../src/common/protocol/quorum/quorum-packet.ts";
import { typeOfEntry } from "../../src/common/protocol/txn.ts";
import { HANDSHAKE_PACKETS, type Link } from "./link.ts";
import type { Stored } from "./stored.ts";
import { type Observer, SERVER } from "./switchboard.ts";

export const SENTENCES: Readonly<Record<string, string>> = {
  ...Object.fromEntries(ZAB_INVARIANTS.map(({ name, sentence }) => [name, sentence])),
  HistoryBeforeEpoch: "A server stores currentEpoch only after the initial history of that epoch.",
  QuorumDecides: "A leader chooses its epoch, synchronizes, serves and commits only with a quorum.",
  Progress: "Without a fault, a server keeps its links and answers.",
};

export interface Finding {
  readonly invariant: string;
  /** Without numbers. Findings with the same symptom count as one. */
  readonly symptom: string;
  readonly detail: string;
}

/** So many learners are a quorum together with their leader. */
const ENOUGH_LEARNERS = 2;
/** The root, /zookeeper with two children, and the root's second name. */
const FIRST_NODES = 5;
const hex = (zxid: number) => formatZxid(zxid as Zxid);

/** What has passed over one link. */
class Exchange {
  epoch = 0;
  /** DIFF, TRUNC or SNAP. */
  method = "";
  /**
   * The learner's history with all that it has been sent, and the committed part that came before
   * NEWLEADER.
   */
  received = 0;
  initial = 0;
  hasNewLeader = false;
  truncatesToEpoch = false;
  acknowledged = 0;
  /**
   * The packets since the last one of the handshake. UPTODATE counts as that when it has been
   * answered.
   */
  lately = new Set<string>();
}

export class Judge implements Observer {
  readonly findings: Finding[] = [];
  /** By invariant. */
  readonly counts = new Map<string, number>();
  /** The packets to and from the server. The player adds its steps. */
  readonly story: string[] = [];
  /** Of the present leader. */
  proposed = 0;
  committed = 0;
  /** The server's latest ack. */
  acknowledged = 0;
  #leadersHistory = 0;
  readonly #initialHistories = new Map<number, number>();
  readonly #entries = new Map<number, Buffer>();
  readonly #exchanges = new Map<Link, Exchange>();
  /** What the server has last done. */
  #past = "its start";
  /** The committed history that the server's files have had. */
  #kept = 0;
  #onDisk = 0;
  readonly #read: () => Stored;

  constructor(read: () => Stored) {
    this.#read = read;
  }

  require(invariant: string, holds: boolean, symptom: string, detail = ""): boolean {
    this.counts.set(invariant, (this.counts.get(invariant) ?? 0) + 1);
    if (holds || this.findings.some((it) => it.symptom === symptom)) return holds;
    this.findings.push({ invariant, symptom, detail });
    this.story.push(`  ✗ ${symptom}. ${detail}`);
    return false;
  }

  elected(history: number): void {
    this.#leadersHistory = this.proposed = this.lastTxn(history);
    this.#exchanges.clear();
  }

  /** Apache names a history without txns in its last epoch by the start of that epoch. */
  lastTxn(zxid: number): number {
    return counterOf(zxid as Zxid) === 0
      ? (this.#initialHistories.get(epochOf(zxid as Zxid)) ?? 0)
      : zxid;
  }

  /** The server looks for a leader, so its files are at rest. */
  voted({ zxid, peerEpoch }: Vote): void {
    const { currentEpoch, last } = this.files();
    const detail =
      `It votes with ${hex(zxid)} and epoch ${peerEpoch}. ` +
      `Its files end at ${hex(last)}, in epoch ${currentEpoch}.`;
    const symptom = (what: string) => `After ${this.#past}, ${what}`;
    if (
      this.require(
        "MemoryWithinDisk",
        this.#contains(last, zxid) && peerEpoch <= currentEpoch,
        symptom("its vote is ahead of its files"),
        detail,
      )
    ) {
      this.require(
        "MemoryWithinDisk",
        this.#contains(zxid, last) && peerEpoch === currentEpoch,
        symptom("its vote is behind its files"),
        detail,
      );
    }
    this.require(
      "CommittedLogDurability",
      this.#contains(last, this.#kept),
      symptom("committed txns are gone from its files"),
      `They had ${hex(this.#kept)}, and end at ${hex(last)}.`,
    );
  }

  /** Judges what must hold of the files at any moment. */
  files(): Stored & { readonly last: number } {
    const stored = this.#read();
    const { currentEpoch, acceptedEpoch, snapshotZxid, txns } = stored;
    let last = this.lastTxn(snapshotZxid);
    for (const { zxid, entry } of txns) {
      const isKnown = this.#entries.get(zxid)?.equals(entry) ?? this.#past === LEADING;
      const follows = this.lastTxn(zxid - 1) === last;
      this.require(
        "Integrity",
        isKnown,
        "Its log has a txn that nobody has proposed",
        isKnown ? "" : `It is ${hex(zxid)}.`,
      );
      this.require(
        "LogContinuity",
        follows,
        last > this.lastTxn(zxid - 1)
          ? "Its log keeps a txn that the leader has removed"
          : "Its log has a gap",
        follows ? "" : `${hex(zxid)} follows ${hex(last)}.`,
      );
      last = zxid;
    }
    this.require(
      "EpochDiscipline",
      currentEpoch <= acceptedEpoch,
      "Its currentEpoch is above its acceptedEpoch",
    );
    const initial = this.lastTxn(makeZxid(currentEpoch, 0));
    // A later leader may remove what was never committed.
    if (currentEpoch === acceptedEpoch) {
      this.require(
        "HistoryBeforeEpoch",
        this.#contains(last, initial),
        "It stores currentEpoch before the history",
        `currentEpoch is ${currentEpoch}, which began with ${hex(initial)}. ` +
          `Its files end at ${hex(last)}.`,
      );
    }
    if (this.#contains(last, this.committed)) this.#kept = this.committed;
    this.#onDisk = last;
    return { ...stored, last };
  }

  /** The server has applied all that is committed. */
  shows(nodes: number): void {
    let expected = FIRST_NODES;
    for (let zxid = this.committed; zxid > 0; zxid = this.lastTxn(zxid - 1)) {
      if (typeOfEntry(this.#entries.get(zxid)!) === OpCode.create) expected++;
    }
    this.require(
      "DigestAgreement",
      nodes === expected,
      "Its tree is not that of its history",
      `At ${hex(this.committed)} it has ${nodes} nodes instead of ${expected}.`,
    );
  }

  sentByLearner(link: Link, packet: QuorumPacket): void {
    const { type, zxid } = packet;
    const exchange = this.#exchangeOf(link);
    if (type === PacketType.ACKEPOCH) exchange.received = exchange.initial = this.lastTxn(zxid);
    if (link.learner !== SERVER) return;
    this.#tell("sends", link, packet);
    if (type === PacketType.ACKEPOCH) this.#promises(exchange.epoch, "ACKEPOCH");
    if (type !== PacketType.ACK) return;
    if (counterOf(zxid) > 0) {
      this.acknowledged = zxid;
      // Apache's leader takes the first ack for that of NEWLEADER, and then never counts this
      // learner.
      this.require(
        "NoUnexpectedMessage",
        link.sent === HANDSHAKE_PACKETS,
        "It acknowledges a txn before NEWLEADER",
        `It is ${hex(zxid)}.`,
      );
      const isStored =
        this.#contains(this.#onDisk, zxid) || this.#contains(this.files().last, zxid);
      this.require(
        "DurableBeforeAck",
        isStored,
        "It acknowledges a txn that is not in its files",
        `It is ${hex(zxid)}.`,
      );
    } else if (link.sent < HANDSHAKE_PACKETS) {
      this.#past = "following";
      this.require(
        "NoUnexpectedMessage",
        exchange.hasNewLeader,
        "It acknowledges NEWLEADER before it has it",
      );
      this.#begins(exchange.epoch, exchange.initial, "acknowledges NEWLEADER");
    } else {
      exchange.lately = new Set(["UPTODATE"]);
    }
  }

  arrivesAtLeader(link: Link, packet: QuorumPacket): void {
    const exchange = this.#exchangeOf(link);
    if (link.leader === SERVER) this.#tell("gets", link, packet);
    if (packet.type === PacketType.ACK) {
      exchange.acknowledged = Math.max(exchange.acknowledged, packet.zxid);
    }
  }

  arrivesAtLearner(link: Link, packet: QuorumPacket): void {
    if (isHeartbeat(packet)) return;
    const { type, zxid, data } = packet;
    const exchange = this.#exchangeOf(link);
    if (type === PacketType.LEADERINFO) {
      exchange.epoch = epochOf(zxid);
      this.#initialHistories.set(exchange.epoch, this.#leadersHistory);
    }
    if (link.learner === SERVER) this.#tell("gets", link, packet);
    if (link.leader === SERVER) this.#sentAsLeader(link, exchange, packet);
    if (!["PROPOSAL", "COMMIT", "UPTODATE"].includes(packetName(type))) exchange.lately.clear();
    exchange.lately.add(packetName(type));
    switch (type) {
      case PacketType.DIFF:
      case PacketType.TRUNC:
      case PacketType.SNAP:
        exchange.method = packetName(type);
        exchange.truncatesToEpoch = type === PacketType.TRUNC && zxid > 0 && counterOf(zxid) === 0;
        if (type !== PacketType.DIFF) exchange.received = exchange.initial = this.lastTxn(zxid);
        if (link.learner === SERVER) this.#past = `an interrupted ${exchange.method}`;
        return;
      case PacketType.PROPOSAL:
        if (!this.#entries.has(zxid)) this.#entries.set(zxid, Buffer.from(data ?? []));
        this.proposed = Math.max(this.proposed, zxid);
        exchange.received = Math.max(exchange.received, zxid);
        return;
      case PacketType.COMMIT:
        if (!exchange.hasNewLeader) exchange.initial = Math.max(exchange.initial, zxid);
        if (epochOf(zxid) === exchange.epoch) this.committed = Math.max(this.committed, zxid);
        return;
      case PacketType.NEWLEADER:
        exchange.hasNewLeader = true;
        return;
      case PacketType.UPTODATE:
        this.committed = Math.max(this.committed, this.#leadersHistory);
    }
  }

  /**
   * The start of an epoch names no txn. After a TRUNC to it, a peer connects again to say where its
   * history ends.
   */
  beginsAgain(link: Link): boolean {
    return link.leader === SERVER && this.#exchangeOf(link).truncatesToEpoch;
  }

  closed(link: Link, by: number): void {
    if (by !== SERVER && this.beginsAgain(link)) return;
    const [last = "connecting", ...txns] = this.#exchangeOf(link).lately;
    const when = `after ${last}${txns.includes("COMMIT") ? " and a COMMIT" : ""}`;
    const who =
      by !== SERVER
        ? "A peer gives up a link"
        : `It drops its ${link.leader === SERVER ? "learner" : "leader"}`;
    this.suffers("Progress", `${who} ${when}`, "No fault was injected.");
  }

  /** After another finding, this would only be its consequence. */
  suffers(invariant: string, symptom: string, detail: string): void {
    if (this.findings.length === 0) this.require(invariant, false, symptom, detail);
  }

  unreadable({ message }: Error): void {
    this.require("NoUnexpectedMessage", false, "It sends bytes that are no packet", message);
  }

  #sentAsLeader(link: Link, exchange: Exchange, packet: QuorumPacket): void {
    const { type, zxid, data } = packet;
    const { epoch, received, method } = exchange;
    this.#past = LEADING;
    this.#tell("sends", link, packet);
    const needsQuorum = (has: (link: Link, exchange: Exchange) => boolean): void => {
      const learners = new Set(
        [...this.#exchanges].filter((it) => has(...it)).map(([{ learner }]) => learner),
      );
      this.require(
        "QuorumDecides",
        learners.size >= ENOUGH_LEARNERS,
        `It sends ${packetName(type)} without a quorum`,
      );
    };
    const needs = (holds: boolean, txn: number) =>
      this.require(
        "LogContinuity",
        holds,
        `Its ${exchange.hasNewLeader ? "broadcast" : method} leaves out txns that ` +
          `${holds || this.files().logged.includes(txn) ? "its log has" : "only its snapshot has"}`,
        `Peer ${link.learner} has got to ${hex(received)}, and needs ${hex(txn)}.`,
      );
    switch (type) {
      case PacketType.LEADERINFO:
        return needsQuorum(({ delivered }) => delivered >= 1);
      case PacketType.TRUNC:
        this.require(
          "PrefixConsistency",
          this.#contains(received, zxid),
          "It truncates to a txn that the learner lacks",
          `It sends TRUNC ${hex(zxid)} to peer ${link.learner}, which is at ${hex(received)}.`,
        );
        return;
      case PacketType.PROPOSAL:
        this.require(
          "Integrity",
          this.#entries.get(zxid)?.equals(data!) ?? epochOf(zxid) === epoch,
          "It sends another txn under a known zxid",
          `It is ${hex(zxid)}.`,
        );
        // A snapshot may contain the first txns that follow it.
        needs(
          this.lastTxn(zxid - 1) === received || this.#contains(received, zxid),
          this.lastTxn(zxid - 1),
        );
        return;
      case PacketType.COMMIT:
        if (epochOf(zxid) === epoch && zxid > this.committed) {
          needsQuorum((_, { acknowledged }) => acknowledged >= zxid);
        }
        return;
      case PacketType.NEWLEADER:
        needsQuorum(({ delivered }) => delivered >= 2);
        // From here on, the leader's own promise is part of the quorum.
        this.#promises(epoch, "NEWLEADER");
        if (needs(this.#contains(received, this.#leadersHistory), this.#leadersHistory)) {
          this.require(
            "PrefixConsistency",
            this.#contains(this.proposed, received),
            `After its ${method}, the learner has txns that it lacks`,
            `They end at ${hex(received)}.`,
          );
        }
        return;
      case PacketType.UPTODATE:
        needsQuorum(({ delivered }) => delivered >= HANDSHAKE_PACKETS);
        return this.#begins(epoch, this.#leadersHistory, "sends UPTODATE");
    }
  }

  #promises(epoch: number, packet: string): void {
    this.require(
      "EpochDiscipline",
      this.files().acceptedEpoch === epoch,
      `It sends ${packet} before it has stored acceptedEpoch`,
    );
  }

  #begins(epoch: number, history: number, does: string): void {
    const { currentEpoch, last } = this.files();
    this.require(
      "EpochDiscipline",
      currentEpoch === epoch,
      `It ${does} before it has stored currentEpoch`,
    );
    this.require(
      "DurableBeforeAck",
      this.#contains(last, history),
      `It ${does} before the history is in its files`,
      `They end at ${hex(last)}, and the history at ${hex(history)}.`,
    );
  }

  #contains(history: number, prefix: number): boolean {
    const wanted = this.lastTxn(prefix) as Zxid;
    let zxid = this.lastTxn(history) as Zxid;
    while (zxid > 0 && epochOf(zxid) > epochOf(wanted)) {
      zxid = this.lastTxn(makeZxid(epochOf(zxid), 0)) as Zxid;
    }
    return zxid >= wanted;
  }

  #exchangeOf(link: Link): Exchange {
    if (!this.#exchanges.has(link)) this.#exchanges.set(link, new Exchange());
    return this.#exchanges.get(link)!;
  }

  #tell(verb: "gets" | "sends", { learner }: Link, packet: QuorumPacket): void {
    const peer = learner === SERVER ? "" : ` ${verb === "gets" ? "from" : "to"} peer ${learner}`;
    if (!isHeartbeat(packet)) {
      this.story.push(
        `    it ${verb} ` +
          `${packetName(packet.type)}${packet.zxid < 0 ? "" : ` ${hex(packet.zxid)}`}${peer}`,
      );
    }
  }
}

const LEADING = "leading";

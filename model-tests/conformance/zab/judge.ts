/**
 * The judge of the check `zab`. It sees every packet between the one real server under test
 * and its simulated peers, reads the server's files, and checks both against Zab's invariants. In
 * the symptoms, "it" is always the server under test.
 *
 * A history is represented by the zxid of its last txn. The judge remembers with which history each
 * epoch began, so it can tell whether one history contains another.
 */
import { ZAB_INVARIANTS } from "../../../spec/invariants/zab.invariants.ts";
import {
  counterOf,
  epochOf,
  formatZxid,
  makeZxid,
  type Vote,
  type Zxid,
} from "../../../spec/vocabulary.ts";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import {
  isHeartbeat,
  PacketType,
  packetName,
  type QuorumPacket,
} from "../../../src/common/protocol/quorum/quorum-packet.ts";
import { typeOfEntry } from "../../../src/common/protocol/txn.ts";
import { HANDSHAKE_PACKETS, type Link } from "./link.ts";
import type { Stored } from "./stored.ts";
import { type Observer, SERVER } from "./switchboard.ts";

/** What each invariant demands, by its name. */
export const SENTENCES: Readonly<Record<string, string>> = {
  ...Object.fromEntries(ZAB_INVARIANTS.map(({ name, sentence }) => [name, sentence])),
  HistoryBeforeEpoch: "A server stores currentEpoch only after the initial history of that epoch.",
  QuorumDecides: "A leader chooses its epoch, synchronizes, serves and commits only with a quorum.",
  Progress: "Without a fault, a server keeps its links and answers.",
};

export interface Finding {
  readonly invariant: string;

  /** It has no numbers, so that findings with the same symptom can count as one. */
  readonly symptom: string;

  readonly detail: string;
}

/** This many learners are a quorum of the five servers, together with their leader. */
const ENOUGH_LEARNERS = 2;

/** The node count of an empty tree: /zookeeper with two children, and the root counted twice. */
const FIRST_NODES = 5;

const LEADING = "leading";
const hex = (zxid: number) => formatZxid(zxid as Zxid);

/** What has passed over one link. */
class Exchange {
  epoch = 0;

  /** How the leader synchronizes the learner: DIFF, TRUNC or SNAP. */
  method = "";

  /**
   * The learner's history with all that it has been sent, and the committed part that came before
   * NEWLEADER.
   */
  received = 0;
  initial = 0;

  hasNewLeader = false;

  /** Whether a TRUNC has named the start of an epoch, which is no txn. */
  truncatesToEpoch = false;

  /** The highest zxid whose ack has arrived at the leader. */
  acknowledged = 0;

  /**
   * The name of the last packet of the handshake, and those of the packets since. UPTODATE counts
   * as a packet of the handshake once it has been answered.
   */
  recentPackets = new Set<string>();
}

export class Judge implements Observer {
  readonly findings: Finding[] = [];

  /** How often each invariant was evaluated. */
  readonly counts = new Map<string, number>();

  /** The packets to and from the server. The player adds its steps. */
  readonly transcript: string[] = [];

  /** The last zxids that the current leader has proposed and committed. */
  proposed = 0;
  committed = 0;

  /** The server's latest ack. */
  acknowledged = 0;

  /** The history with which the current leader was elected, and that of each epoch's leader. */
  #leadersHistory = 0;
  readonly #initialHistories = new Map<number, number>();

  /** The bytes of each proposed txn, by zxid. */
  readonly #entries = new Map<number, Buffer>();
  readonly #exchanges = new Map<Link, Exchange>();

  /** What the server has last done, in words that follow "After". */
  #lastActivity = "its start";

  /** The longest committed history that the server's files have had. */
  #kept = 0;

  /** The history in the server's files when they were last read. */
  #onDisk = 0;
  readonly #read: () => Stored;

  constructor(read: () => Stored) {
    this.#read = read;
  }

  /** Records a finding unless the invariant holds or the symptom is known. Returns `holds`. */
  require(invariant: string, holds: boolean, symptom: string, detail = ""): boolean {
    this.counts.set(invariant, (this.counts.get(invariant) ?? 0) + 1);
    if (holds || this.findings.some((known) => known.symptom === symptom)) return holds;

    this.findings.push({ invariant, symptom, detail });
    this.transcript.push(`  ✗ ${symptom}. ${detail}`);
    return false;
  }

  /** A new leader has been elected with this history. */
  elected(history: number): void {
    this.#leadersHistory = this.lastTxn(history);
    this.proposed = this.#leadersHistory;
    this.#exchanges.clear();
  }

  /**
   * The zxid of the last real txn of a history. Apache names a history without txns in its last
   * epoch by the start of that epoch.
   */
  lastTxn(zxid: number): number {
    return counterOf(zxid as Zxid) === 0
      ? (this.#initialHistories.get(epochOf(zxid as Zxid)) ?? 0)
      : zxid;
  }

  /** The server looks for a leader. Its files are at rest then, and its vote must match them. */
  voted({ zxid, peerEpoch }: Vote): void {
    const { currentEpoch, last } = this.files();
    const detail =
      `It votes with ${hex(zxid)} and epoch ${peerEpoch}. ` +
      `Its files end at ${hex(last)}, in epoch ${currentEpoch}.`;

    const symptom = (what: string) => `After ${this.#lastActivity}, ${what}`;

    const isWithinFiles = this.require(
      "MemoryWithinDisk",
      this.#contains(last, zxid) && peerEpoch <= currentEpoch,
      symptom("its vote is ahead of its files"),
      detail,
    );
    if (isWithinFiles) {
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

  /** Reads the server's files, and judges what must hold at any moment. `last` is their history. */
  files(): Stored & { readonly last: number } {
    const stored = this.#read();
    const { currentEpoch, acceptedEpoch, snapshotZxid, txns } = stored;

    let last = this.lastTxn(snapshotZxid);
    for (const { zxid, entry } of txns) {
      // A leader logs its own proposals before any peer has seen them.
      const isKnown = this.#entries.get(zxid)?.equals(entry) ?? this.#lastActivity === LEADING;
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

    // Once the server has accepted a later epoch, that epoch's leader may remove txns of the
    // initial history that were never committed.
    const initial = this.lastTxn(makeZxid(currentEpoch, 0));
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

  /** The server has applied all that is committed, and reports this number of nodes. */
  checkNodeCount(nodes: number): void {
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
    if (type === PacketType.ACKEPOCH) {
      exchange.initial = this.lastTxn(zxid);
      exchange.received = exchange.initial;
    }

    if (link.learner !== SERVER) return;
    this.#tell("sends", link, packet);
    if (type === PacketType.ACKEPOCH) this.#requireAcceptedEpoch(exchange.epoch, "ACKEPOCH");

    if (type !== PacketType.ACK) return;

    // An ACK answers a txn or, with the counter 0, first NEWLEADER and then UPTODATE.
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
      this.#lastActivity = "following";
      this.require(
        "NoUnexpectedMessage",
        exchange.hasNewLeader,
        "It acknowledges NEWLEADER before it has it",
      );
      this.#requireEpochOnDisk(exchange.epoch, exchange.initial, "acknowledges NEWLEADER");
    } else {
      exchange.recentPackets = new Set(["UPTODATE"]);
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

    const isOfHandshake = !["PROPOSAL", "COMMIT", "UPTODATE"].includes(packetName(type));
    if (isOfHandshake) exchange.recentPackets.clear();
    exchange.recentPackets.add(packetName(type));

    switch (type) {
      case PacketType.DIFF:
      case PacketType.TRUNC:
      case PacketType.SNAP:
        exchange.method = packetName(type);
        exchange.truncatesToEpoch = type === PacketType.TRUNC && zxid > 0 && counterOf(zxid) === 0;
        if (type !== PacketType.DIFF) {
          exchange.initial = this.lastTxn(zxid);
          exchange.received = exchange.initial;
        }
        if (link.learner === SERVER) this.#lastActivity = `an interrupted ${exchange.method}`;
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
   * Whether the peer on this link must connect again. The start of an epoch names no txn, so after
   * a TRUNC to it, the peer connects again to say where its history now ends.
   */
  beginsAgain(link: Link): boolean {
    return link.leader === SERVER && this.#exchangeOf(link).truncatesToEpoch;
  }

  /** One end has closed a link although no fault was injected. */
  closed(link: Link, by: number): void {
    if (by !== SERVER && this.beginsAgain(link)) return;

    const [last = "connecting", ...txns] = this.#exchangeOf(link).recentPackets;
    const when = `after ${last}${txns.includes("COMMIT") ? " and a COMMIT" : ""}`;
    const otherEnd = link.leader === SERVER ? "learner" : "leader";
    const who = by === SERVER ? `It drops its ${otherEnd}` : "A peer gives up a link";
    this.reportIfFirst("Progress", `${who} ${when}`, "No fault was injected.");
  }

  /** Records a finding only if it is the first. After another one, it would be a consequence. */
  reportIfFirst(invariant: string, symptom: string, detail: string): void {
    if (this.findings.length === 0) this.require(invariant, false, symptom, detail);
  }

  unreadable({ message }: Error): void {
    this.require("NoUnexpectedMessage", false, "It sends bytes that are no packet", message);
  }

  /** Judges a packet that the server under test sends as the leader. */
  #sentAsLeader(link: Link, exchange: Exchange, packet: QuorumPacket): void {
    const { type, zxid, data } = packet;
    const { epoch, received, method } = exchange;
    this.#lastActivity = LEADING;
    this.#tell("sends", link, packet);

    const needsQuorum = (has: (link: Link, exchange: Exchange) => boolean): void => {
      const learners = new Set(
        [...this.#exchanges].filter((entry) => has(...entry)).map(([{ learner }]) => learner),
      );
      this.require(
        "QuorumDecides",
        learners.size >= ENOUGH_LEARNERS,
        `It sends ${packetName(type)} without a quorum`,
      );
    };

    // Requires that the learner has been sent `txn`, as `holds` says.
    const needs = (holds: boolean, txn: number): boolean => {
      const phase = exchange.hasNewLeader ? "broadcast" : method;
      const isInLog = holds || this.files().logged.includes(txn);
      return this.require(
        "LogContinuity",
        holds,
        `Its ${phase} leaves out txns that ${isInLog ? "its log has" : "only its snapshot has"}`,
        `Peer ${link.learner} has got to ${hex(received)}, and needs ${hex(txn)}.`,
      );
    };

    switch (type) {
      case PacketType.LEADERINFO:
        needsQuorum(({ delivered }) => delivered >= 1);
        return;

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
        this.#requireAcceptedEpoch(epoch, "NEWLEADER");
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
        this.#requireEpochOnDisk(epoch, this.#leadersHistory, "sends UPTODATE");
    }
  }

  /** The packet promises to follow no earlier epoch. A crash must not undo that promise. */
  #requireAcceptedEpoch(epoch: number, packet: string): void {
    this.require(
      "EpochDiscipline",
      this.files().acceptedEpoch === epoch,
      `It sends ${packet} before it has stored acceptedEpoch`,
    );
  }

  /**
   * The server claims to have begun the epoch, so the epoch and its history must be on its disk.
   */
  #requireEpochOnDisk(epoch: number, history: number, does: string): void {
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

  /** Whether `prefix` is a prefix of `history`. It follows the history back epoch by epoch. */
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

  /** Adds a packet of the server under test to the transcript. */
  #tell(verb: "gets" | "sends", { learner }: Link, packet: QuorumPacket): void {
    if (isHeartbeat(packet)) return;

    const zxid = packet.zxid < 0 ? "" : ` ${hex(packet.zxid)}`;
    const direction = verb === "gets" ? "from" : "to";
    const peer = learner === SERVER ? "" : ` ${direction} peer ${learner}`;
    this.transcript.push(`    it ${verb} ${packetName(packet.type)}${zxid}${peer}`);
  }
}

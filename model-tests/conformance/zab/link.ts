/**
 * The connection between a learner and its leader in the check `zab`. It decodes the bytes
 * of both ends into packets, and shows each packet to an observer, the judge. It holds back the
 * learner's handshake packets and the leader's NEWLEADER until the path that is being played allows
 * them.
 */

import { bytesOf } from "../../../harness/wire/raw-requests.ts";
import { counterOf } from "../../../spec/vocabulary.ts";
import {
  PacketType,
  type QuorumPacket,
  QuorumPacketDecoder,
  SNAP_SIGNATURE,
  writeQuorumPacket,
} from "../../../src/common/protocol/quorum/quorum-packet.ts";

/** A learner sends FOLLOWERINFO, ACKEPOCH, and the ack of NEWLEADER. */
export const HANDSHAKE_PACKETS = 3;

/** The learner's or the leader's side of a link: a real socket, or a simulated one. */
export interface End {
  write(bytes: Buffer): void;
  close(): void;
}

export interface LinkObserver {
  sentByLearner(link: Link, packet: QuorumPacket): void;
  arrivesAtLeader(link: Link, packet: QuorumPacket): void;
  arrivesAtLearner(link: Link, packet: QuorumPacket): void;
}

export class Link {
  /** The ids of the two servers. */
  readonly learner: number;
  readonly leader: number;

  /** How many handshake packets the learner has sent, and how many have reached the leader. */
  sent = 0;
  delivered = 0;

  /** The types of the packets that the leader has sent. */
  readonly fromLeader = new Set<number>();
  isOpen = true;

  /** How many of the learner's handshake packets may reach the leader. */
  #allowed = 0;
  #holdsNewLeader = true;

  readonly #ends: { readonly learner: End; readonly leader: End };
  readonly #observer: LinkObserver;
  readonly #decoders = { learner: new QuorumPacketDecoder(), leader: new QuorumPacketDecoder() };

  /** The packets that are held back. `stage` is the value of `sent` after the packet. */
  readonly #toLeader: { readonly packet: QuorumPacket; readonly stage: number }[] = [];
  readonly #toLearner: QuorumPacket[] = [];

  /** The bytes of a snapshot, from the SNAP packet until the signature that ends it. */
  #snapshot: Buffer | null = null;

  constructor(
    learner: number,
    leader: number,
    ends: { learner: End; leader: End },
    observer: LinkObserver,
  ) {
    this.learner = learner;
    this.leader = leader;
    this.#ends = ends;
    this.#observer = observer;
  }

  /**
   * Takes bytes from the learner, and delivers the packets that are allowed.
   * @throws JuteError if the bytes are no packets
   */
  learnerWrote(bytes: Buffer): void {
    const decoder = this.#decoders.learner;
    decoder.push(Buffer.from(bytes));

    for (let packet = decoder.next(); packet !== null && this.isOpen; packet = decoder.next()) {
      this.#observer.sentByLearner(this, packet);
      const isHandshake =
        this.sent < 2 ||
        (this.sent === 2 && packet.type === PacketType.ACK && counterOf(packet.zxid) === 0);
      if (isHandshake) this.sent++;
      this.#toLeader.push({ packet: copyOf(packet), stage: this.sent });
    }

    this.allow(0);
  }

  /**
   * Takes bytes from the leader, and delivers the packets that are allowed.
   * @throws JuteError if the bytes are no packets
   */
  leaderWrote(bytes: Buffer): void {
    if (this.#snapshot !== null) {
      this.#snapshotGoesOn(Buffer.concat([this.#snapshot, bytes]));
      return;
    }

    const decoder = this.#decoders.leader;
    decoder.push(Buffer.from(bytes));
    for (let packet = decoder.next(); packet !== null && this.isOpen; packet = decoder.next()) {
      const { type } = packet;
      this.fromLeader.add(type);

      // Txns may overtake a NEWLEADER that is held back, because Apache's leader queues NEWLEADER
      // some time after it has begun to forward txns (LearnerHandler.run).
      const overtakes = type === PacketType.PROPOSAL || type === PacketType.COMMIT;
      if (this.#holdsNewLeader && this.fromLeader.has(PacketType.NEWLEADER) && !overtakes) {
        this.#toLearner.push(copyOf(packet));
      } else {
        this.#passToLearner(packet);
      }

      if (type === PacketType.SNAP) {
        this.#snapshotGoesOn(Buffer.from(decoder.takeRest()));
        return;
      }
    }
  }

  /** Lets this number of the learner's handshake packets arrive, with all that follows each. */
  allow(packets: number): void {
    this.#allowed = Math.max(this.#allowed, packets);
    while (this.isOpen && this.#toLeader.length > 0 && this.#toLeader[0]!.stage <= this.#allowed) {
      const { packet, stage } = this.#toLeader.shift()!;
      this.delivered = stage;
      this.#observer.arrivesAtLeader(this, packet);
      this.#ends.leader.write(encoded(packet));
    }
  }

  /** Lets NEWLEADER, and the packets that wait behind it, arrive at the learner. */
  allowNewLeader(): void {
    this.#holdsNewLeader = false;
    for (const packet of this.#toLearner.splice(0)) this.#passToLearner(packet);
  }

  close(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.#ends.learner.close();
    this.#ends.leader.close();
  }

  #passToLearner(packet: QuorumPacket): void {
    this.#observer.arrivesAtLearner(this, packet);
    this.#ends.learner.write(encoded(packet));
  }

  /** A snapshot is no packet. It is passed on as a whole, once its signature has come. */
  #snapshotGoesOn(bytes: Buffer): void {
    const at = bytes.indexOf(SNAP_SIGNATURE);
    this.#snapshot = at < 0 ? bytes : null;
    if (at < 0) return;

    this.#ends.learner.write(bytes.subarray(0, at + SNAP_SIGNATURE.length));
    this.leaderWrote(bytes.subarray(at + SNAP_SIGNATURE.length));
  }
}

const copyOf = (packet: QuorumPacket): QuorumPacket => ({
  ...packet,
  data: packet.data && Buffer.from(packet.data),
});

const encoded = ({ type, zxid, data, authinfo }: QuorumPacket): Buffer =>
  bytesOf((writer) => writeQuorumPacket(writer, type, zxid, data, authinfo));

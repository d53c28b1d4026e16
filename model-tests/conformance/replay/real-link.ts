/**
 * A learner's connection to its leader, between two real servers of a replay (real-ensemble.ts).
 * The models deliver one packet at a time, so the link splits the bytes into whole packets.
 */
import {
  PacketType,
  packetName,
  QuorumPacketDecoder,
  SNAP_SIGNATURE,
} from "../../../src/common/protocol/quorum/quorum-packet.ts";
import { Database } from "../../../src/server/tree/database.ts";
import { TreeLoader } from "../../../src/server/tree/tree-snapshotter.ts";
import { packet } from "../../model-based/rigs/isolated-server.ts";

/** "up" is from the learner to the leader. */
export type Direction = "up" | "down";

/** A packet in transit. */
export interface LinkPacket {
  /** The packet's type, or `SNAPSHOT` for the serialized tree that follows SNAP. */
  readonly name: string;
  readonly zxid: number;
  readonly bytes: Buffer;
}

/** One direction of a link: takes bytes and returns packets. */
export class LinkDirection {
  readonly inTransit: LinkPacket[] = [];
  readonly #decoder = new QuorumPacketDecoder();
  readonly #pings: boolean;
  /** The tree that is arriving after SNAP, with its bytes so far. */
  #tree: { readonly loader: TreeLoader; readonly bytes: Buffer[] } | null = null;

  /**
   * `pings`: whether to keep pings. The Zab models have no pings, since time stands still there.
   */
  constructor(pings: boolean) {
    this.#pings = pings;
  }

  write(bytes: Buffer): void {
    // Copied, because the server reuses the memory.
    let rest: Buffer | null = Buffer.from(bytes);
    while (rest !== null && rest.length > 0) {
      rest = this.#tree === null ? this.#packets(rest) : this.#raw(rest);
    }
  }

  /** @returns the bytes after a SNAP */
  #packets(bytes: Buffer): Buffer | null {
    this.#decoder.push(bytes);
    for (let next = this.#decoder.next(); next !== null; next = this.#decoder.next()) {
      const { type, zxid, data } = next;
      if (this.#pings || type !== PacketType.PING) {
        this.inTransit.push({ name: packetName(type), zxid, bytes: packet(type, zxid, data) });
      }
      if (type !== PacketType.SNAP) continue;

      this.#tree = { loader: new TreeLoader(new Database()), bytes: [] };
      return this.#decoder.takeRest();
    }
    return null;
  }

  /**
   * Collects the bytes of a tree.
   * @returns the bytes after its end, or null if there is no end yet
   */
  #raw(bytes: Buffer): Buffer | null {
    const tree = this.#tree;
    if (tree === null) return null;

    tree.bytes.push(bytes);
    if (!tree.loader.done) tree.loader.push(bytes);
    if (!tree.loader.done) return null;

    // Only parsing the tree tells where it ends. A signature with a 4-byte length follows it.
    const all = Buffer.concat(tree.bytes);
    const loader = new TreeLoader(new Database());
    loader.push(all);
    const end = all.length - loader.rest().length + 4 + SNAP_SIGNATURE.length;
    if (all.length < end) return null;

    this.#tree = null;
    this.inTransit.push({ name: "SNAPSHOT", zxid: -1, bytes: all.subarray(0, end) });
    return all.subarray(end);
  }
}

export class RealLink {
  /** The indexes of the two servers. */
  readonly learner: number;
  readonly leader: number;
  readonly learnerSocket: number;
  readonly leaderSocket: number;
  readonly up: LinkDirection;
  readonly down: LinkDirection;
  /** The state of each side as its server sees it. */
  learnerOpen = true;
  leaderOpen = true;

  constructor(
    learner: number,
    leader: number,
    learnerSocket: number,
    leaderSocket: number,
    pings: boolean,
  ) {
    this.up = new LinkDirection(pings);
    this.down = new LinkDirection(pings);
    this.learner = learner;
    this.leader = leader;
    this.learnerSocket = learnerSocket;
    this.leaderSocket = leaderSocket;
  }

  /** The direction that leads from one server to the other; null if the link does not join them. */
  directionOf(from: number, to: number): Direction | null {
    if (this.learner === from && this.leader === to) return "up";
    if (this.leader === from && this.learner === to) return "down";
    return null;
  }
}

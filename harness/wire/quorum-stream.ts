/**
 * Reads one direction of a connection between a leader and a learner, for tools that watch it. The
 * stream consists of packets, except for the tree that follows SNAP.
 */
import {
  PacketType,
  type QuorumPacket,
  QuorumPacketDecoder,
  SNAP_SIGNATURE,
} from "../../src/common/protocol/quorum/quorum-packet.ts";

export class QuorumStream {
  readonly #decoder = new QuorumPacketDecoder();

  /** While a tree passes: its last bytes, in which the signature may have begun. Otherwise null. */
  #endOfTree: Buffer | null = null;

  /**
   * Adds a chunk, and yields the packets that are now complete, and the pieces of a tree as plain
   * bytes. A packet is valid only until the next one.
   * @throws JuteError if the stream is malformed
   */
  *read(chunk: Buffer): Generator<QuorumPacket | Buffer> {
    const packets = this.#endOfTree === null ? chunk : yield* this.#readTree(chunk);
    if (packets.length === 0) return;
    this.#decoder.push(packets);

    for (let packet = this.#decoder.next(); packet !== null; packet = this.#decoder.next()) {
      yield packet;
      if (packet.type !== PacketType.SNAP) continue;

      this.#endOfTree = Buffer.alloc(0);
      return yield* this.read(this.#decoder.takeRest());
    }
  }

  /** Yields the part of the chunk that belongs to the tree, and returns what follows it. */
  *#readTree(chunk: Buffer): Generator<Buffer, Buffer> {
    const earlier = this.#endOfTree!;
    const searched = Buffer.concat([earlier, chunk]);
    const signatureAt = searched.indexOf(SNAP_SIGNATURE);

    const hasEnded = signatureAt >= 0;
    const end = hasEnded ? signatureAt + SNAP_SIGNATURE.length - earlier.length : chunk.length;
    this.#endOfTree = hasEnded ? null : searched.subarray(-SNAP_SIGNATURE.length);

    if (end > 0) yield chunk.subarray(0, end);
    return chunk.subarray(end);
  }
}

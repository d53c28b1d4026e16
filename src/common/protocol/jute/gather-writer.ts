/**
 * Collects output as a list of parts, for one gathering write to a socket or a file. Fields and
 * short values are copied into slabs. A long value becomes a part of its own, and is usually not
 * copied: a txn goes to the log and to each follower from the same memory.
 */
import { type HeldBytes, slabPool } from "../../io/slab.ts";
import { JuteWriter, type ValueWriter } from "./jute-writer.ts";

/** A value that takes more than this share of a slab is long. */
const LONG_SHARE = 1 / 4;

/** Room for the fields around a value: a packet's head, and usually the client's ids. */
const FIELDS_BYTES = 256;

export class GatherWriter implements ValueWriter {
  /** Writes the fields of a message. Its offsets count from the start of the current part. */
  readonly fields: JuteWriter;

  /** The parts that precede the content of `fields`, and their total size. */
  #parts: HeldBytes[] = [];
  #partBytes = 0;

  constructor(slabBytes: number) {
    this.fields = new JuteWriter(slabBytes, slabPool);
  }

  /** The bytes that were written since the last `take`. */
  get length(): number {
    return this.#partBytes + this.fields.offset;
  }

  /**
   * Call this before each message, with the size of its value. It begins a new part if the message
   * does not fit into the current slab, which would otherwise grow and be copied.
   */
  makeRoom(valueBytes: number): void {
    const { offset, slabBytes } = this.fields;
    const copiedBytes = FIELDS_BYTES + (this.#isLong(valueBytes) ? 0 : valueBytes);
    if (offset + copiedBytes > slabBytes) this.#endPart();
  }

  /** Appends bytes without a length. If they lie in a slab, they must not change any more. */
  raw(value: Buffer): void {
    const { fields } = this;
    if (!this.#isLong(value.length)) {
      fields.raw(value);
      return;
    }

    // Often only a few bytes lie between two long values, and they must not hold a whole slab.
    if (fields.offset > 0) this.#add(slabPool.keep(fields.bytes()));
    fields.discard();

    this.#add(slabPool.keep(value));
  }

  /** Moves the content of another writer to the end of this one. */
  append(other: GatherWriter): void {
    this.#endPart();
    for (const part of other.take()) this.#add(part);
  }

  /** Returns what was written since the last call. The caller releases each part's slab. */
  take(): HeldBytes[] {
    this.#endPart();

    const parts = this.#parts;
    this.#parts = [];
    this.#partBytes = 0;
    return parts;
  }

  #isLong(valueBytes: number): boolean {
    return valueBytes > LONG_SHARE * this.fields.slabBytes;
  }

  #endPart(): void {
    const { fields } = this;
    if (fields.offset > 0) this.#add({ bytes: fields.take(), slab: fields.takenSlab! });
  }

  #add(part: HeldBytes): void {
    this.#parts.push(part);
    this.#partBytes += part.bytes.length;
  }
}

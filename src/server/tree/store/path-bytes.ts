/** Up to this length, a loop is faster than a native call. */
const SHORT_UNITS = 128;

/**
 * UTF-8 bytes of one path at a time, in a reused buffer, for hashing and comparing in the index.
 */
export class PathBytes {
  bytes: Buffer = Buffer.allocUnsafe(512);
  length = 0;
  /** Offset of the last slash; -1 if there is none. */
  slash = -1;

  /** The buffer, with room for this many bytes. */
  room(length: number): Buffer {
    if (this.bytes.length < length) this.bytes = Buffer.allocUnsafe(length * 2);
    return this.bytes;
  }

  /** Encodes a path, and returns this object. */
  set(path: string): this {
    const units = path.length;
    // Three bytes per UTF-16 unit is the most that UTF-8 can need.
    if (this.bytes.length < units * 3) this.bytes = Buffer.allocUnsafe(units * 6);
    if (units > SHORT_UNITS) return this.#setEncoded(path);
    const bytes = this.bytes;
    let slash = -1;
    for (let i = 0; i < units; i++) {
      const unit = path.charCodeAt(i);
      if (unit >= 0x80) return this.#setEncoded(path);
      if (unit === 0x2f) slash = i;
      bytes[i] = unit;
    }
    this.length = units;
    this.slash = slash;
    return this;
  }

  #setEncoded(path: string): this {
    this.length = this.bytes.write(path, 0, "utf8");
    this.slash = this.bytes.lastIndexOf(0x2f, this.length - 1);
    return this;
  }
}

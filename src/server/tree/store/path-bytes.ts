/**
 * Converts a path from a string to UTF-8 without allocating. Txns name znodes by strings, but the
 * store hashes and compares bytes.
 */

/** Up to this number of UTF-16 code units, a loop is faster than a native call. */
const SHORT_UNITS = 128;

const SLASH = 0x2f;
const FIRST_NON_ASCII = 0x80;

/** A reusable buffer that holds one path at a time, in `bytes[0, length)`. */
export class PathBytes {
  bytes: Buffer = Buffer.allocUnsafe(512);
  length = 0;

  /** Offset of the last slash; -1 if there is none. */
  slash = -1;

  /** Returns the buffer, with room for `length` bytes. Its previous content may be lost. */
  reserve(length: number): Buffer {
    if (this.bytes.length < length) this.bytes = Buffer.allocUnsafe(length * 2);
    return this.bytes;
  }

  /** Encodes a path, and returns this object. */
  set(path: string): this {
    const units = path.length;
    // UTF-8 needs at most three bytes per UTF-16 code unit.
    if (this.bytes.length < units * 3) this.bytes = Buffer.allocUnsafe(units * 6);
    if (units > SHORT_UNITS) return this.#setEncoded(path);

    // A short ASCII path is copied unit by unit.
    const bytes = this.bytes;
    let slash = -1;
    for (let i = 0; i < units; i++) {
      const unit = path.charCodeAt(i);
      if (unit >= FIRST_NON_ASCII) return this.#setEncoded(path);
      if (unit === SLASH) slash = i;
      bytes[i] = unit;
    }

    this.length = units;
    this.slash = slash;
    return this;
  }

  /** Like `set`, with Node's encoder. */
  #setEncoded(path: string): this {
    this.length = this.bytes.write(path, 0, "utf8");
    this.slash = this.bytes.lastIndexOf(SLASH, this.length - 1);
    return this;
  }
}

/**
 * Reads and writes the subset of ASN.1's Distinguished Encoding Rules (X.690) that certificates,
 * key stores and Kerberos need.
 *
 * A value is a tag of one byte, a length, and that many bytes of content, which may be further
 * values. A length below 128 is one byte. A longer one is the byte 0x80 + n, followed by the length
 * in n bytes.
 */

/** One value. Its buffers are views of the bytes from which it was read. */
export interface DerValue {
  readonly tag: number;
  readonly content: Buffer;
  /** The value including its tag and length. */
  readonly encoded: Buffer;
}

/** The bytes are not the DER that was expected. They may come from anybody. */
export class DerError extends Error {
  override readonly name = "DerError";
}

export const DerTag = {
  integer: 0x02,
  octetString: 0x04,
  oid: 0x06,
  utf8String: 0x0c,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
  /** [0], constructed. */
  context0: 0xa0,
} as const;

/** In the first byte of a length: the other bits are the number of bytes that follow. */
const LONG_FORM = 0x80;
const MAX_LENGTH_BYTES = 4;

/**
 * Reads the value that begins at the offset `at`. Bytes after it are ignored.
 * @throws DerError if the bytes are truncated, or a length is too large
 */
export function readDer(bytes: Buffer, at = 0): DerValue {
  const tag = bytes[at];
  let length = bytes[at + 1];
  let start = at + 2;
  if (tag === undefined || length === undefined) {
    throw new DerError("The DER data ends in the middle of a value.");
  }

  if (length >= LONG_FORM) {
    const size = length - LONG_FORM;
    if (size < 1 || size > MAX_LENGTH_BYTES || start + size > bytes.length) {
      throw new DerError("A value in the DER data has an invalid length.");
    }

    length = bytes.readUIntBE(start, size);
    start += size;
  }

  const end = start + length;
  if (end > bytes.length) throw new DerError("The DER data ends in the middle of a value.");

  return { tag, content: bytes.subarray(start, end), encoded: bytes.subarray(at, end) };
}

/**
 * The values inside a SEQUENCE, a SET or a tagged value.
 * @throws DerError if there are more than `maxCount`
 */
export function derChildren(
  { content }: DerValue,
  maxCount = Number.POSITIVE_INFINITY,
): DerValue[] {
  const children: DerValue[] = [];

  let at = 0;
  while (at < content.length) {
    if (children.length === maxCount)
      throw new DerError(
        `A sequence in the DER data has more than the ${maxCount} values that are allowed.`,
      );

    const child = readDer(content, at);
    children.push(child);
    at += child.encoded.length;
  }

  return children;
}

/**
 * The child at `index`.
 * @throws DerError if it does not exist, or has another tag than the given one
 */
export function derChild(parent: DerValue, index: number, tag?: number): DerValue {
  const child = derChildren(parent)[index];
  if (child === undefined || (tag !== undefined && child.tag !== tag)) {
    throw new DerError(`A sequence in the DER data lacks the expected value at position ${index}.`);
  }

  return child;
}

/** The dotted form of an OBJECT IDENTIFIER, such as `1.2.840.113554`. */
export function oidText({ content }: DerValue): string {
  const parts: number[] = [];
  let value = 0;

  for (const byte of content) {
    // A number has seven bits in each byte. The highest bit says that another byte follows.
    value = value * 128 + (byte & 0x7f);
    if (byte >= 0x80) continue;

    if (parts.length === 0) {
      // The first number holds two parts: 40 * first + second, where the first is at most 2.
      const first = Math.min(2, Math.floor(value / 40));
      parts.push(first, value - first * 40);
    } else {
      parts.push(value);
    }
    value = 0;
  }

  return parts.join(".");
}

/** Encodes a value with these contents, which must have less than 64 KiB together. */
export function writeDer(tag: number, ...contents: readonly Buffer[]): Buffer {
  const length = contents.reduce((sum, content) => sum + content.length, 0);
  return Buffer.concat([Buffer.from([tag, ...encodeLength(length)]), ...contents]);
}

/** DER requires the shortest form of a length. */
function encodeLength(length: number): number[] {
  if (length < LONG_FORM) return [length];
  if (length < 0x100) return [LONG_FORM + 1, length];
  return [LONG_FORM + 2, length >>> 8, length & 0xff];
}

/**
 * The subset of ASN.1's DER that certificates, key stores and Kerberos need: nested values (X.690).
 */

export interface DerValue {
  readonly tag: number;
  readonly content: Buffer;
  /** The value including its tag and length. */
  readonly encoded: Buffer;
}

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

/** @throws DerError if the bytes are truncated, or a length is too large */
export function readDer(bytes: Buffer, at = 0): DerValue {
  const tag = bytes[at];
  let length = bytes[at + 1];
  let start = at + 2;
  if (tag === undefined || length === undefined) {
    throw new DerError("The bytes end before a value does.");
  }
  if (length >= 0x80) {
    const size = length - 0x80;
    if (size < 1 || size > 4 || start + size > bytes.length) {
      throw new DerError("A length that cannot be.");
    }
    length = bytes.readUIntBE(start, size);
    start += size;
  }
  const end = start + length;
  if (end > bytes.length) throw new DerError("The bytes end before a value does.");
  return { tag, content: bytes.subarray(start, end), encoded: bytes.subarray(at, end) };
}

/**
 * The values inside a SEQUENCE, a SET or a tagged value.
 * @throws DerError if there are more than `most`
 */
export function derChildren({ content }: DerValue, most = Number.POSITIVE_INFINITY): DerValue[] {
  const children: DerValue[] = [];
  for (let at = 0; at < content.length; at += (children.at(-1) as DerValue).encoded.length) {
    if (children.length === most) throw new DerError(`More than ${most} values.`);
    children.push(readDer(content, at));
  }
  return children;
}

/** The child at `index`. @throws DerError if it does not exist or has another tag than expected */
export function derChild(parent: DerValue, index: number, tag?: number): DerValue {
  const child = derChildren(parent)[index];
  if (child === undefined || (tag !== undefined && child.tag !== tag)) {
    throw new DerError(`There is no such value at place ${index}.`);
  }
  return child;
}

/** `1.2.840.…` of an OBJECT IDENTIFIER. */
export function oidText({ content }: DerValue): string {
  const parts: number[] = [];
  let value = 0;
  for (const byte of content) {
    value = value * 128 + (byte & 0x7f);
    if (byte >= 0x80) continue;
    if (parts.length === 0) {
      const first = Math.min(2, Math.floor(value / 40));
      parts.push(first, value - first * 40);
    } else {
      parts.push(value);
    }
    value = 0;
  }
  return parts.join(".");
}

/** A value with these contents, of less than 64 KiB. */
export function writeDer(tag: number, ...contents: readonly Buffer[]): Buffer {
  const length = contents.reduce((sum, content) => sum + content.length, 0);
  let head = [tag, 0x82, length >>> 8, length & 0xff];
  if (length < 0x100) head = [tag, 0x81, length];
  if (length < 0x80) head = [tag, length];
  return Buffer.concat([Buffer.from(head), ...contents]);
}

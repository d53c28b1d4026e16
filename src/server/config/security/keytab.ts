/**
 * Reads a keytab: the file with the Kerberos keys by which a server decrypts the tickets of its
 * clients. The format is that of MIT Kerberos, version 2, with big-endian numbers.
 */

/** A service's long-term key. */
export interface ServiceKey {
  /** `zookeeper/host@REALM`. */
  readonly principal: string;
  /** The key version number, by which a ticket names its key. */
  readonly version: number;
  /** The number of the encryption type, such as 18 for AES-256. */
  readonly type: number;
  readonly value: Buffer;
}

/** The current keys of a keytab file. The host replaces them when the file changes. */
export class Keytab {
  readonly file: string;
  keys: readonly ServiceKey[];
  /** Why the file cannot be used since it last changed; null if `keys` are those in the file. */
  problem: string | null = null;

  /** @throws Error if `bytes` are not a complete keytab */
  constructor(file: string, bytes: Buffer) {
    this.file = file;
    this.keys = readKeytab(bytes);
  }
}

/** The first two bytes of a keytab. */
const FORMAT = 0x0502;

/**
 * The keys in a keytab file of MIT Kerberos or Java, oldest first.
 * @throws Error if the file is incomplete, or is not a keytab
 */
export function readKeytab(bytes: Buffer): readonly ServiceKey[] {
  if (bytes.length < 2 || bytes.readUInt16BE() !== FORMAT) {
    throw new Error("it does not have the header of a keytab");
  }

  const keys: ServiceKey[] = [];
  let offset = 2;
  while (offset + 4 <= bytes.length) {
    const size = bytes.readInt32BE(offset);
    offset += 4;

    // A removed entry leaves a hole, whose size is negative.
    if (size > 0) keys.push(readEntry(bytes.subarray(offset, offset + size), size));
    offset += Math.abs(size);
  }

  return keys;
}

function readEntry(entry: Buffer, size: number): ServiceKey {
  if (entry.length < size) throw new Error("its last entry is incomplete");

  let offset = 0;
  const next = (length: number): Buffer => {
    if (offset + length > size) throw new Error("an entry is too short");
    offset += length;
    return entry.subarray(offset - length, offset);
  };
  const readNumber = (length: number): number => next(length).readUIntBE(0, length);
  const readBytes = (): Buffer => Buffer.from(next(readNumber(2)));

  const nameCount = readNumber(2);
  const realm = readBytes().toString("utf8");
  const names = Array.from({ length: nameCount }, () => readBytes().toString("utf8"));

  // Skip the type of the name, and the time at which the key was added.
  next(4 + 4);

  const shortVersion = readNumber(1);
  const type = readNumber(2);
  const value = readBytes();

  // Newer files repeat the version with 32 bits, since one byte overflows.
  const version = size - offset >= 4 ? readNumber(4) : 0;

  return {
    principal: `${names.join("/")}@${realm}`,
    version: version === 0 ? shortVersion : version,
    type,
    value,
  };
}

/** A service's long-term key. */
export interface ServiceKey {
  /** `zookeeper/host@REALM`. */
  readonly principal: string;
  readonly version: number;
  /** Encryption type. */
  readonly type: number;
  readonly value: Buffer;
}

/** The present keys in a keytab file. The host replaces them when the file changes. */
export class Keytab {
  readonly file: string;
  keys: readonly ServiceKey[];
  /** Why the file cannot be used since its last change; null: these are its keys. */
  problem: string | null = null;

  /** @throws Error if `bytes` are not a complete keytab */
  constructor(file: string, bytes: Buffer) {
    this.file = file;
    this.keys = readKeytab(bytes);
  }
}

const FORMAT = 0x0502;

/**
 * The keys in a keytab file of MIT Kerberos or Java, oldest first.
 * @throws Error if it is incomplete or another file
 */
export function readKeytab(bytes: Buffer): readonly ServiceKey[] {
  if (bytes.length < 2 || bytes.readUInt16BE() !== FORMAT) {
    throw new Error("it does not begin as a keytab does");
  }
  const keys: ServiceKey[] = [];
  for (let at = 2; at + 4 <= bytes.length; ) {
    const size = bytes.readInt32BE(at);
    at += 4;
    // Removed entries have negative sizes.
    if (size > 0) keys.push(readEntry(bytes.subarray(at, at + size), size));
    at += Math.abs(size);
  }
  return keys;
}

function readEntry(entry: Buffer, size: number): ServiceKey {
  if (entry.length < size) throw new Error("its last entry is incomplete");
  let at = 0;
  const number = (length: number): number => {
    if (at + length > size) throw new Error("an entry is too short");
    at += length;
    return entry.readUIntBE(at - length, length);
  };
  const bytes = (): Buffer => {
    const length = number(2);
    if (at + length > size) throw new Error("an entry is too short");
    at += length;
    return Buffer.from(entry.subarray(at - length, at));
  };
  const count = number(2);
  const realm = bytes().toString("utf8");
  const names = Array.from({ length: count }, () => bytes().toString("utf8"));
  // Type of the name, and time at which the key was added.
  number(4);
  number(4);
  const shortVersion = number(1);
  const type = number(2);
  const value = bytes();
  const version = size - at >= 4 ? number(4) : 0;
  return {
    principal: `${names.join("/")}@${realm}`,
    version: version === 0 ? shortVersion : version,
    type,
    value,
  };
}

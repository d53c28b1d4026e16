/**
 * Kerberos' encryption and checksums with AES: types 17 and 18 (RFC 3962) and 19 and 20 (RFC 8009).
 * Older types are not supported.
 */
import {
  type Cryptography,
  type HashAlgorithm,
  isSameSecret,
} from "../../../common/io/cryptography.ts";

export interface EncryptionKey {
  /** Encryption type. */
  readonly type: number;
  readonly value: Buffer;
}

interface Profile {
  readonly name: string;
  readonly keyBytes: number;
  /** Length of checksums in bytes. */
  readonly checksumBytes: number;
  readonly hash: HashAlgorithm;
  /** Whether keys are derived, and messages protected, as in RFC 8009. */
  readonly isNew: boolean;
}

const PROFILES: ReadonlyMap<number, Profile> = new Map([
  [
    17,
    {
      name: "aes128-cts-hmac-sha1-96",
      keyBytes: 16,
      checksumBytes: 12,
      hash: "sha1",
      isNew: false,
    },
  ],
  [
    18,
    {
      name: "aes256-cts-hmac-sha1-96",
      keyBytes: 32,
      checksumBytes: 12,
      hash: "sha1",
      isNew: false,
    },
  ],
  [
    19,
    {
      name: "aes128-cts-hmac-sha256-128",
      keyBytes: 16,
      checksumBytes: 16,
      hash: "sha256",
      isNew: true,
    },
  ],
  [
    20,
    {
      name: "aes256-cts-hmac-sha384-192",
      keyBytes: 32,
      checksumBytes: 24,
      hash: "sha384",
      isNew: true,
    },
  ],
]);

const BLOCK = 16;
const ZEROS = Buffer.alloc(BLOCK);

/** The last byte of the constant from which a key for one purpose is derived. */
const Purpose = { encryption: 0xaa, integrity: 0x55, checksum: 0x99 } as const;

/**
 * Stretched constants of `UsageKey.#derive`, by usage and purpose. Stretching one takes as long as
 * encrypting it.
 */
const stretched = new Map<number, Buffer>();

export function isSupported({ type, value }: EncryptionKey): boolean {
  return PROFILES.get(type)?.keyBytes === value.length;
}

/** `aes256-cts-hmac-sha1-96`, or the number of an unsupported type. */
export function encryptionName(type: number): string {
  return PROFILES.get(type)?.name ?? `encryption type ${type}`;
}

/**
 * Operations with a key for one kind of message, its "key usage" (RFC 4120 section 7.5.1, RFC 4121
 * section 2).
 */
export class UsageKey {
  readonly #cryptography: Cryptography;
  readonly #key: EncryptionKey;
  readonly #profile: Profile;
  readonly #usage: number;

  /** @throws RangeError if the key's type is not supported, see `isSupported` */
  constructor(cryptography: Cryptography, key: EncryptionKey, usage: number) {
    const profile = PROFILES.get(key.type);
    if (profile === undefined || profile.keyBytes !== key.value.length) {
      throw new RangeError("A key of another type.");
    }
    this.#cryptography = cryptography;
    this.#key = key;
    this.#profile = profile;
    this.#usage = usage;
  }

  /** Returns null if the message was encrypted with another key, or was changed. */
  decrypt(message: Buffer): Buffer | null {
    const { checksumBytes, isNew } = this.#profile;
    const end = message.length - checksumBytes;
    if (end < BLOCK) return null;
    const cipher = message.subarray(0, end);
    const checksum = message.subarray(end);
    if (isNew && !isSameSecret(checksum, this.#integrity(Buffer.concat([ZEROS, cipher])))) {
      return null;
    }
    const plain = this.#decryptStealing(this.#derive(Purpose.encryption), cipher);
    if (!isNew && !isSameSecret(checksum, this.#integrity(plain))) return null;
    return plain.subarray(BLOCK);
  }

  encrypt(message: Buffer): Buffer {
    const plain = Buffer.concat([this.#cryptography.randomBytes(BLOCK), message]);
    const cipher = this.#encryptStealing(this.#derive(Purpose.encryption), plain);
    const checked = this.#profile.isNew ? Buffer.concat([ZEROS, cipher]) : plain;
    return Buffer.concat([cipher, this.#integrity(checked)]);
  }

  checksum(message: Buffer): Buffer {
    return this.#hmac(this.#derive(Purpose.checksum), message);
  }

  isChecksumOf(checksum: Buffer, message: Buffer): boolean {
    return isSameSecret(checksum, this.checksum(message));
  }

  #integrity(message: Buffer): Buffer {
    return this.#hmac(this.#derive(Purpose.integrity), message);
  }

  #hmac(key: Buffer, message: Buffer): Buffer {
    const { hash, checksumBytes } = this.#profile;
    return this.#cryptography.hmac(hash, key, message).subarray(0, checksumBytes);
  }

  #derive(purpose: number): Buffer {
    const { isNew, keyBytes, checksumBytes, hash } = this.#profile;
    const constant = Buffer.alloc(5);
    constant.writeUInt32BE(this.#usage);
    constant[4] = purpose;
    if (isNew) {
      // KDF-HMAC-SHA2 of RFC 8009 section 3.
      const length = purpose === Purpose.encryption ? keyBytes : checksumBytes;
      const input = Buffer.concat([
        Buffer.from([0, 0, 0, 1]),
        constant,
        Buffer.from([0, 0, 0, 0, 8 * length]),
      ]);
      input.writeUInt16BE(8 * length, input.length - 2);
      return this.#cryptography.hmac(hash, this.#key.value, input).subarray(0, length);
    }
    // DK of RFC 3961 section 5.1: each block is the encrypted one before it, as in CBC with zeros.
    const name = this.#usage * 256 + purpose;
    const first = stretched.get(name) ?? nFold(constant, BLOCK);
    stretched.set(name, first);
    return this.#cryptography.aesCbc("encrypt", this.#key.value, Buffer.concat([first], keyBytes));
  }

  /**
   * CBC with ciphertext stealing (RFC 3962 section 5): the last two blocks are swapped, and the
   * last one is cut.
   */
  #encryptStealing(key: Buffer, plain: Buffer): Buffer {
    const last = lastBlockAt(plain);
    const padded = Buffer.concat([plain], last + BLOCK);
    const cipher = this.#cryptography.aesCbc("encrypt", key, padded);
    if (last === 0) return cipher;
    const before = cipher.subarray(last - BLOCK, last);
    return Buffer.concat(
      [cipher.subarray(0, last - BLOCK), cipher.subarray(last), before],
      plain.length,
    );
  }

  #decryptStealing(key: Buffer, cipher: Buffer): Buffer {
    const last = lastBlockAt(cipher);
    if (last === 0) return this.#cryptography.aesCbc("decrypt", key, cipher);
    const cut = cipher.subarray(last);
    const end = this.#cryptography.aesCbc("decrypt", key, cipher.subarray(last - BLOCK, last));
    const whole = Buffer.concat([cut, end.subarray(cut.length)]);
    const start = this.#cryptography.aesCbc(
      "decrypt",
      key,
      Buffer.concat([cipher.subarray(0, last - BLOCK), whole]),
    );
    return Buffer.concat([start, Buffer.from(cut.map((byte, at) => byte ^ (end[at] as number)))]);
  }
}

/** Offset of the last, possibly incomplete block. */
function lastBlockAt({ length }: Buffer): number {
  return Math.max(0, Math.ceil(length / BLOCK) - 1) * BLOCK;
}

/** Stretches bytes to `size` bytes (RFC 3961 section 5.1). */
export function nFold(bytes: Uint8Array, size: number): Buffer {
  const bits = BigInt(8 * bytes.length);
  const value = BigInt(`0x${Buffer.from(bytes).toString("hex")}`);
  let copies = 1;
  while ((copies * bytes.length) % size !== 0) copies++;
  let all = 0n;
  for (let copy = 0; copy < copies; copy++) {
    const by = BigInt(13 * copy) % bits;
    all = (all << bits) | (((value >> by) | (value << (bits - by))) & ((1n << bits) - 1n));
  }
  const width = BigInt(8 * size);
  const mask = (1n << width) - 1n;
  // The sum of all parts; what overflows is added at the other end.
  let sum = 0n;
  for (let rest = all; rest > 0n; rest >>= width) sum += rest & mask;
  while (sum > mask) sum = (sum & mask) + (sum >> width);
  return Buffer.from(sum.toString(16).padStart(2 * size, "0"), "hex");
}

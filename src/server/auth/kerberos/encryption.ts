/**
 * Kerberos' encryption and checksums with AES: types 17 and 18 (RFC 3962) and 19 and 20 (RFC 8009).
 * Older types are not supported. AES and HMAC themselves come from the host's `Cryptography`.
 *
 * A key is never used as it is. For each kind of message (its *key usage*) and each purpose
 * (encryption, integrity, checksum), another key is derived from it. An encrypted message is the
 * ciphertext of a random block and the plaintext, followed by a truncated HMAC.
 */
import {
  type Cryptography,
  type HashAlgorithm,
  isSameSecret,
} from "../../../common/io/cryptography.ts";

/** A key from a keytab, a ticket or an authenticator. */
export interface EncryptionKey {
  /** The number of its encryption type. */
  readonly type: number;
  readonly value: Buffer;
}

/** The parameters of one encryption type. */
interface Profile {
  readonly name: string;
  readonly keyBytes: number;
  /** Length of checksums in bytes. */
  readonly checksumBytes: number;
  readonly hash: HashAlgorithm;
  /** Whether keys are derived, and messages protected, as in RFC 8009. */
  readonly isRfc8009: boolean;
}

/** By the number of the encryption type. */
const PROFILES: ReadonlyMap<number, Profile> = new Map([
  [
    17,
    {
      name: "aes128-cts-hmac-sha1-96",
      keyBytes: 16,
      checksumBytes: 12,
      hash: "sha1",
      isRfc8009: false,
    },
  ],
  [
    18,
    {
      name: "aes256-cts-hmac-sha1-96",
      keyBytes: 32,
      checksumBytes: 12,
      hash: "sha1",
      isRfc8009: false,
    },
  ],
  [
    19,
    {
      name: "aes128-cts-hmac-sha256-128",
      keyBytes: 16,
      checksumBytes: 16,
      hash: "sha256",
      isRfc8009: true,
    },
  ],
  [
    20,
    {
      name: "aes256-cts-hmac-sha384-192",
      keyBytes: 32,
      checksumBytes: 24,
      hash: "sha384",
      isRfc8009: true,
    },
  ],
]);

/** Size of an AES block. */
const BLOCK_BYTES = 16;

/** The initialization vector, which is always zero. */
const ZERO_IV = Buffer.alloc(BLOCK_BYTES);

/** The last byte of the constant from which a key for one purpose is derived. */
const Purpose = { encryption: 0xaa, integrity: 0x55, checksum: 0x99 } as const;

/**
 * Caches the results of `nFold` for the derivation constants, by usage and purpose. Folding a
 * constant takes as long as encrypting it.
 */
const foldedConstants = new Map<number, Buffer>();

/** Whether the key has one of the four types, and the length that belongs to its type. */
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
      throw new RangeError(
        `A Kerberos key has the unsupported encryption type ${key.type}, or the ` +
          "wrong length for that type.",
      );
    }

    this.#cryptography = cryptography;
    this.#key = key;
    this.#profile = profile;
    this.#usage = usage;
  }

  /** Returns null if the message was encrypted with another key, or was changed. */
  decrypt(message: Buffer): Buffer | null {
    const { checksumBytes, isRfc8009 } = this.#profile;
    const end = message.length - checksumBytes;
    if (end < BLOCK_BYTES) return null;

    const cipher = message.subarray(0, end);
    const checksum = message.subarray(end);

    // RFC 8009 protects the ciphertext, so it is checked before decrypting. RFC 3962 protects the
    // plaintext.
    if (isRfc8009 && !isSameSecret(checksum, this.#integrity(Buffer.concat([ZERO_IV, cipher])))) {
      return null;
    }

    const plain = this.#decryptStealing(this.#derive(Purpose.encryption), cipher);
    if (!isRfc8009 && !isSameSecret(checksum, this.#integrity(plain))) return null;

    // The first block is the sender's random one.
    return plain.subarray(BLOCK_BYTES);
  }

  /** The random first block makes equal messages differ, in place of an initialization vector. */
  encrypt(message: Buffer): Buffer {
    const plain = Buffer.concat([this.#cryptography.randomBytes(BLOCK_BYTES), message]);
    const cipher = this.#encryptStealing(this.#derive(Purpose.encryption), plain);

    const checked = this.#profile.isRfc8009 ? Buffer.concat([ZERO_IV, cipher]) : plain;
    return Buffer.concat([cipher, this.#integrity(checked)]);
  }

  /** The keyed checksum of a message that is not encrypted. */
  checksum(message: Buffer): Buffer {
    return this.#hmac(this.#derive(Purpose.checksum), message);
  }

  /** Compares in constant time. */
  isChecksumOf(checksum: Buffer, message: Buffer): boolean {
    return isSameSecret(checksum, this.checksum(message));
  }

  /** The HMAC at the end of an encrypted message. */
  #integrity(message: Buffer): Buffer {
    return this.#hmac(this.#derive(Purpose.integrity), message);
  }

  #hmac(key: Buffer, message: Buffer): Buffer {
    const { hash, checksumBytes } = this.#profile;
    return this.#cryptography.hmac(hash, key, message).subarray(0, checksumBytes);
  }

  /** The key for one Purpose. It is derived from a constant: the usage, followed by the purpose. */
  #derive(purpose: number): Buffer {
    const constant = Buffer.alloc(5);
    constant.writeUInt32BE(this.#usage);
    constant[4] = purpose;

    return this.#profile.isRfc8009
      ? this.#deriveWithHmac(constant, purpose)
      : this.#deriveWithAes(constant, purpose);
  }

  /** KDF-HMAC-SHA2 of RFC 8009 section 3. */
  #deriveWithHmac(constant: Buffer, purpose: number): Buffer {
    const { keyBytes, checksumBytes, hash } = this.#profile;
    const length = purpose === Purpose.encryption ? keyBytes : checksumBytes;

    // The input is a counter of 1, the constant, a zero byte, and the key's length in bits.
    const lengthInBits = Buffer.alloc(4);
    lengthInBits.writeUInt32BE(8 * length);
    const input = Buffer.concat([
      Buffer.from([0, 0, 0, 1]),
      constant,
      Buffer.from([0]),
      lengthInBits,
    ]);

    return this.#cryptography.hmac(hash, this.#key.value, input).subarray(0, length);
  }

  /** DK of RFC 3961 section 5.1. */
  #deriveWithAes(constant: Buffer, purpose: number): Buffer {
    const cacheKey = this.#usage * 256 + purpose;
    const firstBlock = foldedConstants.get(cacheKey) ?? nFold(constant, BLOCK_BYTES);
    foldedConstants.set(cacheKey, firstBlock);

    // Each block of the key is the encryption of the one before it. CBC does that for blocks of
    // zeros.
    const padded = Buffer.concat([firstBlock], this.#profile.keyBytes);
    return this.#cryptography.aesCbc("encrypt", this.#key.value, padded);
  }

  /**
   * CBC with ciphertext stealing (RFC 3962 section 5): the last two blocks are swapped, and the
   * last one is cut, so that the ciphertext is as long as the plaintext.
   */
  #encryptStealing(key: Buffer, plain: Buffer): Buffer {
    const last = lastBlockAt(plain);
    const padded = Buffer.concat([plain], last + BLOCK_BYTES);
    const cipher = this.#cryptography.aesCbc("encrypt", key, padded);
    if (last === 0) return cipher;

    const head = cipher.subarray(0, last - BLOCK_BYTES);
    const secondLastBlock = cipher.subarray(last - BLOCK_BYTES, last);
    const lastBlock = cipher.subarray(last);
    return Buffer.concat([head, lastBlock, secondLastBlock], plain.length);
  }

  #decryptStealing(key: Buffer, cipher: Buffer): Buffer {
    const last = lastBlockAt(cipher);
    if (last === 0) return this.#cryptography.aesCbc("decrypt", key, cipher);

    // Undo the swap: the message ends with CBC's last block, and then its cut second last one.
    const head = cipher.subarray(0, last - BLOCK_BYTES);
    const lastBlock = cipher.subarray(last - BLOCK_BYTES, last);
    const cutBlock = cipher.subarray(last);

    // The last block decrypts to the padded end of the plaintext, XOR the second last block. The
    // padding is zeros, so the bytes that were cut off appear there unchanged.
    const mixed = this.#cryptography.aesCbc("decrypt", key, lastBlock);
    const secondLastBlock = Buffer.concat([cutBlock, mixed.subarray(cutBlock.length)]);
    const plainEnd = Buffer.from(cutBlock.map((byte, at) => byte ^ (mixed[at] as number)));

    const ordinaryCbc = Buffer.concat([head, secondLastBlock]);
    return Buffer.concat([this.#cryptography.aesCbc("decrypt", key, ordinaryCbc), plainEnd]);
  }
}

/** Offset of the last, possibly incomplete block. */
function lastBlockAt({ length }: Buffer): number {
  return Math.max(0, Math.ceil(length / BLOCK_BYTES) - 1) * BLOCK_BYTES;
}

/** Stretches or shrinks bytes to `size` bytes: the n-fold of RFC 3961 section 5.1. */
export function nFold(bytes: Uint8Array, size: number): Buffer {
  const bits = BigInt(8 * bytes.length);
  const value = BigInt(`0x${Buffer.from(bytes).toString("hex")}`);

  // The input is repeated until its length is a multiple of the size.
  let copies = 1;
  while ((copies * bytes.length) % size !== 0) copies++;

  // Each copy is rotated 13 bits further to the right than the one before it.
  let repeated = 0n;
  for (let copy = 0; copy < copies; copy++) {
    const shift = BigInt(13 * copy) % bits;
    const rotated = ((value >> shift) | (value << (bits - shift))) & ((1n << bits) - 1n);
    repeated = (repeated << bits) | rotated;
  }

  // The pieces of `size` bytes are added in ones' complement: a carry is added at the other end.
  const width = BigInt(8 * size);
  const mask = (1n << width) - 1n;
  let sum = 0n;
  for (let rest = repeated; rest > 0n; rest >>= width) sum += rest & mask;
  while (sum > mask) sum = (sum & mask) + (sum >> width);

  return Buffer.from(sum.toString(16).padStart(2 * size, "0"), "hex");
}

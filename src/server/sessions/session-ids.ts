import type { ServerId, SessionId } from "../../../spec/vocabulary.ts";
import type { Cryptography } from "../../common/io/cryptography.ts";
import type { Environment } from "../../common/io/environment.ts";
import { PASSWORD_LENGTH, sessionPassword } from "../../common/protocol/session-password.ts";

const MIN_INT64 = -0x8000000000000000n;

/**
 * The highest four bits of the clock in an id have this value if the session's password depends on
 * a secret. Apache's clock counts from the start of the machine, and would reach it after eleven
 * years.
 */
const MARK = 0x5n << 52n;
const MARK_BITS = 0xfn << 52n;

function hasSecretPassword(id: bigint): boolean {
  return (id & MARK_BITS) === MARK;
}

/**
 * Session ids of one server: its id in the top byte, then 40 bits of clock, then a counter
 * (SessionTrackerImpl.initializeNextSessionId). They use the wall clock, because a monotonic clock
 * may restart at the same value.
 */
export class SessionIds {
  readonly #secret: boolean;
  #next: bigint;

  /** `secret`: whether the passwords of these sessions depend on a secret. */
  constructor(serverId: ServerId, environment: Environment, secret = false) {
    this.#secret = secret;
    const start = BigInt.asIntN(
      64,
      ((BigInt(environment.wallMs()) & 0xff_ffff_ffffn) << 16n) | (BigInt(serverId) << 56n),
    );
    // 0x8000000000000000 marks containers (EphemeralType).
    this.#next = start === MIN_INT64 ? start + 1n : start;
  }

  /**
   * Returns a new id that `taken` does not contain; the clock may have been set back since earlier
   * ids were issued.
   */
  next(taken: { has(id: SessionId): boolean }): SessionId {
    for (;;) {
      if (this.#secret) {
        this.#next = (this.#next & ~MARK_BITS) | MARK;
      } else if (hasSecretPassword(this.#next)) {
        this.#next |= MARK_BITS;
      }
      const id = this.#next as SessionId;
      this.#next = BigInt.asIntN(64, this.#next + 1n);
      if (id !== 0n && !taken.has(id)) return id;
    }
  }
}

// Whoever has a session's id and password can take it over or close it. Apache ZooKeeper's password
// is a function of the id, which is public. With `zoetrope.sessionSecretFile`, the password of a
// new session is an HMAC of its id instead. The id says which of the two it has, so that older
// sessions stay valid and no server needs to store anything.

export class SessionPasswords {
  readonly #secret: Buffer | null;
  readonly #cryptography: Cryptography;

  constructor(secret: string | null, cryptography: Cryptography) {
    this.#secret = secret === null ? null : Buffer.from(secret, "latin1");
    this.#cryptography = cryptography;
  }

  /** 16 bytes; null if they depend on a secret and this server has none. */
  of(id: SessionId): Buffer | null {
    if (!hasSecretPassword(id)) return sessionPassword(id);
    if (this.#secret === null) return null;
    const bytes = Buffer.alloc(8);
    bytes.writeBigInt64BE(id);
    return this.#cryptography.hmac("sha256", this.#secret, bytes).subarray(0, PASSWORD_LENGTH);
  }
}

/**
 * The ids and passwords of client sessions. Whoever has a session's id and password can take the
 * session over or close it.
 *
 * In Apache ZooKeeper the password is a function of the id, which is public. With
 * `zoetrope.sessionSecretFile`, the password of a new session is an HMAC of its id instead. A mark
 * in the id says which of the two it has, so that older sessions stay valid, and no server needs to
 * store anything.
 */
import type { ServerId, SessionId } from "../../../spec/vocabulary.ts";
import type { Cryptography } from "../../common/io/cryptography.ts";
import type { Environment } from "../../common/io/environment.ts";
import { PASSWORD_LENGTH, sessionPassword } from "../../common/protocol/session-password.ts";

/** The owner that marks a container node (EphemeralType), so no session may have it as its id. */
const MIN_INT64 = -0x8000000000000000n;

/** The layout of an id: the server's id in the top byte, 40 bits of clock, 16 bits of counter. */
const SERVER_ID_SHIFT = 56n;
const CLOCK_SHIFT = 16n;
const CLOCK_MASK = 0xff_ffff_ffffn;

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
 * Issues the session ids of one server (SessionTrackerImpl.initializeNextSessionId). They count up
 * from the time at which this object was created. That time is taken from the wall clock, because a
 * monotonic clock may show the same value after a restart.
 */
export class SessionIds {
  readonly #hasSecret: boolean;
  #next: bigint;

  /** `hasSecret`: whether the passwords of these sessions depend on a secret. */
  constructor(serverId: ServerId, environment: Environment, { hasSecret = false } = {}) {
    this.#hasSecret = hasSecret;

    const clockBits = (BigInt(environment.wallMs()) & CLOCK_MASK) << CLOCK_SHIFT;
    const serverBits = BigInt(serverId) << SERVER_ID_SHIFT;
    const start = BigInt.asIntN(64, clockBits | serverBits);
    this.#next = start === MIN_INT64 ? start + 1n : start;
  }

  /**
   * Returns a new id that `taken` does not contain; the clock may have been set back since earlier
   * ids were issued.
   */
  next(taken: { has(id: SessionId): boolean }): SessionId {
    for (;;) {
      // The id must carry the mark exactly if there is a secret, whatever the clock says.
      if (this.#hasSecret) {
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

/** Computes the password of a session from its id. All servers with the same secret agree on it. */
export class SessionPasswords {
  readonly #secret: Buffer | null;
  readonly #cryptography: Cryptography;

  constructor(secret: string | null, cryptography: Cryptography) {
    this.#secret = secret === null ? null : Buffer.from(secret, "latin1");
    this.#cryptography = cryptography;
  }

  /** The 16 bytes of the password; null if they depend on a secret and this server has none. */
  of(id: SessionId): Buffer | null {
    if (!hasSecretPassword(id)) return sessionPassword(id);
    if (this.#secret === null) return null;

    const bytes = Buffer.alloc(8);
    bytes.writeBigInt64BE(id);
    return this.#cryptography.hmac("sha256", this.#secret, bytes).subarray(0, PASSWORD_LENGTH);
  }
}

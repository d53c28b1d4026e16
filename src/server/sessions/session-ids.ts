/**
 * The ids and passwords of client sessions. Whoever has a session's id and password can take the
 * session over or close it.
 *
 * In Apache ZooKeeper the password is a function of the id, which is public. Here it is an HMAC of
 * the id, with a secret that the ensemble has generated or the operator has configured. A mark in
 * the id says which kind of password a session has, so that older sessions stay valid when the kind
 * changes, and no server needs to store a password.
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

/** Whether a password is Apache's, or which secret it depends on. */
export type PasswordKind = "apache" | "configured" | "generated";

/**
 * The highest four bits of the clock in an id have these values if the session's password depends
 * on a secret. Apache's clock counts from the start of the machine, and would reach the first after
 * eleven years.
 */
const MARKS = { configured: 0x5n << 52n, generated: 0x6n << 52n } as const;
const MARK_BITS = 0xfn << 52n;

export function passwordKindOf(id: bigint): PasswordKind {
  const mark = id & MARK_BITS;
  if (mark === MARKS.configured) return "configured";
  return mark === MARKS.generated ? "generated" : "apache";
}

/** The secret that the ensemble has generated (spec/ensemble/session-secret.ts). */
export interface GeneratedSecret {
  /** null until this server has it. */
  readonly key: string | null;
  readonly isForNewSessions: boolean;
}

/**
 * Issues the session ids of one server (SessionTrackerImpl.initializeNextSessionId). They count up
 * from the time at which this object was created. That time is taken from the wall clock, because a
 * monotonic clock may show the same value after a restart.
 */
export class SessionIds {
  #next: bigint;

  constructor(serverId: ServerId, environment: Environment) {
    const clockBits = (BigInt(environment.wallMs()) & CLOCK_MASK) << CLOCK_SHIFT;
    const serverBits = BigInt(serverId) << SERVER_ID_SHIFT;
    const start = BigInt.asIntN(64, clockBits | serverBits);
    this.#next = start === MIN_INT64 ? start + 1n : start;
  }

  /**
   * Returns a new id that `taken` does not contain; the clock may have been set back since earlier
   * ids were issued.
   */
  next(taken: { has(id: SessionId): boolean }, kind: PasswordKind = "apache"): SessionId {
    for (;;) {
      // The id must carry the mark of its kind and no other, whatever the clock says.
      if (kind !== "apache") {
        this.#next = (this.#next & ~MARK_BITS) | MARKS[kind];
      } else if (passwordKindOf(this.#next) !== "apache") {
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
  readonly #configured: string | null;
  readonly #generated: () => GeneratedSecret;
  readonly #cryptography: Cryptography;

  constructor(
    configured: string | null,
    generated: () => GeneratedSecret,
    cryptography: Cryptography,
  ) {
    this.#configured = configured;
    this.#generated = generated;
    this.#cryptography = cryptography;
  }

  get kindOfNewSessions(): PasswordKind {
    if (this.#configured !== null) return "configured";
    return this.#generated().isForNewSessions ? "generated" : "apache";
  }

  /** The 16 bytes of the password; null if they depend on a secret that this server lacks. */
  of(id: SessionId): Buffer | null {
    const kind = passwordKindOf(id);
    if (kind === "apache") return sessionPassword(id);

    const secret = kind === "configured" ? this.#configured : this.#generated().key;
    if (secret === null) return null;

    const bytes = Buffer.alloc(8);
    bytes.writeBigInt64BE(id);
    const mac = this.#cryptography.hmac("sha256", Buffer.from(secret, "latin1"), bytes);
    return mac.subarray(0, PASSWORD_LENGTH);
  }
}

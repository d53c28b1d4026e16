/**
 * Whoever has a session's id and password can take it over or close it. Apache ZooKeeper's password is a function of the
 * id, which is public. With `zoetrope.sessionSecretFile`, the password of a new session is an HMAC of its id instead. The id
 * says which of the two it has, so that older sessions stay valid and no server needs to store anything.
 */
import type { SessionId } from "../../../spec/vocabulary.ts";
import type { Cryptography } from "../../common/io/cryptography.ts";
import { PASSWORD_LENGTH, sessionPassword } from "../../common/protocol/session-password.ts";
import { hasSecretPassword } from "./session-ids.ts";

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

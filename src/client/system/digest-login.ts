/**
 * The client's side of a SASL login by DIGEST-MD5 (RFC 2831). The server sends a challenge, the
 * client answers with a hash that proves that it knows the password, and the server confirms with a
 * hash that proves the same of the server.
 */
import { answerChallenge, CLIENT_LOGIN } from "../../common/protocol/digest-md5.ts";

/** One login: takes the server's tokens and returns the client's. */
export interface ClientLogin {
  /**
   * Returns the answer to a token, or null when the login is complete.
   * @throws Error if the server's token is invalid
   */
  step(token: Buffer): Buffer | null;
}

/** A user of the servers' JAAS configuration, for a login by DIGEST-MD5. */
export interface SaslCredentials {
  /** The name of the user. */
  readonly username: string;
  /** The password. Only a hash of it is sent. */
  readonly password: string;
}

/** The size of the client's nonce, its random contribution to the hashes. */
const CNONCE_BYTES = 30;

/** Begins a login. Each connection needs a new one. */
export function digestLogin(credentials: SaslCredentials): ClientLogin {
  const { createHash, randomBytes } = process.getBuiltinModule("node:crypto");
  const md5 = (bytes: Uint8Array) => createHash("md5").update(bytes).digest();

  // The confirmation that the server must send; null until the challenge has been answered.
  let confirmation: string | null = null;

  return {
    step(token) {
      if (confirmation !== null) {
        if (token.toString() === confirmation) return null;
        throw new Error("the server did not prove that it knows the password");
      }

      const cnonce = randomBytes(CNONCE_BYTES).toString("base64");
      const answer = answerChallenge(token, credentials, CLIENT_LOGIN, cnonce, md5);
      if (answer === null)
        throw new Error(
          "the server asks for a SASL mechanism or option that this client does not support; " +
            "it supports only plain DIGEST-MD5",
        );

      confirmation = answer.confirmation;
      return answer.token;
    },
  };
}

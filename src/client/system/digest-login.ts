/** The client's side of SASL DIGEST-MD5. */
import { answerChallenge, CLIENT_LOGIN } from "../../common/protocol/digest-md5.ts";

/** One login: takes the server's tokens and returns the client's. */
export interface ClientLogin {
  /**
   * Returns null when the login is complete, which includes a proof from the server.
   * @throws Error if the server's
   * token is invalid
   */
  step(token: Buffer): Buffer | null;
}

export interface SaslCredentials {
  readonly username: string;
  readonly password: string;
}

const CNONCE_BYTES = 30;

export function digestLogin(credentials: SaslCredentials): ClientLogin {
  const { createHash, randomBytes } = process.getBuiltinModule("node:crypto");
  const md5 = (bytes: Uint8Array) => createHash("md5").update(bytes).digest();
  let confirmation: string | null = null;
  return {
    step(token) {
      if (confirmation !== null) {
        if (token.toString() === confirmation) return null;
        throw new Error("the server did not prove that it knows the password");
      }
      const cnonce = randomBytes(CNONCE_BYTES).toString("base64");
      const answer = answerChallenge(token, credentials, CLIENT_LOGIN, cnonce, md5);
      if (answer === null) throw new Error("the server requires something other than DIGEST-MD5");
      confirmation = answer.confirmation;
      return answer.token;
    },
  };
}

import type { Id } from "../../../spec/vocabulary.ts";
import type { Cryptography } from "../../common/io/cryptography.ts";
import {
  type DigestFields,
  type DigestTarget,
  digestResponse,
  parseDirectives,
  writeChallenge,
} from "../../common/protocol/digest-md5.ts";
import type { AuthExchange, AuthStep } from "./auth-exchange.ts";

const NONCE_BYTES = 30;

/** Result of every token that arrives after the login was decided. */
const OVER: AuthStep = { state: "refused", reason: "a SASL token after the login" };

/**
 * The server's side of one DIGEST-MD5 login: challenge, then verification
 * (SaslServerCallbackHandler, com.sun.security.sasl.digest). The content of the client's first
 * token is ignored.
 */
export class DigestMd5Login implements AuthExchange {
  readonly #target: DigestTarget;
  readonly #users: ReadonlyMap<string, string>;
  readonly #identitiesOf: (username: string) => readonly Id[];
  readonly #cryptography: Cryptography;
  /** null until the challenge was sent. */
  #nonce: string | null = null;
  #over = false;

  constructor(
    target: DigestTarget,
    users: ReadonlyMap<string, string>,
    identitiesOf: (username: string) => readonly Id[],
    cryptography: Cryptography,
  ) {
    this.#target = target;
    this.#users = users;
    this.#identitiesOf = identitiesOf;
    this.#cryptography = cryptography;
  }

  step(token: Buffer): AuthStep {
    if (this.#over) return OVER;
    if (this.#nonce === null) {
      this.#nonce = this.#cryptography.randomBytes(NONCE_BYTES).toString("base64");
      return { state: "more", reply: writeChallenge(this.#target, this.#nonce) };
    }
    this.#over = true;
    return this.#judge(parseDirectives(token), this.#nonce);
  }

  #judge(directives: ReadonlyMap<string, string> | null, nonce: string): AuthStep {
    const value = (name: string) => directives?.get(name) ?? "";
    const username = value("username");
    const fields: DigestFields = {
      username,
      realm: value("realm"),
      nonce: value("nonce"),
      cnonce: value("cnonce"),
      nc: value("nc"),
      qop: directives?.get("qop") ?? "auth",
      uri: value("digest-uri"),
      authzid: directives?.get("authzid") ?? null,
    };
    const { realm, uri } = this.#target;
    const refused = (reason: string): AuthStep => ({ state: "refused", reason });
    if (username === "") return refused("a SASL token that is not a DIGEST-MD5 response");
    const who = `SASL user ${JSON.stringify(username)}`;
    if (fields.nonce !== nonce || fields.nc !== "00000001") {
      return refused(`${who} answered a different challenge`);
    }
    if (fields.realm !== realm || fields.uri.toLowerCase() !== uri || fields.qop !== "auth") {
      return refused(
        `${who} requested another service (${fields.uri} in realm ${JSON.stringify(fields.realm)})`,
      );
    }
    const password = this.#users.get(username);
    if (password === undefined) return refused(`there is no ${who}`);
    const encoding = this.#encodingThatFits(fields, password, value("response"));
    if (encoding === null) return refused(`${who} has a wrong password`);
    const { hash } = this.#cryptography;
    const confirmation = digestResponse(
      fields,
      password,
      "",
      (bytes) => hash("md5", bytes),
      encoding,
    );
    return {
      state: "done",
      reply: Buffer.from(`rspauth=${confirmation}`),
      identities: this.#identitiesOf(username),
    };
  }

  /**
   * The encoding with which the response is correct; null if the password is wrong. The RFC
   * requires ISO 8859-1 for names and passwords that can be represented in it, but not every client
   * follows that.
   */
  #encodingThatFits(
    fields: DigestFields,
    password: string,
    response: string,
  ): BufferEncoding | null {
    const { hash } = this.#cryptography;
    const md5 = (bytes: Uint8Array) => hash("md5", bytes);
    for (const encoding of ["utf8", "latin1"] as const) {
      if (isSame(response, digestResponse(fields, password, "AUTHENTICATE", md5, encoding))) {
        return encoding;
      }
    }
    return null;
  }
}

/** Compares in constant time. */
function isSame(a: string, b: string): boolean {
  let difference = a.length ^ b.length;
  for (let at = 0; at < b.length; at++) difference |= a.charCodeAt(at) ^ b.charCodeAt(at);
  return difference === 0;
}

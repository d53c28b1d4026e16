import type { Id } from "../../../spec/vocabulary.ts";
import type { Cryptography } from "../../common/io/cryptography.ts";
import {
  type DigestFields,
  type DigestTarget,
  digestResponse,
  type Encode,
  encodeByRfc,
  parseDirectives,
  writeChallenge,
} from "../../common/protocol/digest-md5.ts";
import type { AuthExchange, AuthStep } from "./auth-exchange.ts";

/** Number of random bytes in a challenge. */
const NONCE_BYTES = 30;

/**
 * The nonce count of a first response. Later ones would reuse a challenge, which is not allowed.
 */
const FIRST_NONCE_COUNT = "00000001";

/** Result of every token that arrives after the login was decided. */
const ALREADY_DECIDED: AuthStep = {
  state: "refused",
  reason: "it sent another SASL token after authentication had ended",
};

/**
 * The server's side of one SASL login with DIGEST-MD5 (RFC 2831; in Apache ZooKeeper,
 * SaslServerCallbackHandler and com.sun.security.sasl.digest). Clients use it, and so do servers
 * among themselves.
 *
 * 1. The client sends a first token, whose content is ignored. The server answers with a challenge,
 *    which contains a random nonce.
 * 2. The client sends its name, and a hash of the nonce and its password. If the hash is right, the
 *    server answers with another one (`rspauth`), which proves that it knows the password too.
 */
export class DigestMd5Login implements AuthExchange {
  readonly #target: DigestTarget;
  readonly #users: ReadonlyMap<string, string>;
  readonly #identitiesOf: (username: string) => readonly Id[];
  readonly #cryptography: Cryptography;

  /** null until the challenge was sent. */
  #nonce: string | null = null;

  /** Whether the login has been decided. */
  #isDecided = false;

  /**
   * @param target the realm and the service that a response must name
   * @param users the password of each user
   * @param identitiesOf the identities that a user has after the login
   */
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
    if (this.#isDecided) return ALREADY_DECIDED;

    if (this.#nonce === null) {
      this.#nonce = this.#cryptography.randomBytes(NONCE_BYTES).toString("base64");
      return { state: "more", reply: writeChallenge(this.#target, this.#nonce) };
    }

    this.#isDecided = true;
    return this.#verifyResponse(parseDirectives(token), this.#nonce);
  }

  /**
   * Checks the client's response. `directives`: its `name=value` pairs; null if it is malformed.
   */
  #verifyResponse(directives: ReadonlyMap<string, string> | null, nonce: string): AuthStep {
    const fields = fieldsOf(directives);
    const { username } = fields;
    if (username === "") return refused("it sent a SASL token that is not a DIGEST-MD5 response");

    // A response that was recorded from another login, or made for another service, is worthless.
    const who = `SASL user ${JSON.stringify(username)}`;
    if (fields.nonce !== nonce || fields.nc !== FIRST_NONCE_COUNT) {
      return refused(`${who} responded to a different challenge than this server sent`);
    }

    const { realm, uri } = this.#target;
    if (fields.realm !== realm || fields.uri.toLowerCase() !== uri || fields.qop !== "auth") {
      return refused(
        `${who} requested another service (${fields.uri} in realm ${JSON.stringify(fields.realm)})`,
      );
    }

    const password = this.#users.get(username);
    if (password === undefined) return refused(`there is no ${who}`);

    const encoding = this.#encodingThatFits(fields, password, directives?.get("response") ?? "");
    if (encoding === null) return refused(`${who} has a wrong password`);

    // The server's proof is the same hash as the client's, but without the method's name.
    const confirmation = digestResponse(fields, password, "", this.#md5, encoding);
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
  #encodingThatFits(fields: DigestFields, password: string, response: string): Encode | null {
    for (const encoding of [encodeByRfc, (text: string) => Buffer.from(text)]) {
      const expected = digestResponse(fields, password, "AUTHENTICATE", this.#md5, encoding);
      if (isSame(response, expected)) return encoding;
    }

    return null;
  }

  readonly #md5 = (bytes: Uint8Array): Buffer => this.#cryptography.hash("md5", bytes);
}

/** The fields of a response. A missing one is empty, or has the default that the RFC gives it. */
function fieldsOf(directives: ReadonlyMap<string, string> | null): DigestFields {
  const value = (name: string) => directives?.get(name) ?? "";

  return {
    username: value("username"),
    realm: value("realm"),
    nonce: value("nonce"),
    cnonce: value("cnonce"),
    nc: value("nc"),
    qop: directives?.get("qop") ?? "auth",
    uri: value("digest-uri"),
    authzid: directives?.get("authzid") ?? null,
  };
}

function refused(reason: string): AuthStep {
  return { state: "refused", reason };
}

/** Compares in constant time, so that the time does not reveal how much of a guess is right. */
function isSame(actual: string, expected: string): boolean {
  let difference = actual.length ^ expected.length;
  for (let at = 0; at < expected.length; at++) {
    difference |= actual.charCodeAt(at) ^ expected.charCodeAt(at);
  }

  return difference === 0;
}

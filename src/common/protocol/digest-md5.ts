/**
 * The SASL mechanism DIGEST-MD5 (RFC 2831) as ZooKeeper uses it, for logins of clients and between
 * servers. Only the quality of protection "auth" is supported, so later messages are neither signed
 * nor encrypted.
 *
 * A login has three tokens. The server sends a challenge with a nonce. The client answers with a
 * hash over its password and both sides' nonces (`response`). The server confirms with a similar
 * hash (`rspauth`), which proves that it knows the password too.
 */

/** The hash function, which the caller provides because this code imports nothing from Node. */
export type Md5 = (bytes: Uint8Array) => Buffer;

/** The service that a login is meant for. Apache uses constants here, not host names. */
export interface DigestTarget {
  readonly realm: string;
  readonly uri: string;
}

export const CLIENT_LOGIN: DigestTarget = { realm: "zk-sasl-md5", uri: "zookeeper/zk-sasl-md5" };
export const QUORUM_LOGIN: DigestTarget = {
  realm: "zk-quorum-sasl-md5",
  uri: "zookeeper-quorum/zk-quorum-sasl-md5",
};

/** The directives of a client's answer that enter the hashes, under their names in the RFC. */
export interface DigestFields {
  readonly username: string;
  readonly realm: string;
  /** The random texts of the server (`nonce`) and of the client (`cnonce`). */
  readonly nonce: string;
  readonly cnonce: string;
  /** The nonce count: how often the client has used this nonce, as eight hex digits. */
  readonly nc: string;
  /** The quality of protection. */
  readonly qop: string;
  readonly uri: string;
  /** The identity to act as, if the client names one. */
  readonly authzid: string | null;
}

/** The server's first token. */
export function writeChallenge({ realm }: DigestTarget, nonce: string): Buffer {
  return Buffer.from(`realm="${quoted(realm)}",nonce="${nonce}",charset=utf-8,algorithm=md5-sess`);
}

export interface DigestAnswer {
  /** The token to send to the server. */
  readonly token: Buffer;
  /** The token that a server sends back if it knows the password. */
  readonly confirmation: string;
}

/** A client's answer to a challenge; null if the challenge is malformed. */
export function answerChallenge(
  challenge: Buffer,
  { username, password }: { readonly username: string; readonly password: string },
  target: DigestTarget,
  cnonce: string,
  md5: Md5,
): DigestAnswer | null {
  const directives = parseDirectives(challenge);
  const nonce = directives?.get("nonce");
  if (nonce === undefined) return null;

  const realm = directives?.get("realm") ?? target.realm;
  const { uri } = target;
  const fields = {
    username,
    realm,
    nonce,
    cnonce,
    nc: "00000001",
    qop: "auth",
    uri,
    authzid: null,
  };
  const response = digestResponse(fields, password, "AUTHENTICATE", md5);

  const answer = [
    "charset=utf-8",
    `username="${quoted(username)}"`,
    `realm="${quoted(realm)}"`,
    `nonce="${quoted(nonce)}"`,
    "nc=00000001",
    `cnonce="${cnonce}"`,
    `digest-uri="${uri}"`,
    `response=${response}`,
    "qop=auth",
  ];

  return {
    token: Buffer.from(answer.join(",")),
    confirmation: `rspauth=${digestResponse(fields, password, "", md5)}`,
  };
}

/** Turns a name or a password into the bytes that are hashed. */
export type Encode = (text: string) => Buffer;

/** Like Java, this chooses for each text by itself: ISO 8859-1 if that has all its characters. */
export const encodeByRfc: Encode = (text) =>
  Buffer.from(text, /[\u0100-\uffff]/.test(text) ? "utf8" : "latin1");

/**
 * Computes `response` (with the method AUTHENTICATE) or `rspauth` (with the empty method) as 32 hex
 * digits. A1 and A2 are the names of RFC 2831, section 2.1.2.1.
 */
export function digestResponse(
  fields: DigestFields,
  password: string,
  method: "AUTHENTICATE" | "",
  md5: Md5,
  encode: Encode = encodeByRfc,
): string {
  const { username, realm, nonce, cnonce, nc, qop, uri, authzid } = fields;
  const hexMd5 = (bytes: Uint8Array | string) => md5(Buffer.from(bytes as string)).toString("hex");

  const secret = md5(Buffer.concat([username, ":", realm, ":", password].map((it) => encode(it))));
  const authzidSuffix = authzid === null ? "" : `:${authzid}`;
  const a1 = Buffer.concat([secret, Buffer.from(`:${nonce}:${cnonce}${authzidSuffix}`)]);
  const a2 = `${method}:${uri}`;

  return hexMd5(`${hexMd5(a1)}:${nonce}:${nc}:${cnonce}:${qop}:${hexMd5(a2)}`);
}

/** RFC 2831, 2.1.2. */
const MAX_TOKEN_BYTES = 4096;

/** Parses `name=value,name="value"` into a map with lower-case names; null if it is malformed. */
export function parseDirectives(token: Buffer): ReadonlyMap<string, string> | null {
  if (token.length > MAX_TOKEN_BYTES) return null;

  const text = token.toString("utf8");

  // The lookahead keeps two parts of the pattern from matching the same blanks, which would take
  // quadratic time.
  const directive = /\s*([\w-]+)\s*=\s*(?!\s)(?:"((?:[^"\\]|\\.)*)"|([^\s,"]*))\s*(?:,|$)/gy;

  const directives = new Map<string, string>();
  while (directive.lastIndex < text.length) {
    const match = directive.exec(text);
    if (match === null) return null;

    const [, name = "", quotedValue, plainValue = ""] = match;
    const value = quotedValue?.replace(/\\(.)/g, "$1") ?? plainValue;
    directives.set(name.toLowerCase(), value);
  }
  return directives;
}

/** Escapes a text for use between double quotes. */
function quoted(text: string): string {
  return text.replace(/["\\]/g, "\\$&");
}

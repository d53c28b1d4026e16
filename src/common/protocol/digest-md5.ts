/**
 * DIGEST-MD5 (RFC 2831) as ZooKeeper uses it: the tokens of client and server, and their hashes.
 * Only quality of protection "auth". Used by clients, between servers, and by the server that
 * checks logins.
 */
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

export interface DigestFields {
  readonly username: string;
  readonly realm: string;
  readonly nonce: string;
  readonly cnonce: string;
  readonly nc: string;
  readonly qop: string;
  readonly uri: string;
  readonly authzid: string | null;
}

export function writeChallenge({ realm }: DigestTarget, nonce: string): Buffer {
  return Buffer.from(`realm="${quoted(realm)}",nonce="${nonce}",charset=utf-8,algorithm=md5-sess`);
}

export interface DigestAnswer {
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
  const words = [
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
    token: Buffer.from(words.join(",")),
    confirmation: `rspauth=${digestResponse(fields, password, "", md5)}`,
  };
}

/** `response` (method AUTHENTICATE) or `rspauth` (empty method): 32 hex digits. */
export function digestResponse(
  fields: DigestFields,
  password: string,
  method: "AUTHENTICATE" | "",
  md5: Md5,
  encoding: BufferEncoding = "utf8",
): string {
  const { username, realm, nonce, cnonce, nc, qop, uri, authzid } = fields;
  const hex = (bytes: Uint8Array | string) => md5(Buffer.from(bytes as string)).toString("hex");
  const secret = md5(Buffer.from(`${username}:${realm}:${password}`, encoding));
  const a1 = Buffer.concat([
    secret,
    Buffer.from(`:${nonce}:${cnonce}${authzid === null ? "" : `:${authzid}`}`),
  ]);
  return hex(`${hex(a1)}:${nonce}:${nc}:${cnonce}:${qop}:${hex(`${method}:${uri}`)}`);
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
    directives.set(
      (match[1] as string).toLowerCase(),
      match[2]?.replace(/\\(.)/g, "$1") ?? match[3] ?? "",
    );
  }
  return directives;
}

function quoted(text: string): string {
  return text.replace(/["\\]/g, "\\$&");
}

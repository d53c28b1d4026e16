import { describe, expect, test } from "vitest";
import { answerChallenge, CLIENT_LOGIN, digestResponse } from "../../common/protocol/digest-md5.ts";
import { simCryptography as cryptography } from "../../testing/host/sim-cryptography.ts";
import { DigestMd5Login } from "./digest-md5-login.ts";

const md5 = (bytes: Uint8Array) => cryptography.hash("md5", bytes);
const EMPTY = Buffer.alloc(0);

test("the hashes are those of RFC 2831's example", () => {
  const fields = {
    username: "chris",
    realm: "elwood.innosoft.com",
    nonce: "OA6MG9tEQGm2hh",
    cnonce: "OA6MHXh6VqTrRk",
    nc: "00000001",
    qop: "auth",
    uri: "imap/elwood.innosoft.com",
    authzid: null,
  };

  expect(digestResponse(fields, "secret", "AUTHENTICATE", md5)).toBe(
    "d388dad90d4bbd760a152321f2143af7",
  );
  expect(digestResponse(fields, "secret", "", md5)).toBe("ea40f60335c427b5527b84dbabcdfffd");
});

describe("a DIGEST-MD5 login", () => {
  const users = new Map([
    ["bob", "secret"],
    ["äl", 'p"ö\\'],
  ]);
  const login = () =>
    new DigestMd5Login(CLIENT_LOGIN, users, (user) => [{ scheme: "sasl", id: user }], cryptography);

  /** Challenge and response; `change` manipulates the response. */
  function attempt(username: string, password: string, change = (token: string) => token) {
    const exchange = login();
    const first = exchange.step(EMPTY);
    if (first.state !== "more") throw new Error("no challenge");

    const answer = answerChallenge(
      first.reply,
      { username, password },
      CLIENT_LOGIN,
      "cnonce",
      md5,
    );

    const last = exchange.step(Buffer.from(change(String(answer?.token))));
    return { exchange, last, confirmation: answer?.confirmation };
  }

  test("takes two rounds and also proves the server's identity", () => {
    for (const [name, password] of users) {
      const { last, confirmation } = attempt(name, password);
      const reply = Buffer.from(String(confirmation));
      expect(last).toEqual({ state: "done", reply, identities: [{ scheme: "sasl", id: name }] });
    }
  });

  test.for<[string, string, string, (token: string) => string, string]>([
    ["a wrong password", "bob", "guess", (token) => token, 'SASL user "bob" has a wrong password'],
    [
      "an unknown user with a known password",
      "eve",
      "secret",
      (token) => token,
      'there is no SASL user "eve"',
    ],
    [
      "another nonce",
      "bob",
      "secret",
      (token) => token.replace(/,nonce="./, ',nonce="x'),
      "responded to a different challenge",
    ],
    [
      "a repeated response",
      "bob",
      "secret",
      (token) => token.replace("nc=00000001", "nc=00000002"),
      "a different challenge",
    ],
    [
      "another realm",
      "bob",
      "secret",
      (token) => token.replace('realm="zk', 'realm="xx'),
      "requested another service",
    ],
    [
      "another service",
      "bob",
      "secret",
      (token) => token.replace('uri="zookeeper', 'uri="imap'),
      "another service",
    ],
    [
      "encryption",
      "bob",
      "secret",
      (token) => token.replace("qop=auth", "qop=auth-conf"),
      "requested another service",
    ],
    ["garbage", "bob", "secret", () => '\u0000,="', "not a DIGEST-MD5 response"],
  ])("refuses %s", ([, user, password, change, reason]) => {
    const { last } = attempt(user, password, change);
    expect(last).toMatchObject({ state: "refused", reason: expect.stringContaining(reason) });
  });

  test("accepts no token after its end", () => {
    for (const password of ["secret", "guess"]) {
      expect(attempt("bob", password).exchange.step(EMPTY)).toMatchObject({ state: "refused" });
    }
  });
});

import { createHash } from "node:crypto";
import { describe, expect, test } from "vitest";
import { StandaloneServer } from "../../../../harness/in-memory/standalone-server.ts";
import { type RawClient, request } from "../../../../harness/wire/raw-client.ts";
import * as op from "../../../../harness/wire/raw-requests.ts";
import { answerChallenge, CLIENT_LOGIN } from "../../../common/protocol/digest-md5.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";

const md5 = (bytes: Uint8Array) => createHash("md5").update(bytes).digest();
const saslUsers = new Map([["bob", "secret"]]);
const EMPTY = Buffer.alloc(0);

const sasl = (token: Buffer | null): op.RawRequest => [
  OpCode.sasl,
  (writer) => writer.buffer(token),
];
const tokenIn = (body: Buffer) => new JuteReader(body).buffer();

function response(challenge: Buffer | null, password: string): Buffer {
  const user = { username: "bob", password };
  return answerChallenge(challenge ?? EMPTY, user, CLIENT_LOGIN, "cnonce", md5)?.token ?? EMPTY;
}

/** Executes both rounds and returns the answer to the second. */
function logIn(client: RawClient, password = "secret") {
  return client.one(...sasl(response(tokenIn(client.one(...sasl(EMPTY)).body), password)));
}

describe("a SASL login", () => {
  test("gives its identity to all later requests, even if others were sent between its rounds", () => {
    const server = new StandaloneServer({ saslUsers, aclSchemes: ["digest", "ip", "sasl"] });
    const client = server.connect();
    const challenge = tokenIn(client.one(...sasl(EMPTY)).body);
    expect(client.one(...op.create("/early")).err).toBe(ErrorCode.OK);

    const { err, zxid, body } = client.one(...sasl(response(challenge, "secret")));
    expect(err).toBe(0);
    expect(zxid).toBe(0);
    expect(String(tokenIn(body))).toMatch(/^rspauth=[0-9a-f]{32}$/);

    const mine = [{ perms: 31, scheme: "sasl", id: "bob" }];
    expect(client.one(...op.create("/mine", { acl: mine })).err).toBe(ErrorCode.OK);
    expect(client.one(...op.getData("/mine")).err).toBe(ErrorCode.OK);
    expect(server.connect().one(...op.getData("/mine")).err).toBe(ErrorCode.NOAUTH);
  });

  test("is answered with AUTHFAILED and a null token if it fails; then the connection is closed", () => {
    const server = new StandaloneServer({ saslUsers });
    const client = server.connect();
    const { err, body } = logIn(client, "guess");
    expect(err).toBe(ErrorCode.AUTHFAILED);
    expect(body.toString("hex")).toBe("ffffffff");
    expect(client.closed).toBe(true);
    expect(server.logMessages.at(-1)?.message).toContain('SASL user "bob" has a wrong password');
  });

  test("of a kind that this server does not have is refused, and the log says what is missing", () => {
    const reasonFor = (users: typeof saslUsers | null, token: Buffer): string | undefined => {
      const server = new StandaloneServer({ saslUsers: users });
      expect(server.connect().one(...sasl(token)).err).toBe(ErrorCode.AUTHFAILED);
      return server.logMessages.at(-1)?.message;
    };
    expect(reasonFor(null, EMPTY)).toContain("this server has no such users");
    expect(reasonFor(saslUsers, Buffer.from("60820100", "hex"))).toContain("Krb5LoginModule");
  });

  test("can fail many times in one packet, but leaves room for other clients", () => {
    const server = new StandaloneServer({ saslUsers, allowSaslFailedClients: true });
    const client = server.connect();
    server.stopwatch = () => 0.2 * server.counters.packetsReceived;

    client.send(
      Buffer.concat(Array.from({ length: 200 }, (_, xid) => request(xid, ...sasl(EMPTY)))),
    );
    let answered = client.replies().length;
    expect(answered, "answers in two slices of 5 ms").toBeLessThanOrEqual(52);

    for (let turn = 0; turn < 50; turn++) {
      server.endTurn();
      answered += client.replies().length;
    }
    expect(answered).toBe(200);
    expect(client.closed).toBe(false);
  });

  test("is refused if SASL is not configured, and cannot be repeated", () => {
    const without = new StandaloneServer().connect();
    expect(without.one(...sasl(EMPTY)).err).toBe(ErrorCode.AUTHFAILED);
    expect(without.closed).toBe(true);
    const client = new StandaloneServer({ saslUsers }).connect();
    expect(logIn(client).err).toBe(ErrorCode.OK);
    expect(client.one(...sasl(EMPTY)).err).toBe(ErrorCode.AUTHFAILED);
    expect(client.closed).toBe(true);
  });

  test("can be allowed to fail, but then gives no identity", () => {
    const client = new StandaloneServer({ saslUsers, allowSaslFailedClients: true }).connect();
    expect(logIn(client, "guess").err).toBe(ErrorCode.OK);
    expect(client.closed).toBe(false);
    expect(
      client.one(...op.create("/a", { acl: [{ perms: 31, scheme: "auth", id: "" }] })).err,
    ).toBe(ErrorCode.INVALIDACL);
  });
});

describe("if clients must log in", () => {
  const enforced = () => new StandaloneServer({ saslUsers, enforcedAuthSchemes: ["sasl"] });

  test("every other request is refused and ends the connection", () => {
    for (const [type, write] of [
      op.getData("/"),
      op.create("/a"),
      op.ping,
      op.closeSession,
      op.sync("/"),
    ]) {
      const server = enforced();
      const client = server.connect();
      client.send(Buffer.concat([request(5, type, write), request(6, ...op.create("/late"))]));
      expect(client.replies().map(({ xid, err, zxid }) => [xid, err, zxid])).toEqual([
        [5, -124, 0],
      ]);
      expect(client.closed).toBe(true);
      expect(server.database.nodeCount).toBe(new StandaloneServer().database.nodeCount);
    }
  });

  test("an identity of another scheme is not enough; one of an enforced scheme is", () => {
    const client = enforced().connect();
    expect(client.one(...op.auth("digest", "ann:secret")).err).toBe(ErrorCode.OK);
    expect(logIn(client).err).toBe(ErrorCode.OK);
    expect(client.one(...op.create("/a")).err).toBe(ErrorCode.OK);
  });

  test("credentials are accepted even if the server does not read other requests", () => {
    const server = new StandaloneServer({
      saslUsers,
      enforcedAuthSchemes: ["sasl"],
      requestThrottleMaxRequests: 1,
    });
    const writer = server.connect();
    const client = server.connect();
    logIn(writer);

    server.immediate = false;
    writer.ask(...op.create("/a"));

    const logins = Array.from({ length: 250 }, (_, i) =>
      request(i, ...op.auth("digest", `user${i}:x`)),
    );
    client.send(Buffer.concat(logins));

    expect(client.replies()).toHaveLength(250);
    expect(server.counters.unexpectedEvents).toBe(0);
  });
});

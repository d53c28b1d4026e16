/** A client's SASL login, with the test in the role of the server. */
import { createHash } from "node:crypto";
import { expect, test } from "vitest";
import {
  connected,
  outcomes,
  type ScriptedClientRuntime,
} from "../../../harness/in-memory/scripted-client-runtime.ts";
import {
  answerChallenge,
  CLIENT_LOGIN,
  parseDirectives,
  writeChallenge,
} from "../../common/protocol/digest-md5.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import { opName } from "../../common/protocol/opcodes.ts";
import { EventType } from "../../common/protocol/watch-events.ts";

const sasl = { username: "ann", password: "secret" };
const CHALLENGE = writeChallenge(CLIENT_LOGIN, "nonce");

const md5 = (bytes: Uint8Array) => createHash("md5").update(bytes).digest();

/** Expects that the client has sent a token and nothing else, and returns that token. */
function receiveToken(runtime: ScriptedClientRuntime): Buffer {
  const requests = runtime.sent();
  expect(requests.map(({ op }) => opName(op))).toEqual(["sasl"]);
  return requests[0]!.record.buffer()!;
}

function sendToken(runtime: ScriptedClientRuntime, token: Buffer | null): void {
  runtime.reply({ xid: 0 }, { body: (writer) => writer.buffer(token) });
}

/** Challenges the client. Returns the proof that the server knows the password. */
function challenge(runtime: ScriptedClientRuntime): Buffer {
  receiveToken(runtime);
  sendToken(runtime, CHALLENGE);

  const token = receiveToken(runtime);
  const cnonce = parseDirectives(token)!.get("cnonce")!;
  const expected = answerChallenge(CHALLENGE, sasl, CLIENT_LOGIN, cnonce, md5)!;
  expect(String(token)).toBe(String(expected.token));
  return Buffer.from(expected.confirmation);
}

test.for([false, true])(
  "each connection logs in before it sends anything else (read-only: %s)",
  (readOnly) => {
    const runtime = connected("a:1", { sasl, readOnly });
    void runtime.zk.addAuth("digest", "bob:secret");
    void runtime.zk.addWatch("/x", () => {});
    sendToken(runtime, challenge(runtime));
    for (const request of runtime.sent()) runtime.reply(request);

    runtime.failOver();
    void runtime.zk.delete("/x");
    runtime.serve({ readOnly });
    sendToken(runtime, challenge(runtime));
    expect(runtime.sent().map(({ op }) => opName(op))).toEqual(["auth", "setWatches2", "delete"]);
    expect(runtime.zk.state).toBe(readOnly ? "readOnly" : "connected");
  },
);

test.for<[string, (proof: Buffer) => Buffer | null]>([
  ["wrong", () => Buffer.from(`rspauth=${"0".repeat(32)}`)],
  ["incomplete", (proof) => proof.subarray(0, -1)],
  ["empty", () => Buffer.alloc(0)],
  ["missing", () => null],
])("a server whose proof is %s gets no credentials", ([, forge]) => {
  const runtime = connected("a:1", { sasl });
  outcomes(runtime.zk.addAuth("digest", "bob:secret"));

  sendToken(runtime, forge(challenge(runtime)));
  expect(runtime.zk.state).toBe("disconnected");
  expect(runtime.sent()).toEqual([]);
});

test("a server cannot replay the proof of an earlier login", () => {
  const runtime = connected("a:1", { sasl });
  const proof = challenge(runtime);
  runtime.failOver();
  runtime.serve();

  challenge(runtime);
  sendToken(runtime, proof);
  expect(runtime.zk.state).toBe("disconnected");
});

test("a server cannot skip the login by an event or an empty challenge", () => {
  const runtime = connected("a:1", { sasl });
  runtime.event(EventType.created, "/x");
  expect(runtime.zk.state).toBe("connecting");

  sendToken(runtime, null);
  expect(runtime.zk.state).toBe("disconnected");
});

test("after a refused login, no request runs without the identity", async () => {
  const runtime = connected("a:1", { sasl });
  const write = runtime.zk.with({ retry: true }).create("/x");
  challenge(runtime);

  runtime.reply({ xid: 0 }, { err: ErrorCode.AUTHFAILED });
  expect(runtime.zk.state).toBe("authFailed");
  await expect(write).rejects.toMatchObject({ name: "AuthFailed" });
});

import { once } from "node:events";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { systemError } from "../../../harness/fixtures/system-errors.ts";
import { QUORUM_LOGIN, writeChallenge } from "../../common/protocol/digest-md5.ts";
import {
  QuorumAuthStatus,
  writeQuorumAuthPacket,
} from "../../common/protocol/quorum/quorum-auth-packet.ts";
import { simCryptography } from "../../testing/host/sim-cryptography.ts";
import { withLogins } from "./quorum-auth.ts";
import { plain, type Transport } from "./transport.ts";

const challenge = writeQuorumAuthPacket(
  QuorumAuthStatus.inProgress,
  writeChallenge(QUORUM_LOGIN, "nonce"),
);
const success = (token: string) =>
  Buffer.concat([
    writeQuorumAuthPacket(QuorumAuthStatus.success, Buffer.from(token)),
    Buffer.from("welcome"),
  ]);

function member(port: "election" | "quorum", password: string | null, inner = plain) {
  const log: string[] = [];
  const login = password === null ? null : { username: "zk", password };
  const auth = { login, users: new Map([["zk", "right"]]), required: true };

  return {
    log,
    ...withLogins(inner, {
      auth,
      port,
      cryptography: simCryptography,
      logger: ({ message }) => log.push(message),
    }),
  };
}

/**
 * Sends an introduction and a message; returns what the transport passes on until the connection
 * closes.
 */
async function call(transport: Transport, server: Server): Promise<string> {
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");

  let received = "";
  const ready = () => {
    socket.write(Buffer.alloc(20));
    socket.write(Buffer.from("hello"));
  };
  const socket = transport.connect(
    "127.0.0.1",
    (server.address() as AddressInfo).port,
    ready,
    (_, chunk) => {
      received += chunk;
    },
  );

  await new Promise((closed) => socket.on("error", () => {}).on("close", closed));
  return received;
}

describe.each(["election", "quorum"] as const)("logins on the %s port", (port) => {
  test.each([
    ["right", "welcome"],
    ["wrong", ""],
    [null, ""],
  ])("a caller with the password %s receives '%s'", async (password, expected) => {
    const server = member(port, "right").server(
      (socket) => socket.end("welcome"),
      () => {},
    );
    expect(await call(member(port, password), server)).toBe(expected);
  });

  test.each([
    ["success without a challenge", [success("")]],
    ["success without a proof", [challenge, success("")]],
    ["a wrong proof", [challenge, success(`rspauth=${"0".repeat(32)}`)]],
    ["a second challenge", [challenge, challenge]],
    [
      "a malformed challenge",
      [writeQuorumAuthPacket(QuorumAuthStatus.inProgress, Buffer.from("?")), success("")],
    ],
  ])("a server that answers with %s is not heard and is told nothing", async (_, packets) => {
    const answers = [...packets];
    let told = "";

    const impostor = createServer((socket) =>
      socket
        .on("error", () => {})
        .on("data", (chunk) => {
          told += chunk;
          if (answers.length === 0) {
            socket.end();
          } else {
            socket.write(answers.shift()!);
          }
        }),
    );

    const caller = member(port, "right");
    expect(await call(caller, impostor)).toBe("");
    expect(told).not.toContain("hello");
    expect(caller.log).toEqual([expect.stringMatching(/did not prove|no DIGEST-MD5 challenge/)]);
  });
});

test("a server that does not answer the login does not keep an election channel", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const caller = member("election", "right");
  await call(
    caller,
    createServer((socket) => socket.on("data", () => vi.advanceTimersByTime(5000))),
  );
  expect(caller.log).toEqual([expect.stringContaining("did not complete authentication")]);
});

// At the other end's FIN, Node replaces the socket's `write`, with which the login holds this
// server's votes back.
test("a server that ends the connection during the login loses it at once", async () => {
  const caller = member("election", "right");
  await call(
    caller,
    createServer({ allowHalfOpen: true }, (socket) => socket.resume().end()),
  );
  expect(caller.log).toEqual([
    expect.stringContaining("closed the connection during authentication"),
  ]);
});

test("after a refused login, late data is dropped and a late error does not end the process", async () => {
  const refused: Socket[] = [];
  const withLateData: Transport = {
    ...plain,
    server: (accepted, take) =>
      plain.server(accepted, (socket, chunk) => {
        take(socket, chunk);
        take(socket, Buffer.from("late"));
        refused.push(socket);
      }),
  };

  const passedOn = vi.fn();
  await call(plain, member("quorum", "right", withLateData).server(passedOn, passedOn));
  expect(() => refused[0]!.emit("error", systemError("EPIPE", "write"))).not.toThrow();
  expect(passedOn).not.toHaveBeenCalled();
});

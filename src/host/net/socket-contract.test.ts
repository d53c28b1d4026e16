/** What a server assumes of its sockets (docs/host-contract.md), with plain TCP. */
import dns from "node:dns/promises";
import { once } from "node:events";
import { connect } from "node:net";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { ADDRESS, BOTH_HOSTS, RealHost } from "../../../harness/hosts/scripted-host.ts";
import {
  connectToItself,
  dial,
  FLOOD,
  listen,
  QUIET_MS,
  SocketEnd,
  testSocketContract,
} from "../../../harness/hosts/socket-contract.ts";
import { freePorts } from "../../../harness/processes/ports.ts";

describe.for(BOTH_HOSTS)("on the $kind host", ({ start }) => {
  testSocketContract(start, "quorum");
});

/** Connects a socket of Node to the host. */
async function connectClient(host: RealHost, port: number) {
  const client = connect(port, ADDRESS).on("error", () => {});
  onTestFinished(() => void client.destroy());
  await once(client, "connect");

  const accepted = await host.until("SOCKET_ACCEPTED", () => host.inputsOf("SOCKET_ACCEPTED")[0]);
  return { client, accepted };
}

const EXIT = { type: "process.exit", code: 0, reason: "stopped" } as const;

// After an ordinary close, the client would read all of it, and then the end of the stream.
test.for([
  ["is dropped", ["destroy"]],
  ["is dropped right after a close", ["close", "destroy"]],
  ["is still connected at the exit", ["exit"]],
  ["is closed at the exit", ["close", "exit"]],
] as const)("a client that %s does not get what the kernel has not sent", async ([, verbs]) => {
  const host = await RealHost.start();
  const { client, accepted } = await connectClient(host, await listen(host, "client"));
  const end = new SocketEnd(host, accepted.socket);
  const closed = new Promise((resolve) => client.on("close", resolve));
  const sentBytes = 1_000_000;

  host.emit(end.write(Buffer.alloc(sentBytes)), end.effect("drain"));
  await end.gets("SOCKET_DRAINED");
  host.emit(...verbs.map((verb) => (verb === "exit" ? EXIT : end.effect(verb))));
  await host.pass(QUIET_MS);

  client.resume();
  await closed;
  expect(client.bytesRead).toBeLessThan(sentBytes);
});

test("a connection that is not made in time is given up", async () => {
  const host = await RealHost.start();
  vi.spyOn(dns, "lookup").mockReturnValue(new Promise(() => {}));
  const end = dial(host, 2888, { address: "never-resolved.test", timeoutMs: 20 });

  expect(await end.gets("SOCKET_CLOSED")).toMatchObject({ error: "no response within 20 ms" });
});

test("a client is known by its own address, in the form that ACLs use", async () => {
  const host = await RealHost.start();
  const [number] = (await freePorts(1)) as [number];
  host.emit({ type: "listen", port: "client", host: null, number });
  await host.until("LISTENING", () => host.inputsOf("LISTENING")[0]);

  // Only Linux has more than one loopback address by default.
  const serverAddress = process.platform === "linux" ? "127.0.0.2" : ADDRESS;
  const client = connect({ port: number, host: serverAddress, localAddress: ADDRESS });
  onTestFinished(() => void client.destroy());
  await once(client, "connect");

  const accepted = await host.until("SOCKET_ACCEPTED", () => host.inputsOf("SOCKET_ACCEPTED")[0]);
  expect(accepted.remote).toEqual({ host: ADDRESS, port: client.localPort });
  expect(accepted.tls).toBeNull();
});

test("a peer that has stopped sending gets the output of that turn, however long it is", async () => {
  const host = await RealHost.start();
  const port = await listen(host, "client");
  host.react = (input) =>
    input.type === "SOCKET_DATA" ? [new SocketEnd(host, input.socket).write("answer")] : [];

  // Each further client prolongs the turn, in which the ends of the earlier ones are then read.
  const ask = async () => (await connect(port, ADDRESS).end("?").toArray()).join("");
  const answers = await Promise.all(Array.from({ length: 20 }, ask));

  expect(new Set(answers)).toEqual(new Set(["answer"]));
});

test("a reset by the peer closes the socket with an error", async () => {
  const host = await RealHost.start();
  const { client, accepted } = await connectClient(host, await listen(host, "client"));
  client.resetAndDestroy();

  expect(await new SocketEnd(host, accepted.socket).gets("SOCKET_CLOSED")).toHaveProperty("error");
});

test("a socket that is paused in answer to a chunk gets no further chunk", async () => {
  const host = await RealHost.start();
  const { dialed, accepted } = await connectToItself(host, await listen(host, "client"));

  // The kernel's buffer grows with use. It then holds more than one read takes.
  host.emit(dialed.write(FLOOD));
  await accepted.receives(FLOOD.length);
  const earlierChunks = accepted.chunks.length;

  host.react = ({ type }) => (type === "SOCKET_DATA" ? [accepted.effect("pause")] : []);
  host.emit(dialed.write(FLOOD));
  await accepted.receives(FLOOD.length + 1);
  await host.pass(QUIET_MS);
  expect(accepted.chunks.length).toBe(earlierChunks + 1);
});

test("both ends send small messages at once, without Nagle's algorithm", async () => {
  const host = await RealHost.start();
  const port = await listen(host, "quorum");

  // Node cannot read this option of a socket, and measuring the delay would need a quiet machine.
  const { client } = await connectClient(host, port);
  const setNoDelay = vi.spyOn(Object.getPrototypeOf(Reflect.get(client, "_handle")), "setNoDelay");
  await connectToItself(host, port);

  expect(setNoDelay.mock.calls).toEqual([[true], [true]]);
});

test("an exit sends the last output, and closes all connections and ports", async () => {
  const host = await RealHost.start();
  const port = await listen(host, "client");
  const { client, accepted } = await connectClient(host, port);

  const last = new SocketEnd(host, accepted.socket).write("last");
  host.emit(last, { type: "process.exit", code: 0, reason: "stopped" });

  // The connection ends with a reset.
  let received = "";
  await new Promise((resolve) => client.on("data", (it) => (received += it)).on("close", resolve));
  expect(received).toBe("last");
  await expect(once(connect(port, ADDRESS), "connect")).rejects.toThrow("ECONNREFUSED");
});

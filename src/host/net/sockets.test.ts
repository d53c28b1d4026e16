import dns from "node:dns";
import { connect, Socket } from "node:net";
import { Duplex } from "node:stream";
import { expect, onTestFinished, test, vi } from "vitest";
import { systemError } from "../../../harness/fixtures/system-errors.ts";
import { freePorts } from "../../../harness/processes/ports.ts";
import type { Input } from "../../common/io/inputs-and-effects.ts";
import { SlabPool } from "../../common/io/slab.ts";
import { Sockets } from "./sockets.ts";
import { plain } from "./transport.ts";

function sockets(): { sockets: Sockets; inputs: Input[]; told: string[] } {
  const inputs: Input[] = [];
  const told: string[] = [];

  const made = new Sockets({
    deliver: (input) => void inputs.push(input),
    logger: ({ message }) => void told.push(message),
    transports: {
      client: plain,
      secureClient: plain,
      election: plain,
      quorum: plain,
      observerMaster: plain,
      close: () => {},
    },
    clientBacklog: -1,
    bindRetries: 1,
    anonymousBytes: 2 ** 25,
    isIdentified: () => false,
  });

  onTestFinished(() => made.closeAll());
  return { sockets: made, inputs, told };
}

test.for(["ENOTFOUND", "EAI_AGAIN"])(
  "a server whose host name cannot be resolved yet listens as soon as it can: %s",
  async (code) => {
    const [port] = await freePorts(1);
    let resolves = false;

    const lookup = vi.spyOn(dns, "lookup").mockImplementation(((
      _host: string,
      ...rest: unknown[]
    ) => {
      const done = rest.at(-1) as (error: Error | null, address?: unknown, family?: number) => void;
      const all = (rest[0] as { all?: boolean }).all === true;
      if (!resolves) {
        done(systemError(code, "getaddrinfo"));
      } else if (all) {
        done(null, [{ address: "127.0.0.1", family: 4 }]);
      } else {
        done(null, "127.0.0.1", 4);
      }
    }) as unknown as typeof dns.lookup);
    onTestFinished(() => lookup.mockRestore());

    const { sockets: host, inputs, told } = sockets();
    host.listen({ type: "listen", port: "client", host: "zk-0.zk", number: port! });
    await expect.poll(() => told.length > 0).toBe(true);
    expect(told).toEqual([
      `The client port ${port} is not open yet: its host name zk-0.zk does not resolve. ` +
        "It is tried again every second.",
    ]);

    resolves = true;
    await expect.poll(() => inputs.length > 0).toBe(true);
    expect(inputs).toEqual([{ type: "LISTENING", port: "client" }]);

    const client = connect(port!, "127.0.0.1");
    await expect.poll(() => inputs.length > 1).toBe(true);
    client.destroy();
  },
);

test("an address of another machine causes an error at once", async () => {
  const { sockets: host, inputs } = sockets();
  host.listen({ type: "listen", port: "client", host: "192.0.2.1", number: 2181 });
  await expect.poll(() => inputs.length > 0).toBe(true);
  expect(inputs).toEqual([
    { type: "LISTEN_FAILED", port: "client", error: "the address does not belong to this machine" },
  ]);
});

test("a port between servers is open at each of its addresses until it is closed", async () => {
  const numbers = await freePorts(2);
  const { sockets: host, inputs } = sockets();

  for (const number of numbers) {
    host.listen({ type: "listen", port: "quorum", host: "127.0.0.1", number });
  }
  await expect.poll(() => inputs.length === 2).toBe(true);

  const reached = (port: number) =>
    new Promise<boolean>((resolve) => {
      const client = connect(port, "127.0.0.1", () => resolve(client.destroy() !== null));
      client.on("error", () => resolve(false));
    });
  expect(await Promise.all(numbers.map(reached))).toEqual([true, true]);

  host.unlisten("quorum");
  expect(await Promise.all(numbers.map(reached))).toEqual([false, false]);
});

test.for([
  { hosts: ["192.0.2.1", "127.0.0.1"], outcome: "LISTENING" },
  { hosts: ["127.0.0.1", "192.0.2.1"], outcome: "LISTENING" },
  { hosts: ["192.0.2.1", "203.0.113.1"], outcome: "LISTEN_FAILED" },
])("a port fails only if all its addresses are gone: $hosts", async ({ hosts, outcome }) => {
  const [port] = await freePorts(1);
  const { sockets: host, inputs, told } = sockets();

  for (const address of hosts) {
    host.listen({ type: "listen", port: "election", host: address, number: port! });
  }

  await expect.poll(() => told).toEqual([expect.stringContaining("is not open at 192.0.2.1")]);
  await expect.poll(() => inputs.map(({ type }) => type)).toEqual([outcome]);
});

test("small messages to a peer that does not read do not occupy a whole slab each", async () => {
  const [port] = await freePorts(1);
  const { sockets: host, inputs } = sockets();
  host.listen({ type: "listen", port: "client", host: "127.0.0.1", number: port! });
  await expect.poll(() => inputs.length > 0).toBe(true);
  const client = connect(port!, "127.0.0.1").pause();
  onTestFinished(() => void client.destroy());
  await expect.poll(() => inputs.length > 1).toBe(true);
  const socket = (inputs[1] as Extract<Input, { type: "SOCKET_ACCEPTED" }>).socket;

  // More than fits into the kernel's socket buffer.
  const zeros = Buffer.alloc(16 * 2 ** 20);
  host.write(socket, zeros, null);

  const pool = new SlabPool();
  const texts = Array.from({ length: 500 }, (_, i) => `message ${i};`);
  for (const text of texts) {
    const slab = pool.take(65_536);
    host.write(socket, slab.memory.subarray(0, slab.memory.write(text)), slab);
  }
  expect(pool.freeBytes).toBe(65_536);

  const expected = texts.join("");
  const received: Buffer[] = [];
  let left = zeros.length + expected.length;
  client.on("data", (chunk: Buffer) => {
    received.push(chunk);
    left -= chunk.length;
  });
  client.resume();
  await expect.poll(() => left === 0).toBe(true);
  expect(Buffer.concat(received).toString("latin1", zeros.length)).toBe(expected);
});

test("the parts of one turn's output leave together, and their slabs are released", async () => {
  const { sockets: host, inputs } = sockets();
  const calls = [];
  const stream = new Duplex({
    read: () => {},
    writev: (parts, done) => {
      calls.push(parts.map(({ chunk }) => chunk.toString()));
      done();
    },
  });
  host.join(stream, new Socket());

  const pool = Object.assign(new SlabPool(), { poison: 0xff });
  const value = "v".repeat(1000);
  for (const text of ["header", value, "stat"]) {
    const slab = pool.take(1024);
    const bytes = slab.memory.subarray(0, slab.memory.write(text));
    host.write(inputs[0].socket, bytes, slab, { hasMore: text !== "stat" });
  }

  expect(calls).toEqual([["header", value, "stat"]]);
  await expect.poll(() => pool.freeBytes).toBe(2 * 1024);
});

test("a write leaves a TLS socket corked while its peer's certificate is not checked", async () => {
  const sent = [];
  const stream = new Duplex({
    read: () => {},
    write: (chunk, _, done) => {
      sent.push(chunk.toString());
      done();
    },
  });
  Object.assign(stream, { encrypted: true }).cork();
  const connecting = vi.spyOn(plain, "connect").mockReturnValue(stream);
  onTestFinished(() => connecting.mockRestore());

  const { sockets: host } = sockets();
  host.connect({ socket: 2, host: "127.0.0.1", port: 1, to: "quorum", timeoutMs: 1000 });
  const slab = Object.assign(new SlabPool(), { poison: 0xff }).take(256);
  host.write(2, slab.memory.subarray(0, slab.memory.write("secret")), slab);
  expect(sent).toEqual([]);

  stream.uncork();
  expect(sent).toEqual(["secret"]);
});

test("a connection that this server closes while output waits is reported without an error", async () => {
  const [port] = await freePorts(1);
  const { sockets: host, inputs } = sockets();
  host.listen({ type: "listen", port: "client", host: "127.0.0.1", number: port! });
  await expect.poll(() => inputs.length > 0).toBe(true);

  // The client reads nothing, so the output stays in the server.
  const client = connect(port!, "127.0.0.1").pause();
  onTestFinished(() => void client.destroy());
  await expect.poll(() => inputs.length > 1).toBe(true);
  const { socket } = inputs[1] as Extract<Input, { type: "SOCKET_ACCEPTED" }>;

  for (let i = 0; i < 32; i++) host.write(socket, Buffer.alloc(2 ** 20), null);
  host.destroy(socket);
  await expect.poll(() => inputs.length > 2).toBe(true);
  expect(inputs.slice(2)).toEqual([{ type: "SOCKET_CLOSED", socket }]);
});

test("a paused connection can be written to after the other side's end, until it is resumed", async () => {
  const { sockets: host } = sockets();
  const stream = new Duplex({
    allowHalfOpen: false,
    read: () => {},
    write: (_, __, done) => done(),
  });

  host.join(stream, new Socket());
  host.pause(1);
  stream.push(null);
  stream.read(0);
  await new Promise(setImmediate);
  host.turnEnded();
  expect(stream.readableEnded).toBe(true);
  expect(stream.writableEnded).toBe(false);

  host.resume(1);
  host.turnEnded();
  expect(stream.writableEnded).toBe(true);
});

test("a peer that does not read its election messages is disconnected", async () => {
  const [port] = await freePorts(1);
  const { sockets: host, inputs } = sockets();
  host.listen({ type: "listen", port: "election", host: "127.0.0.1", number: port! });
  await expect.poll(() => inputs.length > 0).toBe(true);
  const client = connect(port!, "127.0.0.1").pause();
  onTestFinished(() => void client.destroy());
  await expect.poll(() => inputs.length > 1).toBe(true);
  for (let i = 0; i < 32; i++) host.write(1, Buffer.alloc(2 ** 20), null);
  await expect.poll(() => inputs.length > 2).toBe(true);
  expect(inputs.slice(2)).toEqual([{ type: "SOCKET_CLOSED", socket: 1 }]);
});

test("a closed election socket ends even if its peer never closes", async () => {
  const [port] = await freePorts(1);
  const { sockets: host, inputs } = sockets();
  host.listen({ type: "listen", port: "election", host: "127.0.0.1", number: port! });
  await expect.poll(() => inputs).toHaveLength(1);
  const peer = connect({ port: port!, host: "127.0.0.1", allowHalfOpen: true });
  onTestFinished(() => void peer.destroy());
  await expect.poll(() => inputs).toHaveLength(2);

  vi.useFakeTimers({ toFake: ["setTimeout"] });
  host.close(1);
  vi.advanceTimersByTime(60_000).useRealTimers();

  await expect.poll(() => inputs.slice(2)).toEqual([{ type: "SOCKET_CLOSED", socket: 1 }]);
});

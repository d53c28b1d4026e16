/**
 * What a server assumes of its sockets (docs/host-contract.md), as tests for any host and any
 * transport. The host connects to its own port, so a test sees both ends of a connection.
 */
import { randomBytes } from "node:crypto";
import { expect, test } from "vitest";
import type {
  Effect,
  Input,
  ListenPort,
  SocketId,
} from "../../src/common/io/inputs-and-effects.ts";
import { Slab } from "../../src/common/io/slab.ts";
import { freePorts } from "../processes/ports.ts";
import { ADDRESS, type ScriptedHost } from "./scripted-host.ts";

/** More bytes than fit into the kernel's buffers of a connection whose receiver does not read. */
export const FLOOD = randomBytes(16 * 2 ** 20);

/** How long a test looks for an input that must not come. A slow machine cannot fail that. */
export const QUIET_MS = 30;

const SLAB_BYTES = 65_536;

/** One end of a connection, as the server sees it. */
export class SocketEnd {
  readonly id: SocketId;
  readonly #host: ScriptedHost;

  constructor(host: ScriptedHost, id: SocketId) {
    this.#host = host;
    this.id = id;
  }

  get inputs(): Input[] {
    return this.#host.inputs.filter((input) => "socket" in input && input.socket === this.id);
  }

  get inputTypes(): Input["type"][] {
    return this.inputs.map(({ type }) => type);
  }

  get chunks(): Buffer[] {
    return this.inputs.flatMap((input) => ("chunk" in input ? [input.chunk] : []));
  }

  write(bytes: Buffer | string, slab: Slab | null = null): Effect {
    const buffer = typeof bytes === "string" ? Buffer.from(bytes) : bytes;
    return { type: "socket.write", socket: this.id, bytes: buffer, slab };
  }

  effect(verb: "drain" | "close" | "destroy" | "pause" | "resume"): Effect {
    return { type: `socket.${verb}`, socket: this.id };
  }

  gets(type: Input["type"]): Promise<Input> {
    return this.#host.until(type, () => this.inputs.find((input) => input.type === type));
  }

  /** Waits until this many bytes have arrived since the start, and returns all that have. */
  async receives(length: number): Promise<Buffer> {
    const arrived = () => this.chunks.reduce((sum, chunk) => sum + chunk.length, 0);
    await this.#host.until(`${length} bytes`, () => arrived() >= length);
    return Buffer.concat(this.chunks);
  }
}

/** Opens a port, and returns its number. */
export async function listen(host: ScriptedHost, port: ListenPort): Promise<number> {
  const [number] = (await freePorts(1)) as [number];
  host.emit({ type: "listen", port, host: ADDRESS, number });
  await host.until("LISTENING", () => host.inputsOf("LISTENING").some((it) => it.port === port));
  return number;
}

let lastSocketId = 0;

/** Begins to connect. */
export function dial(
  host: ScriptedHost,
  port: number,
  { timeoutMs = 600_000, address = ADDRESS } = {},
): SocketEnd {
  lastSocketId += 2;
  const socket = lastSocketId;
  host.emit({ type: "socket.connect", socket, host: address, port, to: "quorum", timeoutMs });
  return new SocketEnd(host, socket);
}

/** Connects the host to its own port, and returns both ends. */
export async function connectToItself(host: ScriptedHost, port: number) {
  const earlier = host.inputsOf("SOCKET_ACCEPTED").length;
  const dialed = dial(host, port);
  await dialed.gets("SOCKET_CONNECTED");

  const { socket } = await host.until(
    "SOCKET_ACCEPTED",
    () => host.inputsOf("SOCKET_ACCEPTED")[earlier],
  );
  return { dialed, accepted: new SocketEnd(host, socket) };
}

/** Declares the tests, for this port of the host that `start` returns. */
export function testSocketContract(start: () => Promise<ScriptedHost>, port: ListenPort): void {
  const open = async () => {
    const host = await start();
    const number = await listen(host, port);
    return { host, number, ...(await connectToItself(host, number)) };
  };

  testOpening(open, port);
  testSending(open);
  testClosing(open);
}

type Open = () => Promise<{
  host: ScriptedHost;
  number: number;
  dialed: SocketEnd;
  accepted: SocketEnd;
}>;

function testOpening(open: Open, port: ListenPort): void {
  test("an accepted socket is announced first, with an odd id that is never used again", async () => {
    const { host, number, accepted } = await open();
    host.emit(accepted.effect("destroy"));
    await accepted.gets("SOCKET_CLOSED");
    const { accepted: next } = await connectToItself(host, number);

    expect(next.id).not.toBe(accepted.id);
    for (const { id, inputs } of [accepted, next]) {
      expect(id % 2).toBe(1);
      expect(inputs[0]).toMatchObject({ type: "SOCKET_ACCEPTED", port, remote: { host: ADDRESS } });
    }
  });

  test("a client port that is in use is reported", async () => {
    const { host, number } = await open();
    host.emit({ type: "listen", port: "client", host: ADDRESS, number });

    const failure = await host.until("LISTEN_FAILED", () => host.inputsOf("LISTEN_FAILED")[0]);
    expect(failure).toMatchObject({ port: "client", error: "the port is in use" });
  });

  test("a closed port refuses new connections, and keeps those that it has", async () => {
    const { host, number, dialed, accepted } = await open();
    host.emit({ type: "unlisten", port }, dialed.write("still open"));
    const refused = dial(host, number);

    expect(await refused.gets("SOCKET_CLOSED")).toHaveProperty("error");
    expect(refused.inputTypes).toEqual(["SOCKET_CLOSED"]);
    expect(String(await accepted.receives(10))).toBe("still open");
  });

  test("a port is open only at the address that was given", async () => {
    const { host, number } = await open();
    const elsewhere = dial(host, number, { address: "::1", timeoutMs: 1000 });

    expect(await host.until("an outcome", () => elsewhere.inputTypes[0])).toBe("SOCKET_CLOSED");
  });

  test("the time limit for connecting does not end a connection that was made", async () => {
    const { host, number } = await open();

    // On a busy machine, the limit may really pass before the connection is made.
    for (let timeoutMs = 50; ; timeoutMs *= 2) {
      const end = dial(host, number, { timeoutMs });
      if ((await host.until("an outcome", () => end.inputTypes[0])) === "SOCKET_CLOSED") continue;

      await host.pass(timeoutMs + QUIET_MS);
      expect(end.inputTypes).toEqual(["SOCKET_CONNECTED"]);
      return;
    }
  });
}

function testSending(open: Open): void {
  test.for([
    { sizes: [SLAB_BYTES, 100, 40_000, 20_000] },
    { sizes: [FLOOD.length / 2, 1, SLAB_BYTES] },
  ])(
    "bytes arrive in order, and their memory is not released while they wait: $sizes",
    async ({ sizes }) => {
      const { host, dialed, accepted } = await open();

      const slabs: Slab[] = [];
      const writes: Effect[] = [];
      for (let at = 0; at < FLOOD.length;) {
        const size = sizes[writes.length % sizes.length]!;
        const slab = overwrittenSlab(Math.max(size, SLAB_BYTES));
        const length = FLOOD.copy(slab.memory, 0, at, at + size);
        slabs.push(slab);
        writes.push(accepted.write(slab.memory.subarray(0, length), slab));
        at += length;
      }
      host.emit(...writes);

      expect((await dialed.receives(FLOOD.length)).equals(FLOOD), "the same bytes").toBe(true);
      expect(Math.max(...slabs.map(({ generation }) => generation))).toBe(1);
    },
  );

  test("the memory of a turn's only write is not released before all of it is taken", async () => {
    const { host, dialed, accepted } = await open();
    const slab = overwrittenSlab(FLOOD.length);
    FLOOD.copy(slab.memory);
    host.emit(accepted.write(slab.memory, slab));

    expect((await dialed.receives(FLOOD.length)).equals(FLOOD), "the same bytes").toBe(true);
  });

  test.for(["accepted", "dialed"] as const)(
    "a paused %s socket gets no data, and its peer is not drained until it is resumed",
    async (side) => {
      const { host, dialed, accepted } = await open();
      const [reader, writer] = side === "accepted" ? [accepted, dialed] : [dialed, accepted];

      host.emit(reader.effect("pause"), writer.write(FLOOD), writer.effect("drain"));
      await host.pass(QUIET_MS);
      await host.pass(QUIET_MS);
      expect(reader.inputTypes).not.toContain("SOCKET_DATA");
      expect(writer.inputTypes).not.toContain("SOCKET_DRAINED");

      host.emit(reader.effect("resume"));
      await writer.gets("SOCKET_DRAINED");
      expect((await reader.receives(FLOOD.length)).equals(FLOOD), "the same bytes").toBe(true);
    },
  );

  test("a socket without output is drained once", async () => {
    const { host, accepted } = await open();
    host.emit(accepted.effect("drain"));
    await accepted.gets("SOCKET_DRAINED");
    await host.pass(QUIET_MS);

    expect(accepted.inputTypes).toEqual(["SOCKET_ACCEPTED", "SOCKET_DRAINED"]);
  });
}

function testClosing(open: Open): void {
  test("close sends all that was written, and then both ends are closed", async () => {
    const { host, dialed, accepted } = await open();
    host.emit(accepted.write(FLOOD), accepted.effect("close"));

    expect(await dialed.gets("SOCKET_CLOSED")).not.toHaveProperty("error");
    expect(Buffer.concat(dialed.chunks).equals(FLOOD), "the same bytes").toBe(true);
    await accepted.gets("SOCKET_CLOSED");
  });

  test("an accepted socket is closed when its peer closes, also after a pause", async () => {
    const { host, dialed, accepted } = await open();
    host.emit(accepted.effect("pause"), dialed.write("last"), dialed.effect("close"));
    await host.pass(QUIET_MS);
    host.emit(accepted.effect("resume"));

    await accepted.gets("SOCKET_CLOSED");
    expect(String(Buffer.concat(accepted.chunks))).toBe("last");
  });

  test("a paused socket with unread bytes can be closed", async () => {
    const { host, dialed, accepted } = await open();
    host.emit(accepted.effect("pause"), dialed.write("unread"), accepted.effect("close"));

    await accepted.gets("SOCKET_CLOSED");
    await dialed.gets("SOCKET_CLOSED");
  });

  test("destroy does not wait for a peer that reads nothing, and the peer learns of it", async () => {
    const { host, dialed, accepted } = await open();
    host.emit(dialed.effect("pause"), accepted.write(FLOOD), accepted.effect("destroy"));
    await accepted.gets("SOCKET_CLOSED");

    host.emit(dialed.effect("resume"));
    await dialed.gets("SOCKET_CLOSED");
  });

  test("SOCKET_CLOSED is the last input of a socket, whatever the server still does with it", async () => {
    const { host, dialed, accepted } = await open();
    const verbs = ["drain", "destroy", "drain", "pause", "resume", "close", "destroy"] as const;
    const everything = [...verbs.map((verb) => accepted.effect(verb)), accepted.write("late")];

    host.emit(...everything, dialed.write("late"));
    await accepted.gets("SOCKET_CLOSED");
    host.emit(...everything);
    await host.pass(QUIET_MS);

    const types = accepted.inputTypes;
    expect(types.slice(types.indexOf("SOCKET_CLOSED"))).toEqual(["SOCKET_CLOSED"]);
  });
}

/** A slab with one holder, which is used for something else as soon as it is free. */
function overwrittenSlab(bytes: number): Slab {
  return new Slab(bytes, ({ memory }) => memory.fill(0xee)).hold();
}

/** The client's real sockets, against listeners in this process. */
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { type AddressInfo, createServer, type Server, Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createServer as createTlsServer } from "node:tls";
import { beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { Authority, openssl } from "../../../harness/processes/certificates.ts";
import { connect } from "../connect.ts";
import type { TlsOptions } from "./socket.ts";
import { runtimeWith } from "./system-runtime.ts";

const HOST = "127.0.0.1";

/** Listens until the end of the test, and returns the port. */
async function listen(server: Server): Promise<number> {
  server.on("connection", (socket) => socket.on("error", () => {}));
  onTestFinished(() => void server.close());
  await once(server.listen(0, HOST), "listening");
  return (server.address() as AddressInfo).port;
}

/** Opens a socket through the real runtime, and records what the runtime reports. */
function open(port: number, tls?: TlsOptions) {
  const events: string[] = [];
  const chunks: Buffer[] = [];
  const perform = runtimeWith(tls).open({
    socketConnected: () => events.push("connected"),
    socketData: (_, chunk) => chunks.push(chunk),
    socketClosed: (_, error) => events.push(error ?? "closed"),
    timerFired: () => {},
    turnEnded: () => {},
    pending: false,
    waits: new Set(),
  });

  const write = (bytes: Buffer) => perform({ type: "socket.write", socket: 1, bytes });
  const destroy = () => perform({ type: "socket.destroy", socket: 1 });
  perform({ type: "socket.connect", socket: 1, address: { host: HOST, port } });
  onTestFinished(destroy);
  return { events, chunks, write, destroy };
}

const eventually = <T>(read: () => T) => expect.poll(read, { interval: 2 });

/** Opens a connection. `peer` is its other end. */
async function openPair() {
  const server = createServer();
  const client = open(await listen(server));
  const [peer] = (await once(server, "connection")) as [Socket];
  await eventually(() => client.events).toEqual(["connected"]);
  return { ...client, peer };
}

test("bytes arrive complete and in order, also if they exceed the socket's buffers", async () => {
  const { peer, write, chunks } = await openPair();
  const parts = [6_000_000, 1, 100_000, 1].map((size, index) => Buffer.alloc(size, index));
  const sent = Buffer.concat(parts);

  peer.pipe(peer);
  for (const part of parts) write(part);
  await eventually(() => chunks.reduce((sum, { length }) => sum + length, 0)).toBe(sent.length);
  expect(Buffer.concat(chunks).equals(sent)).toBe(true);
});

test("an orderly end is reported, and loses none of the last bytes", async () => {
  const { peer, events, chunks } = await openPair();
  peer.end("last");
  await eventually(() => events).toEqual(["connected", "closed"]);
  expect(chunks.join("")).toBe("last");
});

test("a reset is reported once, with its reason", async () => {
  const { peer, events } = await openPair();
  peer.resetAndDestroy();
  await eventually(() => events).toEqual(["connected", expect.stringContaining("ECONNRESET")]);
});

test("a destroyed socket is closed at once, and reports nothing more", async () => {
  const { peer, events, chunks, destroy } = await openPair();
  let isClosed = false;
  peer.resume().on("close", () => {
    isClosed = true;
  });

  destroy();
  peer.write("late");
  await eventually(() => isClosed).toBe(true);
  expect(events).toEqual(["connected"]);
  expect(chunks).toEqual([]);
});

test("small requests are not delayed by Nagle's algorithm", async () => {
  const connectSocket = vi.spyOn(Socket.prototype, "connect");
  onTestFinished(() => connectSocket.mockRestore());

  await openPair();
  expect(connectSocket.mock.calls.flat(2)).toContainEqual(
    expect.objectContaining({ noDelay: true }),
  );
});

describe.skipIf(!openssl)("TLS", () => {
  let ca: Buffer;

  /** A key, and its certificate for the name localhost but not for the address. */
  let identity: { key: Buffer; cert: Buffer };

  beforeAll(() => {
    const directory = mkdtempSync(join(tmpdir(), "zoetrope-client-tls-"));
    const authority = new Authority(directory);
    const pem = readFileSync(authority.issue("server", "/CN=server", { hosts: "DNS:localhost" }));
    ca = readFileSync(authority.certificate);
    identity = { key: pem, cert: pem };
    rmSync(directory, { recursive: true });
  });

  test("`connect` names the server, and shows the client's certificate", async () => {
    const server = createTlsServer({ ...identity, ca, requestCert: true });
    server.on("tlsClientError", (error) => server.emit("error", error));
    const zk = connect(`localhost:${await listen(server)}`, { tls: { ...identity, ca } });
    onTestFinished(() => zk.close());

    const [peer] = await once(server, "secureConnection");
    peer.on("error", () => {}).resume();
    expect(peer.servername).toBe("localhost");
    expect(peer.authorized).toBe(true);
  });

  test("a certificate for another host is refused", async () => {
    const { events } = open(await listen(createTlsServer(identity)), { ca });
    await eventually(() => events).not.toEqual([]);
    expect(events).toEqual([expect.stringContaining("does not match")]);
  });

  test("an unknown authority is refused, whatever the environment says", async () => {
    const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    vi.stubEnv("NODE_TLS_REJECT_UNAUTHORIZED", "0");
    onTestFinished(() => {
      vi.unstubAllEnvs();
      warn.mockRestore();
    });

    const { events } = open(await listen(createTlsServer(identity)), {});
    await eventually(() => events).not.toEqual([]);
    expect(events).toEqual([expect.stringContaining("unable to verify")]);
  });

  test("an invalid record ends the connection", async () => {
    const server = createTlsServer(identity, (peer) => peer.on("error", () => {}).write("hello"));
    const { events, chunks } = open(await listen(server), { ca, servername: "localhost" });
    const [plain] = await once(server, "connection");
    await eventually(() => chunks.join("")).toBe("hello");

    plain.write("This is no record of TLS.");
    await eventually(() => events).toEqual(["connected", expect.stringContaining("SSL")]);
  });
});

test("a key store is refused, because Node would trust the authorities in it", () => {
  expect(() => connect(HOST, { tls: { pfx: "store" } as TlsOptions })).toThrow("tls.pfx");
});

/** The client's real sockets, against listeners in this process. */
import { once } from "node:events";
import { type AddressInfo, createServer, type Server, Socket } from "node:net";
import { createServer as createTlsServer } from "node:tls";
import { describe, expect, onTestFinished, test, vi } from "vitest";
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

test("a distant server gets longer to accept than Node's 250 ms for each address", async () => {
  const connectSocket = vi.spyOn(Socket.prototype, "connect");
  onTestFinished(() => connectSocket.mockRestore());

  await openPair();
  const [options] = connectSocket.mock.calls.flat(2);
  expect(options).toHaveProperty("autoSelectFamilyAttemptTimeout", 2000);
});

/**
 * A key that protects nothing, and its self-signed certificate. The certificate is valid from 2000
 * to 2999, for the name localhost but not for its address. So these tests need no `openssl`.
 */
const IDENTITY = {
  key: `-----BEGIN PRIVATE KEY-----
MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQg3QyeRlt1EcpZe+AF
NBE5zKUhP4KDIJxxBhcZIvCExz6hRANCAASaKJfUyi2WxZFtUpL2x1sB0hrX7bvi
Q1jrMj+qwiKwxMurNf4D23Nyddtwy0N3obAeyoX2u6xV0rF7pRAOsVlb
-----END PRIVATE KEY-----`,
  cert: `-----BEGIN CERTIFICATE-----
MIIBRjCB7KADAgECAgEBMAoGCCqGSM49BAMCMA8xDTALBgNVBAMMBHRlc3QwIBcN
MDAwMTAxMDAwMDAwWhgPMjk5OTEyMzEwMDAwMDBaMA8xDTALBgNVBAMMBHRlc3Qw
WTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAASaKJfUyi2WxZFtUpL2x1sB0hrX7bvi
Q1jrMj+qwiKwxMurNf4D23Nyddtwy0N3obAeyoX2u6xV0rF7pRAOsVlbozcwNTAU
BgNVHREEDTALgglsb2NhbGhvc3QwHQYDVR0OBBYEFJ+BIV8FoafSGxRgZvLhLl7F
ZGOcMAoGCCqGSM49BAMCA0kAMEYCIQCpqHFSK5DTp9w1VU9ZCzJbPjv7YnUwPwOY
bSOF3YfHjwIhAJ9PqhEXGlQ6DG1+SS1gi6rzw5PHJKW8YQlWujo7OeLO
-----END CERTIFICATE-----`,
};

describe("TLS", () => {
  const ca = IDENTITY.cert;

  test("`connect` names the server, and shows the client's certificate", async () => {
    const server = createTlsServer({ ...IDENTITY, ca, requestCert: true });
    server.on("tlsClientError", (error) => server.emit("error", error));
    const zk = connect(`localhost:${await listen(server)}`, { tls: { ...IDENTITY, ca } });
    onTestFinished(() => zk.close());

    const [peer] = await once(server, "secureConnection");
    peer.on("error", () => {}).resume();
    expect(peer.servername).toBe("localhost");
    expect(peer.authorized).toBe(true);
  });

  test("a certificate for another host is refused", async () => {
    const { events } = open(await listen(createTlsServer(IDENTITY)), { ca });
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

    const { events } = open(await listen(createTlsServer(IDENTITY)), {});
    await eventually(() => events).not.toEqual([]);
    expect(events).toEqual([expect.stringContaining("self-signed")]);
  });

  test("an invalid record ends the connection", async () => {
    const server = createTlsServer(IDENTITY, (peer) => peer.on("error", () => {}).write("hello"));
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

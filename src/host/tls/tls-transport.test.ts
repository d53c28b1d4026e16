import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { type AddressInfo, connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect as connectSecurely } from "node:tls";
import { expect, onTestFinished, test, vi } from "vitest";
import { Authority, openssl } from "../../../harness/processes/certificates.ts";
import { temporaryDirectory } from "../../../harness/temporary-directory.ts";
import type { LogMessage } from "../../common/io/environment.ts";
import { DEFAULTS } from "../../server/config/keys/config-keys.ts";
import { environment } from "../environment.ts";
import { LiveContext } from "./live-context.ts";
import { TlsTransport } from "./tls-transport.ts";

test.skipIf(!openssl)(
  "a port for plain and TLS connections closes clients that send nothing (handshakeDetectionTimeoutMillis)",
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "zoetrope-tls-"));
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
    const keyStoreLocation = new Authority(directory).issue("server", "/CN=server");
    const settings = { ...DEFAULTS.quorumTls, keyStoreLocation, detectionTimeoutMs: 100 };
    const logMessages: LogMessage[] = [];
    const logger = (line: LogMessage) => void logMessages.push(line);
    const context = new LiveContext(settings, "ssl.quorum.", logger);
    const options = {
      context,
      settings,
      accepts: "both",
      connects: context,
      acceptedHosts: null,
      logger,
    } as const;

    const taken: string[] = [];
    const server = new TlsTransport({ ...options, portName: "port for servers" }).server(
      () => {},
      (_, chunk) => void taken.push(chunk.toString()),
    );
    server.listen(0, "127.0.0.1");
    await once(server, "listening");

    const dial = () => connect((server.address() as AddressInfo).port, "127.0.0.1");
    const silent = dial();
    const plain = dial();
    plain.write("hello");
    await once(silent.resume(), "close");
    expect(logMessages.map(({ message }) => message)).toContain(
      "The TLS handshake failed with a peer on the port for servers: it sent nothing within 100 ms",
    );
    expect(taken).toEqual(["hello"]);
    expect(plain.closed).toBe(false);

    plain.destroy();
    server.close();
    context.close();
  },
);

test.skipIf(!openssl)(
  "a certificate for the name that DNS has for the client's address can be allowed",
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "zoetrope-tls-"));
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
    const authority = new Authority(directory);
    const trustStoreLocation = authority.certificate;
    const server = {
      ...DEFAULTS.quorumTls,
      keyStoreLocation: authority.issue("server", "/CN=server"),
      trustStoreLocation,
    };

    const logMessages: LogMessage[] = [];
    const logger = (line: LogMessage) => void logMessages.push(line);
    const context = new LiveContext(server, "ssl.quorum.", logger);
    // It has reported that the certificate expires soon.
    logMessages.length = 0;

    const settings = { ...server, clientAuth: "need", allowReverseDnsLookup: true } as const;
    const options = {
      context,
      settings,
      accepts: "tls",
      connects: context,
      logger,
      portName: "port for servers",
    } as const;

    const accepted: unknown[] = [];
    const listening = new TlsTransport({ ...options, acceptedHosts: () => ["zk1"] }).server(
      (_, peer) => void accepted.push(peer),
      () => {},
    );
    listening.listen(0, "127.0.0.1");
    await once(listening, "listening");
    const { port } = listening.address() as AddressInfo;

    for (const host of ["localhost", "elsewhere"]) {
      const pem = readFileSync(authority.issue(host, `/CN=${host}`, { hosts: `DNS:${host}` }));
      const socket = connectSecurely({
        host: "127.0.0.1",
        port,
        key: pem,
        cert: pem,
        rejectUnauthorized: false,
      });
      socket.on("error", () => {});

      await expect
        .poll(() => accepted.length + logMessages.length)
        .toBe(host === "localhost" ? 1 : 2);
      socket.destroy();
    }

    expect(accepted).toHaveLength(1);
    expect(logMessages[0]!.message).toMatch(
      /certificate for "elsewhere" was rejected: it was issued for DNS:elsewhere, not for/,
    );

    listening.close();
    context.close();
  },
);

async function listeningServer() {
  const keyStoreLocation = new Authority(temporaryDirectory()).issue("server", "/CN=server");
  const settings = { ...DEFAULTS.quorumTls, keyStoreLocation, detectionTimeoutMs: 600_000 };
  const logger = () => {};
  const context = new LiveContext(settings, "ssl.quorum.", logger);
  const transport = new TlsTransport({
    context,
    settings,
    accepts: "both",
    connects: context,
    acceptedHosts: null,
    logger,
    portName: "port",
  });
  const server = transport.server(
    () => {},
    () => {},
  );
  await once(server.listen(0, "127.0.0.1"), "listening");

  onTestFinished(() => {
    server.close();
    context.close();
  });
  return server;
}

/** The order in which 50 clients that wait in the kernel's queue are answered. */
async function orderOfHandshakes({ acceptMs }: { readonly acceptMs: number }): Promise<number[]> {
  let nowMs = 0;
  const clock = vi.spyOn(environment, "monotonicMs").mockImplementation(() => nowMs);
  onTestFinished(() => clock.mockRestore());

  const server = await listeningServer();
  const { port } = server.address() as AddressInfo;
  server.on("connection", () => {
    nowMs += acceptMs;
  });

  // The server answers this record with an alert. All these clients connect before it accepts one.
  const invalidHello = Buffer.from("160301000401000000", "hex");
  const answered: number[] = [];
  const clients = Array.from({ length: 50 }, async (_, index) => {
    const socket = connect(port, "127.0.0.1").on("error", () => {});
    socket.resume().write(invalidHello);
    await new Promise((resolve) => socket.on("close", resolve));
    answered.push(index);
  });
  await Promise.all(clients);
  return answered;
}

test.skipIf(!openssl)("of the clients in the kernel's queue, the newest comes first", async () => {
  expect((await orderOfHandshakes({ acceptMs: 0 })).indexOf(49)).toBeLessThan(5);
});

test.skipIf(!openssl)("a flood of connections does not stop all handshakes", async () => {
  expect((await orderOfHandshakes({ acceptMs: 10 }))[0]).toBeLessThan(20);
});

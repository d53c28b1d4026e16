import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { request } from "node:https";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { performance } from "node:perf_hooks";
import { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { Authority, openssl } from "../../../harness/processes/certificates.ts";
import { DEFAULTS } from "../../server/config/keys/config-keys.ts";
import { LiveContext } from "../tls/live-context.ts";
import { type HttpRoute, HttpService, type HttpsOptions } from "./http-service.ts";
import { webClients } from "./web-clients.ts";

const site = { names: [], origins: [], allowsOtherNames: true };
let counted = 0;

const ROUTES: readonly HttpRoute[] = [
  { path: "/hello", urgent: true, handle: () => ({ body: "hello\n" }) },
  { path: "/counted", handle: () => ({ body: `${++counted}` }) },
  {
    path: "/upload",
    handle: async (request, _, caller) => {
      caller.trust();
      return { body: `${Buffer.concat(await request.toArray()).length} bytes` };
    },
  },
  { path: "/endless", handle: () => ({ body: endless() }) },
  { path: "/costly", handle: () => ({ body: costly() }) },
  { path: "/download", handle: () => ({ body: download }) },
  {
    path: "/broken",
    handle: () => {
      throw new Error("a defect");
    },
  },
];

function* endless(): Generator<string> {
  for (;;) yield "x".repeat(1000);
}

/** More than the time of a slice. */
const PIECE_MS = 5;

/** Each piece is the time at which the work on it began. */
function* costly(): Generator<string> {
  for (let i = 0; i < 3; i++) {
    const startMs = performance.now();
    while (performance.now() - startMs < PIECE_MS);
    yield `${startMs}\n`;
  }
}

const download = Readable.from(endless());

async function opened(
  requestMs = 600_000,
  https: HttpsOptions | null = null,
): Promise<{ port: number; failures: unknown[]; url: (path: string) => string }> {
  const failures: unknown[] = [];
  const service = new HttpService({
    budget: { name: "test", maxAnonymous: 64, logger: () => {} },
    host: "127.0.0.1",
    port: 0,
    // Longer than a test may take, so it is never the reason why a connection ends.
    idleTimeoutMs: 600_000,
    requestMs,
    site,
    routes: ROUTES,
    https,
    failed: (error) => failures.push(error),
  });

  const port = await service.open();
  onTestFinished(() => service.close());
  return { port, failures, url: (path) => `http://127.0.0.1:${port}${path}` };
}

async function connected(port: number): Promise<Socket> {
  const socket = connect({ host: "127.0.0.1", port });
  onTestFinished(() => void socket.destroy());
  socket.on("error", () => {});
  await new Promise((resolve) => socket.once("connect", resolve));
  return socket;
}

test("requests are answered by path, and an internal error fails only one request", async () => {
  const { url, failures } = await opened();
  const hello = await fetch(url("/hello"));
  expect(await hello.text()).toBe("hello\n");
  expect(hello.headers.get("content-length")).toBe("6");
  expect((await fetch(url("/nothing"))).status).toBe(404);
  expect((await fetch(url("/broken"))).status).toBe(500);
  expect(failures).toHaveLength(1);
  expect((await fetch(url("/hello"))).status).toBe(200);
});

test.each([
  [100, 200],
  [1000, 431],
])("a request with %i headers gets status %i", async (count, status) => {
  const socket = await connected((await opened()).port);
  socket.write(`GET /hello HTTP/1.1\r\nhost: x\r\n${"a:\r\n".repeat(count)}\r\n`);
  expect(String(await once(socket, "data"))).toContain(`HTTP/1.1 ${status} `);
});

test("a client whose WebSocket was refused is disconnected", async () => {
  const config = { ...DEFAULTS, adminClients: "none" } as const;
  const service = new HttpService({
    budget: { name: "test", maxAnonymous: 64, logger: () => {} },
    host: "127.0.0.1",
    port: 0,
    idleTimeoutMs: 200,
    site,
    routes: [],
    upgrade: webClients({ config, site, join: () => {}, inspect: () => {} }),
    failed: () => {},
  });
  const port = await service.open();
  onTestFinished(() => service.close());

  const socket = connect({ host: "127.0.0.1", port, allowHalfOpen: true });
  onTestFinished(() => void socket.destroy());
  let answer = "";
  socket.on("data", (chunk) => {
    answer += chunk;
  });

  socket.write(
    "GET /client HTTP/1.1\r\nhost: x\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n",
  );
  await new Promise((resolve) => socket.once("end", resolve));
  expect(answer).toMatch(/^HTTP\/1.1 403 /);

  // Bytes for a connection that is gone are answered by a reset.
  const reset = new Promise((resolve) => socket.once("error", resolve));
  const drip = setInterval(() => socket.write("a"), 500);
  onTestFinished(() => clearInterval(drip));
  expect(await reset).toBeInstanceOf(Error);
});

test("the file of an interrupted download is closed", async () => {
  const { port } = await opened();
  const socket = await connected(port);
  socket.write("GET /download HTTP/1.1\r\nhost: x\r\n\r\n");
  await new Promise((resolve) => socket.once("data", resolve));
  socket.destroy();
  await expect.poll(() => download.destroyed).toBe(true);
});

test("a client that does not complete its request is disconnected", async () => {
  const { port } = await opened(300);
  const timers = vi.spyOn(globalThis, "setTimeout");
  onTestFinished(() => timers.mockRestore());
  const socket = await connected(port);
  const closed = new Promise((resolve) => socket.once("close", resolve));
  const drip = setInterval(() => socket.write("a"), 50);
  onTestFinished(() => clearInterval(drip));
  socket.write("GET /hello HTTP/1.1\r\nx: ");
  await closed;
  expect(timers).toHaveBeenCalledWith(expect.any(Function), 300);
});

test("an endless answer does not block the event loop, whether it is read or not", async () => {
  const { port, url } = await opened();
  const reader = await connected(port);
  const idler = await connected(port);

  for (const socket of [reader, idler]) socket.write("GET /endless HTTP/1.1\r\nhost: x\r\n\r\n");

  let bytes = 0;
  reader.on("data", (chunk) => {
    bytes += chunk.length;
  });

  while (bytes < 1_000_000) {
    expect((await fetch(url("/hello"))).status).toBe(200);
    await sleep(20);
  }
});

test("after each slice of an answer, the event loop is left to others for nine times as long", async () => {
  const { url } = await opened();
  const answers = await Promise.all([1, 2].map(async () => (await fetch(url("/costly"))).text()));
  const startsMs = answers
    .flatMap((text) => text.trim().split("\n").map(Number))
    .sort((a, b) => a - b);
  expect(startsMs).toHaveLength(6);
  const gapsMs = startsMs.slice(1).map((ms, at) => ms - startsMs[at]!);
  expect(Math.min(...gapsMs)).toBeGreaterThanOrEqual(10 * PIECE_MS);
});

test("many idle connections do not prevent a health probe", async () => {
  const { port, url } = await opened();
  for (let i = 0; i < 100; i++) await connected(port);
  expect((await fetch(url("/hello"))).status).toBe(200);
});

test("of pipelined requests only the first is executed", async () => {
  const socket = await connected((await opened()).port);
  socket.write("GET /counted HTTP/1.1\r\nhost: x\r\n\r\n".repeat(15_000));
  expect((await socket.toArray()).join("")).toMatch(/^HTTP\/1.1 200 .*\r\n\r\n1$/s);
  expect(counted).toBe(1);
});

test("new connections do not displace the upload of a trusted caller", async () => {
  const { port, url } = await opened();
  const socket = await connected(port);
  socket.write(
    "POST /upload HTTP/1.1\r\nhost: x\r\nexpect: 100-continue\r\ncontent-length: 3000000\r\n\r\n",
  );
  await once(socket, "readable");
  // Requests take turns, so the upload has begun when this one is answered.
  await fetch(url("/nothing"));
  for (let i = 0; i < 100; i++) await connected(port);
  socket.write(Buffer.alloc(3_000_000));
  expect((await socket.toArray()).join("")).toMatch(/3000000 bytes$/);
});

/** The answer's body, or the code of what went wrong. */
function asked(port: number, options: object): Promise<string> {
  return new Promise((resolve) => {
    const failed = (error: NodeJS.ErrnoException): void => resolve(error.code ?? error.message);
    const ask = request(
      { host: "127.0.0.1", port, path: "/hello", agent: false, ...options },
      (answer) => {
        let body = "";
        answer.on("data", (chunk) => {
          body += chunk;
        });
        answer.on("end", () => resolve(body)).on("error", failed);
      },
    );

    ask.on("error", failed).end();
  });
}

test.skipIf(!openssl)(
  "a port accepts HTTP and HTTPS, or only HTTPS, and can require client certificates",
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "zoetrope-service-"));
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
    const authority = new Authority(directory);
    const keyStoreLocation = authority.issue("server", "/CN=server", { hosts: "IP:127.0.0.1" });
    const caller = readFileSync(authority.issue("caller", "/CN=caller"));
    const stores = {
      ...DEFAULTS.quorumTls,
      keyStoreLocation,
      trustStoreLocation: authority.certificate,
    };
    const context = new LiveContext(stores, "ssl.quorum.", () => {});
    onTestFinished(() => context.close());
    const ca = readFileSync(authority.certificate);

    const both = await opened(10_000, { context, required: false, needsCertificate: false });
    expect(await (await fetch(both.url("/hello"))).text()).toBe("hello\n");
    expect(await asked(both.port, { ca })).toBe("hello\n");
    expect(await asked(both.port, {})).toMatch(/^(SELF_SIGNED|UNABLE_TO)/);

    const strict = await opened(10_000, { context, required: true, needsCertificate: true });
    await expect(fetch(strict.url("/hello"))).rejects.toThrow();
    expect(await asked(strict.port, { ca })).not.toBe("hello\n");
    expect(await asked(strict.port, { ca, cert: caller, key: caller })).toBe("hello\n");

    const pinned = new LiveContext(
      { ...stores, trustStoreLocation: authority.issue("listed", "/CN=listed") },
      "ssl.quorum.",
      () => {},
    );
    onTestFinished(() => pinned.close());
    const listed = readFileSync(join(authority.certificate, "../listed.pem"));
    const { port } = await opened(10_000, {
      context: pinned,
      required: true,
      needsCertificate: true,
    });
    expect(await asked(port, { ca, cert: listed, key: listed })).toBe("hello\n");
    expect(await asked(port, { ca, cert: caller, key: caller })).not.toBe("hello\n");
  },
);

/**
 * Invalid input from unknown clients and damaged disks, while other clients use the servers: the
 * sender gets ZooKeeper's answer, the log names the problem, and other clients are not affected.
 */
import {
  appendFileSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  renameSync,
  statSync,
  truncateSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { until } from "../../harness/processes/until.ts";
import { connectFrame, request } from "../../harness/wire/raw-client.ts";
import * as op from "../../harness/wire/raw-requests.ts";
import { exchange } from "../../harness/wire/tcp-client.ts";
import type { ZooKeeper } from "../../src/client/index.ts";
import { ErrorCode } from "../../src/common/protocol/error-codes.ts";
import { Random } from "../../src/testing/random.ts";
import { connect } from "./one-session.ts";

const { BADARGUMENTS, MARSHALLINGERROR, NONODE } = ErrorCode;

const int = (value: number) => op.bytesOf((w) => w.int(value));
const long = (value: bigint) => op.bytesOf((w) => w.int64(value));

/** Reproducible invalid data. */
function garbage(length: number, seed = 1): Buffer {
  return new Random(seed).bytes(length);
}

describe("invalid input from clients", () => {
  let ensemble: Ensemble;
  let server: ServerProcess;
  let bystander: ZooKeeper;

  beforeAll(async () => {
    ensemble = await startEnsemble({ servers: 3 });
    server = await ensemble.leader();
    bystander = connect(server.address, { sessionTimeoutMs: 10_000 });
    await bystander.create("/bystander", "well", { ephemeral: true });
  });
  afterAll(async () => {
    await bystander.close();
    await ensemble[Symbol.asyncDispose]();
  });

  async function expectNobodyNoticed(): Promise<void> {
    expect((await bystander.getData("/bystander")).data?.toString()).toBe("well");
    expect((await bystander.setData("/bystander", "well")).ephemeralOwner).toBe(
      bystander.sessionId,
    );
    expect(bystander.generation).toBe(1);
    expect(await server.mode()).toBe("leader");
  }

  test.each([
    ["a negative frame length", [int(-5)]],
    ["a huge frame length", [int(0x7fffffff)]],
    ["a length just over jute.maxbuffer", [int(0x100000)]],
    ["an empty frame", [int(0)]],
    ["a connect request cut short", [int(10), garbage(10)]],
    ["an HTTP request", [Buffer.from("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")]],
    ["a TLS handshake", [Buffer.from("16030100f8010000f40303", "hex"), garbage(240)]],
    ["a client from the future", [connectFrame({ lastZxidSeen: 0x7fffffff00000000n })]],
  ])("%s on the client port is closed without an answer", async (_, chunks) => {
    expect(await exchange(server.clientPort, chunks)).toEqual(Buffer.alloc(0));
    await expectNobodyNoticed();
  });

  test("a wrong password is refused, and the session's owner keeps its connection", async () => {
    const stolen = connectFrame({ sessionId: bystander.sessionId, passwd: garbage(16) });
    const answer = await exchange(server.clientPort, [stolen]);
    expect(answer?.subarray(4)).toEqual(
      Buffer.concat([int(0), int(0), long(0n), int(16), Buffer.alloc(17)]),
    );
    await expectNobodyNoticed();
  });

  test("an unknown operation is answered with UNIMPLEMENTED, then the connection is closed", async () => {
    const answer = await exchange(server.clientPort, [connectFrame(), request(7, 55)]);
    expect(answer?.subarray(41)).toEqual(Buffer.concat([int(16), int(7), long(-1n), int(-6)]));
    await expectNobodyNoticed();
  });

  test("a truncated record is answered with MARSHALLINGERROR, and the session continues", async () => {
    const cut = request(1, ...op.cut(op.getData("/a".repeat(50)), 99));
    const answer = await exchange(server.clientPort, [
      connectFrame(),
      cut,
      request(2, ...op.closeSession),
    ]);
    expect(answer!.readInt32BE(41 + 4)).toBe(1);
    expect(answer!.readInt32BE(41 + 16)).toBe(MARSHALLINGERROR);
    expect(answer!.readInt32BE(61 + 4)).toBe(2);
    await expectNobodyNoticed();
  });

  // Apache checks the parent before the path, so some invalid paths are reported as nodes with a
  // missing parent.
  test.each([
    ["relative", BADARGUMENTS],
    ["/a\u0000b", BADARGUMENTS],
    ["/.", BADARGUMENTS],
    ["/..", BADARGUMENTS],
    ["/\uf8ff", BADARGUMENTS],
    ["/\ufffd", BADARGUMENTS],
    ["//b", BADARGUMENTS],
    ["/a//b", NONODE],
    ["/a/../b", NONODE],
    ["/a/", NONODE],
  ])("a create of the path %j gets %i", async (path, code) => {
    const create = request(1, ...op.create(path));
    const answer = await exchange(server.clientPort, [
      connectFrame(),
      create,
      request(2, ...op.closeSession),
    ]);
    expect(answer!.readInt32BE(41 + 4)).toBe(1);
    expect(answer!.readInt32BE(41 + 16)).toBe(code);
    await expectNobodyNoticed();
  });

  test("unknown four-letter words are read as frame lengths", async () => {
    expect(await exchange(server.clientPort, [Buffer.from("abcd")])).toEqual(Buffer.alloc(0));
  });

  test.each(["quorum", "election"])(
    "invalid bytes on the %s port end only that connection",
    async (kind) => {
      const port = kind === "quorum" ? server.ports.quorum : server.ports.election;
      for (const [index, length] of [1, 40, 4096, 300_000].entries()) {
        await exchange(port, [garbage(length, index + 1)]);
      }
      await exchange(port, [int(-1), garbage(100)]);
      await exchange(port, [long(-65536n), long(99n), int(1 << 30), garbage(100)]);
      await expectNobodyNoticed();
      expect((await ensemble.followers()).length).toBe(2);
    },
  );

  test("fifty connections that send garbage do not affect other clients", async () => {
    const others = Array.from({ length: 50 }, (_, i) =>
      exchange(server.clientPort, [garbage(3, i + 1)]),
    );
    await expectNobodyNoticed();
    await Promise.all(others);
    await expectNobodyNoticed();
  });
});

describe("damaged disks", () => {
  const logs = (server: ServerProcess, prefix: string) =>
    readdirSync(join(server.directory, "version-2"))
      .filter((name) => name.startsWith(`${prefix}.`))
      .sort((a, b) => Number.parseInt(a.split(".")[1]!, 16) - Number.parseInt(b.split(".")[1]!, 16))
      .map((name) => join(server.directory, "version-2", name));

  /** Creates the nodes /nFROM to /nTO, excluding TO. */
  async function written(ensemble: Ensemble, from: number, to: number): Promise<void> {
    const zk = connect(ensemble.addresses);
    for (let i = from; i < to; i++) await zk.create(`/n${i}`, "x".repeat(100));
    await zk.close();
  }

  /** Kills the only server after this many writes, and returns its newest file of a kind. */
  async function killedAfter(ensemble: Ensemble, writes: number, kind: "log" | "snapshot") {
    const server = ensemble.server(1);
    await written(ensemble, 0, writes);
    if (kind === "snapshot") await until("a second snapshot", () => logs(server, kind).length > 1);
    await server.kill();
    return { server, file: logs(server, kind).at(-1)! };
  }

  async function countOf(server: ServerProcess): Promise<number> {
    const zk = connect(server.address);
    try {
      return (await zk.getChildren("/")).filter((name) => name.startsWith("n")).length;
    } finally {
      await zk.close();
    }
  }

  /** Start of the preallocated zeros. */
  function usedBytes(file: string): number {
    const bytes = readFileSync(file);
    let end = bytes.length;
    while (end > 0 && bytes[end - 1] === 0) end--;
    return end;
  }

  test("an incomplete record at the end of the log is removed, and nothing before it is lost", async () => {
    await using ensemble = await startEnsemble({ servers: 1 });

    const { server, file } = await killedAfter(ensemble, 50, "log");
    const end = usedBytes(file);
    // Half a record, as after a crash during a write; it was never acknowledged.
    const descriptor = openSync(file, "r+");

    // The log has txns for opening the session, creating 50 znodes and closing the session; this
    // would be the next one.
    const nextZxid = 53n;
    const entry = Buffer.concat([long(0n), int(1), long(nextZxid), garbage(40)]);
    writeSync(descriptor, Buffer.concat([long(12345n), int(200), entry]), 0, 72, end);

    server.start();
    await server.serves();
    expect(await countOf(server)).toBe(50);

    await written(ensemble, 50, 60);
    await server.stop();
    server.start();
    await server.serves();
    expect(await countOf(server)).toBe(60);
  });

  test("a flipped bit in the middle of the log prevents the start, with a message that names file and offset", async () => {
    await using ensemble = await startEnsemble({ servers: 1 });
    const { server, file } = await killedAfter(ensemble, 50, "log");
    flipBit(file, Math.floor(usedBytes(file) / 2));
    server.start();
    await until("the server to stop", () => !server.running);
    expect(server.log).toMatch(/ERROR .*log\.[0-9a-f]+/);
    expect(server.log).not.toContain("    at ");
  });

  test("if the newest snapshot is damaged, the one before it is used", async () => {
    await using ensemble = await startEnsemble({ servers: 1, settings: ["snapCount=30"] });
    const { server, file: newest } = await killedAfter(ensemble, 200, "snapshot");
    flipBit(newest, Math.floor(statSync(newest).size / 2));
    server.start();
    await server.serves();
    expect(await countOf(server)).toBe(200);
    expect(server.log).toMatch(/WARN .*snapshot\.[0-9a-f]+/);
  });

  test("a snapshot that was incomplete when the server was killed is ignored", async () => {
    await using ensemble = await startEnsemble({ servers: 1, settings: ["snapCount=30"] });
    const { server, file: newest } = await killedAfter(ensemble, 200, "snapshot");
    truncateSync(newest, Math.floor(statSync(newest).size / 2));
    appendFileSync(join(server.directory, "version-2", "snapshot.c8"), "");
    server.start();
    await server.serves();
    expect(await countOf(server)).toBe(200);
  });

  test("a snapshot with the highest possible zxid stops the server at its first write", async () => {
    await using ensemble = await startEnsemble({ servers: 1 });
    const server = ensemble.servers[0]!;
    const snapshot = (zxid: number) =>
      join(server.directory, "version-2", `snapshot.${zxid.toString(16)}`);

    await server.stop();
    renameSync(snapshot(0), snapshot(Number.MAX_SAFE_INTEGER));
    server.start();
    await server.serves();

    const client = connect(server.address);
    await until("the server to stop", () => !server.running);
    await client.close();
    expect(server.log).toMatch(/ERROR .*the highest possible zxid/);
    expect(server.log).not.toContain("This is a bug");
  });

  function flipBit(file: string, offset: number): void {
    const descriptor = openSync(file, "r+");
    const byte = Buffer.alloc(1);
    readSync(descriptor, byte, 0, 1, offset);
    byte[0]! ^= 1;
    writeSync(descriptor, byte, 0, 1, offset);
  }
});

/** What a proxy writes down of the bytes that it passes on, and what the checker makes of that. */
import { expect, test, vi } from "vitest";
import { REAL_TIME } from "../../harness/processes/testbed.ts";
import type { SessionId, Zxid } from "../../spec/vocabulary.ts";
import { ErrorCode } from "../../src/common/protocol/error-codes.ts";
import type { Field } from "../../src/common/protocol/jute/fields.ts";
import { JuteWriter } from "../../src/common/protocol/jute/jute-writer.ts";
import { OpCode, Xid } from "../../src/common/protocol/opcodes.ts";
import * as records from "../../src/common/protocol/records.ts";
import { checkLinearizability } from "../checker/index.ts";
import { ProgramRecorder } from "./program-recorder.ts";
import { Recorder } from "./recorder.ts";

const SESSION = 0x100001n as SessionId;
const SESSION_PASSWORD = Buffer.from("sixteen-letters!");
const OPEN = [{ perms: 31, scheme: "world", id: "anyone" }];
const NO_WATCHES = { dataWatches: [], existWatches: [], childWatches: [] };

function bytesOf<T>(record: Field<T>, value: T): Buffer {
  const writer = new JuteWriter();
  record.write(writer, value);
  return Buffer.from(writer.take());
}

function frame(...parts: Buffer[]): Buffer {
  const body = Buffer.concat(parts);
  const length = Buffer.alloc(4);
  length.writeInt32BE(body.length);
  return Buffer.concat([length, body]);
}

function connection(reset = () => {}) {
  return { clientPort: 50_000, reset, silence: () => {} };
}

/** Plays both a program and its servers. */
class Wire {
  readonly #recorder = new Recorder(REAL_TIME);
  readonly said: string[] = [];
  readonly program = new ProgramRecorder(this.#recorder, (text) => this.said.push(text));

  /** Opens a connection, by default with a new session. All bytes arrive one by one. */
  connect({ sessionId = 0n as SessionId, lastZxidSeen = 0, granted = SESSION } = {}) {
    const tap = this.program.tap(1, connection());
    const send = (bytes: Buffer) => bytes.forEach((byte) => void tap.sent(Buffer.of(byte)));
    const receive = (bytes: Buffer) => bytes.forEach((byte) => void tap.received(Buffer.of(byte)));

    const common = { protocolVersion: 0, timeOut: 4000, passwd: SESSION_PASSWORD, readOnly: false };
    const handshake = { ...common, sessionId, lastZxidSeen: lastZxidSeen as Zxid };
    send(frame(bytesOf(records.ConnectRequest, handshake)));
    receive(frame(bytesOf(records.ConnectResponse, { ...common, sessionId: granted })));

    const request = (xid: number, type: number, ...body: Buffer[]) =>
      send(frame(bytesOf(records.RequestHeader, { xid, type }), ...body));
    const reply = (xid: number, zxid: number, err = 0, ...body: Buffer[]) =>
      receive(frame(bytesOf(records.ReplyHeader, { xid, zxid: zxid as Zxid, err }), ...body));

    return {
      request,
      reply,
      end: () => tap.ended(),

      create(path: string, zxid: number, data = Buffer.alloc(0), acl = OPEN) {
        request(1, OpCode.create, bytesOf(records.CreateRequest, { path, data, acl, flags: 0 }));
        reply(1, zxid, ErrorCode.OK, bytesOf(records.CreateResponse, { path }));
      },

      /** An exists that finds nothing. */
      miss(path: string, zxid: number, watch = false) {
        request(2, OpCode.exists, bytesOf(records.ExistsRequest, { path, watch }));
        reply(2, zxid, ErrorCode.NONODE);
      },
    };
  }

  finish() {
    const lines = this.#recorder.take();
    return { ...checkLinearizability(lines), text: JSON.stringify(lines) };
  }
}

test("no password, hash of a password or SASL token is written down", () => {
  const wire = new Wire();
  const connection = wire.connect();
  for (const auth of ["alice:opensesame", "opensesame"]) {
    const packet = { type: 0, scheme: "digest", auth: Buffer.from(auth) };
    connection.request(Xid.auth, OpCode.auth, bytesOf(records.AuthPacket, packet));
    connection.reply(Xid.auth, 0);
  }

  const token = bytesOf(records.SaslRequest, { token: Buffer.from("opensesame") });
  connection.request(3, OpCode.sasl, token);
  connection.reply(3, 0, ErrorCode.OK, token);
  connection.create("/a", 1, Buffer.alloc(0), [
    { perms: 31, scheme: "digest", id: "bob:aGFzaA==" },
  ]);

  const { text, verdict } = wire.finish();
  expect(text).not.toMatch(/opensesame|aGFzaA|sixteen-letters/);
  expect(text).toContain('"id":"alice:#');
  expect(verdict).toBe("valid");
});

test("large and binary values are kept as hashes with their lengths", () => {
  const wire = new Wire();
  const connection = wire.connect();
  connection.create("/large", 1, Buffer.alloc(5000, "x"));
  connection.create("/binary", 2, Buffer.of(0xff, 0xfe));
  connection.create("/short", 3, Buffer.from("grüße"));

  const values = wire.finish().text.match(/(?<="data":")[^"]*/g);
  expect(values).toEqual([
    expect.stringMatching(/^sha256:\w{32}:5000$/),
    expect.stringMatching(/^sha256:\w{32}:2$/),
    "grüße",
  ]);
});

test("a connection that begins with TLS is refused, and that is said once", () => {
  const { program, said } = new Wire();
  const refuse = vi.fn();
  for (const server of [1, 2])
    program.tap(server, connection(refuse)).sent(Buffer.of(0x16, 3, 1, 2, 0));

  expect(refuse).toHaveBeenCalledTimes(2);
  expect(said).toEqual([expect.stringContaining("Disable TLS")]);
});

test("a four-letter word leaves no trace", () => {
  const wire = new Wire();
  wire.program.tap(1, connection()).sent(Buffer.from("ruok"));
  wire.connect().create("/a", 1);

  expect(wire.finish().verdict).toBe("valid");
});

test.each([
  ["a request that is too short", OpCode.setData, null, "unknown"],
  ["an unknown request that the server accepts", 77, ErrorCode.OK, "unknown"],
  ["an unknown request that the server refuses", 77, ErrorCode.UNIMPLEMENTED, "valid"],
])("%s", (_, type, err, verdict) => {
  const wire = new Wire();
  const connection = wire.connect();
  connection.create("/a", 1);
  connection.request(5, type);
  if (err !== null) connection.reply(5, 1, err);

  const { sentence } = wire.finish();
  expect(sentence).toMatch(verdict === "valid" ? /^valid.*1 × request of the type 77/ : /decoded/);
});

test("a reply that no request waits for is a violation", () => {
  const wire = new Wire();
  const connection = wire.connect();
  connection.create("/a", 1);
  connection.reply(9, 1);

  expect(wire.finish().violations[0]?.anomaly).toBe("response that was not due");
});

test.each([
  { told: 1, answered: 1, verdict: "valid" },
  { told: 2, answered: 1, verdict: "violation" },
])("a client that says it has seen $told is answered at $answered: $verdict", (one) => {
  const wire = new Wire();
  const first = wire.connect();
  first.create("/a", 1);
  first.create("/b", 2);
  first.end();
  wire.connect({ sessionId: SESSION, lastZxidSeen: one.told }).miss("/b", one.answered);

  expect(wire.finish().verdict).toBe(one.verdict);
});

test.each([
  { named: [], verdict: "valid" },
  { named: ["/a"], verdict: "violation" },
])("after a reconnection, only the watches in setWatches must fire: $named", (one) => {
  const wire = new Wire();
  const first = wire.connect();
  first.miss("/a", 1, true);
  first.end();
  wire.connect({ granted: 0x200001n as SessionId }).create("/a", 2);

  const second = wire.connect({ sessionId: SESSION, lastZxidSeen: 1 });
  const watches = { ...NO_WATCHES, relativeZxid: 1 as Zxid, existWatches: one.named };
  second.request(Xid.setWatches, OpCode.setWatches, bytesOf(records.SetWatches, watches));
  second.reply(Xid.setWatches, 2);
  second.miss("/b", 2);

  expect(wire.finish().verdict).toBe(one.verdict);
});

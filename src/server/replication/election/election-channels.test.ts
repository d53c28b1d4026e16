import { expect, test } from "vitest";
import type { Epoch, ServerId, Zxid } from "../../../../spec/vocabulary.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import {
  writeInitialMessage,
  writeNotification,
} from "../../../common/protocol/quorum/notification.ts";
import { ElectionChannels } from "./election-channels.ts";

const LIMIT_MS = 1000;
const VOTE = { leader: 3 as ServerId, zxid: 0 as Zxid, electionEpoch: 1, peerEpoch: 0 as Epoch };

function channels(self: number) {
  const done: string[] = [];
  const written: number[] = [];
  const clock = { ms: 0 };
  let socket = 100;

  const it = new ElectionChannels({
    self: self as ServerId,
    addressOf: (id) => (id <= 3 ? { host: `s${id}`, electionPort: 3888, others: [] } : null),
    introduced: (_, addresses) => addresses.length > 0,
    logger: () => {},
    introductionLimitMs: LIMIT_MS,
    nowMs: () => clock.ms,
    connect: ({ host }) => {
      done.push(`connect ${host}`);
      return socket++;
    },
    failed: () => {},
    write: (socket) => void written.push(socket),
    close: (socket) => done.push(`close ${socket}`),
    destroy: (socket) => done.push(`destroy ${socket}`),
    isForeign: () => false,
    greeting: () => null,
    notified: () => null,
    heartbeat: () => {},
    up: (peer) => done.push(`up ${peer}`),
    down: (peer) => done.push(`down ${peer}`),
  });

  return { it, done, written, clock };
}

function introduction(sid: number): Buffer {
  const writer = new JuteWriter();
  writeInitialMessage(writer, { sid: sid as ServerId, addresses: [`s${sid}:3888`] });
  return writer.take();
}

test("a connection that does not introduce itself is closed", () => {
  const { it, done, clock } = channels(2);

  it.accepted(1, "10.0.0.9:40000");
  clock.ms = LIMIT_MS;
  it.accepted(3, "10.0.0.9:40000");
  it.tick();
  expect(done).toEqual([]);

  clock.ms = LIMIT_MS + 1;
  it.tick();
  it.tick();
  expect(done).toEqual(["destroy 1"]);

  // An incomplete introduction does not extend the time limit.
  it.data(3, introduction(3).subarray(0, 10));
  clock.ms = 3 * LIMIT_MS;
  it.tick();
  expect(done).toEqual(["destroy 1", "destroy 3"]);
});

test("a peer that sends too many messages is disconnected, because each would be answered", () => {
  const { it, done, clock } = channels(2);
  const writer = new JuteWriter();
  for (let i = 0; i < 600; i++) {
    writeNotification(writer, { state: "LOOKING", vote: VOTE, version: 2, config: "" });
  }
  const messages = writer.take();

  it.accepted(1, "10.0.0.3:40000");
  it.data(1, introduction(3));
  it.data(1, messages);
  // A second later, the peer may send as many messages again.
  clock.ms += 1000;
  it.data(1, messages);
  expect(done).toEqual(["up 3"]);

  it.data(1, messages);
  expect(done).toEqual(["up 3", "destroy 1", "down 3"]);
});

test("a member that has introduced itself need not send anything else", () => {
  const { it, done, clock } = channels(2);
  it.accepted(1, "10.0.0.9:40000");
  it.data(1, introduction(3));
  clock.ms = 100 * LIMIT_MS;
  it.tick();
  expect(done).toEqual(["up 3"]);
});

// For example, the peer's machine has lost power, and this server has not noticed the end of the
// old connection.
test("if a server with a smaller id connects, it has lost our connection, and gets a new one", () => {
  const { it, done } = channels(2);
  it.connect(1 as ServerId);
  it.connected(100);
  it.accepted(5, "10.0.0.9:40000");
  expect(done.splice(0)).toEqual(["connect s1", "up 1"]);
  it.data(5, introduction(1));
  expect(done.splice(0)).toEqual(["destroy 5", "connect s1"]);
  it.connected(101);
  // The peer closes the older connection when this one is established.
  it.closed(100);
  expect(done).toEqual(["up 1"]);
});

test("the server with the larger id opens a broken channel again and repeats its last message", () => {
  const { it, done, written, clock } = channels(3);

  it.send(1 as ServerId, { state: "LOOKING", vote: VOTE, version: 2, config: "" });
  it.connected(100);
  it.closed(100);
  expect(done).toEqual(["connect s1", "up 1", "down 1", "connect s1"]);

  it.connected(101);
  // The introduction and the notification.
  expect(written).toEqual([100, 100, 101, 101]);

  clock.ms += 1000;
  it.closed(101);
  it.closed(102);

  // The peer does not listen, so the channel is opened again only by the next election.
  expect(done.slice(4)).toEqual(["up 1", "down 1", "connect s1", "down 1"]);
});

test("a message that was forgotten is not repeated", () => {
  const { it, written } = channels(3);
  it.send(1 as ServerId, { state: "LEADING", vote: VOTE, version: 2, config: "" });
  it.forget(1 as ServerId);
  it.connected(100);
  // Only the introduction.
  expect(written).toEqual([100]);
});

test("a channel that the other side closes at once is not opened endlessly", () => {
  const { it, done, clock } = channels(3);

  it.connect(1 as ServerId);
  for (let socket = 100; socket < 200; socket++) {
    it.connected(socket);
    it.closed(socket);
  }

  const opened = () => done.filter((what) => what === "connect s1").length;
  expect(opened()).toBe(2);

  clock.ms += 1001;
  it.connect(1 as ServerId);
  it.connected(102);
  it.closed(102);
  expect(opened()).toBe(4);
});

test("invalid messages and long configurations count towards a peer's limit", () => {
  const writer = new JuteWriter();
  writeNotification(writer, {
    state: "LOOKING",
    vote: VOTE,
    version: 2,
    config: "x".repeat(60_000),
  });

  for (const [message, allowed] of [
    [Buffer.from([0, 0, 0, 1, 0]), 1000],
    [writer.take(), 8],
  ] as const) {
    const { it, done } = channels(2);
    it.accepted(1, "10.0.0.9:40000");
    it.data(1, Buffer.concat([introduction(3), ...Array(allowed).fill(message)]));
    expect(done).toEqual(["up 3"]);
    it.data(1, message);
    expect(done).toEqual(["up 3", "destroy 1", "down 3"]);
  }
});

test("a channel that leaves a vote unanswered for a second is replaced, and those before the last are closed", () => {
  const { it, done, written, clock } = channels(3);
  const peer = 1 as ServerId;
  const vote = () => it.send(peer, { state: "LOOKING", vote: VOTE, version: 2, config: "" });

  vote();
  it.connected(100);
  vote();
  clock.ms += 999;
  it.connect(peer);
  expect(done).toEqual(["connect s1", "up 1"]);

  clock.ms += 1;
  it.connect(peer);
  it.connected(101);
  expect(done.slice(2)).toEqual(["connect s1", "up 1"]);
  expect(written.at(-1)).toBe(101);

  it.renew(peer);
  expect(done.slice(4), "the new one may only be slow").toEqual([]);

  clock.ms += 1000;
  it.renew(peer);
  it.connected(102);
  expect(done.slice(4)).toEqual(["connect s1", "destroy 100", "up 1"]);
});

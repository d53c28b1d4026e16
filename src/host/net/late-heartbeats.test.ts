import { PassThrough } from "node:stream";
import { expect, test } from "vitest";
import { beatMsOfFrame, HEARTBEAT_MARK } from "../../common/protocol/quorum/heartbeat.ts";
import { LateHeartbeats } from "./late-heartbeats.ts";

const BEAT_MS = 400;
const SYNC_LIMIT_MS = 10_000;

/** The beginning of a frame: its length, and then a heartbeat's mark or a notification's state. */
function frameOf(first: number, beatMs = BEAT_MS): Buffer {
  const frame = Buffer.alloc(12);
  for (const [index, value] of [8, first, beatMs].entries()) frame.writeInt32BE(value, 4 * index);
  return frame;
}

/** A socket to which the server has just written this frame. */
function stage(frame: Buffer) {
  let nowMs = 0;
  const socket = new PassThrough();
  const heartbeats = new LateHeartbeats(SYNC_LIMIT_MS, () => nowMs);
  heartbeats.outgoing(socket, frame);

  /** The interval in what is written at a report of progress at this time; null if nothing is. */
  const announcedAt = (ms: number): number | null => {
    nowMs = ms;
    heartbeats.announce();
    const written = socket.read() as Buffer | null;
    return written === null ? null : written.readInt32BE(8);
  };
  return { socket, heartbeats, announcedAt };
}

test("a missed heartbeat is repeated once, with a fifth of syncLimit as its interval", () => {
  const frame = frameOf(HEARTBEAT_MARK);
  const { announcedAt } = stage(frame);

  expect(announcedAt(2 * BEAT_MS - 1)).toBeNull();
  expect(announcedAt(2 * BEAT_MS)).toBe(SYNC_LIMIT_MS / 5);
  expect(announcedAt(20 * BEAT_MS)).toBeNull();

  // The server sends the same bytes at its next beat.
  expect(beatMsOfFrame(frame)).toBe(BEAT_MS);
});

test("the second heartbeat after the long work has the usual interval again", () => {
  const frame = frameOf(HEARTBEAT_MARK);
  const { socket, heartbeats, announcedAt } = stage(frame);
  announcedAt(2 * BEAT_MS);

  expect(beatMsOfFrame(heartbeats.outgoing(socket, frame))).toBe(SYNC_LIMIT_MS / 5);
  expect(beatMsOfFrame(heartbeats.outgoing(socket, frame))).toBe(BEAT_MS);
});

test("a vote is not repeated", () => {
  expect(stage(frameOf(0)).announcedAt(SYNC_LIMIT_MS)).toBeNull();
});

test("an interval that is long already is not shortened", () => {
  const { announcedAt } = stage(frameOf(HEARTBEAT_MARK, SYNC_LIMIT_MS));
  expect(announcedAt(10 * SYNC_LIMIT_MS)).toBeNull();
});

test("nothing is written to a socket that is being closed", () => {
  const { socket, announcedAt } = stage(frameOf(HEARTBEAT_MARK));
  socket.end();

  expect(announcedAt(SYNC_LIMIT_MS)).toBeNull();
  expect(socket.errored).toBeNull();
});

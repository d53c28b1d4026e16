import { expect, test } from "vitest";
import type { ServerId, SessionId, Zxid } from "../../../spec/vocabulary.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import { SessionTracker } from "./session-tracker.ts";

const TICK = 2000;
const HALF_TICK = TICK / 2;
const A = 1 as ServerId;
const B = 2 as ServerId;
const id = (n: number) => BigInt(n) as SessionId;
const session = (n: number, timeoutMs = 4000) => ({ sessionId: id(n), timeoutMs });

/** A leader's tracker, with the sessions 1, 2, … that are created at these times. */
function tracking(...created: (readonly [atMs: number, timeoutMs?: number])[]) {
  const closed: SessionId[] = [];
  const sessions = new SessionTracker({
    tickTimeMs: TICK,
    perform: (effect, sessionId) => effect === "close.propose" && closed.push(sessionId),
    unexpected: (state, event) => expect.fail(`${event} in ${state}`),
  });
  for (const [index, [atMs, timeoutMs]] of created.entries()) {
    sessions.add("CREATE_PROPOSED", session(index + 1, timeoutMs), A, atMs);
  }

  const expire = (nowMs: number) => {
    while (sessions.expireNext(nowMs));
    return closed.splice(0).sort();
  };
  const write = (owner: ServerId, appliedZxid?: number, n = 1) =>
    sessions.check({ sessionId: id(n), cxid: 1, owner, appliedZxid: appliedZxid as Zxid });
  return { sessions, expire, write };
}

test("a session expires at the first check after its timeout and half a tick", () => {
  const { expire } = tracking([500], [501]);
  expect(expire(4500)).toEqual([]);
  expect(expire(5500)).toEqual([id(1)]);
  expect(expire(6500)).toEqual([id(2)]);
});

test("a very long session outlives its timeout by a hundredth", () => {
  const { expire } = tracking([0, 600_000]);
  expect(expire(605_000)).toEqual([]);
  expect(expire(606_000)).toEqual([id(1)]);
});

test("activity extends the deadline", () => {
  const { sessions, expire } = tracking([0]);
  for (let now = 1000; now <= 60_000; now += 1000) {
    sessions.touch(id(1), 4000, A, now);
    expect(expire(now)).toEqual([]);
  }
  expect(expire(64_999)).toEqual([]);
  expect(expire(65_000)).toEqual([id(1)]);
});

test("a reconnection with a shorter timeout takes nothing from the one that was granted", () => {
  const { sessions, expire } = tracking([0, 40_000], [0, 40_000]);
  expect(sessions.resume(session(1), B, 1000)).toBe(true);
  expect(sessions.resume(session(2), B, 39_000)).toBe(true);

  expect(expire(40_999)).toEqual([]);
  expect(expire(41_000)).toEqual([id(1)]);
  expect(expire(44_000)).toEqual([id(2)]);
});

test("a reconnection with a shorter timeout takes nothing from a later sign of life", () => {
  const { sessions, expire } = tracking([0, 40_000]);
  sessions.touch(id(1), 40_000, A, 20_000);
  sessions.resume(session(1), B, 21_000);

  expect(expire(60_999)).toEqual([]);
  expect(expire(61_000)).toEqual([id(1)]);
});

test("an expired session stays expired after later pings, writes and reconnects", () => {
  const { sessions, expire, write } = tracking([0]);
  expect(expire(10_000)).toEqual([id(1)]);

  sessions.touch(id(1), 4000, A, 10_000);
  expect(sessions.resume(session(1), A, 10_000)).toBe(false);
  expect(write(A)).toBe(ErrorCode.SESSIONEXPIRED);
  expect(expire(100_000)).toEqual([]);
});

test("a closing session refuses writes and does not expire", () => {
  const { sessions, expire, write } = tracking([0]);
  sessions.send(id(1), { type: "CLOSE_PROPOSED" });
  expect(write(A)).toBe(ErrorCode.SESSIONEXPIRED);
  expect(expire(100_000)).toEqual([]);

  sessions.send(id(1), { type: "SESSION_CLOSED" });
  expect(sessions.sessions.size).toBe(0);
});

test("a session closed by its client and by expiry at the same time is closed once", () => {
  const { sessions, expire } = tracking([0]);
  expect(expire(10_000)).toEqual([id(1)]);
  for (const type of [
    "CLOSE_PROPOSED",
    "CLOSE_PROPOSED",
    "SESSION_CLOSED",
    "SESSION_CLOSED",
  ] as const) {
    sessions.send(id(1), { type });
  }

  expect(expire(100_000)).toEqual([]);
  expect(sessions.sessions.size).toBe(0);
});

test("of the writes that name no zxid, only those through the session's server are accepted", () => {
  const { sessions, write } = tracking([0]);
  expect(write(A)).toBe(ErrorCode.OK);

  sessions.resume(session(1), B, 100);
  expect(write(A)).toBe(ErrorCode.SESSIONMOVED);
  expect(write(B)).toBe(ErrorCode.OK);

  sessions.resume(session(1), A, 200);
  expect(write(A)).toBe(ErrorCode.OK);
  expect(write(B)).toBe(ErrorCode.SESSIONMOVED);
});

test("a write that names a zxid is accepted from any server that had applied the last move", () => {
  const { sessions, write } = tracking([0]);
  sessions.resume(session(1), A, 100);
  sessions.moved(id(1), 7 as Zxid);
  expect(write(A, 6)).toBe(ErrorCode.SESSIONMOVED);
  expect(write(B, 7)).toBe(ErrorCode.OK);
});

test("an inherited session gets its whole timeout, and belongs to the first server that writes", () => {
  const { sessions, expire, write } = tracking();
  sessions.add("INHERITED", session(1), null, 50_000);

  expect(write(A, undefined, 9)).toBe(ErrorCode.SESSIONEXPIRED);
  expect(write(B)).toBe(ErrorCode.OK);
  expect(write(A)).toBe(ErrorCode.SESSIONMOVED);
  expect(expire(54_000)).toEqual([]);
  expect(expire(55_000)).toEqual([id(1)]);
});

test("no timeout begins before the floor, and the session keeps its timeout", () => {
  const { sessions, expire } = tracking([0]);
  sessions.raiseFloor(10_000);
  expect(expire(14_000)).toEqual([]);
  expect(sessions.sessions.get(id(1))?.timeoutMs).toBe(4000);
  expect(expire(15_000)).toEqual([id(1)]);
});

test("after a long pause of the process, sessions that were active meanwhile continue, and the others expire", () => {
  const { sessions, expire } = tracking([0], [0], [0, 10_000]);
  sessions.touch(id(1), 4000, A, 100_000);
  expect(expire(100_000)).toEqual([id(2), id(3)]);
  expect(expire(104_000)).toEqual([]);
  expect(expire(105_000)).toEqual([id(1)]);
});

test("100 000 sessions expire once each, between half a tick and a tick after their timeout", () => {
  const count = 100_000;
  const timeoutOf = (n: number) => 4000 + (n % 5) * 4000;
  const { sessions, expire } = tracking();
  const lastTouch = new Float64Array(count);
  for (let n = 0; n < count; n++) sessions.add("CREATE_PROPOSED", session(n, timeoutOf(n)), A, 0);

  const overMs: number[] = [];
  for (let now = 1337; now <= 60_000; now += HALF_TICK) {
    // A seventh of the sessions stop sending half-way.
    for (let n = 0; n < count && now <= 30_000; n++) {
      if (n % 7 === 0 && now > 15_000) continue;
      lastTouch[n] = now - (n % HALF_TICK);
      sessions.touch(id(n), timeoutOf(n), A, lastTouch[n]!);
    }
    for (const n of expire(now).map(Number)) overMs.push(now - lastTouch[n]! - timeoutOf(n));
  }

  expect(overMs).toHaveLength(count);
  expect(overMs.filter((ms) => ms < HALF_TICK || ms >= TICK)).toEqual([]);
});

test("a session that was not heard gets the time back, but no more than its timeout", () => {
  const { sessions, expire } = tracking([20_000]);
  sessions.postpone(20_000, 24_000);
  expect(expire(28_000)).toEqual([]);
  expect(expire(29_000)).toEqual([id(1)]);
});

test("delays that are shorter than a tick add up", () => {
  const { sessions, expire } = tracking([0]);
  for (const nowMs of [3500, 5000]) sessions.postpone(1500, nowMs);

  expect(expire(7000)).toEqual([]);
  expect(expire(8000)).toEqual([id(1)]);
});

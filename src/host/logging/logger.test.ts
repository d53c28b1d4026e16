import { Writable } from "node:stream";
import { expect, onTestFinished, test, vi } from "vitest";
import type { LogMessage } from "../../common/io/environment.ts";
import { createLogger, createProcessLogger, formatLogMessage, textOfJsonLine } from "./logger.ts";

const AT = Date.UTC(2026, 10, 22, 19, 52, 29, 123);

function log(level: LogMessage["level"] = "info") {
  const lines: string[] = [];
  const clock = { nowMs: AT };
  return {
    lines,
    clock,
    logger: createLogger({ level, write: (line) => lines.push(line), nowMs: () => clock.nowMs }),
  };
}

test("one line per report: time, level, message, data", () => {
  const { lines, logger } = log();

  logger({
    level: "info",
    message: "leading",
    data: { epoch: 3, followers: [1, 2], session: 0x1000012dbfc0000n },
  });
  logger({
    level: "warn",
    message: "log record torn",
    data: { file: "log.1", reason: "bad checksum" },
  });

  expect(lines).toEqual([
    "2026-11-22T19:52:29.123Z INFO  leading epoch=3 followers=[1,2] session=0x1000012dbfc0000\n",
    '2026-11-22T19:52:29.123Z WARN  log record torn file=log.1 reason="bad checksum"\n',
  ]);
});

test("data from a client cannot create a log line", () => {
  const line = formatLogMessage(
    { level: "warn", message: "bad\npath", data: { path: "/a\n2026 ERROR all lost" } },
    AT,
  );
  expect(line).toBe('2026-11-22T19:52:29.123Z WARN  bad path path="/a\\n2026 ERROR all lost"\n');
});

test("data from a client cannot control the terminal", () => {
  const line = formatLogMessage(
    { level: "warn", message: "x", data: { path: "/a\u001b[2J", name: "b \u009b1m" } },
    AT,
  );
  expect(line).toBe('2026-11-22T19:52:29.123Z WARN  x path=/a\\u001b[2J name="b \\u009b1m"\n');
});

test("reports below the level are not written", () => {
  const { lines, logger } = log("warn");
  logger({ level: "info", message: "quiet" });
  expect(lines).toEqual([]);
});

test("a message that is repeated too often is only counted", () => {
  const { lines, clock, logger } = log();
  for (let i = 0; i < 50; i++) logger({ level: "warn", message: "garbage", data: { i } });
  logger({ level: "warn", message: "another" });
  expect(lines).toHaveLength(21);
  clock.nowMs += 10_000;
  logger({ level: "warn", message: "garbage", data: { i: 50 } });
  expect(lines.slice(21)).toEqual([
    "2026-11-22T19:52:39.123Z WARN  garbage suppressed=30\n",
    "2026-11-22T19:52:39.123Z WARN  garbage i=50\n",
  ]);
});

test("messages that differ in a client's text are limited too, and hide no others", () => {
  const { lines, clock, logger } = log();
  for (let i = 0; i < 3000; i++) {
    logger({ level: "warn", message: `Client authentication failed: ${i.toString(36)}` });
  }
  logger({ level: "warn", message: "the leader is lost" });
  expect(lines).toHaveLength(201);
  clock.nowMs += 10_000;
  logger({ level: "warn", message: "Client authentication failed: again" });
  expect(lines[201]).toBe(
    "2026-11-22T19:52:39.123Z WARN  Client authentication failed ... suppressed=2800\n",
  );
});

test("long messages and values are shortened", () => {
  const long = "x".repeat(1_000_000);
  const data = { text: long, list: [long], error: new Error(long), last: 1 };
  const line = formatLogMessage({ level: "warn", message: long, data }, AT);
  expect(line.length).toBeLessThan(33_000);
  expect(line).toContain('x... (1000000 characters)" last=1\n');
});

/** Logs that each of `count` sessions has lost a lock, all in the same millisecond. */
function logExpiries(count: number, pathOf = (id: number) => `/locks/${id}`) {
  const lines: string[] = [];
  const timers: (() => void)[] = [];
  const clock = { nowMs: AT };
  const logger = createLogger({
    level: "info",
    write: (line) => lines.push(line),
    nowMs: () => clock.nowMs,
    later: (callback) => timers.push(callback),
  });
  const expire = (id: number) =>
    logger({ level: "info", message: "expired", isKept: true, data: { id, path: pathOf(id) } });

  for (let id = 0; id < count; id++) expire(id);
  for (const fire of timers) fire();
  return { lines };
}

test("thousands of messages that must be kept share a few lines, and none is lost", () => {
  const { lines } = logExpiries(5000);

  expect(lines.length).toBeLessThan(70);
  expect(new Set(lines.join("").match(/path=\S+/g)).size).toBe(5000);
});

test("data from a client cannot create an entry of a shared line", () => {
  const { lines } = logExpiries(21, () => "/a | b\n");
  expect(lines[0]).not.toContain("|");

  expect(lines.at(-1)).toBe(
    "2026-11-22T19:52:29.123Z INFO  expired, 1 more" +
      ' | 2026-11-22T19:52:29.123Z expired id=20 path="/a \\u007c b\\n"\n',
  );
});

test("messages that must be kept have a budget too, and the rest is counted", () => {
  const { lines } = logExpiries(5000, () => "|".repeat(2000));
  const kept = lines.join("").match(/ id=/g)!.length;
  expect(lines.join("").length).toBeLessThan(2.4e6);
  expect(Math.max(...lines.map((line) => line.length))).toBeLessThan(16_384);

  // The count does not wait for the message to occur again.
  expect(lines.join("")).toContain(`expired suppressed=${5000 - kept}\n`);
});

test("lines are dropped while much of the output is unread", () => {
  const unread = new Writable({ write: () => {} });
  for (const name of ["stdout", "stderr"] as const)
    vi.spyOn(process, name, "get").mockReturnValue(unread as never);
  onTestFinished(() => void vi.restoreAllMocks());
  const logger = createProcessLogger();

  logger({ level: "error", message: "kept" });
  expect(unread.writableLength).toBeGreaterThan(0);

  unread.write(Buffer.alloc(2 ** 26));
  const before = unread.writableLength;
  logger({ level: "error", message: "dropped" });
  expect(unread.writableLength).toBe(before);
});

test("in JSON, each message is one object on one line, and can be converted back", () => {
  const data = { session: 0x1000012dbfc0000n, followers: [1, 2], reason: "a\nb | c" };
  const logMessage = { level: "warn", message: "the leader is lost", data } as const;
  const line = formatLogMessage(logMessage, AT, "json");

  expect(line).toMatch(/^[^\n]+\n$/);
  expect(JSON.parse(line)).toEqual({
    time: "2026-11-22T19:52:29.123Z",
    level: "WARN",
    message: "the leader is lost",
    data: { ...data, session: "0x1000012dbfc0000" },
  });
  expect(`${textOfJsonLine(line)}\n`).toBe(formatLogMessage(logMessage, AT));
});

test("in JSON, messages that are kept get a line each", () => {
  const lines: string[] = [];
  const write = (line: string) => lines.push(line);
  const logger = createLogger({ level: "info", format: "json", write, nowMs: () => AT });

  for (let id = 0; id < 100; id++) {
    logger({ level: "info", message: "session expired", data: { id }, isKept: true });
  }
  expect(lines.map((line) => JSON.parse(line).data.id)).toEqual([...Array(100).keys()]);
});

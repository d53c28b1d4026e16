import { expect, test } from "vitest";
import { messageOf, OperatingError } from "./errors.ts";

class LogError extends OperatingError<"TORN_RECORD" | "LOG_MISSING"> {}

test("an operating error has its code, data and cause, and a message of one line", () => {
  const cause = new Error("EIO");
  const error = new LogError(
    { code: "TORN_RECORD", file: "log.100000001", offset: 4096 },
    { cause },
  );

  expect(error).toMatchObject({
    name: "LogError",
    code: "TORN_RECORD",
    data: { file: "log.100000001", offset: 4096 },
    message: "TORN_RECORD: file log.100000001, offset 4096",
    cause,
  });

  expect(new LogError({ code: "LOG_MISSING" }).message).toBe("LOG_MISSING");
});

test("every thrown value has a message, even if it is not an Error", () => {
  expect(messageOf(new Error("boom"))).toBe("boom");
  expect(messageOf("plain")).toBe("plain");
});

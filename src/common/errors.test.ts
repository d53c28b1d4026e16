import { expect, test } from "vitest";
import { messageOf, OperatingError } from "./errors.ts";

class LogError extends OperatingError<"TORN_RECORD"> {}

test("an operating error has its message, code, data and cause", () => {
  const cause = new Error("EIO");
  const error = new LogError(
    "the last record is incomplete",
    { code: "TORN_RECORD", file: "log.100000001", offset: 4096 },
    { cause },
  );

  expect(error).toMatchObject({
    name: "LogError",
    code: "TORN_RECORD",
    data: { file: "log.100000001", offset: 4096 },
    message: "the last record is incomplete",
    cause,
  });
});

test("every thrown value has a message, even if it is not an Error", () => {
  expect(messageOf(new Error("boom"))).toBe("boom");
  expect(messageOf("plain")).toBe("plain");
});

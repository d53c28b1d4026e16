import { expect, test } from "vitest";
import type { SessionId } from "../../../../spec/vocabulary.ts";
import { JuteError } from "../jute/jute-reader.ts";
import {
  decodeRevalidation,
  encodeRevalidation,
  floorIn,
  floorLine,
  withoutFloor,
} from "./session-packets.ts";

const sessionId = 7n as SessionId;

test("a REVALIDATE that names no sessions has Apache's nine bytes", () => {
  const bytes = encodeRevalidation({ sessionId, valid: true, expiring: null });
  expect(bytes.toString("hex")).toBe("000000000000000701");
  expect(decodeRevalidation(bytes)).toEqual({ sessionId, valid: true, expiring: null });
});

test.each([[[]], [[1n, -2n]]])("a confirmation keeps its list of sessions (%#)", (ids) => {
  const confirmation = { sessionId, valid: true, expiring: ids as SessionId[] };
  expect(decodeRevalidation(encodeRevalidation(confirmation))).toEqual(confirmation);
});

test("a list that is shorter than its count is rejected", () => {
  const bytes = Buffer.from("0000000000000007017fffffff", "hex");
  expect(() => decodeRevalidation(bytes)).toThrow(JuteError);
});

test("the floor is no part of the configuration", () => {
  const configuration = "server.1=a:2888:3888:participant\nversion=0";
  const text = configuration + floorLine(0);

  expect(floorIn(text)).toBe(0);
  expect(floorIn(configuration)).toBeNull();
  expect(withoutFloor(text)).toBe(configuration);
});

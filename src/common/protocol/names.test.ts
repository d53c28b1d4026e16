import { expect, test } from "vitest";
import { ErrorCode, errorName } from "./error-codes.ts";
import { CreateFlags, OpCode, opName, Perms } from "./opcodes.ts";

test("known codes have names, unknown ones are shown as numbers", () => {
  expect(opName(OpCode.getData)).toBe("getData");
  expect(opName(OpCode.closeSession)).toBe("closeSession");
  expect(opName(55)).toBe("unknown(55)");
  expect(errorName(ErrorCode.NONODE)).toBe("NONODE");
  expect(errorName(0)).toBe("OK");
  expect(errorName(-99)).toBe("unknown(-99)");
});

test("no two codes are the same", () => {
  for (const codes of [OpCode, ErrorCode, CreateFlags]) {
    const values = Object.values(codes);
    expect(new Set(values).size).toBe(values.length);
  }
});

test("ALL is all permissions", () => {
  expect(Perms.READ | Perms.WRITE | Perms.CREATE | Perms.DELETE | Perms.ADMIN).toBe(Perms.ALL);
});

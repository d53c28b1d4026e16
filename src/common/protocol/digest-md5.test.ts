import { expect, test } from "vitest";
import { parseDirectives } from "./digest-md5.ts";

test("directives may be empty and have blanks around them, but a token has at most 4096 bytes", () => {
  const parsed = parseDirectives(Buffer.from(' a = ,b= "x y" , c= z ,d= '));
  expect(Object.fromEntries(parsed ?? [])).toEqual({ a: "", b: "x y", c: "z", d: "" });
  expect(parseDirectives(Buffer.from(`a=${" ".repeat(4096)}b`))).toBeNull();
});

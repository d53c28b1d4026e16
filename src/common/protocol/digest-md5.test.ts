import { expect, test } from "vitest";
import { answerChallenge, CLIENT_LOGIN, parseDirectives } from "./digest-md5.ts";

test("directives may be empty and have blanks around them, but a token has at most 4096 bytes", () => {
  const parsed = parseDirectives(Buffer.from(' a = ,b= "x y" , c= z ,d= '));
  expect(Object.fromEntries(parsed ?? [])).toEqual({ a: "", b: "x y", c: "z", d: "" });
  expect(parseDirectives(Buffer.from(`a=${" ".repeat(4096)}b`))).toBeNull();
});

test("a name and a password are each hashed in ISO 8859-1 if that has their characters", () => {
  const hashed: string[] = [];
  const recordingMd5 = (bytes: Uint8Array) => {
    hashed.push(Buffer.from(bytes).toString("hex"));
    return Buffer.alloc(16);
  };

  const challenge = Buffer.from('realm="r",nonce="n"');
  answerChallenge(challenge, { username: "ü", password: "ü€" }, CLIENT_LOGIN, "c", recordingMd5);
  expect(hashed[0]).toBe(["fc", "3a723a", "c3bce282ac"].join(""));
});

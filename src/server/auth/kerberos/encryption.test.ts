import { describe, expect, test } from "vitest";
import { simCryptography } from "../../../testing/host/sim-cryptography.ts";
import { isSupported, nFold, UsageKey } from "./encryption.ts";

const hex = (text: string): Buffer => Buffer.from(text.replace(/\s/g, ""), "hex");

test("bytes are stretched as in the examples of RFC 3961", () => {
  const folded = (text: string, bits: number): string =>
    nFold(Buffer.from(text), bits / 8).toString("hex");
  expect(folded("012345", 64)).toBe("be072631276b1955");
  expect(folded("password", 56)).toBe("78a07b6caf85fa");
  expect(folded("Rough Consensus, and Running Code", 64)).toBe("bb6ed30870b7f0e0");
  expect(folded("kerberos", 64)).toBe("6b65726265726f73");
  expect(folded("kerberos", 128)).toBe("6b65726265726f737b9b5b2b93132b93");
  expect(folded("kerberos", 256)).toBe(
    "6b65726265726f737b9b5b2b93132b935c9bdcdad95c9899c4cae4dee6d6cae4",
  );
});

describe("messages and checksums of RFC 8009 (usage 2)", () => {
  const keys = {
    19: "3705D960 80C17728 A0E800EA B6E0D23C",
    20: "6D404D37 FAF79F9D F0D33568 D320669800EB4836472EA8A026D16B7182460C52",
  };
  const key = (type: 19 | 20): UsageKey =>
    new UsageKey(simCryptography, { type, value: hex(keys[type]) }, 2);

  test.each([
    [19, "", "EF85FB890BB8472F4DAB20394DCA781DAD877EDA39D50C870C0D5A0A8E48C718"],
    [
      19,
      "000102030405",
      "84D7F30754ED987BAB0BF3506BEB09CFB55402CEF7E6877CE99E247E52D16ED4421DFDF8976C",
    ],
    [
      19,
      "000102030405060708090A0B0C0D0E0F",
      "3517D640F50DDC8AD3628722B3569D2AE07493FA8263254080EA65C1008E8FC2" +
        "95FB4852E7D83E1E7C48C37EEBE6B0D3",
    ],
    [20, "", "41F53FA5BFE7026D91FAF9BE959195A058707273A96A40F0A01960621AC612748B9BBFBE7EB4CE3C"],
    [
      20,
      "000102030405",
      "4ED7B37C2BCAC8F74F23C1CF07E62BC7B75FB3F637B9F559C7F664F69EAB7B60" +
        "92237526EA0D1F61CB20D69D10F2",
    ],
  ] as const)("type %i decrypts %s", (type, plain, cipher) => {
    expect(key(type).decrypt(hex(cipher))?.toString("hex")).toBe(plain.toLowerCase());
  });

  test("checksums", () => {
    const message = hex("000102030405060708090A0B0C0D0E0F1011121314");
    expect(key(19).checksum(message).toString("hex")).toBe("d78367186643d67b411cba9139fc1dee");
    expect(key(20).checksum(message).toString("hex")).toBe(
      "45ee791567eefca37f4ac1e0222de80d43c3bfa06699672a",
    );
  });
});

test.each([17, 18, 19, 20])(
  "type %i: what was encrypted can be decrypted, but not with another key or after a change",
  (type) => {
    const keyOf = (byte: number) => ({ type, value: Buffer.alloc(type % 2 === 1 ? 16 : 32, byte) });
    const key = new UsageKey(simCryptography, keyOf(1), 11);

    for (const length of [0, 1, 15, 16, 17, 31, 32, 33, 500]) {
      const message = Buffer.alloc(length, "abc");
      const encrypted = key.encrypt(message);
      expect(key.decrypt(encrypted)).toEqual(message);

      expect(new UsageKey(simCryptography, keyOf(2), 11).decrypt(encrypted)).toBeNull();
      expect(new UsageKey(simCryptography, keyOf(1), 12).decrypt(encrypted)).toBeNull();

      for (const at of [0, 16, encrypted.length - 1]) {
        const changed = Buffer.from(encrypted);
        changed[at]! ^= 1;
        expect(key.decrypt(changed)).toBeNull();
      }
      expect(key.decrypt(encrypted.subarray(0, 20))).toBeNull();
    }
  },
);

test("only keys of the right length are supported", () => {
  expect(isSupported({ type: 18, value: Buffer.alloc(32) })).toBe(true);
  expect(isSupported({ type: 18, value: Buffer.alloc(16) })).toBe(false);
  expect(isSupported({ type: 23, value: Buffer.alloc(16) })).toBe(false);
});

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { readKeytab } from "./keytab.ts";

const [{ keytab }] = JSON.parse(
  readFileSync(new URL("../../auth/kerberos/fixtures/logins.json", import.meta.url), "utf8"),
) as [{ readonly keytab: string }];
const bytes = Buffer.from(keytab, "base64");

test("a keytab written by MIT Kerberos is read, without removed entries", () => {
  const key = { principal: "zookeeper/zk.test@OLD.TEST", version: 2, type: 18 };
  expect(readKeytab(bytes)).toEqual([expect.objectContaining(key)]);
  expect(readKeytab(bytes)[0]?.value).toHaveLength(32);
  const removed = Buffer.from([0xff, 0xff, 0xff, 0xfc, 1, 2, 3, 4]);
  expect(
    readKeytab(Buffer.concat([bytes.subarray(0, 2), removed, bytes.subarray(2)])),
  ).toHaveLength(1);
});

test("an incomplete file and another file are errors", () => {
  for (let length = 6; length < bytes.length; length++) {
    expect(() => readKeytab(bytes.subarray(0, length))).toThrow("its last entry is incomplete");
  }
  expect(() => readKeytab(Buffer.from("user=password"))).toThrow(
    "it does not have the header of a keytab",
  );
  expect(() => readKeytab(Buffer.from([5, 2, 0, 0, 0, 3, 0, 1, 0]))).toThrow(
    "an entry is too short",
  );
});

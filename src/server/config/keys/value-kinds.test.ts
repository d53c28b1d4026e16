import { expect, test } from "vitest";
import { address, integer, long } from "./value-kinds.ts";

test("a setting that Apache reads as a long may be larger than an int", () => {
  const { parse } = long(1, "ms");
  expect(["99999999999", "0", "1.5"].map(parse)).toEqual([99_999_999_999, undefined, undefined]);
});

test("an IPv6 address may name its zone", () => {
  expect(["fe80::1%eth0", "[fe80::1%2]"].map(address.parse)).toEqual(["fe80::1%eth0", "fe80::1%2"]);
});

test.for([integer, long])("a number is taken within the range that its message names", (kind) => {
  const { expected, parse } = kind(2, "ms", 9);

  expect(expected).toBe("an integer from 2 to 9 (ms)");
  expect(["1", "2", "9", "10"].map(parse)).toEqual([undefined, 2, 9, undefined]);
});

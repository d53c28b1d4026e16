import { expect, test } from "vitest";
import { grantedToIp, isIpPattern, parseIpPatterns } from "./ip-pattern.ts";

const matchesIp = (id: string, address: string) =>
  grantedToIp(parseIpPatterns([{ perms: 1, id }]), address) === 1;

test.each([
  ["10.1.2.3", "10.1.2.3", true],
  ["10.0.0.0/9", "10.127.1.1", true],
  ["10.0.0.0/9", "10.128.1.1", false],
  ["2001:db8::1", "2001:0db8:0:0:0:0:0:1", true],
  ["2001:db8::/32", "2001:db8:ffff::9", true],
  ["2001:db8::/33", "2001:db8:8000::9", false],
  ["2001:db8:1::/47", "2001:db8::5", true],
  ["::/0", "fe80::1%eth0", true],
  ["::1", "::1", true],
  ["::/0", "10.1.2.3", false],
  ["0.0.0.0/0", "::1", false],
  ["0.0.0.0/0", "::ffff:10.1.2.3", true],
])("%s matches %s: %s", (pattern, address, expected) => {
  expect(matchesIp(pattern, address)).toBe(expected);
});

test.each([
  ":",
  ":::",
  "1::2::3",
  "1:2:3:4:5:6:7",
  "1:2:3:4:5:6:7::8",
  "12345::",
  "::g",
  "::/129",
  "::/x",
  "10.0.0.1/33",
])("%s is not a valid address", (pattern) => {
  expect(isIpPattern(pattern)).toBe(false);
});

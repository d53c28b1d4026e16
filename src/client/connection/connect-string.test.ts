import { expect, test } from "vitest";
import { parseConnectString, shuffled } from "./connect-string.ts";

test.each([
  ["a", [{ host: "a", port: 2181 }], ""],
  ["a:1", [{ host: "a", port: 1 }], ""],
  [
    "a:1, b:2 ,,c/app/sub",
    [
      { host: "a", port: 1 },
      { host: "b", port: 2 },
      { host: "c", port: 2181 },
    ],
    "/app/sub",
  ],
  ["a:1/", [{ host: "a", port: 1 }], ""],
  ["[::1]:2182", [{ host: "::1", port: 2182 }], ""],
  ["[fe80::1]", [{ host: "fe80::1", port: 2181 }], ""],
  ["0:0:0:0:0:0:0:1:2182", [{ host: "0:0:0:0:0:0:0:1", port: 2182 }], ""],
  ["0:0:0:0:0:0:0:1", [{ host: "0:0:0:0:0:0:0:1", port: 2181 }], ""],
  ["::1:2182", [{ host: "::1", port: 2182 }], ""],
  ["fe80::1", [{ host: "fe80::1", port: 2181 }], ""],
  ["fe80::1:a", [{ host: "fe80::1:a", port: 2181 }], ""],
  ["fe80:0:0:0:0:0:0:1%eth0:2182", [{ host: "fe80:0:0:0:0:0:0:1%eth0", port: 2182 }], ""],
  ["::ffff:10.0.0.1", [{ host: "::ffff:10.0.0.1", port: 2181 }], ""],
  ["0:0:0:0:0:ffff:10.0.0.1:2182", [{ host: "0:0:0:0:0:ffff:10.0.0.1", port: 2182 }], ""],
  ["::1", [{ host: "::1", port: 2181 }], ""],
])("%j is parsed", (text, servers, chroot) => {
  expect(parseConnectString(text)).toEqual({ servers, chroot });
});

test.each([
  ["", 'The connect string must name at least one server: ""'],
  ["/app", 'The connect string must name at least one server: "/app"'],
  [":2181", 'A server in the connect string has no host: ":2181"'],
  ["a:", 'The port must be a number from 1 to 65535: "a:"'],
  ["http://a:2181", 'The connect string must be like "zk1:2181", not a URL: "http://a:2181"'],
  ["a:x", 'The port must be a number from 1 to 65535: "a:x"'],
  ["a:65536", 'The port must be a number from 1 to 65535: "a:65536"'],
  ["a/app/", 'Invalid chroot "/app/": Path must not end with / character'],
])("%j is refused with a message that names the invalid part", (text, message) => {
  expect(() => parseConnectString(text)).toThrow(message);
});

test("an undefined environment variable is named in the message", () => {
  expect(() => parseConnectString(undefined as unknown as string)).toThrow(
    'The connect string must be like "127.0.0.1:2181", not undefined',
  );
});

test("shuffling keeps every server and uses the given random numbers", () => {
  const draws = [0.9, 0.1, 0.5];
  expect(shuffled(["a", "b", "c", "d"], () => draws.shift() ?? 0)).toEqual(["c", "b", "a", "d"]);
});

import type { Socket } from "node:net";
import { expect, test } from "vitest";
import { DEFAULTS } from "../../server/config/keys/config-keys.ts";
import { foreignPageRefusal, missingTlsRefusal, siteOf } from "./callers.ts";

const BROWSER = { host: "10.0.0.1:8080", "user-agent": "Mozilla/5.0" };

test.each([
  ["a scraper that uses a service's name", null, { host: "zk.svc:8080" }, true],
  ["the same at a loopback port", "127.0.0.1", { host: "zk.svc:8080" }, false],
  ["a health check of HTTP/1.0", "127.0.0.1", {}, true],
  [
    "an address that was typed",
    null,
    { ...BROWSER, host: "[::1]:8080", "sec-fetch-site": "none" },
    true,
  ],
  ["a listed name", null, { ...BROWSER, host: "ZK2:8080" }, true],
  [
    "a listed page",
    null,
    { ...BROWSER, origin: "http://zk2:8080", "sec-fetch-site": "cross-site" },
    true,
  ],
  ["a site whose name leads here", null, { ...BROWSER, host: "127.0.0.1.example.org" }, false],
  ["an image on another site", null, { ...BROWSER, "sec-fetch-site": "cross-site" }, false],
  ["an image on another port", null, { ...BROWSER, "sec-fetch-site": "same-site" }, false],
  ["a script on another port", null, { ...BROWSER, origin: "http://10.0.0.1:3000" }, false],
  ["a sandboxed frame", null, { ...BROWSER, origin: "null" }, false],
])("%s", (_, address, headers, served) => {
  const site = siteOf({ adminOrigins: ["http://zk2:8080"], servers: [] }, address);
  const refusal = foreignPageRefusal(headers, site);
  if (served) expect(refusal).toBeNull();
  else expect(refusal).not.toBeNull();
});

test("where all clients need a certificate, TLS alone is not enough", () => {
  const config = { ...DEFAULTS, clientPort: null };
  const tls = (authorized: boolean) => ({ encrypted: true, authorized }) as unknown as Socket;
  expect(missingTlsRefusal(tls(false), config)).toMatch(/only clients with a certificate/);
  expect(missingTlsRefusal(tls(true), config)).toBeNull();
});

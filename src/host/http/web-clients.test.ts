import { hostname } from "node:os";
import { expect, test } from "vitest";
import { DEFAULTS } from "../../server/config/keys/config-keys.ts";
import { siteOf } from "./callers.ts";
import { refusalOf } from "./web-clients.ts";

const LOCAL = { ...DEFAULTS, adminClients: "local", clientPort: 2181 } as const;
const SITE = siteOf({ adminOrigins: ["http://localhost:8081"], servers: [] }, null);
const OPEN = { ...LOCAL, adminClients: "all" } as const;
const SAME = { host: "127.0.0.1:8080", origin: "http://127.0.0.1:8080" };

test.each([
  ["a page of this machine", LOCAL, "127.0.0.1", SAME, null],
  [
    "another server's page on it",
    LOCAL,
    "::1",
    { host: "localhost:8080", origin: "http://localhost:8081" },
    null,
  ],
  [
    "another machine",
    LOCAL,
    "10.0.0.7",
    { host: "10.0.0.1:8080", origin: "http://10.0.0.1:8080" },
    /own machine/,
  ],
  [
    "a proxy on this machine",
    LOCAL,
    "127.0.0.1",
    { ...SAME, "x-forwarded-for": "10.0.0.7" },
    /own machine/,
  ],
  [
    "a proxy that adds no header, by default",
    { ...DEFAULTS, clientPort: 2181 },
    "127.0.0.1",
    SAME,
    /adminClients=none/,
  ],
  [
    "a proxy that keeps the Host",
    LOCAL,
    "127.0.0.1",
    { host: "10.0.0.1", origin: "http://10.0.0.1" },
    /own machine/,
  ],
  [
    "another program's page on this machine",
    LOCAL,
    "127.0.0.1",
    { ...SAME, origin: "http://127.0.0.1:3000" },
    /other sites/,
  ],
  ["another machine that claims to be this one", LOCAL, "10.0.0.7", SAME, /own machine/],
  ["another site", LOCAL, "127.0.0.1", { ...SAME, origin: "http://example.org" }, /other sites/],
  ["no page at all", LOCAL, "127.0.0.1", { host: SAME.host }, /Origin header is missing/],
  [
    "a site whose name leads here",
    LOCAL,
    "127.0.0.1",
    { host: "example.org:8080", origin: "http://example.org:8080" },
    /not a known name of these servers/,
  ],
  [
    "another machine, let in",
    OPEN,
    "10.0.0.7",
    { host: "10.0.0.1:8080", origin: "http://10.0.0.1:8080" },
    null,
  ],
  [
    "by this machine's name",
    OPEN,
    "10.0.0.7",
    { host: hostname(), origin: `http://${hostname()}` },
    null,
  ],
  ["a page where clients need TLS", { ...LOCAL, clientPort: null }, "127.0.0.1", SAME, /over TLS/],
  ["the same from anywhere", { ...OPEN, clientPort: null }, "127.0.0.1", SAME, /over TLS/],
  ["nobody", { ...LOCAL, adminClients: "none" }, "127.0.0.1", SAME, /adminClients=none/],
] as const)("%s", (_, config, remoteAddress, headers, expected) => {
  for (const url of ["/client", "/inspection"]) {
    const refusal = refusalOf({ url, headers }, { remoteAddress } as never, config, SITE);
    if (expected === null) {
      expect(refusal).toBeNull();
    } else {
      expect(refusal).toMatch(expected);
    }
  }
});

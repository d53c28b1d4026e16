import dns, { type LookupAddress } from "node:dns";
import { syncBuiltinESMExports } from "node:module";
import { afterEach, expect, test, vi } from "vitest";
import { LOOKUP_FAILURES, systemError } from "../../../harness/fixtures/system-errors.ts";
import { Addresses } from "./addresses.ts";
import { serversFromDns } from "./dns.ts";
import { Sockets } from "./socket.ts";

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

type Done = (error: Error | null, found?: LookupAddress[]) => void;

function mockResolver(answer: (done: Done) => void): void {
  const lookup = (_host: string, _options: object, done: Done) => process.nextTick(answer, done);
  vi.spyOn(dns, "lookup").mockImplementation(lookup as never);
}

function resolveTo(...addresses: readonly string[]): void {
  const found = addresses.map((address) => ({ address, family: address.includes(":") ? 6 : 4 }));
  mockResolver((done) => done(null, found));
}

function nextAddress(addresses: Addresses): Promise<unknown> {
  return new Promise((resolve) => {
    addresses.lookup(() => {})("zk", {}, (error, address) => resolve(error ?? address));
  });
}

test("the addresses of the preferred family are tried in turn", async () => {
  const all = Array.from({ length: 8 }, (_, index) => `10.0.0.${index}`);
  resolveTo(...all, "::1");
  const addresses = new Addresses();
  const round = () => Promise.all(all.map(() => nextAddress(addresses)));

  const first = await round();
  expect(first.toSorted()).toEqual(all);
  expect(await round()).toEqual(first);
});

test.for(LOOKUP_FAILURES)(
  "a name is resolved anew for each attempt, also after %s",
  async (code) => {
    const addresses = new Addresses();
    resolveTo("10.0.0.1");
    expect(await nextAddress(addresses)).toBe("10.0.0.1");

    const failure = systemError(code, "getaddrinfo");
    mockResolver((done) => done(failure));
    expect(await nextAddress(addresses)).toBe(failure);

    resolveTo("10.0.0.2");
    expect(await nextAddress(addresses)).toBe("10.0.0.2");
  },
);

test("the sockets of a client share the turns of a name, and report its number of servers", async () => {
  resolveTo("127.0.0.1", "127.0.0.2", "::1");
  const lookup = vi.spyOn(Addresses.prototype, "lookup");
  const counts: number[] = [];
  const sockets: Sockets = new Sockets({
    nameResolved: (id, servers) => {
      counts.push(servers);
      sockets.destroy(id);
    },
    socketConnected: () => {},
    socketData: () => {},
    socketClosed: () => {},
  });

  for (const id of [1, 2]) sockets.connect(id, { host: "zk", port: 1 });
  await new Promise(setImmediate);
  expect(counts).toEqual([2, 2]);
  expect(new Set(lookup.mock.contexts).size).toBe(1);
});

test("SRV records become a connect string, by priority and weight, with the chroot", async () => {
  vi.spyOn(dns.promises, "resolveSrv").mockResolvedValue([
    { name: "c", port: 3, priority: 2, weight: 9 },
    { name: "b", port: 2, priority: 1, weight: 1 },
    { name: "a", port: 1, priority: 1, weight: 5 },
  ]);
  syncBuiltinESMExports();

  expect(await serversFromDns("_zookeeper._tcp.test", "/app")).toBe("a:1,b:2,c:3/app");
});

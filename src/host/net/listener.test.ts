import dns from "node:dns";
import { EventEmitter } from "node:events";
import { isIP, type Server } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { Listener } from "./listener.ts";

/**
 * A listener for a name with these addresses, on a machine where listening at some of them fails
 * with the given code. The sockets are imitated, because the real machine may have no IPv6.
 */
function listenerFor(addresses: readonly string[], errors: Record<string, string> = {}) {
  const found = addresses.map((address) => ({ address, family: isIP(address) }));
  const lookup = vi
    .spyOn(dns, "lookup")
    .mockImplementation(((
      _host: string,
      _options: unknown,
      done: (error: null, found: unknown) => void,
    ) => done(null, found)) as unknown as typeof dns.lookup);
  onTestFinished(() => lookup.mockRestore());

  const open = new Set<string>();
  const createServer = (): Server => {
    let own = "";
    const server = Object.assign(new EventEmitter(), {
      address: () => ({ port: 2181 }),
      close: () => open.delete(own),
      listen: ({ host }: { host: string }) => {
        const code = errors[host];
        if (code !== undefined) return server.emit("error", { code });

        own = host;
        open.add(host);
        return server.emit("listening");
      },
    }) as unknown as Server;
    return server;
  };

  const skipped: string[] = [];
  const listener = new Listener({
    host: "zk1",
    port: 2181,
    createServer,
    skipped: (address) => skipped.push(address),
    budget: { name: "test", maxAnonymous: 64, logger: () => {} },
  });
  return { listener, open, skipped };
}

const BOTH = ["::1", "127.0.0.1"];

test("a name with an IPv6 and an IPv4 address is open at both until it is closed", async () => {
  const { listener, open } = listenerFor([...BOTH, "127.0.0.1"]);
  await listener.open();
  expect([...open]).toEqual(["127.0.0.1", "::1"]);

  listener.close();
  expect([...open]).toEqual([]);
});

test.each([
  ["a machine without IPv6", { "::1": "EAFNOSUPPORT" }, "127.0.0.1", []],
  ["an IPv6 address of another machine", { "::1": "EADDRNOTAVAIL" }, "127.0.0.1", []],
  ["a port that is in use for IPv6", { "::1": "EADDRINUSE" }, "127.0.0.1", ["::1"]],
  ["an IPv4 address of another machine", { "127.0.0.1": "EADDRNOTAVAIL" }, "::1", ["127.0.0.1"]],
])("with %s, the port opens at the other address", async (_, errors, address, reported) => {
  const { listener, open, skipped } = listenerFor(BOTH, errors);
  await listener.open();
  expect([...open]).toEqual([address]);
  expect(skipped).toEqual(reported);
});

test.each([
  ["EADDRINUSE", { "127.0.0.1": "EADDRINUSE" }],
  ["EADDRNOTAVAIL", { "127.0.0.1": "EADDRNOTAVAIL", "::1": "EAFNOSUPPORT" }],
])("the port does not open after %s at the IPv4 address", async (code, errors) => {
  const { listener, open } = listenerFor(BOTH, errors);
  await expect(listener.open()).rejects.toEqual({ code });
  expect([...open]).toEqual([]);
});

test("a port that is closed during the lookup does not open", async () => {
  const { listener, open } = listenerFor(BOTH);
  void listener.open();
  listener.close();
  await new Promise(setImmediate);
  expect([...open]).toEqual([]);
});

/** One name for three addresses on loopback, behind which is the same server. */
import dns from "node:dns";
import { once } from "node:events";
import { createConnection, createServer } from "node:net";
import { pipeline } from "node:stream";
import { expect, type TestContext, test, vi } from "vitest";
import { connect } from "../../src/client/index.ts";
import { TestEnsemble } from "../../src/testing/index.ts";

const ADDRESSES = ["127.0.0.2", "127.0.0.3", "127.0.0.4"];

/** @returns the addresses that have served 40 clients */
async function served(
  t: TestContext,
  kinds: readonly ("serves" | "frozen" | "dead")[],
): Promise<Set<string>> {
  const ensemble = await TestEnsemble.for(t, { ports: true });
  const port = Number(ensemble.connectString.split(":")[1]);

  const used = new Set<string>();
  for (const [index, address] of ADDRESSES.entries()) {
    if (kinds[index] === "dead") continue;
    const server = createServer((socket) => {
      if (kinds[index] === "frozen") {
        socket.resume();
        return;
      }

      used.add(address);
      pipeline(socket, createConnection(port, "127.0.0.1"), socket, () => {});
    });
    await once(server.listen(port, address), "listening");
    t.onTestFinished(() => void server.close());
  }

  const found = ADDRESSES.map((address) => ({ address, family: 4 }));
  const lookup = vi
    .spyOn(dns, "lookup")
    .mockImplementation((...args) => void setImmediate(args.at(-1) as never, null, found));
  t.onTestFinished(() => lookup.mockRestore());

  const use = async () => {
    await using zk = connect(`service.test:${port}`, { sessionTimeoutMs: 9000 });
    await Promise.all([zk.exists("/"), zk.connected()]);
  };
  await Promise.all(Array.from({ length: 40 }, use));
  return used;
}

// Only Linux has all of 127.0.0.0/8 without further setup.
const onLinux = test.runIf(process.platform === "linux");

onLinux("clients spread over the addresses of a name", async (t) => {
  expect(await served(t, ["serves", "serves", "serves"])).toEqual(new Set(ADDRESSES));
});

onLinux("their first calls find the address that serves", async (t) => {
  expect(await served(t, ["frozen", "dead", "serves"])).toEqual(new Set([ADDRESSES[2]]));
});

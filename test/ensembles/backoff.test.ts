/**
 * Another program at a quorum port ends each role of a server at once.
 * model-tests/scenarios/backoff.test.ts tries more such faults, in virtual time.
 */
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { until } from "../../harness/processes/until.ts";

type Three = readonly [ServerProcess, ServerProcess, ServerProcess];

/** Three servers that have not started, and the quorum port of the third, which wins elections. */
async function threeServers() {
  let quorumPort = 0;
  const ensemble = await startEnsemble({
    servers: 3,
    start: false,
    ownSettings: ({ id, quorum }) => {
      if (id === 3) quorumPort = quorum;
      return [];
    },
  });
  onTestFinished(() => ensemble[Symbol.asyncDispose]());

  return { ensemble, servers: ensemble.servers as Three, quorumPort };
}

/** Listens at the port, or at a free one for 0, and closes each connection that sends a packet. */
async function stranger(port: number) {
  const connectedMs: number[] = [];
  const listener = createServer((socket) => {
    connectedMs.push(performance.now());
    socket.on("data", () => socket.destroy()).on("error", () => {});
  });
  onTestFinished(() => void listener.close());

  await once(listener.listen(port, "127.0.0.1"), "listening");
  return { port: (listener.address() as AddressInfo).port, connectedMs };
}

test("a follower with a wrong address of its leader tries only a few times per second", async () => {
  const { ensemble, servers, quorumPort } = await threeServers();
  const [misled, second, third] = servers;
  const { port, connectedMs } = await stranger(0);

  third.declareNew();
  second.start();
  third.start();
  expect(await ensemble.leader()).toBe(third);

  misled.configure((zooCfg) => zooCfg.replace(`:${quorumPort}:`, `:${port}:`));
  misled.start();
  await until("20 attempts", () => connectedMs.length >= 20);

  // They take about 5 s. A pause of a busy machine can make the waits begin again with none.
  expect(connectedMs[19]! - connectedMs[0]!).toBeGreaterThan(1200);
});

test("another server leads if the winner of the election cannot open its quorum port", async () => {
  const { ensemble, servers, quorumPort } = await threeServers();
  const [first, second, winner] = servers;
  await stranger(quorumPort);

  first.start();
  winner.start();
  await until("the failure", () => winner.log.includes("cannot lead without its quorum port"));
  second.start();

  await ensemble.serves();
  expect(await winner.mode()).toBe("follower");
});

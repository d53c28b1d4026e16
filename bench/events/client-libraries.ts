/**
 * The wide survey's comparison of our client with node-zookeeper-client, on large values and long
 * lists of children. Both run in the bench's own process, against the same server.
 */
import { once } from "node:events";
import { promisify } from "node:util";
import nodeZooKeeperClient from "node-zookeeper-client";
import { connect } from "../../src/client/index.ts";
import { dataOf, nodePath, ROOT } from "../load/requests.ts";
import { median } from "../measurement.ts";
import { sizeText } from "../scenarios.ts";
import { withTree } from "./at-scale.ts";
import { type Event, figure, result } from "./event.ts";

const CALLS_IN_PROGRESS = 8;
const WINDOW_MS = 500;
const ROUNDS = 3;

interface Library extends AsyncDisposable {
  readonly name: string;
  setData(path: string, data: Buffer): Promise<unknown>;
  getData(path: string): Promise<unknown>;
  getChildren(path: string): Promise<unknown>;
}

export const clientLibraries: Event = (context) => {
  const { children, valueBytes } = context.scenario.sizes!;
  const path = nodePath(0);
  const data = dataOf(valueBytes);

  const calls: Record<string, (library: Library) => Promise<unknown>> = {
    [`setData, ${sizeText(valueBytes)}`]: (library) => library.setData(path, data),
    [`getData, ${sizeText(valueBytes)}`]: (library) => library.getData(path),
    "getData, 100 B": (library) => library.getData(nodePath(1)),
    [`getChildren, ${children.toLocaleString("en")}`]: (library) => library.getChildren(ROOT),
  };

  return withTree(context, children, { servers: 1 }, async ({ addresses }) => {
    await using ours = await openOurs(context.system.name, addresses);
    await using theirs = await openTheirs(addresses);

    // The libraries take turns, so that other activity on the machine affects both equally.
    const runs: { library: Library; name: string; rate: number }[] = [];
    for (const [name, call] of Object.entries(calls)) {
      for (let round = 0; round < ROUNDS; round++) {
        for (const library of [ours, theirs]) {
          runs.push({ library, name, rate: await callsPerSecond(() => call(library)) });
        }
      }
    }

    return [ours, theirs].map((library) => {
      const figures = Object.keys(calls).map((name) => {
        const own = runs.filter((run) => run.library === library && run.name === name);
        return figure(name, median(own.map(({ rate }) => rate)), "/s");
      });
      return { ...result(context, figures), system: library.name };
    });
  });
};

async function callsPerSecond(call: () => Promise<unknown>): Promise<number> {
  const startedMs = performance.now();
  let calls = 0;

  const callInTurn = async (): Promise<void> => {
    for (; performance.now() - startedMs < WINDOW_MS; calls++) await call();
  };
  await Promise.all(Array.from({ length: CALLS_IN_PROGRESS }, callInTurn));

  return (calls / (performance.now() - startedMs)) * 1000;
}

async function openOurs(name: string, addresses: string): Promise<Library> {
  const zk = connect(addresses);
  await zk.connected({ timeoutMs: 10_000 });

  return {
    name,
    setData: (path, data) => zk.setData(path, data),
    getData: (path) => zk.getData(path),
    getChildren: (path) => zk.getChildren(path),
    [Symbol.asyncDispose]: () => zk.close(),
  };
}

async function openTheirs(addresses: string): Promise<Library> {
  const client = nodeZooKeeperClient.createClient(addresses);
  client.connect();
  await once(client, "connected", { signal: AbortSignal.timeout(10_000) });

  return {
    name: "node-zookeeper-client",
    setData: promisify(client.setData.bind(client)) as Library["setData"],
    getData: promisify(client.getData.bind(client)) as Library["getData"],
    getChildren: promisify(client.getChildren.bind(client)) as Library["getChildren"],
    [Symbol.asyncDispose]: async () => client.close(),
  };
}

/**
 * The workload "register", as in Jepsen: get, set, and compare-and-set by version, on nodes below
 * /register. A key is abandoned after a random number of operations, so that its history is small
 * enough for the checker's search, and so that keys do not end at the same time.
 */
import type { Random } from "../../src/testing/random.ts";
import type { RecordedClient } from "../recording/recorded-client.ts";
import { attempt, prepare, type Workload, type WorkloadContext } from "./workload-context.ts";

const ROOT = "/register";
const ACTORS = 5;
const LIVE_KEYS = 10;
const PER_SECOND = 40;

/** The keys that all clients currently use. */
class Keys {
  /** The number of uses that each key has left. */
  readonly #left = new Map<string, number>();
  readonly #random: Random;
  #next = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  /** Returns a key in use, and counts this use. */
  take(): string {
    while (this.#left.size < LIVE_KEYS) {
      this.#left.set(`${ROOT}/k${this.#next++}`, this.#random.int(60, 200));
    }

    const key = this.#random.pick([...this.#left.keys()]);
    const left = this.#left.get(key)! - 1;
    if (left > 0) {
      this.#left.set(key, left);
    } else {
      this.#left.delete(key);
    }
    return key;
  }
}

export const register: Workload = {
  name: "register",
  about: "get, set and compare-and-set by version on ten keys at a time",
  perSecond: 220,
  setUp: (_context, client) => prepare(client, [[ROOT]]),
  async run(context) {
    const keys = new Keys(context.random("register keys"));
    await context.crowd(ACTORS, (index) =>
      context.actor(`register ${index}`, (client, random) => work(context, client, random, keys)),
    );
  },
};

/** The operations of one client, until its session or the load ends. */
async function work(
  context: WorkloadContext,
  client: RecordedClient,
  random: Random,
  keys: Keys,
): Promise<void> {
  // The version that this client has last seen of each key.
  const versions = new Map<string, number>();
  let value = 0;

  await context.paced(PER_SECOND, random, client, async () => {
    const key = keys.take();
    const known = versions.get(key);
    const { zk } = client;
    const next = `${client.proc}.${++value}`;

    // If the client does not know the key yet, it first reads or creates it.
    if (known === undefined && random.chance(0.5)) {
      await attempt<unknown>(() =>
        context.has("create2") ? zk.create2(key, next) : zk.create(key, next),
      );
      versions.set(key, 0);
      return;
    }

    switch (random.weighted({ get: 35, syncedGet: 12, set: 20, cas: 28, exists: 4, remove: 1 })) {
      case "get":
        versions.set(key, (await zk.getData(key)).stat.version);
        break;
      case "syncedGet": {
        const [, read] = await Promise.all([zk.sync(key), zk.getData(key)]);
        versions.set(key, read.stat.version);
        break;
      }
      case "set":
        versions.set(key, (await zk.setData(key, next)).version);
        break;
      case "cas":
        versions.set(key, (await zk.setData(key, next, known ?? 0)).version);
        break;
      case "exists":
        await zk.exists(key);
        break;
      case "remove":
        await zk.delete(key, known ?? 0);
    }
  });
}

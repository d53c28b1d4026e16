/**
 * The same random programs run on node-zookeeper-client and on its replacement, each behind a proxy
 * that breaks connections, and must see the same callbacks, events and states in the same order.
 */
import { once } from "node:events";
import * as fc from "fast-check";
import original from "node-zookeeper-client";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";
import { sleep, until } from "../../harness/processes/until.ts";
import type { SessionId } from "../../spec/vocabulary.ts";
import replacement from "../../src/client/compat/node-zookeeper-client.ts";
import { connect, type ZooKeeper } from "../../src/client/index.ts";
import { openProxy } from "../clients/proxy.ts";

const SEED = Number(process.env["TEST_SEED"] ?? 1);
const PATHS = ["/a", "/b", "/a/c"];
const METHODS = [
  "create",
  "ephemeral",
  "remove",
  "setData",
  "stale",
  "getData",
  "exists",
  "getChildren",
  "getACL",
  "multi",
] as const;
/** These take several requests, so they run alone. */
const LONG = ["mkdirp", "removeRecursive", "listSubTreeBFS"] as const;

interface Call {
  readonly method: (typeof METHODS)[number] | (typeof LONG)[number];
  readonly path: string;
  /** Which of two watchers; null: none. */
  readonly watcher: number | null;
}

interface Step {
  /**
   * `outage`: the calls are made without a connection. `lost answers`: it breaks after they were
   * executed.
   */
  readonly fault: "none" | "outage" | "lost answers" | "change while away";
  readonly calls: readonly Call[];
}

const callOf = (methods: readonly Call["method"][]) =>
  fc.record({
    method: fc.constantFrom(...methods),
    path: fc.constantFrom(...PATHS),
    watcher: fc.constantFrom(0, 0, 1, null),
  });
const calls = fc.array(callOf(METHODS), { minLength: 1, maxLength: 8 });
// The original sets its watches again only after the calls that have waited, and so misses what
// those cause.
const reads = fc.array(callOf(["getData", "exists", "getChildren"]), {
  minLength: 1,
  maxLength: 4,
});
const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 6, arbitrary: fc.record({ fault: fc.constant("none" as const), calls }) },
  {
    weight: 2,
    arbitrary: fc.record({ fault: fc.constant("none" as const), calls: fc.tuple(callOf(LONG)) }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      fault: fc.constantFrom(...(["outage", "lost answers", "change while away"] as const)),
      calls: reads,
    }),
  },
);

let ensemble: Ensemble;
let other: ZooKeeper;
let programs = 0;

beforeAll(async () => {
  ensemble = await startEnsemble({ servers: 1 });
  other = connect(ensemble.addresses);
});
afterAll(async () => {
  await other.close();
  await ensemble[Symbol.asyncDispose]();
});

type Library = typeof original;
type Program = Awaited<ReturnType<typeof programOn>>;

/** Leaves out what differs between two sessions, and two fields of the original's serializer. */
function shown(value: unknown): unknown {
  if (Buffer.isBuffer(value) || value instanceof Error) return String(value);
  if (Array.isArray(value)) return value.map(shown).sort();
  if (typeof value !== "object" || value === null) return value === undefined ? "undefined" : value;
  const fields = Object.entries(value).filter(
    ([name]) => name !== "specification" && name !== "chrootPath",
  );
  const isLong = (name: string) => /zxid|time|Owner/.test(name);
  return Object.fromEntries(
    fields.map(([name, it]) => [name, isLong(name) ? it.length : shown(it)]).sort(),
  );
}

async function programOn(library: Library, options: Partial<original.Option> = {}) {
  const chroot = await other.create(`/program${++programs}`);
  const proxy = await openProxy(ensemble.addresses);
  const client = library.createClient(proxy.address + chroot, { spinDelay: 20, ...options });

  const said: string[] = [];
  const watchers = [0, 1].map(
    (index) => (event: original.Event) => void said.push(`watcher ${index}: ${event}`),
  );

  const call = ({ method, path, watcher }: Call): Promise<void> =>
    new Promise((resolve) => {
      const callback = (...results: unknown[]) =>
        resolve(void said.push(`${method} ${path}: ${JSON.stringify(results.map(shown))}`));
      const data = Buffer.from(method);

      if (method === "multi") {
        client
          .transaction()
          .setData(path, data)
          .create(`${path}/m`)
          .remove(`${path}/m`)
          .commit(callback);
      } else if (method === "ephemeral") {
        client.create(path, library.CreateMode.EPHEMERAL, callback);
      } else if (method === "stale") {
        client.setData(path, data, 1, callback);
      } else {
        const isRead = method === "getData" || method === "exists" || method === "getChildren";
        let middle: unknown[] = [];
        if (/create|setData|mkdirp/.test(method)) {
          middle = [data];
        } else if (isRead && watcher !== null) {
          middle = [watchers[watcher]];
        }

        (client as unknown as Record<string, (...args: unknown[]) => void>)[method]!(
          path,
          ...middle,
          callback,
        );
      }
    });

  client.on("state", (state) => said.push(`state ${state}`));
  client.connect();
  await once(client, "connected");
  return {
    client,
    proxy,
    chroot,
    said,
    call,
    rest: () => call({ method: "exists", path: "/", watcher: null }),
  };
}

async function play(
  { client, proxy, chroot, call, rest }: Program,
  { fault, calls }: Step,
  outageMs = 60,
): Promise<void> {
  const callAll = () => Promise.all(calls.map(call));
  if (fault === "none") {
    await callAll();
    return;
  }

  const reconnected = once(client, "connected");
  if (fault === "lost answers") {
    const heal = proxy.link.back.disturb({ hold: true });
    const answered = callAll();
    await sleep(30);
    proxy.link.reset();
    heal();
    await answered;
  } else {
    const heal = proxy.cut();
    await once(client, "disconnected");
    const answered =
      fault === "outage" ? callAll() : other.set(chroot + calls[0]!.path, "other").catch(() => {});
    await (fault === "outage" ? sleep(outageMs) : answered);
    heal();
    await answered;
  }

  await reconnected;
  await rest();
}

/** @returns what the original has said, which the replacement must have said too */
async function compare(
  run: (program: Program) => Promise<unknown>,
  options?: Partial<original.Option>,
): Promise<string[]> {
  const transcripts = [original, replacement as unknown as Library].map(async (library) => {
    const program = await programOn(library, options);
    try {
      await run(program);
      return [...program.said];
    } finally {
      program.client.close();
      await until("the close", () => program.proxy.link.connections === 0);
      await program.proxy[Symbol.asyncDispose]();
    }
  });

  const [theirs, ours] = await Promise.all(transcripts);
  expect(ours).toEqual(theirs);
  return theirs!;
}

test(`random programs (TEST_SEED=${SEED})`, async () => {
  const property = fc.property(fc.array(step, { minLength: 20, maxLength: 20 }), async (steps) => {
    await compare(async (program) => {
      for (const one of steps) await play(program, one);
    });
  });
  await fc.assert(property, { seed: SEED, numRuns: 20, endOnFailure: true });
});

test("writes wait through an outage of three seconds, in their order", async () => {
  const calls = (["create", "setData", "getData"] as const).map((method) => ({
    method,
    path: "/a",
    watcher: null,
  }));
  const said = await compare((program) => play(program, { fault: "outage", calls }, 3000));
  expect(said.join("\n")).toMatch(/create \/a: \[null.*getData \/a: \[null,"setData"/s);
});

test("a watcher that sets itself again with exists and getData is called once for each change", async () => {
  const said = await compare(async ({ client, chroot, said, call, rest }) => {
    const watcher = (): void => {
      said.push("called");
      client.exists("/a", watcher, () => {});
      client.getData("/a", watcher, () => {});
    };

    await call({ method: "create", path: "/a", watcher: null });
    watcher();

    for (let count = 0; count < 4; count++) {
      await rest()
        .then(() => other.setData(`${chroot}/a`, "x"))
        .then(rest);
    }
  });
  expect(said.filter((line) => line === "called")).toHaveLength(5);
});

test("with `retries`, a call whose answer is lost is made again", async () => {
  const calls = [{ method: "create", path: "/a", watcher: null }] as const;
  const said = await compare((program) => play(program, { fault: "lost answers", calls }), {
    retries: 1,
  });
  expect(said.join()).toContain("NODE_EXISTS");
});

test("an expired session is reported, and ends the client", async () => {
  const said = await compare(async ({ client, proxy, rest, said }) => {
    const id = client.getSessionId().readBigInt64BE() as SessionId;
    const ended = new Promise<void>((resolve) =>
      client.once("expired", () => client.once("disconnected", resolve)),
    );

    // Another client takes over the session and closes it, while this one is cut off.
    const heal = proxy.cut();
    const heir = connect(ensemble.addresses, {
      session: { id, password: client.getSessionPassword() },
    });
    await heir.connected();
    await heir.close();

    said.length = 0;
    heal();
    await ended;
    await rest();
  });
  expect(said).toEqual([
    "state EXPIRED[-122]",
    "state DISCONNECTED[0]",
    expect.stringContaining("CONNECTION_LOSS"),
  ]);
});

/** Each way in which the work of a leader can end, against production's servers in memory. */
import { once } from "node:events";
import { expect, type TestContext, test } from "vitest";
import { TestEnsemble } from "../../testing/index.ts";
import { type ClientOptions, ConnectionLoss, READ_ACL, type ZooKeeper } from "../index.ts";
import { currentLeader, lead, runAsLeader, type Term } from "./index.ts";

type Work = (term: Term, client: ZooKeeper) => unknown;

/** Starts a candidate, and resolves when it has had the time to become the leader. */
async function candidate(t: TestContext, work: Work, options: ClientOptions = {}) {
  const ensemble = await TestEnsemble.for(t, { clock: "manual" });
  const client = ensemble.connect(options);
  const stop = new AbortController();
  const terms: Term[] = [];
  const run = { ensemble, client, stop, terms, outcome: "runs" as unknown };

  const recorded = (term: Term) => {
    terms.push(term);
    return work(term, client);
  };
  runAsLeader(client, "/leader", "one", recorded, { signal: stop.signal }).then(
    () => (run.outcome = "resolved"),
    (error: unknown) => (run.outcome = error),
  );

  await ensemble.advance("100 ms");
  return run;
}

const untilAborted = ({ signal }: Term) => once(signal, "abort");

function everySecond(step: Work): Work {
  return async (term, client) => {
    for (;;) {
      await step(term, client);
      await client.wait(1000);
    }
  };
}

/** The ways in which work notices that it has to stop. */
const WORKS: Readonly<Record<string, Work>> = {
  returns: untilAborted,
  "throws the signal's reason": everySecond(({ signal }) => signal.throwIfAborted()),
  "throws Node's AbortError": ({ signal }) => once(new EventTarget(), "never", { signal }),
  "throws an AbortError without a cause": async (term) => {
    await untilAborted(term);
    throw new DOMException("Aborted", "AbortError");
  },
  writes: everySecond(({ zk, signal }) => zk.with({ signal }).set("/beat", "1")),
  "writes with retry": everySecond(({ zk, signal }) =>
    zk.with({ signal, retry: true }).set("/beat", "1"),
  ),
  "writes with a time limit": everySecond(({ zk, signal }) =>
    zk.with({ signal, timeoutMs: 500 }).set("/beat", "1"),
  ),
  "wraps its errors": everySecond(({ zk, signal }) =>
    zk
      .with({ signal })
      .set("/beat", "1")
      .catch((cause: unknown) => Promise.reject(new Error("No beat", { cause }))),
  ),
};

test.for(Object.keys(WORKS))("work that %s runs again after each loss", async (name, t) => {
  const run = await candidate(t, WORKS[name]!);
  const { ensemble, client, terms } = run;
  const operator = ensemble.connect();
  const losses = [
    () => ensemble.expire(client),
    async () => operator.delete(`/leader/${(await operator.getChildren("/leader"))[0]}`),
    async () => {
      ensemble.isolate(client);
      await ensemble.advance("45 s");
      ensemble.heal();
    },
  ];

  for (const lose of losses) {
    const before = terms.at(-1)!;
    await lose();
    await ensemble.advance("20 s");

    expect(run.outcome).toBe("runs");
    expect(before.signal.aborted).toBe(true);
    expect(terms.at(-1)!.signal.aborted).toBe(false);
    expect(terms.at(-1)!.fence).toBeGreaterThan(before.fence);
  }
});

test.for(
  Object.keys(WORKS).flatMap((name) => [[name, "abort"] as const, [name, "close"] as const]),
)("work that %s ends without an error after %s", async ([name, end], t) => {
  const run = await candidate(t, WORKS[name]!);
  if (end === "abort") run.stop.abort(new Error("shut down"));
  if (end === "close") await run.client.close();
  await run.ensemble.advance("2 s");

  expect(run.outcome).toBe("resolved");
  expect(run.terms).toHaveLength(1);
  expect(await currentLeader(run.ensemble.connect(), "/leader")).toBeNull();
});

test.for(["while it leads", "after a loss", "after an abort", "after a close"])(
  "an error of the work %s comes out, and the client has resigned",
  async (moment, t) => {
    const bug = new TypeError("a bug");
    const run = await candidate(t, async (term) => {
      if (moment !== "while it leads") await untilAborted(term);
      throw bug;
    });
    if (moment === "after a loss") await run.ensemble.expire(run.client);
    if (moment === "after an abort") run.stop.abort();
    if (moment === "after a close") await run.client.close();
    await run.ensemble.advance("2 s");

    expect(run.outcome).toBe(bug);
    expect(await currentLeader(run.ensemble.connect(), "/leader")).toBeNull();
  },
);

test.for<[string, Work]>([
  ["NoNode", ({ zk }) => zk.getData("/missing")],
  ["AbortError", () => AbortSignal.abort().throwIfAborted()],
])("%s comes out if it has nothing to do with the term", async ([name, work], t) => {
  expect((await candidate(t, work)).outcome).toMatchObject({ name });
});

test.for<[string, Work]>([
  ["returns", () => {}],
  ["loses its connection", () => Promise.reject(new ConnectionLoss("/a"))],
])("work that %s at once runs once a second, and lets others lead", async ([, work], t) => {
  const { ensemble, terms } = await candidate(t, work);
  await ensemble.advance("3 s");
  expect(terms.map(({ signal }) => signal.aborted)).toEqual([true, true, true, true]);

  await lead(ensemble.connect(), "/leader", "two");
  await ensemble.advance("3 s");
  expect(terms).toHaveLength(4);
});

test("a write of an earlier term is refused, although the same client leads again", async (t) => {
  const { ensemble, client, terms } = await candidate(t, untilAborted);
  await ensemble.expire(client);
  await ensemble.advance("2 s");

  await terms[1]!.zk.set("/value", "new");
  await expect(terms[0]!.zk.set("/value", "old")).rejects.toMatchObject({ name: "LeaseLost" });
  expect(await ensemble.tree("/value")).toEqual({ "/value": "new" });
});

test("work that is slow to stop is not started a second time", async (t) => {
  const { ensemble, client, terms } = await candidate(t, (_, client) => client.wait(10_000));
  await ensemble.expire(client);
  await ensemble.advance("8 s");
  expect(terms).toHaveLength(1);

  await ensemble.advance("3 s");
  expect(terms).toHaveLength(2);
});

test("after an abort the client leads until the work has cleaned up", async (t) => {
  const run = await candidate(t, async (term, client) => {
    await untilAborted(term);
    await client.wait(5000);
    await term.zk.set("/state", "saved");
  });
  run.stop.abort();
  await run.ensemble.advance("4 s");
  expect(run.outcome).toBe("runs");
  expect(String(await currentLeader(run.client, "/leader"))).toBe("one");

  await run.ensemble.advance("2 s");
  expect(run.outcome).toBe("resolved");
  expect(await run.ensemble.tree("/state")).toEqual({ "/state": "saved" });
});

test("a candidate that waits or was stopped before never runs its work", async (t) => {
  const { ensemble } = await candidate(t, untilAborted);
  const zk = ensemble.connect();
  const stop = new AbortController();
  const stand = (path: string) =>
    runAsLeader(zk, path, "two", () => expect.unreachable(), { signal: stop.signal });

  const waiting = stand("/leader");
  await ensemble.advance("1 s");
  stop.abort();
  await Promise.all([waiting, stand("/other")]);
  await ensemble.advance("1 s");
  expect(await zk.getChildren("/leader")).toHaveLength(1);
});

test("a time limit is refused, because it could mean the wait or the work", async (t) => {
  const zk = (await TestEnsemble.for(t)).connect();
  const running = runAsLeader(zk, "/leader", "one", () => {}, { timeoutMs: 5 } as never);
  await expect(running).rejects.toThrow("timeoutMs");
});

test("a client that can never lead again rejects", async (t) => {
  const run = await candidate(t, untilAborted, { renewSession: false });
  await run.ensemble.expire(run.client);
  await run.ensemble.advance("2 s");
  expect(run.outcome).toMatchObject({ name: "SessionExpired" });

  const zk = run.ensemble.connect();
  await zk.create("/closed", null, { acl: READ_ACL });
  await expect(runAsLeader(zk, "/closed", "one", () => {})).rejects.toMatchObject({
    name: "NoAuth",
  });
});

test("a leader that waits for an hour with its signal ends as soon as the client is closed", async (t) => {
  const ensemble = await TestEnsemble.for(t, { clock: "manual" });
  const client = ensemble.connect();
  const running = runAsLeader(client, "/leader", "one", ({ signal }) =>
    client.wait(3_600_000, { signal }),
  );
  await ensemble.advance("1 s");
  expect(await ensemble.tree()).not.toEqual({});

  await client.close();

  await running;
  expect(client.core.timers.size).toBe(0);
});

import { expect, test } from "vitest";
import { exampleServer } from "../../../harness/in-memory/example-server-view.ts";
import { within } from "../../../harness/processes/until.ts";
import type { ServerCounters } from "../../common/telemetry/counters.ts";
import { snapshotRoute } from "./snapshot-route.ts";

test("one snapshot is ordered at a time, and its failure is answered instead of an older file", async () => {
  const server = exampleServer("standalone");
  const counters: { snapshotsFailed: number } = server.view.counters;
  const order = () => void setImmediate(() => counters.snapshotsFailed++);
  const route = snapshotRoute({ path: "/snapshot", server, directory: "/nowhere", order });
  const ask = async () =>
    route.handle({ method: "GET" } as never, new URL("http://localhost/"), {} as never);
  const failed = { status: 500, body: expect.stringContaining("could not be written") };

  const [first, meanwhile] = await within(10_000, "the answers", Promise.all([ask(), ask()]));
  expect(first).toMatchObject(failed);
  expect(meanwhile).toMatchObject({ status: 429 });
  expect(await ask()).toMatchObject(failed);
});

test("a reset of the statistics does not pass for the end of the snapshot", async () => {
  const server = exampleServer("standalone");
  const counters = server.view.counters as ServerCounters;
  counters.snapshotMs.add(5);
  counters.snapshotsFailed = 1;

  const order = () => {
    counters.reset();
    setTimeout(() => counters.snapshotsFailed++, 300);
  };
  const route = snapshotRoute({ path: "/snapshot", server, directory: "/nowhere", order });
  const answer = await route.handle(
    { method: "GET" } as never,
    new URL("http://localhost/"),
    {} as never,
  );

  expect(counters.snapshotsFailed).toBe(2);
  expect(answer).toMatchObject({ body: expect.stringContaining("could not be written") });
});

import { expect, test } from "vitest";
import { exampleServer } from "../../../harness/in-memory/example-server-view.ts";
import { within } from "../../../harness/processes/until.ts";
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

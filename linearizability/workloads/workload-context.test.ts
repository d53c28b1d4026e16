import { expect, test } from "vitest";
import { REAL_TIME, type Testbed } from "../../harness/processes/testbed.ts";
import type { Recorder } from "../recording/recorder.ts";
import { Tally } from "../recording/tally.ts";
import { WorkloadContext } from "./workload-context.ts";

/** Simulates clients that get `answered` answers per second, without faults. */
async function crowdOf(
  count: number,
  { answered, perSecond }: { answered: number; perSecond: number },
) {
  const tally = new Tally();
  tally.line({ kind: "phase", t: 0, phase: "load" });

  for (let i = 1; i <= 4 * answered; i++) {
    const t = (i / answered) * 1e6;
    tally.line({
      kind: "ok",
      t,
      id: i,
      xid: i,
      zxid: i,
      proc: 1,
      session: "0x1",
      conn: 1,
      server: 1,
      res: {},
    });
  }

  const nobody = { addresses: "", sessionMs: 3000, cluster: { time: REAL_TIME } as Testbed };
  const recorder = { tally } as Recorder;
  const context = new WorkloadContext({
    recorder,
    seed: 1,
    load: 1,
    perSecond,
    minPerSecond: 400,
    ...nobody,
  });

  let actors = 0;
  const ended = context.crowd(count, async () => {
    actors++;
    while (context.running) await context.sleep(10_000);
  });
  const first = actors;

  await context.sleep(1200);
  context.stop();
  await ended;
  return { first, later: actors };
}

test("a single workload gets more clients, and even more if answers are slow", async () => {
  const [beside, alone, slow] = await Promise.all([
    crowdOf(5, { answered: 500, perSecond: 800 }),
    crowdOf(5, { answered: 500, perSecond: 200 }),
    crowdOf(5, { answered: 100, perSecond: 200 }),
  ]);
  expect(beside).toEqual({ first: 5, later: 5 });
  expect(alone).toEqual({ first: 10, later: 10 });
  expect(slow).toEqual({ first: 10, later: 12 });
});

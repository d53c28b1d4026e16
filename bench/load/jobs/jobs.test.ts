import { readFileSync } from "node:fs";
import { join } from "node:path";
import { execaNode } from "execa";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { inCheckout } from "../../../harness/checkout.ts";
import type { Ensemble } from "../../../harness/processes/ensemble.ts";
import { until } from "../../../harness/processes/until.ts";
import { connect } from "../../../src/client/index.ts";
import { startSystem, stopSystem, zoetrope } from "../../systems/system.ts";
import { LoadSession } from "../load-session.ts";
import type { WorkKind } from "../requests.ts";
import type { JobContext, Moment, TurnsLoad } from "./job.ts";
import { manySessions } from "./sessions.ts";
import { load, type newTally, prepare } from "./steady.ts";
import { prepareTurns } from "./turns.ts";
import { openWatchers } from "./watching.ts";

const CHECKOUT = inCheckout(".");

/**
 * A short run of every kind of load against a real server, so that the bench does not break
 * unnoticed.
 */
let ensemble: Ensemble;
const moments: Moment[] = [];
const context: JobContext = {
  moment: async (moment) => void moments.push(moment),
  fail: (error) => {
    throw error;
  },
};

beforeAll(async () => {
  ensemble = await startSystem(zoetrope(CHECKOUT, { probe: false }), { servers: 1 });
});

afterAll(() => stopSystem(ensemble));

/**
 * Keeps the window of a load open until this many requests are answered, however slow the machine
 * is.
 */
function awaiting(answers: number, whenOpen = (): void => {}): JobContext {
  const open = vi.spyOn(LoadSession, "open");
  onTestFinished(() => open.mockRestore());
  return {
    ...context,
    moment: async (moment) => {
      if (moment !== "during") return;
      whenOpen();
      const { reads, writes } = open.mock.lastCall![0].tally as ReturnType<typeof newTally>;
      await until(`${answers} answers`, () => reads.count + writes.count >= answers);
    },
  };
}

test.for([0, 1])(
  "--connect stays below one znode and leaves nothing, with exit code %i",
  async (exitCode) => {
    const chroot = `/own${exitCode}`;
    await using zk = connect(ensemble.addresses);
    await zk.create(chroot);
    const outside = await zk.exists("/");

    const out = join(ensemble.server(1).dataDir, "bench.json");
    const options = [
      "--connect",
      ensemble.addresses + chroot,
      "--only=r90",
      "--rounds=1",
      "--seconds=0.3",
      `--out=${out}`,
    ];
    const bench = execaNode(inCheckout("bench/main.ts"), options, { reject: false });

    await expect.poll(() => zk.getAllChildrenNumber(chroot)).toBe(1001);
    if (exitCode === 1) bench.kill("SIGINT");

    expect(await bench).toMatchObject({
      exitCode,
      stderr: "",
      stdout: expect.not.stringMatching(/NaN|Infinity/),
    });
    expect(await zk.getChildren(chroot)).toEqual([]);
    expect(await zk.exists("/")).toEqual(outside);

    if (exitCode === 0) {
      expect(readFileSync(out.replace(/json$/, "html"), "utf8")).toContain(
        "Latency by offered load",
      );
    }
  },
);

const KINDS: readonly WorkKind[] = ["mix", "children", "list", "ephemerals", "multi"];

test.each(KINDS)("%s: requests are answered without an error", async (kind) => {
  const { ports, pids } = ensemble;
  const work = { kind, readPercent: 50, valueBytes: 100, nodes: 50 };
  await prepare({ kind: "prepare", ports, work }, context);
  const shape = { sessions: 3, outstanding: 4, ratePerSecond: null, warmUpMs: 20, windowMs: 750 };
  const outcome = await load({ kind: "load", ports, pids, work, ...shape }, awaiting(1));
  expect(outcome.errors).toBe(0);
  expect(outcome.operations).toBeGreaterThan(0);
  expect(outcome.serverMemory[0]).toBeGreaterThan(2 ** 20);
});

test("a load with a fixed rate measures reads and writes apart, and drops none", async () => {
  const { ports, pids } = ensemble;
  const work = { kind: "mix", readPercent: 90, valueBytes: 100, nodes: 50 } as const;
  const shape = { sessions: 5, outstanding: 1, ratePerSecond: 2000, warmUpMs: 0, windowMs: 0 };

  const outcome = await load({ kind: "load", ports, pids, work, ...shape }, awaiting(500));
  expect(outcome.dropped).toBe(0);
  expect(outcome.writes.count / outcome.operations).toBeCloseTo(0.1, 1);
});

test("each watcher sets all its watches", async () => {
  const job = { ports: ensemble.ports, sessions: 3, paths: 450, pathLength: 10 };
  const sessions = await openWatchers(job, () => {});

  expect(await ensemble.server(1).ask("wchs")).toContain("Total watches:1350");
  for (const session of sessions) session.drop();
});

test("an ensemble is frozen outside its own turns, and goes first in every other pass", async () => {
  await using other = await startSystem(zoetrope(CHECKOUT, { probe: false }), { servers: 1 });
  const work = { kind: "mix", readPercent: 90, valueBytes: 10, nodes: 10 } as const;
  const targets = [ensemble, other].map(({ ports, pids }) => ({ ports, pids, followerPorts: [] }));
  for (const { ports } of targets) await prepare({ kind: "prepare", ports, work }, context);

  // The state in /proc follows a signal after a moment, so the signals themselves are watched.
  const kill = vi.spyOn(process, "kill");
  onTestFinished(() => kill.mockRestore());
  const closedLoop = {
    work,
    sessions: 2,
    outstanding: 3,
    ratePerSecond: null,
    rounds: 2,
    turnMs: 20,
  };
  const outcome = await runTwoPasses([closedLoop, { ...closedLoop, ratePerSecond: 1000 }]);

  const signals = kill.mock.calls.map(([pid, name]) => `${name} ${pid === other.pids[0] ? 2 : 1}`);
  const pass = (first: number, second: number) => {
    const round = `SIGCONT ${first},SIGSTOP ${first},SIGCONT ${second},SIGSTOP ${second}`;
    return `SIGSTOP ${first},SIGSTOP ${second},(${round},)+SIGCONT ${first},SIGCONT ${second}`;
  };
  expect(signals.join()).toMatch(RegExp(`^${pass(1, 2)},${pass(2, 1)}$`));
  expect(outcome.flat(2)).toHaveLength(8);
  for (const { requests } of outcome[0]!.flat()) expect(requests).toBeGreaterThan(0);

  async function runTwoPasses(loads: readonly TurnsLoad[]) {
    const bystanders = { sessions: 2, paths: 3, pathLength: 10 };

    // The job leaves its sessions open, so they fail when their servers are stopped.
    const quiet = { ...context, fail: () => {} };
    const runPass = await prepareTurns({ kind: "turns", targets, loads, bystanders }, quiet);
    await runPass({});
    return runPass({});
  }
});

test("sessions are opened, kept and closed, and each step is reported", async () => {
  moments.length = 0;
  const job = {
    kind: "sessions",
    ports: ensemble.ports,
    count: 60,
    atOnce: 20,
    holdMs: 50,
  } as const;
  const before = await ensemble.server(1).ask("mntr");
  let during = "";
  await manySessions(job, {
    ...context,
    moment: async (moment) => {
      await context.moment(moment);
      during = await ensemble.server(1).ask("mntr");
    },
  });

  const sessionsIn = (mntr: string) => Number(/^zk_global_sessions\s+(\d+)/m.exec(mntr)?.[1]);
  expect(sessionsIn(during) - sessionsIn(before)).toBe(60);
  expect(moments).toEqual(["opens", "closes"]);
});

/**
 * Two members of ours and two of Curator or kazoo use the same nodes as fast as they can. All write
 * what they do into one log of sequential nodes. One of ours has a slow link, so that it sees every
 * change late.
 *
 * Chance decides the order there. So three members also arrive and leave in every order, one step
 * at a time (contention-orders.ts).
 */
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";
import {
  curatorClassPath,
  javaCompiler,
  kazooPython,
  unless,
} from "../../harness/processes/installed.ts";
import { InteractiveProgram } from "../../harness/processes/interactive-program.ts";
import { connect, type ZooKeeper } from "../../src/client/index.ts";
import * as recipes from "../../src/client/recipes/index.ts";
import { sortBySequence } from "../../src/client/recipes/nodes.ts";
import { checkBarrierOrders, checkQueueOrders } from "./contention-orders.ts";
import { openProxy } from "./proxy.ts";

const ROUNDS = 15;
const MEMBERS = 4;
const TURNS = Array.from({ length: MEMBERS * ROUNDS }, (_, index) => index + 1);
const WAIT = { timeoutMs: 20_000 };

async function play(zk: ZooKeeper, role: string, path: string, round: number): Promise<unknown> {
  const log = (entry: string) => zk.create(`${path}-log/${entry} `, null, { sequential: true });
  const hold = async (granted: Promise<AsyncDisposable>): Promise<void> => {
    await using _lease = await granted;
    await log(`begin ${role}`);
    await log(`end ${role}`);
  };

  switch (role) {
    case "lock":
      return hold(recipes.acquireLock(zk, path, WAIT));
    case "locks":
      return hold(recipes.acquireLocks(zk, [`${path}/b`, `${path}/a`], WAIT));
    case "read":
      return hold(recipes.acquireReadLock(zk, path, WAIT));
    case "write":
      return hold(recipes.acquireWriteLock(zk, path, WAIT));
    case "permit":
      return hold(recipes.acquirePermit(zk, path, 2, WAIT));
    case "count":
      return log(`got ${await new recipes.Counter(zk, path).add(1, WAIT)}`);
    case "SharedCount":
      return log(`got ${await new recipes.Counter(zk, path, { bytes: 4 }).add(1, WAIT)}`);
    case "take":
      return log(`got ${await recipes.dequeue(zk, path, WAIT)}`);
    case "barrier": {
      // Theirs arrive first: see kazoo_rivals.py.
      const arrivals = async () =>
        (await zk.getChildren(`${path}-log`)).filter((it) => it.startsWith(`arrive ${round} `));
      while ((await arrivals()).length < 2) await zk.wait(5);
      await log(`arrive ${round}`);
      const member = await recipes.enterBarrier(zk, `${path}/${round}`, MEMBERS, WAIT);
      await log(`enter ${round}`);
      await member.leave(WAIT);
      return log(`leave ${round}`);
    }
    default:
      return hold(recipes.lead(zk, path, "ours", { ...WAIT, peers: role as "kazoo" }));
  }
}

function judge(log: readonly string[]): void {
  const holders: string[] = [];
  const got: number[] = [];

  for (const [at, entry] of log.entries()) {
    const [what, detail] = entry.split(" ") as [string, string];
    const before = (kind: string) =>
      log.slice(0, at).filter((it) => it.startsWith(`${kind} ${detail} `));
    if (what === "got") got.push(Number(detail));
    if (what === "enter") expect(before("arrive"), entry).toHaveLength(MEMBERS);
    if (what === "leave") expect(before("enter"), entry).toHaveLength(MEMBERS);
    if (what === "end") holders.splice(holders.indexOf(detail), 1);
    if (what === "begin") holders.push(detail);
    if (holders.some((role) => role !== "read")) {
      expect(holders.length, entry).toBeLessThanOrEqual(detail === "permit" ? 2 : 1);
    }
  }

  expect(log.length).toBeGreaterThanOrEqual(TURNS.length);
  if (got.length > 0) expect(got.sort((a, b) => a - b)).toEqual(TURNS);
}

const here = (file: string): string => join(import.meta.dirname, file);
const LIBRARIES = [
  {
    name: "Curator",
    command:
      curatorClassPath !== null && javaCompiler
        ? ["java", "-cp", curatorClassPath, here("CuratorRivals.java")]
        : null,
    casts: [
      "lock",
      "locks",
      "read+write",
      "permit",
      "LeaderLatch",
      "LeaderSelector",
      "count",
      "SharedCount",
      "take",
      "barrier",
    ],
    queues: ["lock", "read+write", "permit", "LeaderLatch", "LeaderSelector"],
  },
  {
    name: "kazoo",
    command: kazooPython === null ? null : [kazooPython, here("kazoo_rivals.py")],
    casts: ["lock", "read+write", "kazoo", "barrier"],
    queues: ["lock", "read+write", "kazoo"],
  },
];

for (const { name, command, casts, queues } of LIBRARIES) {
  describe.skipIf(command === null)(`beside ${name}${unless(command !== null, name)}`, () => {
    let ensemble: Ensemble;
    let rivals: InteractiveProgram;

    beforeAll(async () => {
      ensemble = await startEnsemble({ servers: 1, settings: ["maxSessionTimeout=30000"] });
      rivals = new InteractiveProgram(command![0]!, [...command!.slice(1), ensemble.addresses], {
        timeoutMs: 60_000,
      });
      await rivals.waitFor(/^ready$/m);
    });
    afterAll(async () => {
      await rivals[Symbol.asyncDispose]();
      await ensemble[Symbol.asyncDispose]();
    });

    test.for(casts)("%s", async (cast) => {
      await using proxy = await openProxy(ensemble.addresses);
      proxy.link.back.disturb({ jitterMs: 20 });
      await using fast = connect(ensemble.addresses);
      await using slow = connect(proxy.address);

      const path = `/${cast}`;
      const [first = "", second = first] = cast.split("+");
      await Promise.all([fast.create(path), fast.create(`${path}-log`), slow.connected()]);
      if (cast === "count") await new recipes.Counter(fast, path).add(0);
      if (cast === "SharedCount") await new recipes.Counter(fast, path, { bytes: 4 }).add(0);

      const member = async (zk: ZooKeeper, role: string): Promise<void> => {
        // A reader of kazoo 2.8 also waits for later writers, which wait for it.
        rivals.tell(`${name === "kazoo" ? second : role} ${path} ${ROUNDS}`);
        for (let round = 0; round < ROUNDS; round++) await play(zk, role, path, round);
      };
      const produce = async (): Promise<void> => {
        for (const item of cast === "take" ? TURNS : []) {
          await recipes.enqueue(fast, path, `${item}`);
        }
      };

      await Promise.all([member(fast, first), member(slow, second), produce()]);
      await rivals.waitFor(/finished.*finished/s);
      judge(sortBySequence(await fast.getChildren(`${path}-log`)));
    });

    test.for(queues)("%s, in each order of arriving and leaving", async (cast) => {
      await using zk = connect(ensemble.addresses);
      await checkQueueOrders({ zk, rivals, library: name }, cast);
    });

    test("the double barrier, in each order of names and of leaving", async () => {
      await using zk = connect(ensemble.addresses);
      await checkBarrierOrders({ zk, rivals, library: name });
    });
  });
}

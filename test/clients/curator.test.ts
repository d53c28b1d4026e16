/**
 * Our recipes and Apache Curator's alternate on the same nodes. The test needs Debian's packages of
 * Curator, or in CURATOR_HOME a directory with curator-recipes, curator-x-discovery and their
 * dependencies.
 */
import { join } from "node:path";
import { expect, test } from "vitest";
import { curatorClassPath, javaCompiler, unless } from "../../harness/processes/installed.ts";
import { InteractiveProgram } from "../../harness/processes/interactive-program.ts";
import {
  acquireLock,
  acquirePermit,
  acquireReadLock,
  acquireWriteLock,
  Counter,
  currentLeader,
  dequeue,
  enqueue,
  enterBarrier,
  findServices,
  type Lease,
  registerService,
} from "../../src/client/recipes/index.ts";
import { TestEnsemble } from "../../src/testing/index.ts";
import { KEEPER_EXTENSIONS } from "./kinds.ts";

const installed = curatorClassPath !== null && javaCompiler;

test.skipIf(!installed)(`Curator's recipes${unless(installed, "Curator")}`, async (t) => {
  const ensemble = await TestEnsemble.for(t, {
    servers: 3,
    ports: true,
    clock: "running",
    config: KEEPER_EXTENSIONS,
  });
  const zk = ensemble.connect();
  const source = join(import.meta.dirname, "CuratorSession.java");
  const command = ["-cp", curatorClassPath as string, source, ensemble.connectString];
  await using curator = new InteractiveProgram("java", command, { timeoutMs: 60_000 });

  const waitsFor = async (asked: Promise<Lease>): Promise<Lease> => {
    const early = await Promise.race([
      asked,
      new Promise((resolve) => setTimeout(() => resolve("waits"), 200)),
    ]);
    expect(early).toBe("waits");
    curator.tell("go on");
    return asked;
  };
  await curator.waitFor(/^holds the lock$/m);
  await (await waitsFor(acquireLock(zk, "/lock"))).release();
  await curator.waitFor(/^holds the lock again$/m);

  await curator.waitFor(/^reads$/m);
  await (await acquireReadLock(zk, "/rw")).release();
  await (await waitsFor(acquireWriteLock(zk, "/rw"))).release();
  await curator.waitFor(/^writes$/m);

  await new Counter(zk, "/count").add(2);
  await curator.waitFor(/^has the permit$/m);
  await (await waitsFor(acquirePermit(zk, "/permits", 1))).release();
  await curator.waitFor(/^has the permit again$/m);
  await curator.waitFor(/^counts 7$/m);

  await curator.waitFor(/^leads$/m);
  expect(String(await currentLeader(zk, "/latch"))).toBe("curator");

  const member = await enterBarrier(zk, "/barrier", 2);
  await curator.waitFor(/^entered$/m);
  await member.leave();
  await curator.waitFor(/^left$/m);

  await registerService(zk, "/services", { name: "web", address: "10.0.0.1", port: 80 });
  await enqueue(zk, "/queue", "from here");
  await curator.waitFor(/^took from here$/m);
  expect(String(await dequeue(zk, "/queue"))).toBe("from Curator");

  await curator.waitFor(/^found 10\.0\.0\.1:80$/m);
  await curator.waitFor(/^registered$/m);
  expect(await findServices(zk, "/services", "api")).toMatchObject([
    { address: "10.0.0.9", port: 99 },
  ]);
  curator.tell("go on");
  await curator.waitFor(/^end$/m);
});

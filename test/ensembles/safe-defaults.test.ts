/** With default settings, an emptied server loses no write, and a guest takes no session. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { apacheClassPath, unless } from "../../harness/processes/installed.ts";
import { until } from "../../harness/processes/until.ts";
import type { SessionId } from "../../spec/vocabulary.ts";
import { SessionExpired, type ZooKeeper } from "../../src/client/index.ts";
import { sessionPassword } from "../../src/common/protocol/session-password.ts";
import { connect } from "./one-session.ts";

const hasApache = apacheClassPath !== null;
const NEEDS_APACHE = unless(hasApache, "Apache ZooKeeper");

const guessOf = ({ sessionId }: ZooKeeper) => ({
  id: sessionId,
  password: sessionPassword(sessionId as SessionId),
});

async function expectEmptiedServerToWait(kind: "zoetrope" | "apache"): Promise<void> {
  await using ensemble = await startEnsemble({ servers: 3, kind: ["zoetrope", "zoetrope", kind] });
  const [emptied, frozen, behind] = [1, 2, 3].map((id) => ensemble.server(id));

  // Apache's server has no id of its ensemble, so only a txn can show that the ensemble has served.
  if (kind === "apache") {
    await using early = connect(behind!.address);
    await early.create("/early", null);
  } else {
    const file = join(behind!.filesDir, "ensembleId");
    await until("server 3 to store the id", () => readFileSync(file, "utf8").includes("decided"));
  }
  await behind!.kill();

  await using zk = connect(frozen!.address, { sessionTimeoutMs: 40_000 });
  await zk.with({ retry: true }).sync("/");
  await zk.create("/lock", null, { ephemeral: true });

  frozen!.pause();
  await emptied!.kill();
  emptied!.wipe();
  emptied!.start();
  behind!.start();

  await until("the advice", () => /force-new-ensemble.*code=EMPTY_SERVER/.test(ensemble.logs));
  await sleep(3000);
  expect(await emptied!.mode()).toBeNull();
  expect(await behind!.mode()).toBeNull();

  frozen!.resume();
  await emptied!.serves(60_000);
  await using reader = connect(emptied!.address);
  expect(await reader.exists("/lock")).toMatchObject({ ephemeralOwner: zk.sessionId });
}

test("an emptied server does not elect a server that has missed writes", () =>
  expectEmptiedServerToWait("zoetrope"));

test.runIf(hasApache)(
  `an emptied server does not elect an Apache server either${NEEDS_APACHE}`,
  () => expectEmptiedServerToWait("apache"),
);

test.runIf(hasApache)(
  `passwords depend on a secret once the last Apache server is replaced${NEEDS_APACHE}`,
  async () => {
    const kind = ["apache", "zoetrope", "zoetrope"] as const;
    await using ensemble = await startEnsemble({ servers: 3, kind });
    const last = ensemble.server(1);
    const other = ensemble.server(2);

    await using older = connect(other.address, { sessionTimeoutMs: 20_000 });
    await older.create("/older", null, { ephemeral: true });
    expect(older.sessionPassword).toEqual(guessOf(older).password);

    await last.stop();
    last.kind = "zoetrope";
    last.start();
    await ensemble.serves();

    await using newer = connect(last.address);
    await newer.create("/newer", null, { ephemeral: true });
    for (const { address } of ensemble.servers) {
      const guest = connect(address, { session: guessOf(newer) });
      await expect(guest.connected()).rejects.toThrow(SessionExpired);
    }

    const session = { id: older.sessionId, password: older.sessionPassword };
    await using moved = connect(last.address, { session });
    expect((await moved.getChildren("/")).toSorted()).toEqual(["newer", "older", "zookeeper"]);
  },
);

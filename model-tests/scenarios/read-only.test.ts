/** Read-only mode: a server without a quorum and its clients (readonlymode.enabled). */
import { expect, test } from "vitest";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import { ErrorCode } from "../../src/common/protocol/error-codes.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";

const READ_ONLY = "readonlymode.enabled=true\npreAllocSize=64";

interface Cut {
  readonly ensemble: ScenarioEnsemble;
  /** The remaining server, and the two that were stopped. */
  readonly alone: SimServer;
  readonly others: readonly SimServer[];
}

/**
 * Starts three servers, creates `/a`, and stops two of the servers. `before` is called just before
 * that.
 */
async function cutOff(
  config = READ_ONLY,
  before: (ensemble: ScenarioEnsemble, alone: SimServer) => Promise<void> = async () => {},
) {
  const ensemble = new ScenarioEnsemble({ seed: 5, servers: 3, config });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 3, 30_000);

  const zk = ensemble.client();
  await ensemble.get(zk.create("/a", "1"));
  await ensemble.get(zk.close());
  await ensemble.run(2000);

  const alone = ensemble.servers.find((server) => server !== ensemble.leader()) as SimServer;
  await before(ensemble, alone);
  const others = ensemble.servers.filter((server) => server !== alone);
  for (const server of others) server.crash({ losesPower: false });

  return { ensemble, alone, others } satisfies Cut;
}

const modeOf = ({ server }: SimServer) => server?.view.mode() ?? null;

test("clients that allow read-only servers can read, their writes are refused, and they move to a writable server", async () => {
  const { ensemble, alone, others } = await cutOff();
  await ensemble.run(1500);
  expect(modeOf(alone)).toBe(null);

  await ensemble.until(() => modeOf(alone) === "read-only", 2000);
  const zk = ensemble.client({ readOnly: true });
  const other = ensemble.client();
  await ensemble.get(zk.connected());
  expect(zk.state).toBe("readOnly");
  expect(String((await ensemble.get(zk.getData("/a"))).data)).toBe("1");

  const refused = { code: ErrorCode.NOTREADONLY };
  await expect(ensemble.get(zk.create("/b", "", { ephemeral: true }))).rejects.toMatchObject(
    refused,
  );
  await expect(ensemble.get(zk.sync("/a"))).rejects.toMatchObject(refused);
  expect(String((await ensemble.get(zk.getData("/a"))).data)).toBe("1");
  expect(other.state).not.toBe("connected");
  const lent = zk.sessionId;

  for (const server of others) server.start();
  await ensemble.until(() => zk.state === "connected" && other.state === "connected", 30_000);
  expect(zk.sessionId).not.toBe(lent);
  await ensemble.get(zk.create("/b", "", { ephemeral: true }));
  expect(ensemble.complaints()).toEqual([]);
});

// A later leader may truncate such a txn.
test("txns that are logged but not committed are not visible, also after a restart", async () => {
  const { ensemble, alone, others } = await cutOff(READ_ONLY, async (ensemble, alone) => {
    const writer = ensemble.client({ servers: `${ensemble.leader()?.name}:2181` });
    await ensemble.get(writer.connected());
    writer.create("/b", "").catch(() => {});
    const holdsMore = () => {
      const { storage, database } = alone.server!;
      return storage.log.lastAppended > database.lastProcessedZxid;
    };
    await ensemble.until(holdsMore, 1000);
  });

  for (const restarts of [false, true]) {
    if (restarts) {
      alone.crash({ losesPower: false });
      alone.start();
    }
    await ensemble.until(() => modeOf(alone) === "read-only", 5000);

    const { storage, database } = alone.server!;
    expect(storage.log.lastAppended).toBeGreaterThan(database.lastProcessedZxid);
    const zk = ensemble.client({ readOnly: true });
    expect(await ensemble.get(zk.getChildren("/"))).toEqual(["a", "zookeeper"]);
    await ensemble.get(zk.close());
  }

  for (const server of others) server.start();
  await ensemble.until(
    () => ensemble.serving().length === 3 && modeOf(alone) !== "read-only",
    30_000,
  );
  expect(alone.server?.database.digest).toEqual(ensemble.leader()?.server?.database.digest);
  expect(ensemble.complaints()).toEqual([]);
});

test("after a restart no client is served until it is known what is committed", async () => {
  const { ensemble, alone } = await cutOff();
  alone.crash({ losesPower: false });
  alone.disk.remove("log", "lastCommitted");
  alone.start();
  await ensemble.run(10_000);
  expect(modeOf(alone)).toBe(null);
  expect(
    alone.logMessages.filter(({ message }) =>
      message.startsWith("read-only clients are not served yet"),
    ),
  ).toHaveLength(1);
});

test("the txns of a standalone server count as committed, also after it has joined an ensemble", async () => {
  const ensemble = new ScenarioEnsemble({ seed: 6, servers: 3, config: READ_ONLY });
  const server = ensemble.server(1);
  ensemble.relist(1, [1]);
  server.start();
  await ensemble.until(() => modeOf(server) === "standalone", 1000);

  const zk = ensemble.client({ servers: "s1:2181" });
  await ensemble.get(zk.create("/a"));
  await ensemble.get(zk.close());

  server.crash({ losesPower: false });
  ensemble.relist(1, [1, 2, 3]);
  server.start();
  await ensemble.until(() => modeOf(server) === "read-only", 5000);
  expect(await ensemble.get(ensemble.client({ readOnly: true }).getChildren("/"))).toEqual([
    "a",
    "zookeeper",
  ]);
});

test("a server that has lost its data does not show an empty tree", async () => {
  const ensemble = new ScenarioEnsemble({
    seed: 7,
    servers: 3,
    config: `${READ_ONLY}\ndb.autocreate=false`,
  });
  const server = ensemble.server(1);
  server.start();
  await ensemble.run(10_000);
  expect(server.running).toBe(true);
  expect(modeOf(server)).toBe(null);
});

test("sessions of the ensemble are neither served nor ended", async () => {
  let session: ReturnType<ScenarioEnsemble["client"]> | undefined;
  const { ensemble, alone, others } = await cutOff(READ_ONLY, async (ensemble) => {
    session = ensemble.client({ readOnly: true, timeoutMs: 30_000 });
    await ensemble.get(session.create("/e", "", { ephemeral: true }));
  });
  const { sessionId } = session!;

  await ensemble.until(() => modeOf(alone) === "read-only", 5000);
  await ensemble.run(5000);
  expect(session?.state).not.toBe("readOnly");

  for (const server of others) server.start();
  await ensemble.until(() => session?.state === "connected", 30_000);
  expect(session?.sessionId).toBe(sessionId);
  expect(await ensemble.get(session!.exists("/e"))).not.toBe(null);
  expect(ensemble.complaints()).toEqual([]);
});

test("without the setting no client is served", async () => {
  const { ensemble, alone } = await cutOff("preAllocSize=64");
  await ensemble.run(10_000);
  expect(modeOf(alone)).toBe(null);
});

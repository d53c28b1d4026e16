/** Keeper's extensions in an ensemble in which not every server has them. */
import { describe, expect, onTestFinished, test } from "vitest";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";
import { apacheClassPath, unless } from "../../harness/processes/installed.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import * as op from "../../harness/wire/raw-requests.ts";
import { TcpClient } from "../../harness/wire/tcp-client.ts";
import { ErrorCode } from "../../src/common/protocol/error-codes.ts";
import { FEATURE_FLAGS_PATH } from "../../src/common/protocol/keeper.ts";
import { connect } from "./one-session.ts";

const ON = "zoetrope.keeperExtensions=true";

const ensure = (path: string) =>
  op.keeper("createIfNotExists", { path, data: null, acl: op.OPEN, flags: 0 });

/** Opens a session as ClickHouse does. `ask` sends requests, and returns their error codes. */
async function clickHouseAt({ clientPort }: ServerProcess) {
  const client = await TcpClient.open({ port: clientPort, timeOut: 20_000 });
  onTestFinished(() => client.drop());

  const errors: number[] = [];
  client.onReply = ({ err }) => errors.push(err);
  const ask = async (...requests: op.RawRequest[]) => {
    await client.call(requests);
    return errors.splice(0);
  };

  await ask(op.getData(FEATURE_FLAGS_PATH));
  return { client, ask };
}

/** The leader lacks the extensions: writes are not offered, and get an error if they are sent. */
async function expectOnlyReads(ensemble: Ensemble, server: ServerProcess): Promise<void> {
  const words = await server.ask("ftfl");
  expect(words).toContain("multi_read\t1\n");
  expect(words).toContain("create_if_not_exists\t0\n");

  const bystander = await clickHouseAt(server);
  for (const request of [ensure("/refused"), op.multi([op.create("/refused"), ensure("/x")])]) {
    const { client, ask } = await clickHouseAt(server);
    expect(await ask(request)).toEqual([ErrorCode.UNIMPLEMENTED]);
    await expect.poll(() => client.closed).toBe(true);
  }
  expect(server.log).toContain("Set zoetrope.keeperExtensions=true on all servers");

  // The link to the leader has not ended, or an Apache leader's clients would be disconnected.
  expect(await bystander.ask(op.create("/refused"))).toEqual([ErrorCode.OK]);
  expect(server.log).not.toContain("the leader is lost");
  await ensemble.serves();
}

test("with a leader that lacks the setting, only reads are offered", async () => {
  await using ensemble = await startEnsemble({
    servers: 3,
    start: false,
    ownSettings: ({ id }) => (id === 1 ? [ON] : []),
  });
  ensemble.server(3).declareNew();
  for (const id of [2, 3]) ensemble.server(id).start();
  await ensemble.serves();
  ensemble.server(1).start();
  await ensemble.serves();

  await expectOnlyReads(ensemble, ensemble.server(1));
  expect(
    await ensemble
      .server(2)
      .ask("ftfl")
      .catch(() => ""),
  ).toBe("");
});

const hasApache = apacheClassPath !== null;

describe.skipIf(!hasApache)(
  `beside Apache ZooKeeper${unless(hasApache, "Apache ZooKeeper")}`,
  () => {
    test("Apache follows and loads the txns, and as the leader it refuses the writes", async () => {
      await using ensemble = await startEnsemble({
        servers: 3,
        kind: ["zoetrope", "zoetrope", "apache"],
        start: false,
        settings: ["tickTime=1000"],
        ownSettings: ({ id }) => (id === 3 ? [] : [ON]),
      });
      const first = ensemble.server(1);
      const second = ensemble.server(2);
      const apache = ensemble.server(3);
      second.declareNew();
      for (const server of [first, second]) server.start();
      await ensemble.serves();
      apache.start();
      await ensemble.serves();

      // Each kind of txn: a create, deletes, and the checks that stand for ops without an effect.
      const { ask } = await clickHouseAt(first);
      const errors = await ask(
        ...["/kept", "/kept", "/gone", "/gone/a", "/gone/a/b"].map(ensure),
        op.keeper("removeRecursive", { path: "/gone", limit: 3 }),
        op.keeper("tryRemove", { path: "/never/there", version: -1 }),
        op.multi([
          op.keeper("checkNotExists", { path: "/gone", version: -1 }),
          ensure("/kept/too"),
        ]),
      );
      expect(errors).toEqual(new Array(8).fill(ErrorCode.OK));

      const treeAt = async ({ address }: ServerProcess) => {
        await using zk = connect(address);
        await zk.sync("/");
        return [(await zk.getChildren("/")).toSorted(), await zk.exists("/kept")];
      };
      const tree = await treeAt(first);
      expect(tree[0]).toEqual(["kept", "zookeeper"]);
      expect(await treeAt(apache)).toEqual(tree);

      // Apache has the last txn and the highest id, so it leads. An empty server gets its tree.
      await ensemble.killAll();
      first.wipe();
      for (const server of [second, apache]) server.start();
      await ensemble.serves();
      first.start();
      await ensemble.serves();
      expect(await apache.mode()).toBe("leader");
      expect(await treeAt(first)).toEqual(tree);

      await expectOnlyReads(ensemble, first);
    });
  },
);

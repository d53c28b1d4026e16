/** One Zoetrope server in an ensemble with two Apache servers: same protocols, same data. */
import { describe, expect, test } from "vitest";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { apacheClassPath, unless } from "../../harness/processes/installed.ts";
import { sleep, until } from "../../harness/processes/until.ts";
import type { WatchedEvent } from "../../src/client/index.ts";
import { SYNC_QUESTION } from "../../src/common/protocol/confirmed-sync.ts";
import { connect } from "./one-session.ts";

describe.skipIf(apacheClassPath === null)(
  `beside Apache ZooKeeper${unless(apacheClassPath !== null, "Apache ZooKeeper")}`,
  () => {
    test.for([
      ["standalone server", /^server\./gm, "standaloneEnabled=true"],
      ["ensemble of one", /^server\.(?!1=)/gm, "standaloneEnabled=false"],
    ] as const)("an ensemble that started empty spares Apache's %s", async ([, absent, mode]) => {
      await using ensemble = await startEnsemble({
        servers: 3,
        kind: ["apache", "zoetrope", "zoetrope"],
        settings: [mode],
        start: false,
      });
      const old = ensemble.server(1);
      const added = ensemble.servers.slice(1);
      old.configure((zooCfg) => zooCfg.replace(absent, "#server."));
      old.start();
      await old.serves();
      {
        await using zk = connect(old.address);
        await zk.create("/precious");
      }
      await old.stop();

      added[0]!.declareNew();
      for (const server of added) server.start();
      const leader = await ensemble.leader();
      old.configure((zooCfg) => zooCfg.replaceAll("#server.", "server."));
      old.start();
      await until("the refusal", () => leader.log.includes("HISTORY_AT_STAKE"));
      await sleep(1000);
      expect(await old.mode()).toBeNull();
      expect(leader.log.match(/HISTORY_AT_STAKE/g)).toHaveLength(1);

      // This is what the leader's message advises.
      await ensemble.stopAll();
      old.configure((zooCfg) => zooCfg.replace(absent, "#server."));
      old.start();
      await old.serves();
      await using zk = connect(old.address);
      expect(await zk.exists("/precious")).not.toBeNull();
    });

    test("a Zoetrope follower joins, serves, forwards writes, and continues after the leader's death", async () => {
      // With equal histories, the server with the highest id wins, which is Apache's.
      await using ensemble = await startEnsemble({
        servers: 3,
        kind: ["zoetrope", "apache", "apache"],
        settings: ["tickTime=1000"],
      });
      const ours = ensemble.server(1);
      expect(await ours.serves()).toBe("follower");
      const leader = await ensemble.leader();
      expect(leader.kind).toBe("apache");

      const zk = connect(ours.address, { sessionTimeoutMs: 15_000 });
      const other = connect(ensemble.server(leader.id === 2 ? 3 : 2).address, {
        sessionTimeoutMs: 15_000,
      });

      await zk.create("/mixed", "through Zoetrope");
      await zk.create("/mixed/e", null, { ephemeral: true });
      await other.sync("/mixed");
      for (const client of [zk, other]) expect(await client.sync(SYNC_QUESTION)).toBe(false);
      expect((await other.getData("/mixed")).data?.toString()).toBe("through Zoetrope");

      const seen: WatchedEvent[] = [];
      await zk.getData("/mixed", (event) => seen.push(event));
      await other.setData("/mixed", "through Apache");
      await until("the watch", () => seen.length > 0);
      expect((await zk.getData("/mixed")).data?.toString()).toBe("through Apache");

      const sets = Array.from({ length: 500 }, (_, i) => zk.setData("/mixed", `value ${i}`, i + 1));
      expect((await Promise.all(sets)).at(-1)).toMatchObject({ version: 501 });
      const stats = await Promise.all([
        zk.exists("/mixed"),
        other.sync("/").then(() => other.exists("/mixed")),
      ]);
      expect(stats[0]).toEqual(stats[1]);

      const { sessionId } = zk;
      await leader.kill();
      await ensemble.leader();
      await ours.serves();
      await zk.connected();
      expect(zk.sessionId).toBe(sessionId);
      expect((await zk.exists("/mixed/e"))?.ephemeralOwner).toBe(sessionId);
      await zk.create("/mixed/after", null);
      expect(await zk.getChildren("/mixed")).toEqual(expect.arrayContaining(["after", "e"]));

      leader.start();
      await ensemble.serves();
      for (const server of ensemble.servers) {
        const reader = connect(server.address);
        await reader.sync("/");
        expect([...(await reader.getChildren("/mixed"))].sort()).toEqual(["after", "e"]);
        await reader.close();
      }
      await zk.close();
      await other.close();
    });

    test("all servers can restart with the data on their disks", async () => {
      await using ensemble = await startEnsemble({
        servers: 3,
        kind: ["zoetrope", "apache", "apache"],
      });

      const zk = connect(ensemble.addresses);
      await zk.create("/kept", "1");
      for (let i = 0; i < 300; i++) await zk.setData("/kept", String(i));
      await zk.close();

      await ensemble.killAll();
      ensemble.startAll();
      await ensemble.serves();

      for (const server of ensemble.servers) {
        const reader = connect(server.address);
        await reader.sync("/kept");
        expect((await reader.getData("/kept")).data?.toString()).toBe("299");
        await reader.close();
      }
    });
  },
);

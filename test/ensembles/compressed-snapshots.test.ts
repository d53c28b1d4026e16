/**
 * `snapshot.compression.method` on real processes: each kind of server starts from the other's
 * snapshots.
 */
import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { apacheClassPath, unless } from "../../harness/processes/installed.ts";
import { until } from "../../harness/processes/until.ts";
import { Random } from "../../src/testing/random.ts";
import { connect } from "./one-session.ts";

const VALUES = Array.from({ length: 40 }, (_, at) =>
  Buffer.concat([new Random(at).bytes(at * 999), Buffer.alloc(50_000, "text")]),
);

describe.skipIf(apacheClassPath === null)(
  `compressed snapshots${unless(apacheClassPath !== null, "Apache ZooKeeper")}`,
  () => {
    test.for([
      ["gz", "zoetrope", "apache"],
      ["snappy", "zoetrope", "apache"],
      ["gz", "apache", "zoetrope"],
      ["snappy", "apache", "zoetrope"],
    ] as const)("with %s, written by %s and read by %s", async ([method, writer, reader]) => {
      await using ensemble = await startEnsemble({
        servers: 1,
        kind: writer,
        settings: [`snapshot.compression.method=${method}`, "snapCount=20"],
      });
      const server = ensemble.server(1);
      const files = (pattern: RegExp) =>
        readdirSync(server.filesDir).filter((name) => pattern.test(name));
      const snapshots = () => files(/^snapshot\./);

      {
        await using zk = connect(server.address);
        for (const [at, value] of VALUES.entries()) await zk.create(`/${at}`, value);
        // The second of these has begun after the last create, and Apache has completed it when
        // the third begins.
        const wanted = snapshots().length + 3;
        await until(
          "snapshots",
          () => zk.setData("/", "").then(() => snapshots().length >= wanted),
          { everyMs: 1 },
        );
      }

      await server.kill();
      expect(snapshots().filter((name) => !name.endsWith(`.${method}`))).toEqual([]);
      // Without the first logs, only a snapshot has the first nodes.
      for (const name of files(/^log\./)) {
        if (Number.parseInt(name.slice(4), 16) < 20) rmSync(join(server.filesDir, name));
      }

      server.kind = reader;
      server.start();
      await server.serves();
      await using zk = connect(server.address);
      for (const [at, value] of VALUES.entries()) {
        expect(value.equals((await zk.getData(`/${at}`)).data!)).toBe(true);
      }
    });
  },
);

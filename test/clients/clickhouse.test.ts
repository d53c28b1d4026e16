/** ClickHouse's real engine, configured as docs/guide/clickhouse.md says. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { clickHouseHome, unless } from "../../harness/processes/installed.ts";
import { InteractiveProgram } from "../../harness/processes/interactive-program.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { connect } from "../../src/client/index.ts";
import { blocksOf, GUIDE } from "../guide/blocks.ts";

const PAGE = "clickhouse.md";
const SCRIPT = fileURLToPath(new URL("clickhouse_sql.py", import.meta.url));
const [EXTENSIONS, LARGE_REQUESTS] = blocksOf(PAGE, "ini").map((it) => it.trim()) as [
  string,
  string,
];

const MAP = "(k UInt64, v String) ENGINE = KeeperMap";
const REPLICATED = "(k UInt64) ENGINE = ReplicatedMergeTree";

/** A table whose paths have about 700 bytes, so that 2,000 of them exceed jute.maxbuffer. */
const LONG_KEYS = [
  "CREATE DATABASE d",
  "CREATE TABLE d.m (k String, v String) ENGINE = KeeperMap('/m') PRIMARY KEY k",
];
const insertLongKeys = (first: number, rows: number) =>
  `INSERT INTO d.m SELECT leftPad(toString(number), 500, '0'), '' FROM numbers(${first}, ${rows})`;

class ClickHouse implements AsyncDisposable {
  readonly #home = mkdtempSync(join(tmpdir(), "zoetrope-clickhouse-"));
  readonly #program: InteractiveProgram;

  /** `options` are added to the section `<zookeeper>`. */
  constructor(servers: readonly ServerProcess[], options = "") {
    const nodes = servers.map(
      ({ clientPort }) => `<node><host>127.0.0.1</host><port>${clientPort}</port></node>`,
    );
    const backups = `<backups><allowed_path>${this.#home}</allowed_path></backups>`;
    const config = join(this.#home, "config.xml");
    writeFileSync(
      config,
      blocksOf(PAGE, "xml")[0]!
        .replace(/<node>.*<\/node>/s, nodes.join("") + options)
        .replace("</clickhouse>", `${backups}</clickhouse>`),
    );

    this.#program = new InteractiveProgram("python3", [SCRIPT, join(this.#home, "data"), config], {
      env: { PYTHONPATH: clickHouseHome! },
      timeoutMs: 60_000,
    });
  }

  /** The result as text with tabs, or "failed: " and the error. */
  async query(sql: string): Promise<string> {
    const [, json] = await this.#program.say(sql, /^answer (.*)\n/m);
    return JSON.parse(json!) as string;
  }

  /** Runs statements that must succeed and have no result. */
  async execute(...statements: string[]): Promise<void> {
    for (const sql of statements) expect(await this.query(sql), sql).toBe("");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#program[Symbol.asyncDispose]();
    rmSync(this.#home, { recursive: true, force: true });
  }
}

/** The number of requests that a server has answered, without pings. */
async function requestsAt(server: ServerProcess): Promise<number> {
  const metrics = await server.ask("mntr");
  const count = (name: string) => Number(new RegExp(`op_count_${name}\\t(\\d+)`).exec(metrics)![1]);
  return count("total") - count("ping");
}

/** The sessions at these servers, as `cons` lists them. */
async function sessionsAt(servers: readonly ServerProcess[]): Promise<string[]> {
  const lists = await Promise.all(servers.map((server) => server.ask("cons")));
  return lists.join().match(/sid=0x\w+/g) ?? [];
}

/** Each statement has a name if the page has its numbers of requests. */
const STATEMENTS: readonly (readonly [sql: string, nameOnPage?: string])[] = [
  ["CREATE DATABASE d"],
  [`CREATE TABLE d.m ${MAP}('/m') PRIMARY KEY k`],
  ["INSERT INTO d.m SELECT number, 'v' FROM numbers(1000)", "insert 1,000 rows into a KeeperMap"],
  ["SELECT count(), sum(k) FROM d.m SETTINGS max_threads = 1", "read these 1,000 rows"],
  ["SELECT k FROM d.m WHERE k IN (1, 5000, 2, 6000) ORDER BY k"],
  ["INSERT INTO d.m SETTINGS keeper_map_strict_mode = 1 VALUES (5000, 'new'), (1, 'taken')"],
  ["ALTER TABLE d.m DELETE WHERE k >= 500"],
  ["ALTER TABLE d.m UPDATE v = 'w' WHERE k < 10"],
  ["SELECT v, count() FROM d.m GROUP BY v ORDER BY v"],
  ["DROP TABLE d.m SYNC", "drop a KeeperMap with 500 rows"],
  ["CREATE NAMED COLLECTION c AS a = 1"],
  ["CREATE NAMED COLLECTION c AS a = 2"],
  ["SELECT name FROM system.named_collections"],
  ["DROP NAMED COLLECTION c"],
  [`CREATE TABLE d.r ${REPLICATED}('/tables/r', 'one') ORDER BY k`, "create a replicated table"],
  ["SELECT total_replicas FROM system.replicas", "read `system.replicas`"],
  ["DROP TABLE d.r SYNC", "drop an empty replicated table"],
];

/** Runs all statements on a new server. Returns their results and costs, and the nodes left. */
async function runStatements(settings: readonly string[]) {
  await using ensemble = await startEnsemble({ servers: 1, settings });
  const server = ensemble.server(1);
  await using clickHouse = new ClickHouse([server]);

  const results: string[] = [];
  const requests: number[] = [];
  for (const [sql] of STATEMENTS) {
    const before = await requestsAt(server);
    results.push(await clickHouse.query(sql));
    requests.push((await requestsAt(server)) - before);
  }

  await using zk = connect(server.address);
  return { results, requests, nodesLeft: await zk.getAllChildrenNumber("/") };
}

const isInstalled = clickHouseHome !== null;

describe.skipIf(!isInstalled)(`ClickHouse${unless(isInstalled, "chdb-core")}`, () => {
  test("gets the same results with the extensions, from as few requests as the page says", async () => {
    const plain = await runStatements([]);
    const extended = await runStatements([EXTENSIONS]);

    expect(extended.results).toEqual(plain.results);
    expect(extended.nodesLeft).toBe(plain.nodesLeft);
    expect(extended.results.filter((result) => result !== "")).toEqual([
      "1000\t499500",
      "1\n2",
      expect.stringContaining("Node exists"),
      "v\t490\nw\t10",
      expect.stringContaining("already exists"),
      "c",
      "1",
    ]);

    // ClickHouse's background threads can add a few requests at any time.
    const page = readFileSync(join(GUIDE, PAGE), "utf8").split("\n");
    for (const [index, [, name]] of STATEMENTS.entries()) {
      if (name === undefined) continue;

      const cells = page.find((line) => line.startsWith(`| ${name} `))!.split("|");
      const [without, withThem] = cells.slice(2, 4).map((cell) => Number(cell.replace(",", "")));
      const measured = `${name}: ${plain.requests[index]} and ${extended.requests[index]}`;
      expect.soft(Math.abs(plain.requests[index]! - without!), measured).toBeLessThanOrEqual(10);
      expect
        .soft(Math.abs(extended.requests[index]! - withThem!), measured)
        .toBeLessThanOrEqual(10);
    }
  });

  test("keeps its session while the leader is killed, beside a client with Apache's multiRead", async () => {
    await using ensemble = await startEnsemble({ servers: 3, settings: [EXTENSIONS] });
    const leader = await ensemble.leader();
    const followers = ensemble.servers.filter((server) => server !== leader);
    await using clickHouse = new ClickHouse(followers);
    await clickHouse.execute("CREATE DATABASE d", `CREATE TABLE d.m ${MAP}('/m') PRIMARY KEY k`);

    // ClickHouse closes its first session and opens another one at the first insert.
    await clickHouse.execute("INSERT INTO d.m VALUES (0, 'v')");
    const sessions = await sessionsAt(followers);

    await using zk = connect(followers.map(({ address }) => address).join());
    let killed: Promise<void> | undefined;
    for (let round = 0; round < 8; round++) {
      // The leader dies while the statements of this round are under way.
      if (round === 4)
        killed = new Promise((wake) => setTimeout(wake, 15)).then(() => leader.kill());

      await clickHouse.execute(
        `INSERT INTO d.m SELECT number + ${100 * round}, 'v' FROM numbers(100)`,
        `CREATE NAMED COLLECTION c${round} AS a = 1`,
        `CREATE TABLE d.r ${REPLICATED}('/tables/${round}/r', 'one') ORDER BY k`,
        "DROP TABLE d.r SYNC",
        `DROP NAMED COLLECTION c${round}`,
      );
      const rows = await clickHouse.query("SELECT count() FROM d.m WHERE k IN (0, 99, 99999)");
      expect(rows).toBe("2");

      const [missing] = await zk.multiRead([{ type: "getData", path: "/missing" }]);
      expect(missing).toMatchObject({ error: { name: "NoNode" } });
    }
    await killed;

    expect(await clickHouse.query("SELECT count() FROM d.m")).toBe("800");
    await zk.sync("/");
    expect(await zk.exists("/tables/4/r")).toBeNull();
    expect(await sessionsAt(followers)).toEqual(expect.arrayContaining(sessions));
    expect(sessions).not.toEqual([]);
  });

  test("reads and backs up more keys than fit into jute.maxbuffer, but cannot write them at once", async () => {
    await using ensemble = await startEnsemble({ servers: 1, settings: [EXTENSIONS] });
    await using clickHouse = new ClickHouse(ensemble.servers);
    await clickHouse.execute(...LONG_KEYS, insertLongKeys(0, 1000), insertLongKeys(1000, 1000));

    expect(await clickHouse.query("SELECT count() FROM d.m SETTINGS max_threads = 1")).toBe("2000");
    expect(await clickHouse.query("BACKUP TABLE d.m TO File('m')")).toContain("BACKUP_CREATED");

    expect(await clickHouse.query(insertLongKeys(2000, 2000))).toContain("Bad arguments");
    expect(ensemble.server(1).log).toContain(blocksOf(PAGE, "text")[0]!.trim());
  });

  test("can write them at once with the page's setting", async () => {
    const settings = [EXTENSIONS, LARGE_REQUESTS];
    await using ensemble = await startEnsemble({ servers: 1, settings });
    await using clickHouse = new ClickHouse(ensemble.servers);

    await clickHouse.execute(...LONG_KEYS, insertLongKeys(0, 2000));
  });

  test("is refused with use_xid_64, and the log says what to switch off", async () => {
    await using ensemble = await startEnsemble({ servers: 1, settings: [EXTENSIONS] });
    await using clickHouse = new ClickHouse(ensemble.servers, "<use_xid_64>true</use_xid_64>");

    // The engine may end at its start, when it cannot load its named collections.
    const answer = await clickHouse.query("CREATE NAMED COLLECTION c AS a = 1").catch(String);
    expect(answer).toContain("All connection tries failed");
    expect(ensemble.server(1).log).toContain("Set <use_xid_64> to false");
  });
});

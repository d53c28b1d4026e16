/** Stored data opens in every later version (docs/guide/versions.md). */
import { cpSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { connect } from "./one-session.ts";
import { SERVERS, STORED_DATA, settingsOf, znodesOf } from "./stored-data/contents.ts";

const COMMITS = readdirSync(STORED_DATA).filter((name) => /^[0-9a-f]{8}$/.test(name));

describe.for(COMMITS)("the files of commit %s", (commit) => {
  test.for(["standalone", "member"] as const)("give a %s all its znodes", async (kind) => {
    const stored = join(STORED_DATA, commit, kind);
    const expected: unknown = JSON.parse(readFileSync(`${stored}.json`, "utf8"));

    await using ensemble = await startEnsemble({
      servers: SERVERS[kind],
      ownSettings: ({ home }) => settingsOf(kind, home),
      seed: (home) => cpSync(stored, home, { recursive: true }),
    });
    for (const server of ensemble.servers) expect(await znodesOf(server)).toEqual(expected);

    // The next start reads old and new files together.
    {
      await using zk = connect(ensemble.addresses);
      await zk.create("/later");
    }
    await ensemble.stopAll();
    ensemble.startAll();
    await ensemble.serves();

    for (const server of ensemble.servers) expect(await znodesOf(server)).toEqual(expected);
    await using zk = connect(ensemble.addresses);
    expect(await zk.exists("/later")).not.toBeNull();

    // A member that cannot read its files would take the data of the others, and hide the fault.
    expect(ensemble.logs).not.toMatch(/ ERROR |code=(SNAPSHOT_SKIPPED|HISTORY_REPLACED)|digest/i);
  });
});

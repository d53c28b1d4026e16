/** Checks the steps of short runs of real servers, with and without a planted bug. */
import { appendFileSync, cpSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execaNode } from "execa";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import type { Cluster } from "../../harness/processes/cluster.ts";
import { systemOf } from "../../harness/processes/system.ts";
import { request } from "../../harness/wire/raw-client.ts";
import { TcpClient } from "../../harness/wire/tcp-client.ts";
import type { SourceMutant } from "../../scripts/mutants/catalog.ts";
import { MutantCheckout } from "../../scripts/mutants/mutant-checkout.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import { RECORDING_FAILED } from "../../src/host/recording/format.ts";
import { checkLinearizability } from "../checker/index.ts";
import { type RunOptions, run } from "../faults/run.ts";
import { planRun } from "../faults/tiers.ts";
import { openRun } from "../history/run-folder.ts";
import { checkStepsOf } from "./launch.ts";
import { processesOf } from "./recordings.ts";

const folder = mkdtempSync(join(tmpdir(), "zoetrope-steps-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

async function record(
  nemesis: string,
  serverBuild?: string,
  started: RunOptions["started"] = () => {},
) {
  const directory = mkdtempSync(join(folder, "run-"));
  const system = systemOf(serverBuild === undefined ? {} : { serverBuild });
  const asked = { seed: 7, load: 0.1, system, servers: 3, seconds: 9, faultSeconds: 1 };
  const plan = planRun({ ...asked, workloads: ["generated"], nemeses: [nemesis] });

  await run({
    plan: { ...plan, settings: {}, restMs: 500, healMs: 500, floors: { completed: 10 } },
    directory,
    signal: new AbortController().signal,
    say: () => {},
    started,
  });
  return directory;
}

describe("a run of the unchanged servers", () => {
  let original: string;

  beforeAll(async () => {
    let closed: Promise<void> | undefined;
    const closeWithXid0 = async (cluster: Cluster) => {
      await cluster.serves(60_000);
      const client = await TcpClient.open({ port: cluster.servers[0]!.ports.client });
      await client.send(request(0, OpCode.closeSession)).untilOrGiveUp(() => false);
    };

    original = await record("lost-proposals", undefined, (_, cluster) => {
      closed = closeWithXid0(cluster as Cluster);
    });
    await closed;
  });

  function copyOfRun(changes: object = {}): string {
    const copy = mkdtempSync(join(folder, "copy-"));
    cpSync(original, copy, { recursive: true });
    const manifest = { ...openRun(copy).manifest, ...changes };
    writeFileSync(join(copy, "run.json"), JSON.stringify(manifest));
    return copy;
  }

  test("follows the proof, although a client numbers its close as an expiry is numbered", async () => {
    const check = await checkStepsOf(openRun(original));

    expect(check).toMatchObject({ result: "checked", checked: { wrong: null } });
    const { steps, refinedSteps, taken } = (check as typeof check & { result: "checked" }).checked;
    expect(refinedSteps).toBe(steps);
    expect(steps).toBeGreaterThan(1000);
    expect(Object.keys(taken["peer"]!).join()).toContain("TRUNC");
  });

  test.for(["0123456789abcdef", "../../build"])("says so if its build %s is not kept", (build) => {
    const { sentence } = checkLinearizability(copyOfRun({ build }));

    expect(sentence).toContain("proved protocol, server invariants (the build that made the run");
  });

  test.for<[string, (file: string) => void]>([
    ["are missing, or shorter", (file) => rmSync(file)],
    ["are missing, or shorter", (file) => truncateSync(file, 100_000)],
    ["is corrupt", (file) => writeFileSync(file, "no recording", { flag: "r+" })],
    [
      "could not write all",
      (file) => appendFileSync(join(file, "../../server.log"), RECORDING_FAILED),
    ],
  ])("gets no verdict if its recordings are incomplete: %s", ([message, spoil]) => {
    const copy = copyOfRun();
    spoil(processesOf(openRun(copy))[0]!.file);

    expect(checkLinearizability(copy)).toMatchObject({
      verdict: "unknown",
      sentence: expect.stringContaining(message),
    });
  });

  test("says in its verdict that the machine was busy", () => {
    const { sentence } = checkLinearizability(copyOfRun({ busyShare: 0.8 }));

    expect(sentence).toMatch(/how soon the throughput returns after a fault \(busy machine\)/);
  });
});

const BUGS = [
  {
    name: "a follower leaves its readers out of its reports",
    file: "src/server/sessions/leases.ts",
    before: "renew(this.reported);",
    after: "renew(this.reported.filter((it) => this.#needsLease(it)));",
    expected: /grantLease\(.*needs "the leader has found x alive.*lease\.ts:\d+.*#sendReport/s,
  },
  {
    name: "a leader closes an expired session twice",
    file: "src/server/sessions/authority.ts",
    before: "proposer.propose(this.#closeOf(id));",
    after: "for (const it of [id, id]) proposer.propose(this.#closeOf(it));",
    expected: /SessionExpiresOnce.*which has ended.*perform \(src\S+authority\.ts/s,
  },
];

test.for(BUGS)("the check and the replay find the wrong step: $name", async (bug) => {
  const copy = new MutantCheckout();
  const directory = await copy.with({ ...bug, check: "faults" } as SourceMutant, () =>
    record("none", copy.directory),
  );
  const command = (program: string) =>
    execaNode(inCheckout(`${program}/main.ts`), [directory], { reject: false });

  // The copy no longer has the bug, so both commands need the build that the run has kept.
  const check = await command("linearizability");
  expect(check.stdout).toMatch(bug.expected);
  expect(check.exitCode).toBe(1);

  const [, step] = /Step (\S+) of server/.exec(check.stdout)!;
  const replay = await command("scripts/replay");
  expect(replay.stdout).toMatch(RegExp(`The wrong step\n✗ .* step ${step}:`));
  expect(replay.stdout).toContain("The last steps about session");
  expect(replay.exitCode).toBe(0);
});

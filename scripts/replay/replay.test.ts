/** Records real servers, and replays them. The tutorial's test does so with a planted bug. */
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { execaNode } from "execa";
import { afterAll, beforeAll, expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import { systemOf } from "../../harness/processes/system.ts";
import { run } from "../../linearizability/faults/run.ts";
import { planRun } from "../../linearizability/faults/tiers.ts";
import { Op, Outcome } from "../../linearizability/history/operations.ts";
import { readHistoryFile } from "../../linearizability/history/read-history.ts";
import { openRun } from "../../linearizability/history/run-folder.ts";
import {
  SUBJECTS_FILE,
  type TransitionLink,
} from "../../linearizability/report/replay-subjects.ts";
import { openRecording, processesOf } from "../../linearizability/steps/recordings.ts";
import { connect } from "../../src/client/index.ts";
import { frameOf, type Header, type RecordedTurn } from "../../src/host/recording/format.ts";
import { parseLink } from "../diagrams/page/link.ts";
import { replay } from "./replay.ts";
import { allChartData } from "./transitions.ts";

const folder = mkdtempSync(join(tmpdir(), "zoetrope-replay-"));
const original = join(folder, "run");
afterAll(() => rmSync(folder, { recursive: true, force: true }));

beforeAll(async () => {
  const asked = { seed: 7, load: 0.2, system: systemOf({}), servers: 3, seconds: 9 };
  const plan = planRun({ ...asked, workloads: ["register"], nemeses: ["kill-leader"] });
  await run({
    plan: { ...plan, holdMs: 1000, restMs: 1500, healMs: 1500 },
    directory: original,
    signal: new AbortController().signal,
    say: () => {},
    started: () => {},
  });
}, 120_000);

const replayCommand = (...args: string[]) =>
  execaNode(inCheckout("scripts/replay/main.ts"), args, { all: true, reject: false });

/** A copy of the run, and the recording of its first process. */
function copyOfRun() {
  const copy = mkdtempSync(join(folder, "copy-"));
  cpSync(original, copy, { recursive: true });
  return { copy, file: processesOf(openRun(copy))[0]!.file };
}

function editManifest(copy: string, changes: object): void {
  const manifest = { ...openRun(copy).manifest, ...changes };
  writeFileSync(join(copy, "run.json"), JSON.stringify(manifest));
}

function editRecording(file: string, edit: (frames: (Header | RecordedTurn)[]) => void): void {
  const { header, turns } = openRecording(file, expect.fail)!;
  const frames = [header, ...turns];
  edit(frames);
  writeFileSync(file, Buffer.concat(frames.flatMap(frameOf)));
}

test("all processes, also the killed one, have identical effects, and private files", async () => {
  const processes = processesOf(openRun(original));
  expect(processes.length).toBeGreaterThan(3);
  expect(statSync(processes[0]!.file).mode & 0o777).toBe(0o600);
  expect(statSync(dirname(processes[0]!.file)).mode & 0o777).toBe(0o700);

  expect(await replayCommand(original)).toMatchObject({
    exitCode: 0,
    stdout: expect.stringContaining("of the servers 1, 2, 3 had identical effects"),
  });
});

test.for([
  [{}, "NOT DETERMINISTIC"],
  [{ build: "another" }, "is not the one that was recorded"],
] as const)("a single other byte in an effect is found: %j", async ([manifest, verdict]) => {
  const { copy, file } = copyOfRun();
  editManifest(copy, manifest);
  editRecording(file, (frames) => {
    const effects = frames.flatMap((frame) => ("effects" in frame ? frame.effects : []));
    const writes = effects.filter((effect) => effect.type === "disk.write");
    writes.findLast((write) => write.file.startsWith("log."))!.bytes[0]![30]! ^= 1;
  });

  const { exitCode, stdout } = await replayCommand(copy);
  expect(stdout).toContain(verdict);
  expect(stdout).toMatch(/DIFFERENCE: writes log\.\*.*Nothing is known beyond this turn/s);
  expect(exitCode).toBe(1);
});

test("a truncated recording is replayed as far as it goes, and says so", async () => {
  const { copy, file } = copyOfRun();
  truncateSync(file, statSync(file).size - 1);
  expect((await replayCommand(copy)).all).toMatch(/is truncated at offset.*identical effects/s);
});

const flipByte = (at: number) => (_: string, file: string) => {
  const bytes = readFileSync(file);
  bytes[at]! ^= 0x40;
  writeFileSync(file, bytes);
};

test.for<[string, (copy: string, file: string) => void]>([
  ["is corrupt: the checksum at offset 0", flipByte(0)],
  ["is corrupt", flipByte(20_000)],
  [
    'has the format "newer"',
    (_, file) => editRecording(file, ([header]) => Object.assign(header!, { format: "newer" })),
  ],
  ["has no recordings", (copy) => rmSync(join(copy, "servers"), { recursive: true })],
  [
    `not Zoetrope's own, but "Apache"`,
    (copy) => {
      rmSync(join(copy, "servers"), { recursive: true });
      editManifest(copy, { promises: "zookeeper", system: "Apache" });
    },
  ],
])("a run that cannot be replayed: %s", async ([message, spoil]) => {
  const { copy, file } = copyOfRun();
  spoil(copy, file);
  expect(await replayCommand(copy)).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining(message),
  });
});

test("a write is followed through all servers, and its transitions are linked", async () => {
  const { copy } = copyOfRun();
  const { operations, startedAt } = readHistoryFile(openRun(copy).historyFile);
  const write = operations.op.findIndex(
    (op, at) => op === Op.setData && operations.outcome[at] === Outcome.ok,
  );
  const session = operations.sessions.text(operations.sessions.ids[operations.session[write]!]!);
  const requests = [{ session, xid: operations.xid[write], isMarked: true, text: "a write" }];
  const subject = {
    title: "",
    summary: "",
    requests,
    event: null,
    lacksEvent: false,
    zxid: -1,
    isTxnWrong: false,
    step: null,
    session: null,
    crashedServer: null,
  };
  mkdirSync(join(copy, "report"));
  writeFileSync(
    join(copy, "report", SUBJECTS_FILE),
    JSON.stringify({ startedAt, violations: [subject] }),
  );

  const { stdout } = await replayCommand(copy);
  expect(stdout).toMatch(/receives setData.*sends PROPOSAL.*receives ACK.*sends the response to/s);
  expect(stdout).toMatch(RegExp(`^✗ .* step ${operations.server[write]}\\.1\\.`, "m"));
  expect(stdout.match(/^ +chart /gm)!.length).toBeLessThan(
    (await replayCommand(copy, "--transitions")).stdout.match(/^ +chart /gm)!.length,
  );
  expect(stdout).toMatch(/at .*\(src\/server\/server\.ts:\d+/);

  const links: TransitionLink[] = JSON.parse((await replayCommand(copy, "--for-report")).stdout);
  const charts = links.map(({ text }) => text.split(":")[0]);
  expect(charts).toEqual(expect.arrayContaining(["peer", "server-connection", "forwarded-write"]));
  for (const { link, place } of links) {
    const { selection } = parseLink({ ...allChartData(), files: {} }, link.replace(/.*?#/, "#"));
    expect(selection).toHaveProperty("subject.transitions.0.place.0", place.split(":")[0]);
  }
});

test("a server is replayed with its own scheme of logins, monitors and the AdminServer", async () => {
  const provider = join(folder, "provider.cjs");
  writeFileSync(
    provider,
    'module.exports = { scheme: "own", authenticate: () => [String(Math.random())] };',
  );
  const directory = join(folder, "standalone");
  const [adminPort] = await freePorts(1);
  const settings = [
    `zoetrope.recordingDir=${directory}`,
    `authProvider.1=${provider}`,
    "admin.enableServer=true",
    `admin.serverPort=${adminPort}`,
  ];
  await using ensemble = await startEnsemble({ servers: 1, settings });

  await using zk = connect(ensemble.addresses);
  await zk.addAuth("own", "ann");
  await zk.whoAmI();
  const reset = await fetch(`http://127.0.0.1:${adminPort}/commands/stat_reset`);
  expect(reset.status).toBe(200);
  for (const word of ["mntr", "dirs", "envi", "cons", "srvr"]) await ensemble.server(1).ask(word);

  const file = join(directory, readdirSync(directory)[0]!);
  const { turns } = openRecording(file, () => {})!;
  const inputs = [...turns].flatMap(({ steps }) => steps.map(({ input }) => input.type));
  expect(inputs).toEqual(expect.arrayContaining(["ACTION", "FILES_LISTED"]));

  const result = replay({ file, server: 1, name: "1.1" }, { isChanged: false, cutOff: () => {} });
  expect(result.divergence).toBeNull();
});

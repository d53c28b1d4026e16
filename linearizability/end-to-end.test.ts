/**
 * The whole process: a short run with a fault is made, judged and found valid; then its evidence is
 * changed as a faulty server would have left it, and the violation must be named.
 */

import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execaSync } from "execa";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { inCheckout } from "../harness/checkout.ts";
import { dumpDatabase, dumpModel } from "../harness/fixtures/tree-fixtures.ts";
import type { InteractiveProgram } from "../harness/processes/interactive-program.ts";
import { zoetrope, zoetropeConversation } from "../harness/processes/launch.ts";
import { systemOf } from "../harness/processes/system.ts";
import { ZnodeTree } from "../spec/models/znode-tree.ts";
import type { SessionId, Zxid } from "../spec/vocabulary.ts";
import { SnapshotParser } from "../src/server/persistence/snapshot/snapshot-reader.ts";
import { Database } from "../src/server/tree/database.ts";
import { checkHistory } from "./checker/check-history.ts";
import { checkRun, type Judgement } from "./checker/check-run.ts";
import { assertRobustVerdict } from "./checker/self-test/incomplete-records.ts";
import { logOf } from "./checker/self-test/txns.ts";
import { requestOf } from "./checker/zxid-check/requests/model-writes.ts";
import { Fate } from "./checker/zxid-check/timeline/timeline.ts";
import { run } from "./faults/run.ts";
import { planRun, type RunPlan } from "./faults/tiers.ts";
import { HISTORY_FILE, type Line } from "./history/format.ts";
import { writeOf } from "./history/logged-writes.ts";
import { openRun, serverPath } from "./history/run-folder.ts";

const MAIN = inCheckout("linearizability/main.ts");
const folder = mkdtempSync(join(tmpdir(), "zoetrope-end-to-end-"));
const original = join(folder, "run");

const PLAN: RunPlan = {
  ...planRun({
    seed: 7,
    load: 0.2,
    system: systemOf({}),
    servers: 3,
    seconds: 9,
    workloads: ["register", "lock"],
    nemeses: ["kill-leader"],
  }),
  holdMs: 1000,
  restMs: 1500,
  healMs: 1500,
  // Low enough for a busy machine.
  floors: { completed: 100, leaderChanges: 1 },
};

/** Clients use a monotonic clock, which may drift from the wall clock in txns. */
const CLOCKS_DIFFER_MS = 10;

/** The only snapshot of a directory. */
function treeIn(directory: string): Database {
  const files = join(directory, "version-2");
  const name = readdirSync(files).find((one) => one.startsWith("snapshot."))!;
  const database = new Database();
  const parser = new SnapshotParser(database);
  parser.push(readFileSync(join(files, name)));
  parser.end();
  database.lastProcessedZxid = Number.parseInt(name.slice("snapshot.".length), 16) as Zxid;
  return database;
}

/** Without the nodes below /zookeeper, which belong to the ensemble. */
function nodesOf(dump: unknown): Record<string, unknown> {
  const { nodes } = dump as { readonly nodes: Record<string, unknown> };
  return Object.fromEntries(
    Object.entries(nodes).filter(([path]) => !path.startsWith("/zookeeper")),
  );
}

function copy(name: string): string {
  const path = join(folder, name);
  cpSync(original, path, { recursive: true });
  // With this list of files, the following changes would count as an incomplete copy instead of a
  // server's error.
  rmSync(join(path, "files.json"));
  return path;
}

function linesIn(path: string): Line[] {
  const text = readFileSync(join(path, HISTORY_FILE), "utf8").trimEnd();
  return text.split("\n").map((line) => JSON.parse(line) as Line);
}

function writeLines(path: string, lines: readonly Line[]): void {
  const counted = lines.map((line) =>
    line.kind === "end" ? { ...line, lines: lines.length } : line,
  );
  writeFileSync(
    join(path, HISTORY_FILE),
    `${counted.map((line) => JSON.stringify(line)).join("\n")}\n`,
  );
}

/** The completion of the last successful write. */
function lastWrite(lines: readonly Line[]) {
  const writes = new Set(
    lines.flatMap((line) => (line.kind === "invoke" && line.op === "setData" ? [line.id] : [])),
  );
  const found = lines.findLast((line) => line.kind === "ok" && writes.has(line.id));
  if (found?.kind !== "ok") throw new Error("no write succeeded");
  return found;
}

function judge(path: string, box?: "black"): Judgement {
  return checkRun(openRun(path), box === undefined ? {} : { box });
}

function found({ violations }: Judgement): string[] {
  return [...new Set(violations.map(({ property, anomaly }) => `${property}: ${anomaly}`))];
}

function command(...args: string[]) {
  const { exitCode: status = null, stdout } = execaSync(process.execPath, [MAIN, ...args], {
    reject: false,
    stripFinalNewline: false,
  });
  return { status, stdout };
}

beforeAll(async () => {
  const options = { plan: PLAN, directory: original, signal: new AbortController().signal };
  const backups: InteractiveProgram[] = [];
  const started = (): void => {
    backups.push(
      zoetropeConversation("backup", join(serverPath(original, 2), "data"), join(folder, "backup")),
    );
  };

  const { findings } = await run({ ...options, say: () => {}, started });
  expect(findings).toEqual([]);

  // The backup contains everything that its server had when it was stopped.
  const [backup] = backups;
  backup!.signal("SIGTERM");
  expect(await backup!.ended()).toBe(0);
  expect(backup!.transcript).toContain("Copied.");
});

afterAll(() => rmSync(folder, { recursive: true, force: true }));

describe("a run of real processes, its leader killed", () => {
  test("is valid, with logs and without, and its steps follow the proof", () => {
    const { status, stdout } = command(original);
    expect(stdout).toContain("verdict: valid");
    expect(stdout).toMatch(/zxids .*: valid.*\n +search .*: valid/);
    expect(stdout).toMatch(/proved protocol +[\d,]+ steps +(holds|partly checked)/);
    expect(status).toBe(0);
    const blind = judge(original, "black");
    expect(blind.verdict).toBe("valid");
    expect(found(blind)).toEqual([]);
    expect(blind.doubts).toEqual([]);
  });

  test("has its verdict in the last line, after what never occurred", () => {
    const { stdout } = command(original);
    expect(stdout).toContain("This never occurred in the run");
    expect(stdout.trimEnd().split("\n").at(-1)).toMatch(/^verdict: valid/);
  });

  test("has a backup that restores exactly what was acknowledged by a given time", async () => {
    const { history, zxidCheck } = judge(original);
    const { operations, startedAt } = history;
    const { timeline } = zxidCheck!;

    // The time is that of the middle one of all acknowledged writes, however many a busy machine
    // has managed. So there are writes on both sides of it.
    const completedMs = [...timeline.op.slice(0, timeline.count)]
      .filter((op) => op >= 0 && timeline.fate[op] === Fate.ordered)
      .map((op) => startedAt + operations.completed[op]! / 1000)
      .sort((a, b) => a - b);
    const middleMs = Math.ceil(completedMs[completedMs.length >> 1]!) + CLOCKS_DIFFER_MS + 1;
    const directory = join(folder, "restored");
    const at = new Date(middleMs).toISOString();
    const { output } = await zoetrope(
      "restore",
      join(folder, "backup"),
      "--to",
      directory,
      "--at",
      at,
    );
    const last = Number(/^The tree at (0x[0-9a-f]+)/m.exec(output)?.[1]);

    const model = new ZnodeTree();
    const early: number[] = [];
    const late: number[] = [];
    let acknowledged = 0;

    for (let row = 0; row < timeline.count; row++) {
      const zxid = timeline.zxids[row]!;
      const op = timeline.op[row]!;
      if (op >= 0 && timeline.fate[op] === Fate.ordered) {
        const [fromMs, toMs] = [operations.invoked[op]!, operations.completed[op]!].map(
          (us) => startedAt + us / 1000,
        );
        if (toMs! < middleMs - CLOCKS_DIFFER_MS) acknowledged++;
        if (toMs! < middleMs - CLOCKS_DIFFER_MS && zxid > last) early.push(op);
        if (fromMs! > middleMs + CLOCKS_DIFFER_MS && zxid <= last) late.push(op);
      }
      if (zxid > last) continue;
      const write = (op >= 0 ? requestOf(operations, op) : null) ?? writeOf(timeline.txn!(row));
      const session = operations.sessions.ids[timeline.session[row]!] as SessionId;
      if (write !== null) model.write(write, { session, zxid, time: timeline.time[row]! });
    }

    expect({ early, late }).toEqual({ early: [], late: [] });
    expect(acknowledged).toBeGreaterThan(completedMs.length / 2);

    // A restore ends all sessions.
    const restored = treeIn(directory);
    for (const session of [...model.sessions.keys()]) {
      model.write({ op: "closeSession" }, { session, zxid: restored.lastProcessedZxid, time: 0 });
    }
    expect(nodesOf(dumpDatabase(restored))).toEqual(nodesOf(dumpModel(model)));
  });

  test("is rejected if no log contains an acknowledged write", () => {
    const path = copy("lost-write");
    const { logs, zxidCheck } = judge(path);
    const lost = zxidCheck!.log!.find(lastWrite(linesIn(path)).zxid);

    for (const { server } of logs!) {
      rmSync(join(serverPath(path, server), "data"), { recursive: true });
    }
    const kept = Array.from({ length: zxidCheck!.log!.count }, (_, row) => row).filter(
      (row) => row !== lost,
    );
    for (const { server } of logs!) {
      const log = join(serverPath(path, server), "log.100000001");
      writeFileSync(log, logOf(kept.map((row) => zxidCheck!.log!.txn(row))));
      writeFileSync(join(serverPath(path, server), "snapshot.0"), "");
    }

    const { status, stdout } = command("--no-steps", path);
    expect(stdout).toContain("VIOLATION durability: lost write");
    expect(status).toBe(1);
  });

  test("stays free of violations whichever fields are erased", async () => {
    const { manifest, logs } = judge(original);
    const options = { ...manifest, logs, budgets: [1000], diagnoses: false };
    await assertRobustVerdict(linesIn(original), (history) => checkHistory(history, options), {
      numRuns: 4,
    });
  });

  test("is rejected if a read returned a value that was never written", () => {
    for (const box of [undefined, "black"] as const) {
      const path = copy(`read-${box}`);
      const lines = linesIn(path);
      const at = lines.findLastIndex(
        ({ kind, ...line }) => kind === "ok" && "res" in line && hasData(line.res),
      );
      const line = lines[at]! as Line & { kind: "ok" };
      writeLines(path, lines.with(at, { ...line, res: { ...line.res, data: "never" } } as Line));
      expect(found(judge(path, box))).toContain(
        "C6 reads return only written values: read of what was never written",
      );
    }
  });

  test("is rejected if nobody requested a txn", () => {
    const path = copy("invented");
    const lines = linesIn(path);
    const { id } = lastWrite(lines);
    writeLines(
      path,
      lines.filter((line) => !("id" in line) || line.id !== id),
    );
    expect(found(judge(path))).toContain("Z1 integrity: invented transaction");
  });

  test("is rejected if two servers have different trees", () => {
    const path = copy("digests");
    const lines = linesIn(path);
    const at = lines.findIndex(({ kind }) => kind === "digest");
    const line = lines[at]! as Line & { kind: "digest" };
    writeLines(path, lines.with(at, { ...line, digest: "0" }));
    expect(found(judge(path))).toContain("I10 digests agree: servers with different trees");
  });

  test("causes no false alarm if it was killed at any moment, or if the servers' files are missing", () => {
    const path = copy("by-force");
    const lines = linesIn(original);

    for (let part = 1; part <= 12; part++) {
      writeLines(path, lines.slice(0, Math.floor((lines.length * part) / 13)));
      const judged = judge(path);
      expect(judged.verdict, `part ${part}`).toBe("unknown");
      expect(found(judged), `part ${part}`).toEqual([]);
    }

    // The history is whole again, but one server's files are missing.
    writeLines(path, lines);
    rmSync(serverPath(path, 2), { recursive: true });
    const judged = judge(path);
    expect(judged.verdict).toBe("unknown");
    expect(found(judged)).toEqual([]);
    expect(judged.doubts[0]!.reason).toBe("files missing");
  });

  test("is not sufficient evidence if its history was truncated or the leader was not affected", () => {
    const path = copy("cut-off");
    writeLines(path, linesIn(path).slice(0, -1));
    const { status, stdout } = command("--no-steps", path);
    expect(stdout).toContain("verdict: unknown, cut off");
    expect(status).toBe(2);

    // The history lacks the final digest of one server.
    const silent = linesIn(original).filter((line) => line.kind !== "digest" || line.server !== 2);
    writeLines(path, silent);
    expect(judge(path).doubts.map(({ summary }) => summary)).toEqual([
      "The final digest of the tree is missing for server 2.",
    ]);

    // The history records no change of any server.
    const calm = linesIn(original).filter(({ kind }) => kind !== "server");
    writeLines(path, calm);
    const judged = judge(path);
    expect(judged.verdict).toBe("unknown");
    expect(judged.doubts.map(({ reason }) => reason)).toEqual(["too little happened"]);
  });
});

function hasData(res: unknown): boolean {
  return (
    typeof res === "object" &&
    res !== null &&
    "data" in res &&
    typeof res.data === "string" &&
    res.data !== ""
  );
}

test("the exit codes for histories of other systems are correct", () => {
  const jepsen = join(folder, "register.log");
  const cas = [
    "0 :invoke :write 1",
    "0 :ok :write 1",
    "1 :invoke :cas [1 2]",
    "1 :info :cas :timed-out",
  ];
  const read = (value: number): string[] => ["2 :invoke :read nil", `2 :ok :read ${value}`];

  const judged = (...lines: string[]): number | null => {
    writeFileSync(jepsen, lines.map((line) => `INFO  jepsen.util - ${line}\n`).join(""));
    return command("--model", "register", "--format", "jepsen", jepsen).status;
  };

  expect(judged(...cas, ...read(1), ...read(2))).toBe(0);
  expect(judged(...cas, ...read(2), ...read(1))).toBe(1);
  expect(judged()).toBe(2);
});

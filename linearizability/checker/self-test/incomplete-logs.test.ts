/**
 * Incomplete logs: servers were emptied, and some of their txns are only in copies, or nowhere.
 * Missing information must not cause violations, but real violations must still be found.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { makeZxid, type Zxid } from "../../../spec/vocabulary.ts";
import { makeTxn, type Txn } from "../../../src/common/protocol/txn.ts";
import type { Line } from "../../history/format.ts";
import { historyOf } from "../../history/read-history.ts";
import { checkHistory } from "../check-history.ts";
import { readServerLogs, type ServerLog, serverLogOf } from "../zxid-check/logs/server-log.ts";
import { HistoryWriter, type PendingRequest } from "./history-writer.ts";
import { create } from "./requests.ts";
import { logOf, withDigests } from "./txns.ts";

const EPOCH = 2 ** 32;
const get = (path: string) => ({ op: "getData", args: { path } }) as const;
const set = (path: string, data: string) =>
  ({ op: "setData", args: { path, data, version: -1 } }) as const;

interface ExampleRun {
  readonly lines: readonly Line[];
  readonly txns: readonly Txn[];
}

/**
 * Five writes of two clients (seven txns including their sessions), each read by the other client.
 * The last `newEpoch` txns are from a second leader.
 */
function exampleRun({ newEpoch = 0, backAt = 0 } = {}): ExampleRun {
  const writer = new HistoryWriter();
  const one = writer.actor(1);
  const two = writer.actor(2);
  const answered: PendingRequest[] = [];
  const ask = (...[actor, asked]: Parameters<HistoryWriter["ask"]>): void => {
    answered.push(writer.ask(actor, asked));
    writer.answer(
      answered.at(-1)!,
      backAt > 0 && answered.length === 8 ? makeZxid(1, backAt) : undefined,
    );
  };

  ask(one, create("/a", "0", "persistent"));
  ask(two, get("/a"));
  for (const data of ["1", "2", "3", "4"]) {
    ask(one, set("/a", data));
    ask(two, get("/a"));
  }
  writer.end();

  const firstOfNew = writer.txns.length - newEpoch;
  if (newEpoch === 0) return writer;

  const moved = (zxid: number): number => {
    const isLater = zxid > EPOCH + firstOfNew && zxid <= EPOCH + writer.txns.length;
    return isLater ? zxid - firstOfNew + EPOCH : zxid;
  };
  const lines = JSON.parse(JSON.stringify(writer.lines), (_, value) =>
    typeof value === "number" ? moved(value) : value,
  );
  return { lines, txns: writer.txns.map((txn) => at(txn, moved(txn.zxid))) };
}

function at({ sessionId, cxid, time, body, digest }: Txn, zxid: number): Txn {
  return makeTxn(sessionId, cxid, zxid as Zxid, time, body, digest);
}

function log(server: number, txns: readonly Txn[]): ServerLog {
  return serverLogOf(server, [logOf(txns)]);
}

/** A log that starts after a snapshot. */
function logAfter(server: number, txns: readonly Txn[]): ServerLog {
  return { ...log(server, txns), startsEmpty: false };
}

/** A copy of a server's log from before it was emptied. */
function copy(server: number, txns: readonly Txn[]): ServerLog {
  return { ...log(server, txns), name: `server ${server}, before-1`, final: false };
}

/** The verdict, properties and doubts. */
function judged(lines: readonly Line[], logs: readonly ServerLog[]): string[] {
  const { verdict, violations, doubts } = checkHistory(historyOf(lines), {
    logs,
    tickTimeMs: 1000,
  });
  const properties = violations.map(
    ({ property, anomaly }) => `${property.split(" ")[0]}: ${anomaly}`,
  );
  return [verdict, ...new Set([...properties, ...doubts.map(({ reason }) => reason)])];
}

describe("servers were emptied", () => {
  test("complete logs cause no doubts", () => {
    const { lines, txns } = exampleRun();
    expect(judged(lines, [log(1, txns), log(2, txns)])).toEqual(["valid"]);
    const later = exampleRun({ newEpoch: 2 });
    expect(judged(later.lines, [log(1, later.txns), log(2, later.txns)])).toEqual(["valid"]);
  });

  test.each([1, 2, 3, 4, 6])("no false alarm if the first %i txns are in no log", (gone) => {
    const { lines, txns } = exampleRun();
    expect(judged(lines, [log(1, txns.slice(gone)), log(2, txns.slice(gone + 1))])).toEqual([
      "unknown",
      "incomplete logs",
    ]);
  });

  test("a log of a second epoch is not taken for the beginning after a snapshot", () => {
    const { lines, txns } = exampleRun({ newEpoch: 3 });
    const logs = [1, 2].map((id) => logAfter(id, txns.slice(4)));
    expect(judged(lines, logs)).toEqual(["unknown", "incomplete logs"]);
  });

  test("the copy of an emptied log completes it", () => {
    const { lines, txns } = exampleRun();
    expect(
      judged(lines, [copy(1, txns.slice(0, 4)), log(1, txns.slice(5)), log(2, txns.slice(3))]),
    ).toEqual(["valid"]);
  });

  test("several copies are combined", () => {
    const { lines, txns } = exampleRun({ newEpoch: 2 });
    const copies = [
      copy(1, txns.slice(0, 3)),
      copy(2, txns.slice(2, 5)),
      copy(3, txns.slice(4, 6)),
    ];
    const logs = [...copies, logAfter(1, txns.slice(5))];
    expect(judged(lines, logs)).toEqual(["valid"]);
  });

  test("copies with a gap between them are not combined", () => {
    const { lines, txns } = exampleRun();
    expect(
      judged(lines, [copy(1, txns.slice(0, 3)), log(1, txns.slice(4)), log(2, txns.slice(4))]),
    ).toEqual(["unknown", "incomplete logs"]);
  });
});

describe("a tail that only an emptied server had", () => {
  const { lines, txns } = exampleRun({ newEpoch: 2 });
  const old = txns.slice(0, -2);
  const tail = [1, 2].map((n) => at(txns[3]!, EPOCH + old.length + n));

  test("does not belong to the history if another log continues without it", () => {
    const logs = [copy(1, [...old, ...tail]), logAfter(1, txns.slice(-1)), log(2, txns.slice(2))];
    expect(judged(lines, logs)).toEqual(["valid"]);
  });

  test("does not belong to it either if the server came back and received a snapshot", () => {
    const back = log(3, [...old, ...tail, ...txns.slice(-1)]);
    const received = {
      name: "snapshot.200000001",
      size: 0,
      zxid: txns.at(-2)!.zxid,
      compression: "gzip",
      read: () => Buffer.alloc(0),
    } as const;

    expect(judged(lines, [{ ...back, snapshots: [received] }, log(1, txns), log(2, txns)])).toEqual(
      ["valid"],
    );
    expect(judged(lines, [back, log(1, txns), log(2, txns)])).toContain("Z2: logs diverge");
  });

  test("is not used as evidence if no log shows how its epoch ended", () => {
    const rest = [1, 2].map((id) => logAfter(id, txns.slice(-2)));
    expect(judged(lines, [copy(1, [...old, ...tail]), ...rest])).toEqual([
      "unknown",
      "incomplete logs",
    ]);
  });

  test("is a lost write if it was acknowledged and all other servers continued without it", () => {
    const rest = [2, 3].map((id) => log(id, txns.slice(-2)));
    expect(judged(lines, [copy(1, old), ...rest])).toContain("C5: lost write");
  });
});

describe("a gap between two epochs", () => {
  const { lines, txns } = exampleRun({ newEpoch: 3 });
  const logs = (told: readonly Txn[], missing = 0) => [
    copy(1, told.slice(0, -3 - missing)),
    ...[1, 2].map((id) => logAfter(id, told.slice(-3))),
  ];

  test("is bridged if the next digest matches", () => {
    expect(judged(lines, logs(txns))).toEqual(["unknown", "incomplete logs"]);
    expect(judged(lines, logs(withDigests(txns)))).toEqual(["valid"]);
    const { remarks } = checkHistory(historyOf(lines), {
      logs: logs(withDigests(txns)),
      tickTimeMs: 1000,
    });
    expect(remarks.join()).toMatch(
      /^No log has the transactions between .* they did not change the tree\.$/,
    );
  });

  test("is bridged by a later digest if the next txn has none", () => {
    const told = withDigests(txns).map((txn, at) =>
      at === txns.length - 3 ? { ...txn, digest: null } : txn,
    );
    expect(judged(lines, logs(told))).toEqual(["valid"]);
  });

  test("is not bridged if a write is missing in it", () => {
    expect(judged(lines, logs(withDigests(txns), 1))).toEqual(["unknown", "incomplete logs"]);
  });

  test("does not hide later errors", () => {
    const wrong = JSON.parse(
      JSON.stringify(lines).replace('"res":{"data":"4"', '"res":{"data":"3"'),
    ) as Line[];
    expect(wrong).not.toEqual(lines);
    expect(judged(wrong, logs(withDigests(txns)))[0]).toBe("violation");
  });
});

describe("txns at the end of an epoch that came with a snapshot", () => {
  const { lines, txns } = exampleRun({ newEpoch: 2 });
  // The log continues with the next epoch as if nothing were missing.
  const without = log(3, [...txns.slice(0, -4), ...txns.slice(-2)]);

  test("are not missing if a snapshot replaced them", () => {
    const zxid = txns.at(-3)!.zxid;
    const received = {
      name: "",
      size: 0,
      zxid,
      compression: "gzip",
      read: () => Buffer.alloc(0),
    } as const;
    expect(
      judged(lines, [{ ...without, snapshots: [received] }, log(1, txns), log(2, txns)]),
    ).toEqual(["valid"]);
  });

  test("are missing if there is no snapshot", () => {
    expect(judged(lines, [without, log(1, txns), log(2, txns)])).toContain("Z2: logs diverge");
  });
});

describe("errors that are still found", () => {
  test("a client that sees an older state than before", () => {
    const { lines, txns } = exampleRun({ backAt: 3 });
    expect(judged(lines, [log(1, txns.slice(1))])).toContain("C4: zxid goes back");
  });

  test("a write that is missing within the range of a log", () => {
    const { lines, txns } = exampleRun();
    const logs = [1, 2].map((id) => log(id, [...txns.slice(3, 5), ...txns.slice(6)]));
    expect(judged(lines, [...logs, log(3, txns.slice(4, 5))])[0]).toBe("violation");
  });

  test("a write that is missing at the end", () => {
    const { lines, txns } = exampleRun();
    expect(judged(lines, [log(1, txns.slice(1, -1))])).toContain("C5: lost write");
  });

  test("a wrong read before the gap", () => {
    const { lines, txns } = exampleRun();
    const wrong = JSON.parse(
      JSON.stringify(lines).replace('"res":{"data":"0"', '"res":{"data":"?"'),
    ) as Line[];
    const logs = [copy(1, txns.slice(0, 4)), log(1, txns.slice(5))];
    expect(judged(wrong, logs)[0]).toBe("violation");
    expect(judged(lines, logs)).toEqual(["unknown", "incomplete logs"]);
  });
});

describe("on disk", () => {
  const folder = mkdtempSync(join(tmpdir(), "emptied-"));
  afterAll(() => rmSync(folder, { recursive: true }));
  const { lines, txns } = exampleRun();

  function write(name: string, files: Readonly<Record<string, Buffer>>): string {
    for (const [file, bytes] of Object.entries(files)) {
      const path = join(folder, name, file);
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, bytes);
    }
    return join(folder, name);
  }
  const own = {
    "data/version-2/snapshot.100000003": Buffer.alloc(0),
    "data/version-2/log.100000004": logOf(txns.slice(3)),
  };

  test("a server's folder contains its own log and the copies", () => {
    const kept = {
      "before-1/version-2/snapshot.0": Buffer.alloc(0),
      "before-1/version-2/log.100000001": logOf(txns.slice(0, 4)),
    };
    const logs = readServerLogs(1, write("whole", { ...own, ...kept }));
    expect(logs.map(({ name, final, startsEmpty }) => [name, final, startsEmpty])).toEqual([
      ["server 1, before-1", false, true],
      ["server 1", true, false],
    ]);
    expect(judged(lines, logs)).toEqual(["valid"]);
    expect(judged(lines, logs.slice(1))).toEqual(["unknown", "incomplete logs"]);
  });

  test("a damaged record interrupts the log: the next record need not be the next txn", () => {
    const later = exampleRun({ newEpoch: 2 });
    const damaged = logOf(later.txns.slice(0, 5));
    damaged[damaged.length - 20]! ^= 1;
    const files = {
      "snapshot.0": Buffer.alloc(0),
      "log.100000001": damaged,
      "log.200000001": logOf(later.txns.slice(5)),
    };
    const [read] = readServerLogs(1, write("damaged", files));
    expect([...read!.torn]).toEqual([4]);
    expect(judged(later.lines, [read!])).toEqual(["unknown", "incomplete logs"]);
  });
});

/**
 * One guarantee is broken in a generated valid history. Then everything that should not matter is
 * varied: the unrelated operations, the number of znodes, and which optional fields are known. The
 * verdict must never be "valid". It names that guarantee, or says that it cannot tell.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Random } from "../../../src/testing/random.ts";
import type { Line } from "../../history/format.ts";
import { checkLinearizability, type Summary } from "../index.ts";
import { LegalHistoryGenerator } from "./history-generator.ts";
import { everything } from "./mixes.ts";
import { play, type Twin } from "./script.ts";

const RUNS = Number(process.env["BROKEN_GUARANTEE_RUNS"] ?? 10);
const SEED = Number(process.env["TEST_SEED"] ?? 1);

const SET_UP = "1 create /config old\n1 create /ready no\n";

/** By guarantee and name: a script whose bad twin breaks that guarantee (script.ts). */
const FAULTS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "FIFO client order": {
    "of two unanswered writes, only the second takes effect": `
      1 ask set /config new as first
      1 ask set /ready yes as second
      ~ order first
      order second
      1 lose
      2 sync /
      2 get /ready
      2 get /config`,
    "two unanswered writes take effect in the wrong order": `
      2 connect s2
      1 ask set /config one as first
      1 ask set /config two as second
      ~ order first
      order second
      ! order first
      1 lose
      2 get /config @last-1
      2 get /config`,
    "a reader sees the second of two pipelined writes first": `
      1 ask set /config new as first
      1 ask set /ready yes as second
      ~ order first
      order second
      2 get /ready
      2 get /config
      ! order first
      answer first
      answer second`,
    "a read overtakes its client's write": `
      1 ask set /config new as write
      1 ask get /config as read
      order write
      answer write
      answer read ! @write-1
      2 sync /
      2 get /config`,
    "answers come in the wrong order": `
      1 ask get /config as first
      1 ask get /ready as second
      ~ answer first
      answer second
      ! answer first`,
  },
  durability: {
    "an acknowledged write is gone": `
      1 set /config new as write
      2 sync /
      2 get /config ! data=old version=0
      3 sync /
      3 get /config ! data=old version=0`,
    "a write is gone after it was read": `
      1 set /config new
      2 get /config
      2 sync /
      2 get /config ! data=old version=0
      1 get /config ! data=old version=0`,
    "a created node is gone": `
      1 create /config/child x
      2 sync /
      2 ls /config ! children=
      1 exists /config/child ! err=NONODE`,
  },
  "read after sync": {
    "a read after a sync is stale": `
      1 set /config new as write
      2 sync / ! @write-1
      2 get /config ! @write-1
      2 get /config`,
  },
  "consistent reads": {
    "a client reads an older value than before": `
      1 set /config new as write
      2 get /config
      2 get /config ! @write-1
      2 get /config`,
  },
  "atomic multi": {
    "a part of a multi is missing": `
      1 multi set /config new; set /ready yes
      2 sync /
      2 get /ready
      2 get /config ! data=old version=0`,
    "a part of a failed multi takes effect": `
      1 multi set /config new; check /ready v7
      2 get /config ! data=new`,
  },
  "read committed": {
    "a read returns what nobody wrote": "2 get /config ! data=ghost",
    "a read returns what a failed write wanted": `
      1 set /config new v7
      2 get /config ! data=new`,
  },
  "linearizable writes": {
    "two clients create the same node": `
      1 ask create /lock one as first
      2 ask create /lock two as second
      order first
      order second
      answer first
      answer second ! ok`,
    "two writes of the same version succeed": `
      1 ask set /config one v0 as first
      2 ask set /config two v0 as second
      order first
      order second
      answer first
      answer second ! ok`,
  },
  "ephemeral nodes": {
    "a node outlives its session": `
      3 create /member x ephemeral
      3 close
      2 sync /
      2 exists /member ! ok
      1 set /ready yes
      1 exists /member ! ok`,
    "a node is gone while its session lives": `
      3 create /member x ephemeral
      2 get /member
      2 exists /member ! err=NONODE
      3 set /ready yes`,
  },
};

const CASES = Object.entries(FAULTS).flatMap(([guarantee, scripts]) =>
  Object.entries(scripts).map(([name, script]) => ({ guarantee, name, script })),
);

const OPTIONAL = ["zxid", "xid", "conn", "server", "session", "t", "stat", "most of a stat"];

const VARIATIONS = fc.record({
  seed: fc.noShrink(fc.nat()),
  unrelatedOperations: fc.constantFrom<number>(0, 30, 300),
  znodes: fc.integer({ min: 1, max: 12 }),
  unknown: fc.subarray(OPTIONAL),
});
type Variation = typeof VARIATIONS extends fc.Arbitrary<infer T> ? T : never;

test.for(CASES)("$guarantee: $name", async ({ guarantee, script }) => {
  const property = fc.property(VARIATIONS, (variation) => {
    const legal = checkLinearizability(historyWith(script, "legal", variation));
    expect(legal.violations, "the legal twin").toEqual([]);
    if (!variation.unknown.includes("conn")) expect(legal.sentence).toMatch(/^valid/);

    const bad = checkLinearizability(historyWith(script, "bad", variation));
    expect(bad.verdict).not.toBe("valid");

    // Only an unknown connection leaves the checker unable to tell whether there is a violation.
    const allowed = ["broken", "possibly broken"];
    if (variation.unknown.includes("conn")) allowed.push("partly checked");
    expect(allowed, bad.sentence).toContain(statusOf(bad, guarantee));
  });
  await fc.assert(property, {
    numRuns: RUNS,
    seed: SEED + CASES.findIndex((one) => one.script === script),
  });
});

test.for(CASES)("$guarantee is named first if only values are known: $name", (one) => {
  const variation = { seed: 1, unrelatedOperations: 0, znodes: 1, unknown: ["zxid", "xid"] };
  const { violations } = checkLinearizability(historyWith(one.script, "bad", variation));
  expect(violations[0]?.guarantee, violations[0]?.summary).toBe(one.guarantee);
});

test.for([[[]], [["zxid", "xid"]]])(
  "a hole among unanswered writes is found among 5,000 operations (unknown: %j)",
  ([unknown]) => {
    const variation = { seed: 1, unrelatedOperations: 5000, znodes: 100, unknown: unknown! };
    const { violations } = checkLinearizability(historyWith(CASES[0]!.script, "bad", variation));

    expect(violations.map(({ summary }) => summary)).toEqual([
      'Client 102 read /config = "old" after it had seen /ready = "yes". ' +
        'But client 101 wrote /config = "new" before /ready, so "new" was expected.',
    ]);
  },
);

function statusOf({ guarantees }: Summary, guarantee: string): string | undefined {
  return guarantees.flatMap(({ checked }) => checked).find(({ name }) => name === guarantee)
    ?.status;
}

// ---- building a history

type Fields = Record<string, unknown>;

/** The script's history among unrelated operations, without the unknown fields. */
function historyWith(script: string, twin: Twin, variation: Variation): Fields[] {
  const { seed, unrelatedOperations, znodes, unknown } = variation;
  const generated: Line[] = [];

  // A history may omit the session only if no client gets a new one unnoticed.
  const faults = { breaks: 0.002, expires: unknown.includes("session") ? 0 : 0.3 };
  const load = { mix: everything(znodes), procs: 4, pipeline: 3, ...faults };
  if (unrelatedOperations > 0) {
    const generator = new LegalHistoryGenerator({ seed, ...load }, (line) => generated.push(line));
    generator.run(unrelatedOperations);
  }

  const unrelated = operationsIn(generated);
  const own = operationsIn(play(SET_UP + script, twin).lines).map(apartFromGenerated);

  // The script's zxids are those of a later epoch, so with zxids it must come last.
  const lines = unknown.includes("zxid")
    ? interleaved(unrelated, own, new Random(seed))
    : [...unrelated, ...own];
  return lines.map((line, at) => without({ ...line, t: at }, unknown));
}

/** Leaves out watches, which cannot be judged without zxids, and all that is no operation. */
function operationsIn(lines: readonly Line[]): Fields[] {
  const isOfWatch = (line: Line) => line.kind === "invoke" && /Watch/.test(line.op);
  const ofWatches = new Set(
    lines.flatMap((line) => (isOfWatch(line) && "id" in line ? line.id : [])),
  );
  const kept = lines.filter((line) => "id" in line && !ofWatches.has(line.id));
  return JSON.parse(JSON.stringify(kept, (key, value) => (key === "watch" ? undefined : value)));
}

/** Gives a line of a script other clients, ids and zxids than those of a generated history. */
function apartFromGenerated(line: Fields): Fields {
  const moved = (key: string, value: unknown): unknown => {
    if (key === "proc") return Number(value) + 100;
    if (key === "id") return Number(value) + 1e6;
    if (key.endsWith("zxid") && Number(value) > 0) return Number(value) + 2 ** 32;

    const isSession = key === "session" || (key === "ephemeralOwner" && value !== "0x0");
    return isSession ? String(value).replace("0x1", "0x2") : value;
  };
  return JSON.parse(JSON.stringify(line, moved));
}

/** Merges two lists at random, and keeps the order of each. */
function interleaved(many: readonly Fields[], few: readonly Fields[], random: Random): Fields[] {
  const positions = few.map(() => random.below(many.length + 1)).sort((a, b) => a - b);
  const merged = [...many];
  for (const [at, line] of few.entries()) merged.splice(positions[at]! + at, 0, line);
  return merged;
}

function without(line: Fields, unknown: readonly string[]): Fields {
  const known = (key: string, value: Fields): unknown => {
    if (unknown.includes(key)) return undefined;
    return key === "stat" && unknown.includes("most of a stat")
      ? { version: value["version"] }
      : value;
  };
  return JSON.parse(JSON.stringify(line, known));
}

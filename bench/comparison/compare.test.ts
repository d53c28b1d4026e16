/**
 * Whole comparisons with the real figures, verdicts and reports. The passes are made up, so that
 * thousands of runs can show how often the verdicts are wrong. `npm run check -- slowdowns` does
 * the same on real servers.
 */
import { describe, expect, test } from "vitest";
import { Random } from "../../src/testing/random.ts";
import { pastFigureOf } from "../history/history.ts";
import type { Turn } from "../load/jobs/job.ts";
import { HAS_USAGE } from "../load/process-usage.ts";
import type { Change } from "../results.ts";
import { changesOf, mayEndEarly, maySkipLoad } from "./compare.ts";
import { comparisonPage } from "./comparison-page.tsx";
import { figuresOf, type Observed } from "./figures.ts";
import { headlinesOf } from "./headlines.ts";
import { HEADLINE_LOADS, type LoadName } from "./loads.ts";
import type { Pass } from "./pass.ts";
import { conclusionOf, exitCodeOf, resultText } from "./report.ts";

const FIGURES = figuresOf(HEADLINE_LOADS);

/** About the seconds that a comparison has after its warm-up, and that a pass takes of them. */
const SECONDS = { total: 250, eachPass: 2.5, eachLoad: 4.5 };

interface World {
  /** The standard deviation of a pass's ratio. The p99 and the long turn vary more. */
  readonly noise?: number;

  /** By how much longer the new revision takes under each load: 1.2 is a fifth longer. */
  readonly slowdown?: Partial<Record<LoadName, number>>;

  readonly freeShare?: number;

  /** The ms by which the load generator itself is late. */
  readonly lateMs?: number;

  /** The share of a core that the load generator uses. */
  readonly generatorShare?: number;
}

/** The noise of real passes on a quiet machine with two cores. */
const QUIET = 0.05;

/** Latencies with this median and this p99. */
const latencies = (p50: number, p99: number) => [p50, p50, p50, p99, p99];

const TURN: Turn = {
  seconds: 0.1,
  requests: 1000,
  serverCpu: 1,
  generatorCpu: [0],
  reads: latencies(80, 400),
  writes: latencies(800, 3000),
  lateMs: 0,
};

/** Compares two passes in which all turns of these loads are `TURN`, except for those given. */
function compareTurns(loads: readonly LoadName[], changed: readonly Turn[]): Change[] {
  const observed = (last: readonly Turn[]): Observed => {
    const turns = [...new Array<Turn>(16 - last.length).fill(TURN), ...last];
    const byLoad = Object.fromEntries(loads.map((load) => [load, turns]));
    return { turns: byLoad, start: { cpuMs: 1, bytes: 1 } };
  };

  const pass = { now: observed(changed), before: observed([]), freeShare: 1 };
  return changesOf([pass, pass], figuresOf(loads));
}

const worseNames = (changes: Change[]) =>
  changes.filter(({ verdict }) => verdict === "worse").map(({ name }) => name);

function simulate(seed: number, world: World): Change[] {
  const { noise = QUIET, slowdown = {}, freeShare = 1, lateMs = 0, generatorShare = 0.4 } = world;
  const random = new Random(seed);

  // Nearly normal, but one value in 50 is disturbed three times as much.
  const factor = (deviation: number): number => {
    const normal = (random.below(1000) + random.below(1000) + random.below(1000) - 1498.5) / 500;
    return Math.exp((normal * deviation * (random.below(50) === 0 ? 3 : 1)) / Math.SQRT2);
  };

  const observe = (slower: NonNullable<World["slowdown"]>, loads: LoadName[]): Observed => {
    const turnsOf = (load: LoadName) => {
      const time = (slower[load] ?? 1) * factor(load === "sustained" ? 2.5 * noise : noise);
      const tail = (times: number) => (slower[load] ?? 1) * factor(times * noise);
      const reads = load === "latency" ? latencies(80 * time, 400 * tail(3)) : [];
      const writes = load === "latency" ? latencies(800 * time, 4000 * tail(5)) : [];
      const cpu = { serverCpu: factor(noise), generatorCpu: [generatorShare * time] };
      return [{ seconds: time, requests: 1000, ...cpu, reads, writes, lateMs }];
    };
    return {
      turns: Object.fromEntries(loads.map((load) => [load, turnsOf(load)])),
      start: { cpuMs: 400 * factor(noise), bytes: 7e7 * factor(0.01) },
    };
  };

  const passes: Pass[] = [];
  for (let seconds = 0; seconds < SECONDS.total && !mayEndEarly(passes, FIGURES);) {
    const loads = HEADLINE_LOADS.filter((load) => !maySkipLoad(load, passes, FIGURES));
    passes.push({ now: observe(slowdown, loads), before: observe({}, loads), freeShare });
    seconds += SECONDS.eachPass + loads.length * SECONDS.eachLoad;
  }
  return changesOf(passes, FIGURES);
}

function shareOfRuns(world: World, counts: (changes: Change[]) => boolean): number {
  const runs = Array.from({ length: 1000 }, (_, seed) => simulate(seed + 1, world));
  return runs.filter(counts).length / runs.length;
}

/** The headlines without their amounts and figures, which headlines.test.ts checks. */
const headings = (changes: Change[]) =>
  headlinesOf(changes.filter(({ group }) => group !== "Costs")).map(({ heading }) =>
    heading
      .replace(/within the tolerance.*/, "not slower")
      .replace(/( by|, measured|, probably| \().*/, ""),
  );
const fails = (changes: Change[]) => exitCodeOf(changes) === 1;

describe("an unchanged tree", () => {
  test.for([QUIET, 2 * QUIET])("fails in fewer than 1 of 50 runs, at a noise of %f", (noise) => {
    expect(shareOfRuns({ noise }, fails)).toBeLessThan(1 / 50);
  });

  test("is called not slower in all three headlines, in nine of ten runs", () => {
    const isDecided = (changes: Change[]) =>
      headings(changes).every((heading) => heading.endsWith("not slower"));
    expect(shareOfRuns({}, isDecided)).toBeGreaterThan(0.9);
  });
});

describe.for([
  ["throughput", "Throughput"],
  ["reads", "Throughput"],
  ["latency", "Latency"],
  ["round-trip", "Round trip"],
] as const)("a slowdown of 15 %% under the load %s", ([load, headline]) => {
  const slowdown = { [load]: 1 / 0.85 };
  const has = (verdict: string) => (changes: Change[]) =>
    headings(changes).includes(`${headline}: ${verdict}`);

  test(`makes ${headline} slower`, () => {
    expect(shareOfRuns({ slowdown }, has("SLOWER"))).toBeGreaterThan(0.98);
  });

  test("is hardly ever called not slower, even with three times the noise", () => {
    expect(shareOfRuns({ slowdown, noise: 3 * QUIET }, has("not slower"))).toBeLessThan(0.01);
  });
});

describe("an undecided figure says why", () => {
  test("on a busy machine no headline gets a verdict or a bound", () => {
    const changes = simulate(1, { freeShare: 0.6, noise: 0.001 });
    expect(headings(changes)).toEqual([
      "Throughput: UNDECIDED",
      "Latency: UNDECIDED",
      "Round trip: UNDECIDED",
    ]);
    expect(resultText(changes)).toContain("other programs take 40 % of the CPU time");
  });

  test("it says what is known: the worse end of its interval", () => {
    const observed = (requests: number): Observed => ({
      turns: { reads: [{ ...TURN, requests }] },
      start: { cpuMs: 1, bytes: 1 },
    });
    const before = observed(100);
    const passes = [90, 95, 100, 105].map((now) => ({ now: observed(now), before, freeShare: 1 }));

    const changes = changesOf(passes, figuresOf(["reads"]));
    expect(changes[0]?.low).toBeCloseTo(-0.128, 3);
    expect(headings(changes)).toEqual(["Throughput: UNDECIDED, at most 13 % slower"]);
  });

  test("a busy machine still shows a slowdown", () => {
    expect(fails(simulate(1, { freeShare: 0.6, slowdown: { reads: 2 } }))).toBe(true);
  });

  test("a p99 that is the machine's own queue is undecided", () => {
    const conclusion = conclusionOf(simulate(1, { lateMs: 20, noise: 0.001 }));
    expect(conclusion[1]).toMatch(
      /^UNDECIDED: latency of reads, p99; .* writes, p99\. This p99 mostly measures the machine/,
    );
  });

  test("exactly the undecided figures have a reason", () => {
    const changes = [1, 2, 3].flatMap((seed) => simulate(seed, { noise: 0.12 }));
    const undecided = changes.filter(({ verdict }) => verdict === "undecided");

    expect(undecided).not.toHaveLength(0);
    expect(changes.filter(({ doubt }) => doubt !== null)).toEqual(undecided);
  });
});

test("a turn in which the machine has stalled does not count for the p99", () => {
  const stalled = { ...TURN, reads: latencies(80, 20_000), lateMs: 15 };
  expect(worseNames(compareTurns(["latency"], [stalled]))).toEqual([]);
});

test("a server's stall in only one turn of each pass makes throughput and latency slower", () => {
  const stall = { ...TURN, seconds: 0.4, reads: latencies(150_000, 300_000) };
  const changes = compareTurns(["throughput", "latency"], [stall]);
  expect(headings(changes)).toEqual(["Throughput: SLOWER", "Latency: SLOWER"]);
});

test.for([
  [{ reads: latencies(80, 1200) }, "latency of reads, p99"],
  [{ reads: latencies(160, 400) }, "latency of reads, p50"],
  [{ writes: latencies(1000, 3000) }, "latency of writes, p50"],
  [{ writes: latencies(800, 6000) }, "latency of writes, p99"],
] as const)("%j makes only the %s slower", ([slower, name]) => {
  const turns = new Array<Turn>(16).fill({ ...TURN, ...slower });
  expect(worseNames(compareTurns(["latency"], turns))).toEqual([name]);
});

test("the page has the headlines, all figures, and the history", async () => {
  const changes = simulate(1, { slowdown: { reads: 2 }, noise: 0.001 });
  const machine = { cpu: "a", cores: 2, kernel: "6", node: "v20" };
  const commit = { hash: "abcdef0123", date: "2025-12-31T10:00:00.000Z" };
  const run = { date: commit.date, machine, commit, wasBusy: false, wasChanged: false };

  const html = await comparisonPage(
    { date: "2026-01-02T03:04", machine, now: "<b>now", before: "before", changes, cause: null },
    [{ ...run, comparedWith: "0123456789", figures: changes.map(pastFigureOf) }],
  );

  expect(html).toMatch(/<header><h1[^>]*>Throughput: SLOWER.*Latency: not slower.*Round trip: not/);
  for (const { name } of FIGURES) expect(html).toContain(name);
  for (const text of ["All runs", "01234567", "abcdef01"]) {
    expect(html).toContain(text);
  }
  expect(html).not.toMatch(/NaN|undefined|Infinity|<b>now/);
});

test("a cost that alone has risen is a headline, and a bar beyond the plot has its value", async () => {
  const changes = simulate(1, { noise: 0.001 });
  const at = changes.findIndex(({ group }) => group === "Costs");
  const risen = { ...changes[at]!, verdict: "worse", change: 2.83, low: 2.7, high: 2.9 } as const;
  const machine = { cpu: "a", cores: 2, kernel: "6", node: "v26" };

  const html = await comparisonPage(
    { date: "", machine, now: "", before: "", changes: changes.with(at, risen), cause: null },
    [],
  );

  expect(/<header>.*<\/header>/s.exec(html)![0]).toMatch(/Costs: HIGHER by 283 %/);
  expect(/<svg.*<\/svg>/s.exec(html)![0]).toMatch(/\+283.*▸/);
});

test("a throughput that the load generator has limited is never called not slower", () => {
  const changes = simulate(1, { noise: 0.01, generatorShare: 0.97 });

  expect(headings(changes).slice(0, 2)).toEqual(["Throughput: UNDECIDED", "Latency: not slower"]);
  expect(changes[0]!.doubt).toContain(
    "The load generator was the bottleneck: one of its processes used 97 %",
  );
});

test.skipIf(!HAS_USAGE)("nor is one for which it has worked more than the servers", () => {
  const turns = new Array<Turn>(16).fill({ ...TURN, serverCpu: 0.1, generatorCpu: [0.06, 0.06] });
  expect(compareTurns(["reads"], turns)[0]).toMatchObject({
    verdict: "undecided",
    doubt: expect.stringContaining("more CPU time than the servers"),
  });
});

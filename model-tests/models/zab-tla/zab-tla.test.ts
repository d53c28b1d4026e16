import { expect, test } from "vitest";
import { explore } from "../../checker/explorer.ts";
import { printTrace } from "../../checker/print-trace.ts";
import { searchNamed } from "../../suite/searches.ts";
import { ZAB_INVARIANTS } from "./zab-invariants.ts";
import { createModel, MAX_EPOCH } from "./zab-model.ts";
import { ZAB_MUTANTS } from "./zab-mutants.ts";
import { permutations } from "./zab-symmetry.ts";

test("with three servers and symmetry the counts are those of TLC, and every goal is reached", async () => {
  const { load, expected } = await searchNamed("zab-tla/3,2,1,0 symmetry");
  const report = explore(await load(), { symmetry: true });
  expect(report).toMatchObject({ ...expected, complete: true });
  expect(report.violations).toEqual([]);
  expect(report.sometimes.filter(({ reached }) => !reached)).toEqual([]);
});

test.for(ZAB_MUTANTS)("$killer detects $name", ({ load, killer, depth }) => {
  const { violations } = explore(load(), { symmetry: true });
  expect(violations.find(({ property }) => property === killer)?.trace).toHaveLength(depth);
});

test("every invariant detects some mutant, so none is vacuous", () => {
  const killers = new Set(ZAB_MUTANTS.map(({ killer }) => killer));
  expect(ZAB_INVARIANTS.map(({ name }) => name).filter((name) => !killers.has(name))).toEqual([]);
});

test("the trace of a missed proposal is printed in 22 lines", () => {
  const mutant = ZAB_MUTANTS[0]!;
  const model = mutant.load();
  const [violation] = explore(model, { symmetry: true }).violations;
  const lines = printTrace(model, violation!);
  expect(lines).toHaveLength(22);
  expect(lines[16]).toContain("LeaderBroadcastPROPOSE s1           sends PROPOSE(1.1) s1→s2");
  expect(lines.at(-1)).toContain("s3.committed 0 → 1; flag - → proposalInconsistent");
});

test("a renaming followed by its inverse restores the state", () => {
  const model = createModel({
    bounds: { servers: 3, txns: 2, timeouts: 1, restarts: 0, epochs: MAX_EPOCH },
  });
  const orders = permutations(3);
  const inverse = orders.map((to) =>
    orders.findIndex((back) => back.every((server, i) => to[server] === i)),
  );

  let now = new Int32Array(model.width);
  model.initial((words) => now.set(words));
  const there = new Int32Array(model.width);
  const back = new Int32Array(model.width);

  for (let step = 0; step < 30; step++) {
    orders.forEach((_, permutation) => {
      model.symmetry?.permute(now, permutation, there);
      model.symmetry?.permute(there, inverse[permutation] as number, back);
      expect(back).toEqual(now);
    });

    let count = 0;
    let next = now;
    model.successors(now, (words) => {
      if (count++ === (step * 7) % 3) next = words.slice();
    });
    now = next;
  }
});

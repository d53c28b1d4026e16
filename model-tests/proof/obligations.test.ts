import { expect, test } from "vitest";
import { EPOCH_AXIOMS, e, l, QUORUM_AXIOMS } from "../../spec/proof/axioms.ts";
import { FALSE, not, type Protocol } from "../../spec/proof/logic.ts";
import { PROTOCOL, ZAB_RESULTS } from "../../spec/proof/protocol.ts";
import { begun, won } from "../../spec/proof/zab-state.ts";
import { obligationsOf } from "./obligations.ts";
import { withSolver } from "./solver.ts";

const obligations = (changes: Partial<Protocol>) => [...obligationsOf({ ...PROTOCOL, ...changes })];

test("a proof may neither assume anything about the state nor go in a circle", () => {
  expect(() => obligations({ axioms: ZAB_RESULTS })).toThrow("mentions the state variable");
  expect(() => obligations({ proof: PROTOCOL.proof.toReversed() })).toThrow("not proved before it");
  expect(() => obligations({ proof: [{ uses: [], usesBeforeStep: ["luck"] }] })).toThrow(
    'No lemma proves "luck"',
  );
});

test("a false claim fails where it is false", async () => {
  const proof = [
    { uses: [], invariants: { "nobody ever wins": not(won(l, e)) } },
    { uses: [], invariants: { "all epochs have begun": begun(e) } },
    { uses: [QUORUM_AXIOMS], theorems: { anything: FALSE } },
    // What is assumed before a step must help neither the start nor a theorem.
    { uses: [], usesBeforeStep: ["circle"], invariants: { circle: not(begun(e)) } },
    { uses: [], usesBeforeStep: ["itself"], theorems: { itself: FALSE } },
    // An induction over epochs may not assume the claim for the same epoch.
    { uses: [EPOCH_AXIOMS], inductionOver: e, theorems: { "all begin": begun(e) } },
  ];

  const refuted: string[] = [];
  await withSolver(async (solve) => {
    for (const { group, commands } of obligations({ proof })) {
      if ((await solve(commands)).verdict === "sat") refuted.push(group);
    }
    await expect(solve(["(assert false)", "(assert unheardOf)"])).rejects.toThrow(
      "refuses a command",
    );
  });

  expect(refuted).toEqual(["win", "start", "theorems", "start", "lead", "theorems", "theorems"]);
});

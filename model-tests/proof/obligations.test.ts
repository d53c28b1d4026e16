import { expect, test } from "vitest";
import { e, l, QUORUM_AXIOMS } from "../../spec/proof/axioms.ts";
import { FALSE, not, type Protocol } from "../../spec/proof/logic.ts";
import { PROTOCOL } from "../../spec/proof/protocol.ts";
import { ZAB_PROOF } from "../../spec/proof/zab.proof.ts";
import { begun, led } from "../../spec/proof/zab.ts";
import { obligationsOf } from "./obligations.ts";
import { withSolver } from "./solver.ts";

const obligations = (changes: Partial<Protocol>) => [...obligationsOf({ ...PROTOCOL, ...changes })];

test("a proof may neither assume anything about the state nor go in a circle", () => {
  expect(() => obligations({ axioms: ZAB_PROOF.oneHistory.theorems })).toThrow(
    "mentions the state variable",
  );
  expect(() => obligations({ proof: PROTOCOL.proof.toReversed() })).toThrow("not proved before it");
});

test("a false claim fails where it is false", async () => {
  const proof = [
    { uses: [], invariants: { "nobody ever leads": not(led(l, e)) } },
    { uses: [], invariants: { "all epochs have begun": begun(e) } },
    { uses: [QUORUM_AXIOMS], theorems: { anything: FALSE } },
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
  expect(refuted).toEqual(["lead", "start", "theorems"]);
});

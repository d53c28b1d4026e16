import { expect, test } from "vitest";
import { obligationsOf } from "../../model-tests/proof/obligations.ts";
import { PROTOCOL, RESULTS } from "../../spec/proof/protocol.ts";
import { unfoundedClaims } from "./proof-claims.ts";
import { readRepository } from "./text.ts";

/** The named theorems among the questions that `npm run check -- proof` asks the solver. */
const theorems = [...obligationsOf(PROTOCOL)]
  .filter(({ group, claim }) => group === "theorems" && claim in RESULTS)
  .map(({ claim }) => claim);

const repository = readRepository();

test("every sentence that calls something proved names a theorem that the solver checks", () => {
  expect(unfoundedClaims(repository, theorems)).toEqual([]);
});

test("docs/proof.md explains every theorem", () => {
  const rows = repository.get("docs/proof.md")!.match(/(?<=^\| \[)\w+/gm);
  expect(rows?.toSorted()).toEqual(theorems.toSorted());
});

const PROOF = { "spec/proof/a.ts": "theorems: {\n  Safety: TRUE,\n  Unused: TRUE," };
const found = (file: string, text: string) =>
  unfoundedClaims(new Map(Object.entries({ ...PROOF, [file]: text })), ["Safety"]);

test.each([
  ["a.md", "- **Evidence:** Proved.", "links to no theorem"],
  ["a.md", "It is proved as Safety.", "links to no theorem"],
  ["a.md", "A solver\n[proves](proof.md) that.", "links to no theorem"],
  ["a.md", "The proof shows that.", "links to no theorem"],
  ["a.md", "See [Safety](spec/proof/a.ts). The rest is proven too.", "links to no theorem"],
  ["a.md", "The code is not proved, but the protocol is proved.", "links to no theorem"],
  ["docs/a.md", "Proved as [Safety](../spec/proof/a.ts#L2).", "lead to ../spec/proof/a.ts"],
  ["a.md", "See [Unused](spec/proof/a.ts).", "Unused is not a theorem"],
  ["a.ts", "/**\n * That this is safe is\n * proved.\n */", "names no theorem"],
  ["a.ts", 'print("The solver " +\n  "proves it.");', "names no theorem"],
])("in %s, %j is reported", (file, text, problem) => {
  expect(found(file, text)).toEqual([expect.stringContaining(problem)]);
});

test.each([
  ["docs/a.md", "Proved as\n[Safety](../spec/proof/a.ts)."],
  ["a.md", "The code is not proved. It follows the proved protocol."],
  ["a.md", "Equal zxids do not prove equal data."],
  ["a.ts", "// This is proved as Safety."],
  ["a.ts", "// The client has proved its identity."],
])("in %s, %j is allowed", (file, text) => {
  expect(found(file, text)).toEqual([]);
});

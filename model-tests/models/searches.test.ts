import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { withGenerated } from "../../harness/doc-tables.ts";
import { searchesOf } from "./searches.ts";

test("docs/evidence/models.md has the bounds of the searches", async () => {
  const listed = (await searchesOf()).filter(
    ({ name, length }) => length === "quick" && !name.startsWith("servers/"),
  );
  const lines = listed.map(({ name, bounds }) => `- \`${name}\`: ${bounds}\n`);
  const page = inCheckout("docs/evidence/models.md");
  await expect(withGenerated(readFileSync(page, "utf8"), lines.join(""))).toMatchFileSnapshot(page);
});

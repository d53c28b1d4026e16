import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { withGenerated } from "../../harness/doc-tables.ts";
import { searchesOf } from "./searches.ts";

test("bounds.md has the bounds of the searches", async () => {
  const listed = (await searchesOf()).filter(
    ({ name, length }) => length === "quick" && !name.startsWith("servers/"),
  );
  const lines = listed.map(({ name, bounds }) => `- \`${name}\`: ${bounds}\n`);
  const page = inCheckout("model-tests/models/bounds.md");
  await expect(withGenerated(readFileSync(page, "utf8"), lines.join(""))).toMatchFileSnapshot(page);
});

test("no search has a goal that holds from the start, and so shows nothing", async () => {
  const trivial: string[] = [];

  // Most searches of the other two families begin with an ensemble that serves.
  for (const search of await searchesOf()) {
    if (search.length === "long" || /^(joined|servers)\//.test(search.name)) continue;

    const model = await search.load();
    const states: unknown[] = [];
    model.initial((words) => states.push(model.decode(words.slice(), undefined)));

    const goals = model.properties.sometimes.filter((goal) => states.every((it) => goal.holds(it)));
    trivial.push(...goals.map(({ name }) => `${search.name}: ${name}`));
  }
  expect(trivial).toEqual([]);
});

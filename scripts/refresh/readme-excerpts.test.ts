import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { README, withExcerpts } from "./readme-excerpts.ts";

test("the README's excerpts match their sources (if not: npm run refresh -- readme)", async () => {
  const readme = readFileSync(README, "utf8");
  const emptied = readme.replace(/(?<=<!-- excerpt: \w+ -->\n).*?(?=<!-- end of)/gs, "");

  expect(emptied).not.toBe(readme);
  expect(await withExcerpts(emptied)).toBe(readme);
});

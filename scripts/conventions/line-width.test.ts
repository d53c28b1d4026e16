import { expect, test } from "vitest";
import { wideLines } from "./line-width.ts";
import { readRepository } from "./text.ts";

const SOURCE_FILE = /\.(tsx?|js|java|py|sh|grit)$/;
const SCRIPT_WITHOUT_EXTENSION = /^(bin|\.ci)\/[^.]+$/;

const LONG = "x".repeat(100);

test("no line of code or comment in the repository is too wide", () => {
  const sources = [...readRepository()].filter(
    ([path]) => SOURCE_FILE.test(path) || SCRIPT_WITHOUT_EXTENSION.test(path),
  );
  const found = sources.flatMap(([path, text]) => wideLines(text).map((line) => `${path}:${line}`));

  expect(sources.length).toBeGreaterThan(50);
  expect(sources.filter(([, text]) => text === "")).toEqual([]);
  expect(found).toEqual([]);
});

test.for([`// ${LONG}`, ` * ${LONG}`, `f("${LONG}");`, `  "${LONG}",`])(
  "a wide comment or string is reported (%#)",
  (line) => {
    expect(wideLines(`f(\n${line}`)).toEqual([2]);
  },
);

test.for([
  LONG,
  `import { a } from "./${LONG}.ts";`,
  `test("${LONG}", () => {`,
  `test.for(cases)(\n  "${LONG}",`,
])("100 columns, a long import and a long title are allowed (%#)", (source) => {
  expect(wideLines(source)).toEqual([]);
});

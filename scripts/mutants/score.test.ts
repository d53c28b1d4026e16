/** Tests the group testing of score.ts, on suites that only look at which mutants are planted. */
import { expect, test } from "vitest";
import type { SourceMutant } from "./catalog.ts";
import { Scoring } from "./score.ts";
import type { Suite } from "./suites.ts";

/** Each is named after the key of package.json that it changes. */
const MUTANTS = ["name", "version", "description", "license", "engines", "files"].map(
  (name): SourceMutant => ({ name, file: "package.json", before: `\n  "${name}":`, after: name }),
);

/** Scores the mutants with one suite, whose parts fail if their conditions hold. */
async function scoreWith(parts: Record<string, (planted: readonly string[]) => boolean>) {
  let planted: readonly string[] = [];
  const copy = {
    directory: "",
    async with<T>(mutant: SourceMutant, use: () => Promise<T>): Promise<T> {
      planted = [mutant, ...(mutant.also ?? [])].map(({ after }) => after);
      return use().finally(() => {
        planted = [];
      });
    },
  };

  const suiteOf = (names: readonly string[]): Suite => ({
    name: names.join(),
    async run() {
      const at = names.findIndex((name) => parts[name]!(planted));
      if (at < 0) return null;

      const rest = at + 1 < names.length ? suiteOf(names.slice(at + 1)) : null;
      return { finding: "fails", part: suiteOf([names[at]!]), rest };
    },
  });

  const scoring = new Scoring(MUTANTS, [copy], () => {});
  await scoring.trySuites([suiteOf(Object.keys(parts))]);
  const kills = [...scoring.kills].map(([{ name }, { killedBy }]) => `${killedBy} kills ${name}`);
  return { kills, broken: [...scoring.brokenSuites] };
}

test("each mutant is found with the part of the suite that kills it", async () => {
  const { kills } = await scoreWith({
    first: (planted) => planted.includes("version") || planted.includes("files"),
    second: () => false,
    third: (planted) => planted.includes("license"),
  });
  expect(kills).toEqual(["first kills version", "first kills files", "third kills license"]);
});

test("a failure that needs two mutants kills neither, and hides no later part", async () => {
  const { kills } = await scoreWith({
    first: (planted) => planted.includes("name") && planted.includes("version"),
    second: (planted) => planted.includes("engines"),
  });
  expect(kills).toEqual(["second kills engines"]);
});

test("a part that fails without a mutant kills nothing, and is reported", async () => {
  expect(await scoreWith({ first: () => true })).toEqual({ kills: [], broken: ["first"] });
});

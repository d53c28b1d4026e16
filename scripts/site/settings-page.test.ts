import { expect, test } from "vitest";
import { DEFAULTS, KEY_NAMES, ruleFor } from "../../src/server/config/keys/config-keys.ts";
import { settingsPage } from "./settings-page.ts";

const rows = [...settingsPage().markdown.matchAll(/^\| `(.+?)`[^|]*\| (.+?) +\| (.+?) +\|$/gm)].map(
  ([, key, shownDefault, meaning]) => ({ key: key!, shownDefault: shownDefault!, meaning }),
);

test("every key has one row", () => {
  const keys = rows.map(({ key }) => key).filter((key) => !key.endsWith(".NAME"));
  expect(keys.sort()).toEqual(KEY_NAMES.toSorted());
});

test("a default that is copied from the table into zoo.cfg changes nothing", () => {
  const withValue = rows.filter(({ shownDefault }) => shownDefault.startsWith("`"));
  expect(withValue.length).toBeGreaterThan(100);

  for (const { key, shownDefault } of withValue) {
    const settings = { ...DEFAULTS };
    expect(ruleFor(key)!.apply(settings, shownDefault.slice(1, -1), DEFAULTS), key).toBe(
      "accepted",
    );
    expect(settings, key).toEqual(DEFAULTS);
  }
});

test("a meaning names other settings by their keys, and the unit", () => {
  const meaningOf = (key: string) => rows.find((row) => row.key === key)!.meaning;

  expect(meaningOf("ssl.quorum.keyStore.passwordPath")).toContain("`ssl.quorum.keyStore.password`");
  expect(meaningOf("tickTime")).toContain("(ms)");
  expect(rows.filter(({ meaning }) => /\bnull\b/.test(meaning!))).toEqual([]);
});

import { expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { DEFAULTS, KEY_NAMES, ruleFor } from "../../src/server/config/keys/config-keys.ts";
import { readSettingFields } from "./setting-fields.ts";
import { SETTINGS_PAGE, settingsPage } from "./settings-page.ts";

/** The rows of a page on which the named fields have these comments. */
function rowsWith(comments: Readonly<Record<string, string>> = {}) {
  const names = [...Object.keys(DEFAULTS), ...Object.keys(DEFAULTS.clientTls)];
  const fields = names.map((name) => ({
    name,
    owner: "Settings",
    comment: comments[name] ?? "A setting.",
  }));

  const rows = settingsPage(fields).matchAll(/^\| <a .*?a>`(.+?)`[^|]*\| (.+?) +\| (.+?) +\|$/gm);
  return [...rows].map(([, key, shownDefault, meaning]) => ({
    key: key!,
    shownDefault: shownDefault!,
    meaning: meaning!,
  }));
}

function meaningOf(key: string, comments: Readonly<Record<string, string>> = {}): string {
  return rowsWith(comments).find((row) => row.key === key)!.meaning;
}

test("the committed page is up to date, and each key has its own anchor", async () => {
  const page = settingsPage(readSettingFields());
  await expect(page).toMatchFileSnapshot(inCheckout(SETTINGS_PAGE));

  const anchors = page.match(/<a id="[\w-]+">/g)!;
  expect(new Set(anchors).size).toBe(rowsWith().length);
});

test("every key has one row", () => {
  const keys = rowsWith().map(({ key }) => key);
  expect(keys.filter((key) => !key.endsWith(".NAME")).sort()).toEqual(KEY_NAMES.toSorted());
});

test("a default that is copied from the table into zoo.cfg changes nothing", () => {
  const withValue = rowsWith().filter(({ shownDefault }) => shownDefault.startsWith("`"));
  expect(withValue.length).toBeGreaterThan(100);

  for (const { key, shownDefault } of withValue) {
    const settings = { ...DEFAULTS };
    expect(ruleFor(key)!.apply(settings, shownDefault.slice(1, -1), DEFAULTS), key).toBe(
      "accepted",
    );
    expect(settings, key).toEqual(DEFAULTS);
  }
});

test("a meaning names other settings by their keys", () => {
  const comments = { keyStorePasswordPath: "It replaces `keyStorePassword`." };
  expect(meaningOf("ssl.quorum.keyStore.passwordPath", comments)).toContain(
    "It replaces `ssl.quorum.keyStore.password`.",
  );
});

test("a meaning names the unit", () => {
  expect(meaningOf("tickTime")).toContain("(ms)");
});

test("a meaning says what holds if the key is not set", () => {
  const comments = { clientPortAddress: "The address; null: all addresses." };
  expect(meaningOf("clientPortAddress", comments)).toContain(
    "The address. If not set: all addresses.",
  );
});

test("a setting without a comment is refused", () => {
  expect(() => rowsWith({ tickTimeMs: "" })).toThrow(/^tickTimeMs in .* needs a comment/);
});

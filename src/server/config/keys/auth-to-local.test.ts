import { expect, test } from "vitest";
import { parseNameRules, shortName } from "./auth-to-local.ts";

/**
 * The name that these rules give to `name@REALM` or `name/host@REALM`, if HOME is the default
 * realm.
 */
function nameOf(rules: string, principal: string): string | null {
  const [, name = "", host, realm = ""] = /^([^/@]*)(?:\/([^/@]*))?@(.*)$/.exec(principal) ?? [];
  return shortName(
    host === undefined ? [realm, name] : [realm, name, host],
    parseNameRules(rules) ?? [],
    "HOME",
  );
}

test.each([
  ["DEFAULT", "alice@HOME", "alice"],
  ["DEFAULT", "alice/admin@HOME", "alice"],
  ["DEFAULT", "alice@AWAY", null],
  ["RULE:[1:$1@$0](.*@AWAY)s/@.*//", "alice@AWAY", "alice"],
  ["RULE:[1:$1@$0](.*@AWAY)s/@.*// DEFAULT", "alice@HOME", "alice"],
  ["RULE:[2:$1;$2](hbase;.*)s/;.*//", "hbase/host1@HOME", "hbase"],
  ["RULE:[2:$1;$2](hbase;.*)s/;.*//", "solr/host1@HOME", null],
  ["RULE:[1:$1]s/a/b/", "banana@HOME", "bbnana"],
  ["RULE:[1:$1]s/a/b/g", "banana@HOME", "bbnbnb"],
  ["RULE:[1:$1](ali)", "alice@HOME", null],
  ["RULE:[1:$1@$0]", "alice@HOME", null],
])("%s: %s becomes %s", (rules, principal, name) => {
  expect(nameOf(rules, principal)).toBe(name);
});

test.each(["RULE", "RULE:[1:$2]", "RULE:[1:$]", "RULE:[1:$1](()", "DEFAULT x", "RULE:[1:$1]s/(//"])(
  "%s is not a rule",
  (rules) => {
    expect(parseNameRules(rules)).toBeNull();
  },
);

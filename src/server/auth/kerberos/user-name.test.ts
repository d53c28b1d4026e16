import { expect, test } from "vitest";
import { parseNameRules } from "../../config/keys/auth-to-local.ts";
import type { KerberosLogin } from "../../config/security/kerberos-login.ts";
import { userName } from "./user-name.ts";

function nameOf(principal: string, removed: Partial<KerberosLogin> = {}, rules = "DEFAULT"): string {
  const keys = { keytab: { file: "", keys: [], problem: null }, principal: null };
  const names = { defaultRealm: "HOME", nameRules: parseNameRules(rules) ?? [], removesHost: false };
  return userName(principal, { ...keys, ...names, removesRealm: false, ...removed });
}

const SHORT = { removesHost: true, removesRealm: true };

test("host and realm are part of the name unless they are removed", () => {
  expect(nameOf("solr/host1@HOME")).toBe("solr/host1@HOME");
  expect(nameOf("solr/host1@HOME", { removesHost: true })).toBe("solr@HOME");
  expect(nameOf("solr/host1@HOME", { removesRealm: true })).toBe("solr/host1");
  expect(nameOf("solr/host1@HOME", SHORT)).toBe("solr");
});

test("a user of another realm does not get the short name of a user of this realm, unless a rule says so", () => {
  expect(nameOf("alice@HOME", SHORT)).toBe("alice");
  expect(nameOf("alice@AWAY", SHORT)).toBe("alice@AWAY");
  expect(nameOf("alice/admin@AWAY", SHORT)).toBe("alice/admin@AWAY");
  expect(nameOf("alice@AWAY", SHORT, "RULE:[1:$1@$0](.*@AWAY)s/@.*/-away/ DEFAULT")).toBe("alice-away");
});

test("a name with three parts is not shortened", () => {
  expect(nameOf("a/b/c@HOME", SHORT)).toBe("a/b/c@HOME");
});

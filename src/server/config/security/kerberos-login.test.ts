import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { parseConfig } from "../config.ts";

test("Kerberos logins need a keytab with a key of the service", () => {
  const fixture = new URL("../../auth/kerberos/fixtures/logins.json", import.meta.url);
  const [{ keytab }] = JSON.parse(readFileSync(fixture, "utf8")) as [{ readonly keytab: string }];
  const loginOf = (options: string) => {
    const files: Record<string, string> = {
      jaas: `Server { com.sun.security.auth.module.Krb5LoginModule required ${options}; };`,
      keys: Buffer.from(keytab, "base64").toString("latin1"),
      "krb5.conf": "[libdefaults]\n  default_realm = OLD.TEST\n",
    };
    const lines =
      "java.security.auth.login.config=jaas\njava.security.krb5.conf=krb5.conf\n" +
      "sessionRequireClientSASLAuth=true";
    return parseConfig(`dataDir=/data\nclientPort=2181\n${lines}`, "zoo.cfg", (file) =>
      String(files[file]),
    ).config.kerberos;
  };

  const principal = "zookeeper/zk.test@OLD.TEST";
  expect(loginOf('keyTab="keys" principal="zookeeper/zk.test"')).toMatchObject({
    principal,
    defaultRealm: "OLD.TEST",
  });
  expect(loginOf('keyTab="keys" principal="*"')).toMatchObject({ principal: null });

  expect(() => loginOf("useKeyTab=true")).toThrow("a file with the key of this service");
  expect(() => loginOf('keyTab="jaas"')).toThrow("it does not have the header of a keytab");
  expect(() => loginOf('keyTab="keys" principal="solr/host"')).toThrow(
    `which has keys for ${principal}`,
  );
});

test("the default realm is that of krb5.conf, or else that of the service", () => {
  const fixture = new URL("../../auth/kerberos/fixtures/logins.json", import.meta.url);
  const [{ keytab }] = JSON.parse(readFileSync(fixture, "utf8")) as [{ readonly keytab: string }];
  const realmWith = (configurations: Readonly<Record<string, string>>, line = "") => {
    const files: Readonly<Record<string, string>> = {
      jaas: 'Server { com.sun.security.auth.module.Krb5LoginModule required keyTab="keys"; };',
      keys: Buffer.from(keytab, "base64").toString("latin1"),
      ...configurations,
    };

    const read = (file: string): string => {
      const text = files[file];
      if (text === undefined) throw new Error(`There is no ${file}.`);
      return text;
    };

    const text = `dataDir=/data\nclientPort=2181\njava.security.auth.login.config=jaas\n${line}`;
    return parseConfig(text, "zoo.cfg", read).config.kerberos?.defaultRealm;
  };

  const configurations = {
    "/etc/krb5.conf": "[libdefaults]\ndefault_realm = USERS.TEST\n",
    other: "[libdefaults]\ndefault_realm = OTHER.TEST\n",
  };

  expect(realmWith(configurations)).toBe("USERS.TEST");
  expect(realmWith(configurations, "java.security.krb5.conf=other")).toBe("OTHER.TEST");
  expect(realmWith({})).toBe("OLD.TEST");
  expect(() => realmWith({}, "java.security.krb5.conf=other")).toThrow("There is no other.");
});

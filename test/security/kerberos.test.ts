/**
 * Clients that log in with Kerberos: Apache ZooKeeper's shell, a KDC, and a server with a keytab.
 */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa, execaSync } from "execa";
import { afterAll, describe, expect, test } from "vitest";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";
import { apacheClassPath, kazooPython, unless } from "../../harness/processes/installed.ts";
import { HANG_MS, until } from "../../harness/processes/until.ts";
import { KerberosRealm, kerberos } from "./kerberos-realm.ts";

const possible = kerberos && apacheClassPath !== null;
const missing = kerberos ? "Apache ZooKeeper" : "krb5-kdc";
const kazoo =
  kazooPython !== null &&
  execaSync(kazooPython, ["-c", "import puresasl, kerberos"], { reject: false }).exitCode === 0;
const SERVICE = "zookeeper/zk.test";

describe.skipIf(!possible)(`Kerberos logins${unless(possible, missing)}`, () => {
  const directory = mkdtempSync(join(tmpdir(), "zoetrope-kerberos-"));
  afterAll(() => rmSync(directory, { recursive: true, force: true }));

  /** Runs one command of Apache's shell as this user. */
  async function shell(
    realm: KerberosRealm,
    user: string,
    server: string,
    ...command: string[]
  ): Promise<string> {
    const jaas = join(directory, `${user}.jaas`);
    const keytab = join(directory, realm.name, `${user}.keytab`);
    const options =
      `useKeyTab=true storeKey=true useTicketCache=false keyTab="${keytab}" ` +
      `principal="${user}@${realm.name}"`;
    writeFileSync(
      jaas,
      `Client { com.sun.security.auth.module.Krb5LoginModule required ${options}; };`,
    );

    const properties = {
      "java.security.auth.login.config": jaas,
      "java.security.krb5.conf": realm.config,
      "zookeeper.server.principal": `${SERVICE}@${realm.name}`,
      "org.slf4j.simpleLogger.defaultLogLevel": "warn",
    };
    const java = ["-Xmx64m", "-XX:TieredStopAtLevel=1"];
    for (const [key, value] of Object.entries(properties)) java.push(`-D${key}=${value}`);
    const main = [
      "-cp",
      apacheClassPath as string,
      "org.apache.zookeeper.ZooKeeperMain",
      "-server",
      server,
    ];

    const { all } = await execa("java", [...java, ...main, ...command], {
      all: true,
      reject: false,
      timeout: HANG_MS,
    });
    return all;
  }

  /** `principal`: of the service. */
  async function serverOf(
    realm: KerberosRealm,
    keytab: string,
    principal = `${SERVICE}@${realm.name}`,
    settings: readonly string[] = [],
  ): Promise<Ensemble> {
    const jaas = join(directory, `${realm.name}.jaas`);
    const options = `useKeyTab=true storeKey=true keyTab="${keytab}" principal="${principal}"`;
    writeFileSync(
      jaas,
      `Server { com.sun.security.auth.module.Krb5LoginModule required ${options}; };`,
    );

    const files = [
      `java.security.auth.login.config=${jaas}`,
      `java.security.krb5.conf=${realm.config}`,
    ];
    return startEnsemble({
      servers: 1,
      settings: [...files, "sessionRequireClientSASLAuth=true", ...settings],
    });
  }

  test("a user owns what the ACL names", async () => {
    const name = "OWN.TEST";
    await using realm = await KerberosRealm.start(
      join(directory, name),
      name,
      "aes256-cts-hmac-sha1-96",
    );
    for (const user of ["alice", "bob"]) realm.keytab(user);
    await using ensemble = await serverOf(realm, realm.keytab(SERVICE));
    const { addresses } = ensemble;

    const created = await shell(
      realm,
      "alice",
      addresses,
      "create",
      "/own",
      "hers",
      `sasl:alice@${name}:cdrwa`,
    );
    expect(created).toContain("Created /own");
    expect(await shell(realm, "alice", addresses, "get", "/own")).toContain("hers");
    expect(await shell(realm, "bob", addresses, "get", "/own")).toContain(
      "Insufficient permission : /own",
    );
  });

  test("the service can get a new key while the server runs", async () => {
    const name = "ROTATED.TEST";
    await using realm = await KerberosRealm.start(
      join(directory, name),
      name,
      "aes256-cts-hmac-sha1-96",
    );
    realm.keytab("alice");

    await using ensemble = await serverOf(realm, realm.keytab(SERVICE), undefined, [
      "kerberos.removeRealmFromPrincipal=true",
    ]);
    expect(await shell(realm, "alice", ensemble.addresses, "whoami")).toContain("sasl: alice");

    realm.keytab(SERVICE);
    await until("the server to read the keytab", () =>
      ensemble.logs.includes("The changed keytab was read"),
    );
    expect(await shell(realm, "alice", ensemble.addresses, "whoami")).toContain("sasl: alice");
  });

  test("a ticket may name an alias of the server's account, as in Active Directory", async () => {
    const name = "ALIAS.TEST";
    await using realm = await KerberosRealm.start(
      join(directory, name),
      name,
      "aes256-cts-hmac-sha1-96",
    );
    realm.keytab("alice");

    // The keytab knows only the account, and the client asks for a ticket to the service's name.
    const keytab = realm.keytab("account");
    realm.rename("account", SERVICE);
    await using ensemble = await serverOf(realm, keytab, `account@${name}`);

    expect(await shell(realm, "alice", ensemble.addresses, "whoami")).toContain("sasl: alice");
  });

  test.skipIf(!kazoo)(
    `kazoo, which also checks the server's identity${unless(kazoo, "kazoo, pure-sasl or kerberos")}`,
    async () => {
      const name = "PYTHON.TEST";
      await using realm = await KerberosRealm.start(
        join(directory, name),
        name,
        "aes256-cts-hmac-sha1-96",
      );

      // The name that MIT's library derives from the address.
      await using ensemble = await serverOf(realm, realm.keytab("zookeeper/127.0.0.1"), "*");

      const script = join(import.meta.dirname, "kazoo_kerberos.py");
      const args = [script, ensemble.addresses.replace(/^.*:/, ""), "/own", `alice@${name}`];
      const env = realm.environmentOf("alice");

      const { all } = await execa(kazooPython as string, args, {
        all: true,
        reject: false,
        env,
        timeout: HANG_MS,
      });
      expect(all.trim()).toBe("own");
    },
  );
});

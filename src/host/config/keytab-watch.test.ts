import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { until } from "../../../harness/processes/until.ts";
import { Keytab } from "../../server/config/security/keytab.ts";
import { watchKeytab } from "./keytab-watch.ts";

test("the keys are replaced when their file changes, and kept if it cannot be used", async () => {
  const recorded = new URL("../../server/auth/kerberos/fixtures/logins.json", import.meta.url);
  const [first, second] = (
    JSON.parse(readFileSync(recorded, "utf8")) as { readonly keytab: string }[]
  ).map(({ keytab }) => Buffer.from(keytab, "base64")) as [Buffer, Buffer];
  const directory = mkdtempSync(join(tmpdir(), "zoetrope-keytab-"));
  const file = join(directory, "keytab");

  // The file has changed since it was loaded.
  writeFileSync(file, second);
  const keytab = new Keytab(file, first);
  const end = watchKeytab(keytab, () => {}, 5);

  try {
    await until("the new keys", () => keytab.keys[0]?.principal === "zookeeper/zk.test@NEW.TEST");
    writeFileSync(file, "nothing");
    await until("the problem", () => keytab.problem !== null);
    expect(keytab.keys).toHaveLength(1);
  } finally {
    end();
    rmSync(directory, { recursive: true });
  }
});

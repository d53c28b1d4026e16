/** The JavaScript module of docs/guide/secure.md as an authProvider. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { connect, NoAuth } from "../../src/client/index.ts";
import { loadConfig } from "../../src/host/config/load-config.ts";

function written(files: Readonly<Record<string, string>>): string {
  const directory = mkdtempSync(join(tmpdir(), "zoetrope-provider-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  return directory;
}

test("its identities are those of ACLs, also for writes through a follower", async () => {
  const source = /```js\n(\/\/ tokens\.mjs.*?)```/s.exec(
    readFileSync(inCheckout("docs/guide/secure.md"), "utf8"),
  )![1]!;
  const directory = written({
    "tokens.mjs": source,
    "tokens.json": '{ "t1": ["ann", "admins"], "t2": ["bob"] }',
  });

  const settings = [
    `authProvider.1=${directory}/tokens.mjs`,
    "enforce.auth.enabled=true",
    "enforce.auth.schemes=token",
  ];
  await using ensemble = await startEnsemble({ servers: 3, settings });
  const [follower] = await ensemble.followers();

  const clientWith = async (token: string) => {
    const zk = connect(`127.0.0.1:${follower!.clientPort}`);
    onTestFinished(() => zk.close());
    await zk.addAuth("token", token);
    return zk;
  };
  const ann = await clientWith("t1");
  const bob = await clientWith("t2");

  await ann.create("/a", "", { acl: [{ perms: 31, scheme: "token", id: "admins" }] });
  await ann.setData("/a", "changed");
  await expect(bob.setData("/a", "")).rejects.toThrow(NoAuth);
  for (const token of ["t3", "constructor"]) await expect(clientWith(token)).rejects.toThrow();
});

test.each([
  ["export default { scheme: 'super', authenticate: () => [] }", "that no other scheme has"],
  ["export default { scheme: 'a', async authenticate() {} }", "that is not async"],
  ["throw new Error('no such thing')", "Cannot load the authProvider"],
])("the start stops with the module: %s", (source, sentence) => {
  const directory = written({ "provider.mjs": source });
  expect(() =>
    loadConfig("zoo.cfg", new Map(), `dataDir=d\nauthProvider.1=${directory}/provider.mjs`),
  ).toThrow(sentence);
});

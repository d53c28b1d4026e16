/** A server's files, as people save them. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { SAVED_AS } from "../../../harness/fixtures/saved-files.ts";
import { temporaryDirectory } from "../../../harness/temporary-directory.ts";
import { loadConfig } from "./load-config.ts";

const USERS = "bob=Müller\n";
const JAAS = 'Server {\n  a.DigestLoginModule required\n  user_ann="Möller";\n};\n';

function load(save: (text: string, name: string) => Buffer, moreSettings = "") {
  const root = temporaryDirectory();
  const files = {
    "zoo.cfg":
      `dataDir=${root}\nclientPort=2181\ninitLimit=5\nsyncLimit=2\n` +
      [1, 2, 3].map((id) => `server.${id}=zk${id}:2888:3888\n`).join("") +
      `zoetrope.sasl.users=${root}/users\njava.security.auth.login.config=${root}/jaas\n` +
      moreSettings,
    myid: "2\n",
    users: USERS,
    jaas: JAAS,
  };

  for (const [name, text] of Object.entries(files))
    writeFileSync(join(root, name), save(text, name));
  return loadConfig(join(root, "zoo.cfg")).config;
}

test.for(SAVED_AS)("files with %s give the same configuration", ([, save]) => {
  expect(load(save)).toMatchObject({
    serverId: 2,
    clientPort: 2181,
    saslUsers: new Map([
      ["ann", "Möller"],
      ["bob", "Müller"],
    ]),
  });
});

test.for([
  ["users", "latin1"],
  ["jaas", "latin1"],
  ["zoo.cfg", "latin1"],
  ["zoo.cfg", "utf16le"],
] as const)("%s in %s without a BOM is refused for its encoding", ([file, encoding]) => {
  const save = (text: string, name: string) => Buffer.from(text, name === file ? encoding : "utf8");
  expect(() => load(save, "ssl.keyStore.password=Müller\n")).toThrow("is not valid UTF-8");
});

test("a value may have 200,000 continuation lines", () => {
  const continued = `4lw.commands.whitelist=${"ruok,\\\n".repeat(200_000)}srvr\n`;
  expect(load((text) => Buffer.from(text), continued).serverId).toBe(2);
});

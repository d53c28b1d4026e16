import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { startEnsemble } from "../../harness/processes/ensemble.ts";

test("a trace has the logins between servers, but no password, nonce or proof", async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), "traced-logins-"));
  const traceOf = (id: number) => join(directory.path, `${id}.trace`);

  const jaas = join(directory.path, "jaas.conf");
  const module = "org.apache.zookeeper.server.auth.DigestLoginModule required";
  writeFileSync(
    jaas,
    `QuorumServer { ${module} user_zk="secret"; }; ` +
      `QuorumLearner { ${module} username="zk" password="secret"; };`,
  );
  const logins = ["enableSasl", "learnerRequireSasl", "serverRequireSasl"].map(
    (key) => `quorum.auth.${key}=true`,
  );

  await using ensemble = await startEnsemble({
    servers: 2,
    settings: [...logins, `java.security.auth.login.config=${jaas}`],
    ownSettings: ({ id }) => [`zoetrope.traceFile=${traceOf(id)}`],
  });
  await Promise.all(ensemble.servers.map((server) => server.stop()));

  const text = ensemble.servers.map(({ id }) => readFileSync(traceOf(id), "utf8")).join("\n");
  for (const port of ["election", "quorum"]) {
    for (const state of ["connecting.awaitingProof", "accepting.awaitingResponse"]) {
      expect(text).toMatch(new RegExp(`"login.${port}.\\d+","${state}",.*"open"`));
    }
  }
  expect(text).not.toMatch(/secret|rspauth|nonce/);
});

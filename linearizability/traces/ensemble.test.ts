import { mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { readLines } from "../../src/cli/text-files.ts";
import { connect } from "../../src/client/index.ts";
import { checkTraces } from "./check.ts";

const directory = mkdtempSync(join(tmpdir(), "zoetrope-trace-"));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

test("traces of three processes, one of which is killed and restarted, are accepted", async () => {
  const files = [1, 2, 3].map((id) => join(directory, `s${id}.trace`));
  await using ensemble = await startEnsemble({
    servers: 3,
    ownSettings: ({ id }) => [`zoetrope.traceFile=${files[id - 1]}`],
  });

  const zk = connect(ensemble.addresses, { sessionTimeoutMs: 10_000 });
  await zk.connected();
  const write = (name: string) =>
    Promise.all(
      Array.from({ length: 100 }, (_, i) => zk.create(`/${name}-${i}`, name).catch(() => {})),
    );

  await write("before");

  const leader = await ensemble.leader();
  await leader.kill();
  await ensemble.leader();
  await write("between");

  leader.start();
  await leader.serves();
  await write("after");

  await zk.close();
  await Promise.all(ensemble.servers.map((server) => server.stop()));

  expect(files.every((file) => statSync(file).size > 0)).toBe(true);
  const verdict = checkTraces(files.map((file) => ({ file, lines: readLines(file) })));
  expect(verdict).toMatchObject({ servers: 3, lives: 4, violation: null });
  expect(verdict.lines).toBeGreaterThan(2000);
});

test("logins between processes are traced without the password, and a false proof is noticed", async () => {
  const files = [1, 2].map((id) => join(directory, `login${id}.trace`));

  const jaas = join(directory, "jaas.conf");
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
    ownSettings: ({ id }) => [`zoetrope.traceFile=${files[id - 1]}`],
  });
  await Promise.all(ensemble.servers.map((server) => server.stop()));

  const traces = files.map((file) => ({ file, lines: [...readLines(file)] }));
  expect(checkTraces(traces).violation).toBeNull();
  const text = traces.flatMap(({ lines }) => lines).join("\n");
  for (const port of ["election", "quorum"]) {
    for (const state of ["connecting.awaitingProof", "accepting.awaitingResponse"]) {
      expect(text).toMatch(new RegExp(`"login.${port}.\\d+","${state}",.*"open"`));
    }
  }
  expect(text).not.toMatch(/secret|rspauth|nonce/);
  const forged = traces.map(({ file, lines }) => ({
    file,
    lines: lines.map((line) => line.replace('"proved":true', '"proved":false')),
  }));
  expect(checkTraces(forged).violation?.rule).toBe("chart-step");
});

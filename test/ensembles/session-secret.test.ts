/** The secret for session passwords ends no session. No other user can read it or the data. */
import { chmodSync, copyFileSync, existsSync, mkdirSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";
import { apacheClassPath, unless } from "../../harness/processes/installed.ts";
import type { ServerKind } from "../../harness/processes/launch.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import type { SessionId } from "../../spec/vocabulary.ts";
import { sessionPassword } from "../../src/common/protocol/session-password.ts";
import { connect } from "./one-session.ts";

const hasApache = apacheClassPath !== null;
const NEEDS_APACHE = unless(hasApache, "Apache ZooKeeper");

async function givesGuessablePasswords({ address }: ServerProcess): Promise<boolean> {
  await using zk = connect(address);
  await zk.connected();
  return zk.sessionPassword.equals(sessionPassword(zk.sessionId as SessionId));
}

async function expectSecretInUse({ servers }: Ensemble): Promise<void> {
  for (const server of servers) {
    await expect.poll(() => givesGuessablePasswords(server)).toBe(false);
  }
}

/** A session from each server must be valid at each other one. */
async function expectSessionsToMove({ servers }: Ensemble): Promise<void> {
  for (const from of servers) {
    for (const to of servers.filter((server) => server !== from)) {
      await using owner = connect(from.address);
      await owner.connected();

      const session = { id: owner.sessionId, password: owner.sessionPassword };
      await using moved = connect(to.address, { session });
      await expect(moved.connected(), `from ${from.id} to ${to.id}`).resolves.not.toThrow();
    }
  }
}

async function replace(ensemble: Ensemble, server: ServerProcess, kind: ServerKind) {
  await server.stop();
  server.kind = kind;
  server.start();
  await ensemble.serves();
}

test.runIf(hasApache)(`a second upgrade from Apache ends no session${NEEDS_APACHE}`, async () => {
  await using ensemble = await startEnsemble({ servers: 3 });
  await expectSecretInUse(ensemble);
  for (const server of ensemble.servers) await replace(ensemble, server, "apache");

  for (const server of ensemble.servers) {
    await replace(ensemble, server, "zoetrope");
    await expectSessionsToMove(ensemble);
  }
  await expectSecretInUse(ensemble);
});

test.runIf(hasApache)(
  `new sessions are valid at a follower that has become Apache's${NEEDS_APACHE}`,
  async () => {
    await using ensemble = await startEnsemble({ servers: 3 });
    await expectSecretInUse(ensemble);
    const [follower] = await ensemble.followers();

    await replace(ensemble, follower!, "apache");
    await expectSessionsToMove(ensemble);
    expect(ensemble.logs).toMatch(/WARN .*Any client can take over/);

    await replace(ensemble, follower!, "zoetrope");
    await expectSecretInUse(ensemble);
  },
);

const modeOf = (file: string): string => (statSync(file).mode & 0o777).toString(8);

test("only the owner can read the secret, also in an open directory", async () => {
  await using ensemble = await startEnsemble({ servers: 1, start: false });
  const server = ensemble.server(1);
  const file = join(server.filesDir, "sessionSecret");
  mkdirSync(server.filesDir, { recursive: true });
  chmodSync(server.filesDir, 0o755);

  server.start();
  await server.serves();
  await expectSecretInUse(ensemble);
  await server.stop();
  expect(modeOf(file)).toBe("600");

  // The previous release left this mode, and a crash may have left its temporary file.
  chmodSync(file, 0o644);
  copyFileSync(file, `${file}.tmp`);
  server.start();
  await server.serves();
  expect(modeOf(file)).toBe("600");
  expect(existsSync(`${file}.tmp`)).toBe(false);
});

test("other users can read no log and no snapshot, also in an open directory", async () => {
  await using ensemble = await startEnsemble({ servers: 1, start: false });
  const server = ensemble.server(1);
  mkdirSync(server.filesDir, { recursive: true });
  chmodSync(server.filesDir, 0o755);

  // The server inherits the umask, which must not be what protects the files.
  const umask = process.umask(0o022);
  server.start();
  process.umask(umask);

  await server.serves();
  await expectSecretInUse(ensemble);
  await server.stop();

  const names = readdirSync(server.filesDir).filter((name) => /^(log|snapshot)\./.test(name));
  const modes = names.map((name) => `${name} ${modeOf(join(server.filesDir, name))}`);
  expect(modes.sort()).toEqual(["log.1 640", "snapshot.0 640"]);
});

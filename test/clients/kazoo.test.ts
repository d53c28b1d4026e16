/** A session with kazoo, the unmodified Python client; the steps are in kazoo_session.py. */
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";
import { apacheClassPath, kazooPython, unless } from "../../harness/processes/installed.ts";
import { InteractiveProgram } from "../../harness/processes/interactive-program.ts";
import { apacheShell } from "../../harness/processes/launch.ts";
import { until } from "../../harness/processes/until.ts";
import { KEEPER_EXTENSIONS, KINDS } from "./kinds.ts";

const SCRIPT = fileURLToPath(new URL("kazoo_session.py", import.meta.url));
const READ_ONLY = fileURLToPath(new URL("kazoo_read_only.py", import.meta.url));

async function session(ensemble: Ensemble): Promise<void> {
  await using kazoo = new InteractiveProgram(kazooPython!, [SCRIPT, ensemble.addresses], {
    timeoutMs: 40_000,
  });
  const [, port] = await kazoo.waitFor(/^kill the server 127\.0\.0\.1:(\d+)$/m);
  const server = ensemble.servers.find((candidate) => candidate.clientPort === Number(port))!;
  await server.kill();
  if (ensemble.servers.length === 1) server.start();
  kazoo.tell("killed");
  await kazoo.waitFor(/^ok end$/m);
  expect(await kazoo.ended()).toBe(0);
}

/** One server of three is left. */
async function readOnly(ensemble: Ensemble): Promise<void> {
  await (await ensemble.leader()).kill();
  const [alone] = ensemble.running;

  // It is a follower until it notices the end of its leader.
  await until("the read-only mode", async () => (await alone!.mode()) === "read-only", {
    timeoutMs: 30_000,
  });
  expect(await alone!.ask("isro")).toBe("ro");

  const { addresses } = ensemble;
  await using kazoo = new InteractiveProgram(kazooPython!, [READ_ONLY, addresses], {
    timeoutMs: 40_000,
  });
  await using java =
    apacheClassPath === null ? null : apacheShell(apacheClassPath, ["-r", "-server", addresses]);

  await java?.waitFor(/state:ConnectedReadOnly type:None path:null/);
  await java?.say("create /b", /Not a read-only call: \/b/);
  await kazoo.waitFor(/^ok read-only$/m);

  ensemble.startAll();
  await kazoo.waitFor(/^ok writable$/m);
  await java?.waitFor(/state:SyncConnected type:None path:null/);
  await java?.say("create /shell", /Created \/shell/);
}

describe.skipIf(kazooPython === null)(`kazoo${unless(kazooPython !== null, "kazoo")}`, () => {
  test.each(KINDS)("uses a session with one server of %s, also after its restart", async (kind) => {
    await using ensemble = await startEnsemble({ servers: 1, kind });
    await session(ensemble);
  });

  test.each(KINDS)(
    "reconnects when its server of three of %s is killed, and reads from the last one without a quorum",
    async (kind) => {
      const settings = ["readonlymode.enabled=true", KEEPER_EXTENSIONS];
      // Without these settings, Apache's answer to a new client is invalid.
      if (kind === "apache") {
        settings.push("localSessionsEnabled=true", "localSessionsUpgradingEnabled=true");
      }
      await using ensemble = await startEnsemble({ servers: 3, kind, settings });
      await session(ensemble);
      await readOnly(ensemble);
    },
  );
});

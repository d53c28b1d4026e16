/**
 * A session with Apache ZooKeeper's unmodified Java client library; the steps are in
 * JavaSession.java.
 */
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";
import { apacheClassPath, javaCompiler, unless } from "../../harness/processes/installed.ts";
import { InteractiveProgram } from "../../harness/processes/interactive-program.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { KEEPER_EXTENSIONS, KINDS } from "./kinds.ts";

const SOURCE = fileURLToPath(new URL("JavaSession.java", import.meta.url));

async function session(ensemble: Ensemble): Promise<void> {
  const options = [
    "-Xmx128m",
    "-XX:TieredStopAtLevel=1",
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
  ];
  const args = [...options, "-cp", apacheClassPath!, SOURCE, ensemble.addresses];
  await using java = new InteractiveProgram("java", args, { timeoutMs: 60_000 });

  const [, sessionId] = await java.waitFor(/^kill the server of session ([0-9a-f]+)$/m);
  const server = await serverOf(ensemble, sessionId!);
  await server.kill();
  if (ensemble.servers.length === 1) server.start();
  java.tell("killed");

  await java.waitFor(/^ok closes$/m);
  expect(await java.ended()).toBe(0);
}

/** Finds the server through `cons`, which lists sessions. */
async function serverOf(ensemble: Ensemble, sessionId: string): Promise<ServerProcess> {
  for (const server of ensemble.servers) {
    if ((await server.ask("cons")).includes(`sid=0x${sessionId},`)) return server;
  }
  throw new Error(`No server has a connection of session ${sessionId}`);
}

describe.skipIf(!javaCompiler)(
  `Apache's Java client${unless(javaCompiler, "a JDK with Apache ZooKeeper")}`,
  () => {
    test.each(KINDS)("multi, pipelines and a restart with one server of %s", async (kind) => {
      await using ensemble = await startEnsemble({ servers: 1, kind });
      await session(ensemble);
    });

    test.each(KINDS)("reconnects when its server of three of %s is killed", async (kind) => {
      const settings = [KEEPER_EXTENSIONS];
      await using ensemble = await startEnsemble({ servers: 3, kind, settings });
      await session(ensemble);
    });
  },
);

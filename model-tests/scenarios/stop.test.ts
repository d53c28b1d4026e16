/**
 * SIGTERM or a failing disk at every moment of a start: the exit codes differ, and nothing is lost.
 */
import { expect, test } from "vitest";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";

const CONFIG = "preAllocSize=64\nsnapCount=8";

/** Starts `server`, runs `steps` events, and stops it. @returns its state at that time */
function stoppedAfter(ensemble: ScenarioEnsemble, server: SimServer, steps: number): string {
  server.start();
  for (let step = 0; step < steps; step++) ensemble.clock.next(ensemble.clock.nowMs + 1000);
  const state = server.server?.member.peer.state ?? "";
  server.input({ type: "STOP" });
  for (let step = 0; server.running && step < 100; step++) {
    ensemble.clock.next(ensemble.clock.nowMs + 1000);
  }
  expect(server.exit).toMatchObject({ code: 0 });
  return state;
}

test.each([
  ["a server by itself", 1, "standalone"],
  ["a member of an ensemble", 3, "following.broadcast"],
] as const)("%s can be stopped at any moment of its start", async (_, servers, last) => {
  const ensemble = new ScenarioEnsemble({ seed: 6, servers, config: CONFIG });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === servers, 10_000);

  const zk = ensemble.client({ timeoutMs: 20_000 });
  for (let i = 0; i < 12; i++) await ensemble.get(zk.create(`/n${i}`, Buffer.from(String(i))));

  const server = ensemble.server(1);
  const states = new Set<string>();
  for (let steps = 0; steps < 400 && !states.has(last); steps++) {
    server.crash({ losesPower: true });
    states.add(stoppedAfter(ensemble, server, steps));
  }
  expect([...states]).toContain("recovering");
  expect([...states]).toContain(last);

  server.start();
  await ensemble.until(() => ensemble.serving().length === servers, 30_000);
  expect(await ensemble.get(zk.getChildren("/"))).toHaveLength(13);
  expect(ensemble.complaints()).toEqual([]);
});

test("a disk error during a start is reported with the file, and the next start succeeds", async () => {
  const ensemble = new ScenarioEnsemble({ seed: 8, servers: 1, config: CONFIG });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 1, 10_000);
  const zk = ensemble.client({ timeoutMs: 20_000 });
  for (let i = 0; i < 12; i++) await ensemble.get(zk.create(`/n${i}`, Buffer.from(String(i))));

  const server = ensemble.server(1);
  const failed = new Set<string>();
  for (let at = 0; ; at++) {
    server.crash({ losesPower: true });
    let asked = 0;
    let isOnlyMark = false;
    server.disk.fault = (effect) => {
      if (asked++ !== at) return null;
      failed.add(effect.type);
      isOnlyMark = effect.type === "disk.read" && effect.file === "lastCommitted";
      return { code: "EIO" };
    };

    server.start();
    await ensemble.until(() => server.exit !== null || ensemble.serving().length === 1, 10_000);
    server.disk.fault = null;

    if (server.exit === null && isOnlyMark) continue;
    if (server.exit === null) break;
    expect(server.exit.code).toBe(1);
    expect(server.exit.reason).toMatch(
      /^EIO: cannot (list .* are in \/data\/version-2|\w+ \/data\/version-2\/\S+ at offset \d+: )/,
    );
  }

  expect([...failed].sort()).toEqual(["disk.list", "disk.read", "disk.truncate"]);
  expect(await ensemble.get(zk.getChildren("/"))).toHaveLength(13);
});

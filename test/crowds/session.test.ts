import { expect, test } from "vitest";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import { sync } from "../../harness/wire/raw-requests.ts";
import { noLosses } from "./case.ts";
import { batchOf, Session } from "./session.ts";

test("a session that is told to reconnect while it connects makes only one connection", async () => {
  await using ensemble = await startEnsemble({ servers: 1 });
  const session = new Session({ ports: ensemble.ports, timeoutMs: 60_000, losses: noLosses() });
  session.reconnect();

  await session.send(batchOf([sync("/")]));
  await session.close();
  expect(session.connections).toBe(1);
});

test("a session does not wait for the end of a server at which it has never arrived", async () => {
  await using ensemble = await startEnsemble({ servers: 1 });
  const [closedPort] = (await freePorts(1)) as [number];
  const ports = [closedPort, ...ensemble.ports];
  const session = new Session({ ports, timeoutMs: 60_000, losses: noLosses() });
  await session.send(batchOf([sync("/")]));

  await session.untilAwayFrom(closedPort);
  expect(session.isConnected).toBe(true);
  await session.close();
});

/** The times of a lease. model-tests/scenarios/leases.test.ts checks what they guarantee. */
import { describe, expect, test } from "vitest";
import {
  chartsWithoutTimers,
  StandaloneServer,
} from "../../../harness/in-memory/standalone-server.ts";
import { create, exists, ping, remove, setData } from "../../../harness/wire/raw-requests.ts";
import type { SessionId } from "../../../spec/vocabulary.ts";
import type { Effects } from "../../common/io/inputs-and-effects.ts";
import { Timers } from "../../common/io/timers.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import type { ServingConfig } from "../requests/base/serving-options.ts";
import type { WriteRequest } from "./upstream.ts";

const EPHEMERAL = { flags: 1 };

/**
 * A follower with a session of 6 s, which owns a lock or nothing. The test confirms its reports.
 */
function follower(owns: "a lock" | "nothing" = "a lock", config: Partial<ServingConfig> = {}) {
  const deadlinesMs = new Map<string, number>();
  const timers = new Timers((id, delayMs) => {
    deadlinesMs.set(id, server.time.ms + (delayMs ?? Number.POSITIVE_INFINITY));
  });

  const reports: number[] = [];
  const charts = Object.assign(chartsWithoutTimers(), { timers });
  const server = new StandaloneServer(config, null, charts, false);
  const renew = (sessions: readonly unknown[]) => reports.push(sessions.length);
  server.service.open(Object.assign(server, { mode: "follower", renew }));

  /** Lets the time pass with the timers that are due. Returns how many have fired so far. */
  let firedCount = 0;
  const wait = (ms: number): number => {
    const endMs = server.time.ms + ms;
    for (;;) {
      const [next] = [...deadlinesMs].sort(([, a], [, b]) => a - b);
      if (next === undefined || next[1] > endMs) break;

      deadlinesMs.delete(next[0]);
      server.time.ms = Math.max(server.time.ms, next[1]);
      server.turn(() => timers.fire(next[0]));
      firedCount++;
    }
    server.pass(endMs - server.time.ms);
    return firedCount;
  };

  const tick = (): void => server.turn(() => server.service.sessions.leases.tick());

  /** `expiring`: the sessions that the leader names; null if it is one that names none. */
  const confirm = (expiring: SessionId[] | null = []): void => {
    server.service.sessions.renewed(expiring);
    server.endTurn();
  };

  const client = server.connect(6000);
  if (owns === "a lock") {
    client.ask(...create("/lock", EPHEMERAL));
    tick();
    confirm();
    reports.length = 0;
  }
  return { server, client, confirm, wait, tick, reports };
}

test("after a third of the timeout, answers wait for the leader's confirmation", () => {
  const { server, client, confirm } = follower();
  server.pass(1999);
  expect(client.ask(...exists("/"))).toHaveLength(1);
  server.pass(1);
  expect(client.ask(...exists("/"))).toEqual([]);
  confirm();
  expect(client.replies()).toHaveLength(1);
});

test("a confirmation counts from when the reported client was heard, however late it comes", () => {
  const { server, client, confirm, tick } = follower();
  server.pass(1000);
  client.ask(...ping);
  tick();
  server.pass(1900);
  client.ask(...ping);
  server.time.ms += 100;
  confirm();
  expect(client.replies()).toEqual([]);
});

test("without a confirmation, an owner is sent away before it gives up, and cannot come back", () => {
  const { server, client, wait, tick } = follower();

  server.pass(1000);
  client.ask(...ping);
  tick();
  wait(2899);
  expect(client.closed).toBe(false);

  wait(1);
  expect(client.closed).toBe(true);
  expect(server.logMessages.filter(({ message }) => message !== "session opened")).toMatchObject([
    { message: "session disconnected: no leader has confirmed the session in time" },
    { level: "warn", data: { count: 1 } },
  ]);

  const again = server.accept();
  expect(again.connect({ sessionId: client.sessionId })).toBeNull();
  expect(again.closed).toBe(true);
});

describe.for([false, true])("with localSessionsEnabled=%s,", (isEnabled) => {
  const config = { localSessionsEnabled: isEnabled, localSessionsUpgradingEnabled: isEnabled };

  test("a follower that is behind does not blame its leader", () => {
    const { server, client, wait, tick } = follower("a lock", config);
    Object.assign(server, { isBehind: true });
    client.ask(...ping);
    tick();
    wait(4000);

    const [ofSession, warning] = server.logMessages.slice(-2).map(({ message }) => message);
    expect(ofSession).toContain("this server is too far behind its leader");
    expect(warning).toContain("this server applies transactions more slowly");
  });

  test("a reader is sent away when the leader has been silent for syncLimit", () => {
    const limit = { syncLimitTicks: 2, tickTimeMs: 2000 };
    const { server, client, wait, tick } = follower("nothing", { ...config, ...limit });
    Object.assign(server, { leaderHeardMs: server.time.ms });
    client.ask(...ping);
    tick();

    wait(3900);
    expect(client.closed).toBe(false);
    wait(200);
    expect(client.closed).toBe(true);
  });
});

test("a client that waits for a new session outlasts a confirmation that is overdue", () => {
  const { server, client, wait, tick } = follower("nothing");
  client.ask(...ping);
  tick();

  server.immediate = false;
  const newcomer = server.accept();
  newcomer.connect({ timeOut: 6000 });
  wait(4000);
  server.turn(() => server.commit());

  expect(newcomer.connectResponse()?.timeOut).toBe(6000);
});

test("the deadlines of a thousand owners share their checks", () => {
  const { server, wait } = follower("nothing");
  const clients = Array.from({ length: 1000 }, (_, i) => server.connect(4000 + i));
  for (const [i, client] of clients.entries()) client.ask(...create(`/${i}`, EPHEMERAL));
  server.service.suspend(10_000);
  server.endTurn();
  expect(wait(3290)).toBeLessThan(25);
  expect(clients.filter(({ closed }) => !closed).length, "open connections").toBe(0);
});

test("a confirmation that has waited while the server was frozen keeps the client", () => {
  const { server, client, confirm, tick } = follower();
  server.pass(1000);
  client.ask(...ping);
  tick();
  server.time.ms += 2500;
  server.service.sessions.leases.fire();
  confirm();
  expect(client.closed).toBe(false);
});

test.for([
  [5999, 1],
  [6000, 0],
] as const)("after %i ms of silence, Apache's confirmation yields %i answers", ([ms, answers]) => {
  const { server, client, confirm } = follower();
  server.pass(ms);
  client.ask(...exists("/"));
  confirm(null);
  expect(client.replies()).toHaveLength(answers);
  expect(client.closed).toBe(answers === 0);
});

test.for([true, false])("a confirmation that names the session (%s) ends its connection", (is) => {
  const { server, client, confirm } = follower();
  server.pass(3000);
  client.ask(...exists("/"));
  confirm(is ? [client.sessionId as SessionId] : []);
  expect(client.replies()).toHaveLength(is ? 0 : 1);
  expect(client.closed).toBe(is);
});

test("a response that takes longer than a lease does not wait for a ping", () => {
  const { server, client, confirm, tick, wait } = follower();
  server.immediate = false;
  client.ask(...setData("/lock", "x"));
  tick();
  confirm();

  wait(3000);
  server.turn(() => server.commit());
  expect(client.replies()).toEqual([]);

  confirm();
  expect(client.replies()).toHaveLength(1);
});

test("the connection of a silent owner is reset before its lease has run out", () => {
  const { client, tick, wait } = follower();
  wait(5249);
  tick();
  expect(client.closed).toBe(false);

  wait(1);
  tick();
  expect(client.closed).toBe(true);
});

describe("a client without ephemeral nodes", () => {
  /** The client has read for longer than its timeout, and the leader has confirmed nothing. */
  function unconfirmed() {
    const made = follower("nothing");
    for (let second = 0; second < 8; second++) {
      made.wait(1000);
      expect(made.client.ask(...exists("/"))).toHaveLength(1);
      made.tick();
    }
    return made;
  }

  test("reads on, and its lease begins anew when the leader is back", () => {
    const { client, confirm } = unconfirmed();
    confirm();
    client.ask(...create("/lock", EPHEMERAL));
    confirm();
    expect(client.replies()).toHaveLength(1);
    expect(client.closed).toBe(false);
  });

  test("is not told of its first ephemeral node without a lease, and is sent away", () => {
    const { client, wait } = unconfirmed();
    expect(client.ask(...create("/lock", EPHEMERAL))).toEqual([]);
    wait(1000);
    expect(client.replies()).toEqual([]);
    expect(client.closed).toBe(true);
  });

  test.for(["in the same turn", "later"])("is not told of it if its session expires %s", (when) => {
    const { server, client } = unconfirmed();
    server.immediate = when === "later";
    expect(client.ask(...create("/lock", EPHEMERAL))).toEqual([]);

    const { sessionId } = client;
    const expiry = { sessionId, cxid: 0, op: OpCode.closeSession, body: Buffer.alloc(0) };
    server.turn(() => {
      server.submit({ ...expiry, authInfo: [], owner: server.serverId } as WriteRequest);
      server.commit();
    });
    expect(client.replies()).toEqual([]);
    expect(client.closed).toBe(true);
  });

  test("is not told of it if an operator sheds its connection", () => {
    const { server, client } = unconfirmed();
    client.ask(...create("/lock", EPHEMERAL));

    const effects: Effects = [];
    server.service.shed(100, effects);
    server.perform(effects);
    server.endTurn();
    expect(client.replies()).toEqual([]);
    expect(client.closed).toBe(true);
  });

  test.for(["without", "despite"])(
    "is sent away before it gives up waiting for the answer to a write, %s crst",
    (crst) => {
      const { server, client, wait } = unconfirmed();
      server.immediate = false;
      client.ask(...setData("/", "x"));
      if (crst === "despite") {
        for (const { counters } of server.service.connections()) counters.reset();
      }

      wait(3800);
      expect(client.closed).toBe(false);
      wait(199);
      expect(client.closed).toBe(true);
    },
  );

  test("needs a lease while its move is not applied, since it may own a node by then", () => {
    const { server, client, wait, confirm } = follower("nothing");
    server.revalidates = false;
    const moved = server.accept();
    moved.connect({ sessionId: client.sessionId, timeOut: 6000 });
    confirm();
    wait(100);
    confirm();
    expect(moved.closed).toBe(false);

    wait(2000);
    expect(moved.ask(...ping)).toEqual([]);
    server.turn(() => server.service.sessions.leases.tick());
    confirm();
    expect(moved.replies()).toHaveLength(1);
  });

  test("counts as active when a slow handshake ends, because it could not ping meanwhile", () => {
    const { server, tick, confirm, reports } = follower("nothing");
    tick();
    confirm();
    reports.length = 0;

    server.immediate = false;
    server.accept().connect({ timeOut: 6000 });
    server.pass(3000);
    server.turn(() => server.commit());

    tick();
    expect(reports).toEqual([1]);
  });

  test("needs no lease again when it has deleted that node", () => {
    const { server, client } = follower();
    server.pass(2000);
    expect(client.ask(...remove("/lock"))).toHaveLength(1);
  });

  test("is reported within a fortieth of its timeout, if the next half tick is later", () => {
    const { client, wait, tick, confirm, reports } = follower("nothing");
    wait(2000);
    tick();
    confirm();
    reports.length = 0;

    client.ask(...ping);
    wait(149);
    expect(reports).toEqual([]);
    wait(1);
    expect(reports).toEqual([1]);
  });
});

describe("the ping of an owner with an old lease", () => {
  function pinged() {
    const made = follower();
    made.client.ask(...exists("/", true));
    made.server.pass(2000);
    expect(made.client.ask(...ping)).toEqual([]);
    expect(made.reports).toEqual([]);
    return made;
  }

  test("waits for the next report", () => {
    const { client, tick, confirm } = pinged();
    tick();
    confirm();
    expect(client.replies()).toHaveLength(1);
  });

  test("is reported at once if a request follows it", () => {
    const { client, reports } = pinged();
    client.ask(...exists("/"));
    expect(reports).toEqual([1]);
  });

  test("is reported at once if a watch event follows it", () => {
    const { server, reports } = pinged();
    server.connect(6000).ask(...setData("/", "x"));
    expect(reports).toHaveLength(1);
  });
});

test("a reconnection does not extend the timeout beyond what the next leader would know", () => {
  const { server, client } = follower();
  expect(server.accept().connect({ sessionId: client.sessionId, timeOut: 30_000 })?.timeOut).toBe(
    6000,
  );
});

test("a late report with a shorter timeout does not end a session early", () => {
  const server = new StandaloneServer();
  const { sessionId } = server.connect(30_000);
  server.touch(sessionId, 4000);
  server.pass(29_000);
  expect(server.database.sessions.has(sessionId)).toBe(true);
});

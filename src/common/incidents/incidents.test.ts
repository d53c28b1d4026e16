/**
 * Causes incidents in ensembles of production servers. Each must be reported with its true cause
 * from the traces alone, and from the logs alone.
 */
import { describe, expect, test } from "vitest";
import type { ServerId } from "../../../spec/vocabulary.ts";
import { joinLogs, LogReader } from "../../cli/explain/log-reader.ts";
import { formatLogMessage } from "../../host/logging/logger.ts";
import { type Action, LabEnsemble } from "../../web/lab/lab-ensemble.ts";
import { serverStatus } from "../../web/lab/server-status.ts";
import type { TracedEvent } from "../telemetry/trace.schema.ts";
import { type Cause, type Incarnation, IncarnationReader } from "./incarnations.ts";
import { type Incident, incidentsOf } from "./incidents.ts";
import { sentenceOf } from "./sentences.ts";

interface Fault {
  readonly name: string;
  readonly kind: Incident["kind"];
  readonly cause: Cause;
  /** Chooses the affected servers among the leader and its followers. */
  readonly victims: (leader: number, followers: readonly number[]) => readonly number[];
  readonly inject: (ensemble: LabEnsemble, victim: number) => void;
  /** Ends the fault after a while. */
  readonly heal?: (ensemble: LabEnsemble, victim: number) => void;
}

const cables = (ensemble: LabEnsemble, victim: number, verb: "cut" | "join"): void => {
  for (const { id } of ensemble.servers) {
    if (id !== victim) ensemble.act({ do: verb, between: [victim, id] } as Action & { do: "cut" });
  }
};
const leader = (it: number): readonly number[] => [it];
const majority = (_: number, followers: readonly number[]): readonly number[] =>
  followers.slice(0, Math.ceil((followers.length + 1) / 2));
const one = (_: number, [first = 0]: readonly number[]): readonly number[] => [first];

const kill = {
  cause: "killed",
  inject: (ensemble, server) => ensemble.act({ do: "kill", server }),
  heal: (ensemble, server) => ensemble.act({ do: "start", server }),
} as const satisfies Partial<Fault>;
const stop = {
  cause: "stopped",
  inject: (ensemble, server) => ensemble.servers[server - 1]?.input({ type: "STOP" }),
  heal: (ensemble, server) => ensemble.act({ do: "start", server }),
} as const satisfies Partial<Fault>;
const pause = {
  cause: "paused",
  inject: (ensemble, server) => ensemble.act({ do: "pause", server }),
  heal: (ensemble, server) => ensemble.act({ do: "resume", server }),
} as const satisfies Partial<Fault>;
const cut = {
  cause: "cut off",
  inject: (ensemble, server) => cables(ensemble, server, "cut"),
  heal: (ensemble, server) => cables(ensemble, server, "join"),
} as const satisfies Partial<Fault>;

const transfer = {
  cause: "transferred",
  inject: (ensemble, server) => {
    const successor = (server === 1 ? 2 : 1) as ServerId;
    ensemble.servers[server - 1]?.input({ type: "TRANSFER_ORDERED", successor });
  },
} as const satisfies Partial<Fault>;

const FAULTS: readonly Fault[] = [
  { name: "the leader is killed", kind: "no leader", victims: leader, ...kill },
  { name: "the leader is stopped", kind: "no leader", victims: leader, ...stop },
  { name: "the leader is paused", kind: "no leader", victims: leader, ...pause },
  { name: "the leader is cut off", kind: "no leader", victims: leader, ...cut },
  { name: "the leadership is transferred", kind: "no leader", victims: leader, ...transfer },
  { name: "most followers are killed", kind: "no leader", victims: majority, ...kill },
  { name: "most followers are stopped", kind: "no leader", victims: majority, ...stop },
  { name: "most followers are paused", kind: "no leader", victims: majority, ...pause },
  { name: "a follower is killed", kind: "learner away", victims: one, ...kill },
  { name: "a follower is paused", kind: "learner away", victims: one, ...pause },
  { name: "a follower is cut off", kind: "learner away", victims: one, ...cut },
];

/** What the servers' ordinary logs tell. */
function livesInLogs(
  { servers, logMessages }: LabEnsemble,
  format?: "json",
): readonly Incarnation[] {
  const readers = servers.map(({ id }) => {
    const reader = new LogReader();
    for (const { server, logMessage, atMs } of logMessages) {
      if (server === id) reader.readLine(formatLogMessage(logMessage, atMs, format).trimEnd());
    }
    return reader;
  });
  return joinLogs(readers).incarnations;
}

describe.for([
  [3, 1],
  [3, 2],
  [5, 1],
  [5, 2],
  [5, 3],
] as const)("%i servers, seed %i", ([servers, seed]) => {
  test.for(FAULTS)("$name", async ({ kind, cause, victims, inject, heal }) => {
    const readers = new Map<number, IncarnationReader>();
    const ensemble = new LabEnsemble({
      servers,
      seed,
      traced: (server, line) => {
        const reader = readers.get(server) ?? new IncarnationReader();
        readers.set(server, reader);
        reader.readLine(JSON.parse(line));
      },
    });

    const allServe = () =>
      ensemble.servers.every(({ server }) => (server?.view.mode() ?? null) !== null);
    await ensemble.run(30_000, allServe);
    expect(allServe()).toBe(true);
    await ensemble.run(ensemble.clock.nowMs + 2000);

    const ids = ensemble.servers.map(({ id }) => id);
    const leading = ids.find((id) => serverStatus(ensemble, id).kind === "leader") ?? 0;
    const chosen = victims(
      leading,
      ids.filter((id) => id !== leading),
    );

    const log = (server: number, message: string, data: object) =>
      ensemble.logMessages.push({
        atMs: ensemble.clock.nowMs,
        server,
        logMessage: { level: "info", message, data: { ...data } },
      });
    // The host writes these three lines, which the simulation does not contain.
    if (cause === "stopped") {
      for (const victim of chosen) log(victim, "the server stops", { reason: "SIGTERM" });
    }
    for (const victim of chosen) inject(ensemble, victim);
    await ensemble.run(ensemble.clock.nowMs + 12_000);

    if (cause === "killed" || cause === "stopped") {
      for (const victim of chosen) {
        log(victim, "Zoetrope 0.1.0 starts", { server: victim, voters: ids });
      }
    }
    if (cause === "paused") {
      for (const victim of chosen) log(victim, "the event loop stalled", { atLeastMs: 11_500 });
    }
    for (const victim of chosen) heal?.(ensemble, victim);
    await ensemble.run(ensemble.clock.nowMs + 15_000);
    ensemble.stop();

    const traced = [...readers.values()].flatMap((reader) => reader.incarnations);
    for (const incarnations of [traced, livesInLogs(ensemble), livesInLogs(ensemble, "json")]) {
      const incidents = incidentsOf(incarnations);
      const [first] = incidents.filter((incident) => incident.kind === kind);
      const told = incidents.map(sentenceOf).join("\n");
      expect(first?.faults.map((fault) => `${fault.server} ${fault.cause}`).sort(), told).toEqual(
        chosen.map((id) => `${id} ${cause}`).sort(),
      );
    }
  });
});

/** A server's life with steps of its peer chart: `[from, event, to, ms]`. */
function life(
  server: number,
  voters: readonly number[],
  ...steps: readonly (readonly [string, TracedEvent, string, number])[]
) {
  const reader = new IncarnationReader();
  const header = { format: 1, standalone: false, kind: "participant", forceSync: true } as const;
  reader.readLine([1, "server", { ...header, self: server, beganMs: 0, quorum: { voters } }]);
  for (const [from, event, to, atMs] of steps) {
    reader.readLine([2, "step", "peer", from, event, to, atMs]);
  }
  return reader.incarnations;
}
const established = { type: "NEWLEADER_ACKED", from: 2, voter: true };
const leads = (atMs: number) =>
  ["leading.synchronization", established, "leading.broadcast", atMs] as const;

test("a leader that a reconfig removed from the voters is reported", () => {
  const removal = { type: "MEMBERSHIP_CHANGED", quorum: { voters: [1, 2] } };
  const lives = [
    ...life(1, [1, 2, 3], leads(2000)),
    ...life(
      3,
      [1, 2, 3],
      leads(100),
      ["leading.broadcast", removal, "leading.broadcast", 1000],
      ["leading.broadcast", { type: "QUORUM_LOST" }, "settling", 1900],
    ),
  ];

  expect(incidentsOf(lives).map(sentenceOf)).toEqual([
    "No leader for 100 ms: server 3, the leader, was removed from the voters.",
  ]);
});

test("a server that was started as its own ensemble is not part of the others' incidents", () => {
  const others = [...life(1, [1, 2, 3], leads(100)), ...life(2, [1, 2, 3])];
  expect(incidentsOf([...others, ...life(4, [4], leads(500))])).toEqual([]);
  expect(incidentsOf(life(4, [4], leads(500)))).toEqual([]);
});

test("no incident has a negative duration, although the servers' clocks differ", () => {
  const stepsDown = ["leading.broadcast", { type: "COUNTER_EXHAUSTED" }, "settling", 2010] as const;
  const lives = [...life(1, [1, 2, 3], leads(100), stepsDown), ...life(2, [1, 2, 3], leads(2000))];
  expect(incidentsOf(lives)).toMatchObject([{ fromMs: 2000, toMs: 2000 }]);
});

/**
 * Nemeses (kinds of injected faults) in which clients misbehave: many connect at once, send invalid
 * bytes, or do not read their replies.
 */
import type { RecordedClient } from "../recording/recorded-client.ts";
import { attempt, several } from "../workloads/workload-context.ts";
import type { Nemesis, NemesisContext } from "./nemesis.ts";

/** One wave of a connection storm has this many sessions, and connections without a session. */
const SESSIONS = 60;
const PROBES = 40;

/** A connection without a session is closed after this time. */
const PROBE_MS = 200;

const storm: Nemesis = {
  name: "connection-storm",
  about:
    "many sessions open and close at the same time, " +
    "along with connections that send nothing or random bytes",
  kind: "clients",
  injectFault: async (context, holdMs) => {
    const wave = () =>
      Promise.all([several(PROBES, () => probe(context)), several(SESSIONS, () => visit(context))]);
    const detail = `${SESSIONS} sessions and ${PROBES} connections without a session at a time`;

    await context.fault(context.cluster.ids, detail, {
      inject: () => {},
      during: () => context.repeat(holdMs, wave),
      heal: () => {},
    });
  },
};

/** Sends bytes that open no session. The history could not account for such a session. */
async function probe({ cluster, random }: NemesisContext): Promise<void> {
  const payloads = [
    Buffer.alloc(0),
    Buffer.from("ruok"),
    Buffer.from("GET / HTTP/1.1\r\n\r\n"),
    // The length of a connect request, followed by half of one.
    Buffer.from([0, 0, 0, 45, 0, 0, 0, 0, 0, 0]),
    Buffer.from([0xff, 0xff, 0xff, 0xff, 1, 2, 3]),
  ];
  await cluster.probe(random.pick(cluster.servers), "client", random.pick(payloads), PROBE_MS);
}

/** Opens a session, perhaps reads once, and closes it. */
async function visit(context: NemesisContext): Promise<void> {
  const { workloadContext, random } = context;
  const client = workloadContext.open(random);
  await attempt(() => client.zk.connected());
  if (random.chance(0.5)) await attempt(() => client.zk.exists("/"));
  await workloadContext.close(client);
}

const slowReaders: Nemesis = {
  name: "slow-readers",
  about: "clients request large replies and read them slowly",
  kind: "clients",
  injectFault: async (context, holdMs) => {
    const { workloadContext, random } = context;
    const groups = await Promise.all([workloadContext.openLinks(), workloadContext.openLinks()]);
    const clients: RecordedClient[] = [];
    const heals: (() => void)[] = [];

    await context.fault(context.cluster.ids, "readers that do not drain their sockets", {
      inject: async () => {
        for (const group of groups) {
          const client = workloadContext.open(random, { addresses: group.addresses });
          clients.push(client);
          await attempt(() => client.zk.create("/large", "x".repeat(100_000)));
        }
        for (const group of groups) heals.push(group.trickle(2000));
      },
      during: async () => {
        for (const client of clients) {
          void Promise.allSettled(Array.from({ length: 60 }, () => client.zk.getData("/large")));
        }
        await context.hold(holdMs);
      },
      heal: async () => {
        for (const heal of heals) heal();
        await Promise.all(clients.map((client) => workloadContext.close(client)));
        await Promise.all(groups.map((group) => group.close()));
      },
    });
  },
};

export const CLIENT_NEMESES: readonly Nemesis[] = [storm, slowReaders];

/** Faults by clients: many at once, invalid requests, or clients that do not read. */
import { connect, type Socket } from "node:net";
import type { RecordedClient } from "../run/recorded-client.ts";
import { attempt, SESSION_MS } from "../workloads/workload-context.ts";
import type { Nemesis, NemesisContext } from "./nemesis.ts";

const STORM = 60;
const PROBES = 40;

const storm: Nemesis = {
  name: "connection-storm",
  about: "many sessions open and close at the same time, along with connections that send nothing or random bytes",
  kind: "clients",
  strike: async (context, holdMs) => {
    const probes: Socket[] = [];
    await context.fault(
      context.cluster.ids,
      `${STORM} sessions and ${PROBES} connections without a session at a time`,
      {
        inject: () => {},
        during: async () => {
          const untilMs = performance.now() + holdMs;
          while (!context.over && context.workloadContext.running && performance.now() < untilMs) {
            for (let i = 0; i < PROBES; i++) probes.push(probe(context));
            await Promise.all(Array.from({ length: STORM }, () => visit(context)));
            for (const socket of probes.splice(0)) socket.destroy();
          }
        },
        heal: () => {
          for (const socket of probes) socket.destroy();
        },
      },
    );
  },
};

/** A client that never opens a session, since the history would not contain it. */
function probe(context: NemesisContext): Socket {
  const link = context.random.pick(context.cluster.network.clientLinks);
  const socket = connect({ host: "127.0.0.1", port: link.port });
  socket.on("error", () => {});
  const words: readonly (Buffer | null)[] = [
    null,
    Buffer.from("ruok"),
    Buffer.from("GET / HTTP/1.1\r\n\r\n"),
    // The length of a connect request, followed by half of one.
    Buffer.from([0, 0, 0, 45, 0, 0, 0, 0, 0, 0]),
    Buffer.from([0xff, 0xff, 0xff, 0xff, 1, 2, 3]),
  ];
  const word = context.random.pick(words);
  if (word !== null) socket.write(word);
  return socket;
}

async function visit(context: NemesisContext): Promise<void> {
  const { workloadContext, random } = context;
  const client = workloadContext.open(random, { timeoutMs: SESSION_MS });
  await attempt(() => client.zk.connected());
  if (random.chance(0.5)) await attempt(() => client.zk.exists("/"));
  await workloadContext.close(client);
}

const slowReaders: Nemesis = {
  name: "slow-readers",
  about: "clients request large replies and read them slowly",
  kind: "clients",
  strike: async (context, holdMs) => {
    const { workloadContext, random } = context;
    const groups = await Promise.all([workloadContext.openLinks(), workloadContext.openLinks()]);
    const clients: RecordedClient[] = [];
    const lifts: (() => void)[] = [];
    await context.fault(context.cluster.ids, "readers that do not drain their sockets", {
      inject: async () => {
        for (const group of groups) {
          const client = workloadContext.open(random, { addresses: group.addresses });
          clients.push(client);
          await attempt(() => client.zk.create("/large", "x".repeat(100_000)));
        }
        for (const group of groups) lifts.push(group.trickle(2000));
      },
      during: async () => {
        for (const client of clients)
          void Promise.allSettled(Array.from({ length: 60 }, () => client.zk.getData("/large")));
        await context.hold(holdMs);
      },
      heal: async () => {
        for (const lift of lifts) lift();
        await Promise.all(clients.map((client) => workloadContext.close(client)));
        await Promise.all(groups.map((group) => group.close()));
      },
    });
  },
};

export const CLIENT_NEMESES: readonly Nemesis[] = [storm, slowReaders];

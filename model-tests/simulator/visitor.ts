/**
 * The operation "visitor": production's client meets a mishap that workloads do not cause, and must
 * get over it. The oracle checks its connections like all others.
 */
import type { ClientRoutes, Heal } from "../../harness/processes/testbed.ts";
import {
  AuthFailed,
  type ClientOptions,
  connect,
  type ZooKeeper,
  ZooKeeperError,
} from "../../src/client/index.ts";
import { holdTraffic, type OperationContext, strangerAt, WITHIN_MS } from "./operation.ts";

const SESSION_MS = 1500;

interface Visit extends OperationContext {
  readonly routes: ClientRoutes;

  /** Starts the client. It tries the addresses in their order. */
  start(addresses: string, options?: ClientOptions): ZooKeeper;
}

/** Each returns the client when its mishap is over. */
const MISHAPS: Readonly<Record<string, (visit: Visit) => Promise<ZooKeeper>>> = {
  "wrong credentials": async ({ routes, start }) =>
    start(routes.addresses, { sasl: { username: "nobody", password: "wrong" } }),

  /** Its only address is that of another program, until it gets the right ones. */
  "wrong address": async ({ cluster, random, routes, start }) => {
    const stranger = strangerAt(cluster, "stranger:1", random, () => Buffer.from("HTTP/1.1 400"));
    const zk = start(`${routes.addresses.split(".")[0]}.${stranger.address}`);
    await cluster.time.sleep(random.int(1, SESSION_MS));

    zk.updateServerList(routes.addresses);
    stranger.leave();
    return zk;
  },

  /** It hears nothing for so long that it gives up its session. */
  "long silence": async ({ cluster, routes, start }) => {
    const zk = start(routes.addresses);
    await cluster.untilOrTimeout(() => zk.sessionId !== 0n, SESSION_MS);

    const heals = routes.links.map(({ back }) => back.disturb({ hold: true }));
    await cluster.time.sleep(2 * zk.sessionTimeoutMs);
    for (const heal of heals) heal();
    return zk;
  },

  /** Its first server is cut off from the others, and read-only if the settings allow that. */
  "server without a quorum": async (visit) => {
    const { cluster, routes, start } = visit;
    const server = cluster.servers[0]!;
    const links = cluster.network.peerLinks.filter(({ from, to }) =>
      [from, to].includes(server.id),
    );
    const heals: Heal[] = (["incoming", "outgoing"] as const).flatMap((direction) =>
      holdTraffic({ ...visit, server }, direction, links),
    );

    const isReadOnly = () => server.process.server?.view.mode() === "read-only";
    await cluster.untilOrTimeout(isReadOnly, WITHIN_MS / 2, 50);
    const zk = start(routes.addresses, { readOnly: true });
    await cluster.time.sleep(SESSION_MS);

    for (const heal of heals) heal();
    return zk;
  },
};

export async function visit(context: OperationContext): Promise<void> {
  const { cluster, random } = context;
  const routes = await cluster.network.openClientLinks();
  const start: Visit["start"] = (addresses, options) =>
    connect(addresses, {
      ...options,
      sessionTimeoutMs: SESSION_MS,
      shuffle: false,
      runtime: cluster.clientRuntime(routes.addresses),
    });

  const mishap = random.pick(Object.keys(MISHAPS));
  const zk = await MISHAPS[mishap]!({ ...context, routes, start });

  // An earlier fault may still keep the servers from serving, which other rules check.
  if (await cluster.untilOrTimeout(() => cluster.isWhole, WITHIN_MS)) {
    const error = await errorOfSync(zk, cluster.time.nowMs() + WITHIN_MS, context);
    cluster.oracle.verdict.require(
      "ClientRecovers",
      mishap === "wrong credentials" ? error instanceof AuthFailed : error === null,
      () => `after the mishap "${mishap}", a sync ends with ${error ?? "success"}`,
    );
  }

  await zk.close();
  await routes.close();
}

/** Repeats a sync until it succeeds. Returns the last error if the client or the time ends. */
async function errorOfSync(
  zk: ZooKeeper,
  untilMs: number,
  { cluster: { time } }: OperationContext,
): Promise<ZooKeeperError | null> {
  for (;;) {
    try {
      await zk.with({ timeoutMs: SESSION_MS }).sync("/");
      return null;
    } catch (error) {
      if (!(error instanceof ZooKeeperError)) throw error;
      if (zk.ended.aborted || time.nowMs() > untilMs) return error;
      await time.sleep(50);
    }
  }
}

/**
 * What a run requires when its faults are over. A failure ends the run, so nothing here goes on
 * after one.
 */
import { peerStates } from "../../spec/peer/peer.machine.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import type { Random } from "../../src/testing/random.ts";
import type { Disaster } from "./disaster.ts";
import { leftoversOf } from "./oracle/leftovers.ts";
import type { SimulatedCluster } from "./simulated-cluster.ts";
import type { WireClient } from "./wire-client.ts";

export class Endings {
  readonly #cluster: SimulatedCluster;
  readonly #clients: WireClient[];
  readonly #random: Random;
  readonly #withinMs: number;

  constructor(cluster: SimulatedCluster, clients: WireClient[], random: Random) {
    const { tickTimeMs, syncLimitTicks } = cluster.oracle.config;
    this.#cluster = cluster;
    this.#clients = clients;
    this.#random = random;
    // Servers may wait in vain for syncLimit once, and for initLimit more than once.
    this.#withinMs = 15_000 + 7 * (syncLimitTicks ?? 0) * tickTimeMs;
  }

  /** All servers serve, with the right trees, and each client can write. */
  async recovery(): Promise<void> {
    const cluster = this.#cluster;
    await this.#await(() => cluster.isWhole, "not all servers serve");
    await this.writes(this.#clients, "without faults");
    await this.#await(() => cluster.isWhole && cluster.isCaughtUp, "not all servers catch up");
    if (this.#clients.length > 0) cluster.oracle.checkServers();
  }

  /** Each of these clients gets the answer to a new write, which changes nothing. */
  async writes(clients: readonly WireClient[], circumstances: string): Promise<void> {
    const askedMs = new Map<WireClient, number>();
    const isDone = (client: WireClient): boolean => {
      if (client.answeredMs > (askedMs.get(client) ?? Number.NaN)) return true;
      if (!client.isIdle) return false;
      askedMs.set(client, this.#cluster.time.nowMs());
      client.send([{ type: OpCode.multi, ops: [] }]);
      return false;
    };
    await this.#await(
      () => clients.filter(isDone).length === clients.length,
      `${circumstances}, a client cannot write`,
    );
  }

  /** The oracle's rules about a quiet ensemble get their time. */
  calm(): Promise<void> {
    const { time, oracle } = this.#cluster;
    return time.sleep(2000 + oracle.config.maxSessionTimeoutMs / 2);
  }

  async files(): Promise<void> {
    const cluster = this.#cluster;
    const { id, process } = this.#random.pick(cluster.servers);
    const files = cluster.oracle.files.get(id)!;
    const rest = () =>
      this.#await(
        () =>
          cluster.isWhole &&
          cluster.isCaughtUp &&
          [...cluster.oracle.files.values()].every(({ isAtRest }) => isAtRest),
        "a snapshot or purge does not end",
      );
    await this.#scrubs();
    await rest();
    if (!process.server!.storage.log.logsTxns) return;
    files.check(process.server!, this.#random);
    const { committed } = cluster.oracle.ledger;
    cluster.servers[id - 1]!.purge();
    await rest();
    if (cluster.oracle.ledger.committed === committed) files.purged();
  }

  async "clients vanish"(): Promise<void> {
    const cluster = this.#cluster;
    const left = () =>
      cluster.servers.flatMap(({ id, process: { server } }) =>
        (server ? leftoversOf(server) : []).map((it) => `s${id} has ${it}`),
      );
    for (const client of this.#clients.splice(0)) client.vanish();
    const isClean = await cluster.untilOrTimeout(
      () => left().length === 0,
      this.#withinMs + cluster.oracle.config.maxSessionTimeoutMs,
      100,
    );
    cluster.oracle.verdict.require("NothingLeaks", isClean, () => left().join(", "));
    await this.recovery();
  }

  /** Damage to a file may show only at the next start. */
  async outage(): Promise<void> {
    this.#cluster.disturb()();
    for (const server of this.#cluster.servers) server.cutPower();
    for (const server of this.#cluster.servers) server.start();
    await this.recovery();
  }

  async restore(disaster: Disaster): Promise<void> {
    this.#cluster.disturb();
    for (const client of this.#clients.splice(0)) client.vanish();
    const objection = await disaster.strike();
    this.#cluster.oracle.verdict.require("RestoreBeginsAnew", objection === null, () => objection!);
  }

  /** A server with damage that it has not repaired gets the time to find it. */
  async #scrubs(): Promise<void> {
    const cluster = this.#cluster;
    const { verdict, config } = cluster.oracle;
    for (const { id, isDamaged, process } of cluster.servers) {
      if (!isDamaged || !process.server?.storage.log.logsTxns || config.tickTimeMs > 200) continue;
      const rounds = () => process.server?.view.counters.scrubRounds ?? 0;
      const before = rounds();
      const hasEnded = await cluster.untilOrTimeout(
        () => rounds() > before,
        1500 * config.tickTimeMs,
      );
      verdict.require("DamageIsMended", hasEnded, () => `s${id} never finds its files whole`);
    }
  }

  /** Restarts a leader that a server cannot join, if there is an excuse for that. */
  #makeWay(): false {
    const { servers, oracle } = this.#cluster;
    const leader = servers.find((it) => it.healthy && this.#cluster.role(it) === "leading");
    if (leader === undefined || oracle.config.suspectAfterMs > 0) return false;
    const epoch = leader.process.server!.member.peer.context.newEpoch;
    const peers = servers.map(({ process }) => process.server?.member.peer.context);
    const at = peers.findIndex((peer) => peer?.leader === leader.id && peer.acceptedEpoch > epoch);
    if (at < 0) return false;
    oracle.excuses.note(at + 1, "later epoch without heartbeats");
    if (oracle.excuses.covers(at + 1, "left out")) {
      this.#cluster.disturb()();
      void leader.kill();
      leader.start();
    }
    return false;
  }

  async #await(condition: () => boolean, otherwise: string): Promise<void> {
    const cluster = this.#cluster;
    const holds = await cluster.untilOrTimeout(
      () => condition() || this.#makeWay(),
      this.#withinMs,
    );
    cluster.oracle.verdict.require(
      "Progress",
      holds,
      () => `${otherwise} within ${this.#withinMs} ms: ${whoWaits(cluster)}`,
    );
  }
}

/** What each server is waiting for, in the words of its charts. */
export function whoWaits({ servers }: SimulatedCluster): string {
  const lines = servers.map(({ id, healthy, process: { server } }) => {
    if (server === null) return `server ${id} is down`;
    const { state, description, context } = server.member.peer;
    const leader = context.leader === null ? "" : ` (leader ${context.leader})`;
    return (
      `server ${id} is ${healthy ? "" : "paused "}in ` +
      `${state}${leader}${peerStates.hasTag(state, "established") ? "" : `: ${description?.replace(/\.$/, "")}`}`
    );
  });
  return `\n${lines.map((line) => `    ${line}`).join("\n")}`;
}

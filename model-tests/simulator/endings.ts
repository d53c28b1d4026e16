/**
 * The checks of a simulated run after its faults are over. `recovery` runs always. The schedule
 * chooses among the other endings by the names of these methods (`ENDINGS` in schedule.ts).
 *
 * A check reports a failure to the oracle's verdict. That stops virtual time, so the methods need
 * no early exit after a failure.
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

  /** The time in which the servers must make progress. */
  readonly #withinMs: number;

  constructor(cluster: SimulatedCluster, clients: WireClient[], random: Random) {
    const { tickTimeMs, syncLimitTicks } = cluster.oracle.config;
    this.#cluster = cluster;
    this.#clients = clients;
    this.#random = random;

    // Servers may wait in vain for syncLimit once, and for initLimit more than once.
    this.#withinMs = 15_000 + 7 * (syncLimitTicks ?? 0) * tickTimeMs;
  }

  /** Requires that all servers serve and have the right trees, and that each client can write. */
  async recovery(): Promise<void> {
    const cluster = this.#cluster;
    await this.#await(() => cluster.isWhole, "not all servers serve");
    await this.writes(this.#clients, "without faults");
    await this.#await(() => cluster.isWhole && cluster.isCaughtUp, "not all servers catch up");
    if (this.#clients.length > 0) cluster.oracle.checkServers();
  }

  /**
   * Requires that each client gets the answer to a new write. The write is an empty multi, which
   * changes nothing. `circumstances` begins the message of a failure. `mustWait` tells whether the
   * servers are right to take no writes.
   */
  async writes(
    clients: readonly WireClient[],
    circumstances: string,
    mustWait = (): boolean => false,
  ): Promise<void> {
    const askedMs = new Map<WireClient, number>();

    // An idle client without an answer has either not asked yet, or lost its connection since.
    const isAnsweredOrAsk = (client: WireClient): boolean => {
      if (client.answeredMs > (askedMs.get(client) ?? Number.NaN)) return true;
      if (!client.isIdle) return false;

      askedMs.set(client, this.#cluster.time.nowMs());
      client.send([{ type: OpCode.multi, ops: [] }]);
      return false;
    };

    await this.#await(
      () => clients.filter(isAnsweredOrAsk).length === clients.length || mustWait(),
      `${circumstances}, a client cannot write`,
    );
  }

  /** Lets time pass without faults, so that the oracle's rules for such times get to apply. */
  calm(): Promise<void> {
    const { time, oracle } = this.#cluster;
    return time.sleep(2000 + oracle.config.maxSessionTimeoutMs / 2);
  }

  /** Checks the files of a random server, and then what a purge leaves of them. */
  async files(): Promise<void> {
    const cluster = this.#cluster;
    const { id, process } = this.#random.pick(cluster.servers);
    const files = cluster.oracle.files.get(id)!;
    const waitForIdleDisks = () =>
      this.#await(
        () =>
          cluster.isWhole &&
          cluster.isCaughtUp &&
          [...cluster.oracle.files.values()].every(({ isAtRest }) => isAtRest),
        "a snapshot or purge does not end",
      );

    await this.#awaitScrubbers();
    await waitForIdleDisks();
    if (!process.server!.storage.log.logsTxns) return;
    files.check(process.server!, this.#random);

    // A txn during the purge could cause a snapshot, and so change which files must be gone.
    const { committed } = cluster.oracle.ledger;
    cluster.servers[id - 1]!.purge();
    await waitForIdleDisks();
    if (cluster.oracle.ledger.committed === committed) files.purged();
  }

  /** All clients disappear. The servers must then free all that they have held for them. */
  async "clients vanish"(): Promise<void> {
    const cluster = this.#cluster;
    const leftovers = () =>
      cluster.servers.flatMap(({ id, process: { server } }) =>
        (server ? leftoversOf(server) : []).map((leftover) => `s${id} has ${leftover}`),
      );

    for (const client of this.#clients.splice(0)) client.vanish();
    const isClean = await cluster.untilOrTimeout(
      () => leftovers().length === 0,
      this.#withinMs + cluster.oracle.config.maxSessionTimeoutMs,
      100,
    );
    cluster.oracle.verdict.require("NothingLeaks", isClean, () => leftovers().join(", "));

    await this.recovery();
  }

  /** Cuts the power of all servers, because damage to a file may show only at the next start. */
  async outage(): Promise<void> {
    this.#announceBriefFault();
    for (const server of this.#cluster.servers) server.cutPower();
    for (const server of this.#cluster.servers) server.start();
    await this.recovery();
  }

  /** Restores all servers from a backup. The oracle judges little after it, so it comes last. */
  async restore(disaster: Disaster): Promise<void> {
    this.#cluster.disturb();
    for (const client of this.#clients.splice(0)) client.vanish();

    const problem = await disaster.restore();
    this.#cluster.oracle.verdict.require("RestoreBeginsAnew", problem === null, () => problem!);
  }

  /** Requires that the scrubber of each server with unrepaired damage completes a round. */
  async #awaitScrubbers(): Promise<void> {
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

  /** Tells the oracle that the time without faults has been interrupted. */
  #announceBriefFault(): void {
    const heal = this.#cluster.disturb();
    heal();
  }

  /**
   * Without heartbeats, a server that has accepted a later epoch than its leader's cannot join that
   * leader, as in Apache ZooKeeper. The oracle tolerates this, and the leader is restarted.
   */
  #restartUnjoinableLeader(): void {
    const cluster = this.#cluster;
    const { servers, oracle } = cluster;
    const leader = servers.find((server) => server.healthy && cluster.role(server) === "leading");
    if (leader === undefined || oracle.config.suspectAfterMs > 0) return;

    // Each attempt to join takes only a moment, so the server is mostly between two roles.
    const epoch = leader.process.server!.member.peer.context.newEpoch;
    const leftOut = servers.find(({ process, lastLeader }) => {
      const acceptedEpoch = process.server?.member.peer.context.acceptedEpoch ?? 0;
      return lastLeader === leader.id && acceptedEpoch > epoch;
    });
    if (leftOut === undefined) return;

    oracle.tolerance.record(leftOut.id, "later epoch without heartbeats");
    if (oracle.tolerance.allows(leftOut.id, "left out")) {
      this.#announceBriefFault();
      void leader.kill();
      leader.start();
    }
  }

  /** Waits for the condition. If the time runs out, the rule Progress fails with `otherwise`. */
  async #await(condition: () => boolean, otherwise: string): Promise<void> {
    const cluster = this.#cluster;
    const poll = (): boolean => {
      if (condition()) return true;
      this.#restartUnjoinableLeader();
      return false;
    };

    const holds = await cluster.untilOrTimeout(poll, this.#withinMs);
    cluster.oracle.verdict.require(
      "Progress",
      holds,
      () => `${otherwise} within ${this.#withinMs} ms: ${describeServers(cluster)}`,
    );
  }
}

/** For the message of a failure: one line for each server, with the state of its peer chart. */
export function describeServers({ servers }: SimulatedCluster): string {
  const lines = servers.map(({ id, healthy, process: { server } }) => {
    if (server === null) return `server ${id} is down`;

    const { state, description, context } = server.member.peer;
    const leader = context.leader === null ? "" : ` (leader ${context.leader})`;
    const reason = peerStates.hasTag(state, "established")
      ? ""
      : `: ${description?.replace(/\.$/, "")}`;
    return `server ${id} is ${healthy ? "" : "paused "}in ${state}${leader}${reason}`;
  });
  return `\n${lines.map((line) => `    ${line}`).join("\n")}`;
}

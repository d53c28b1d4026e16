/**
 * Another ensemble in the network of a simulated run, to which wrong addresses can lead. Its
 * servers have the same ids as ours and a later epoch, so they would win every election against
 * ours. Only the id of an ensemble keeps the two apart (spec/ensemble/identity.ts).
 *
 * It has no clients. The oracle does not watch it, but notices if one of our servers takes its
 * history.
 */

import { seedDataDir } from "../../harness/processes/disk/seeded-data-dir.ts";
import { epochOf, makeZxid } from "../../spec/vocabulary.ts";
import { SimServer } from "../../src/testing/host/sim-server.ts";
import type { Random } from "../../src/testing/random.ts";
import type { SimulatedCluster } from "./simulated-cluster.ts";
import { filesOn } from "./simulated-machine.ts";

/** Its epoch is this much later than ours at the start. No run has so many elections. */
const EPOCHS_AHEAD = 500;

export class SecondEnsemble {
  readonly #cluster: SimulatedCluster;
  readonly #servers: readonly SimServer[];
  readonly #firstEpoch: number;

  /** Starts the servers on the hosts `f1` to `f3`. `ourEpoch` is that at the start of the run. */
  constructor(cluster: SimulatedCluster, ourEpoch: number, random: Random) {
    const { network, time, diskMs, oracle } = cluster;
    const ids = oracle.ledger.voters.slice(0, 3);
    this.#cluster = cluster;
    this.#firstEpoch = ourEpoch + EPOCHS_AHEAD;

    this.#servers = ids.map(
      (id) =>
        new SimServer({
          name: `f${id}`,
          config: cluster.foreignConfigOf(id, ids),
          clock: time.clock,
          network,
          random,
          diskDelayMs: () => diskMs * random.next(),
          logger: ({ message }) => oracle.addToTimeline?.(`f${id}: ${message}`),
        }),
    );

    for (const server of this.#servers) {
      seedDataDir(filesOn(server.disk), makeZxid(this.#firstEpoch, 1));
      server.start();
    }
  }

  /** Whether all its servers have stored their ensemble's id. Until then, one could join ours. */
  get hasId(): boolean {
    return this.#servers.every(({ server }) => {
      const identity = server?.member.identity;
      return typeof identity?.id === "string" && identity.isDurable;
    });
  }

  /** Makes one of its servers look for a leader, as a restart does. */
  restart(random: Random): void {
    const server = random.pick(this.#servers);
    server.crash({ losesPower: false });
    server.start();
  }

  /** Requires that each of its servers runs with its own history, and ends them all. */
  end(): void {
    for (const machine of this.#servers) {
      const { name, server, exit } = machine;
      const zxid = server?.database.lastProcessedZxid ?? 0;

      // A server that has just restarted may not have loaded its tree yet.
      const hasOwnHistory = zxid === 0 || epochOf(zxid) >= this.#firstEpoch;
      this.#cluster.oracle.verdict.require(
        "EnsemblesStayApart",
        server !== null && hasOwnHistory,
        () => `${name} ${exit === null ? "has our history" : `has ended: ${exit.reason}`}`,
      );
      machine.crash({ losesPower: false });
    }
  }
}

/**
 * A client in the lab that writes twice a second, so that there is something to watch. It connects
 * to each new leader, so a leader that is cut off gets writes that it cannot commit.
 */
import { connect, type ZooKeeper } from "../../client/index.ts";
import type { ClientRuntime } from "../../client/io.ts";
import { CLIENT_PORT } from "../../testing/ensemble-config.ts";
import type { SimEnsemble } from "../../testing/host/sim-ensemble.ts";

const WRITE_INTERVAL_MS = 500;
const MAX_UNANSWERED = 3;

/** The reader sees failed writes in the servers' logs. */
const ignore = (): void => {};

/** The client for the leader of one epoch. */
interface EpochClient {
  readonly zk: ZooKeeper;
  readonly epoch: number;
  unanswered: number;
}

/** Sets the data of the root node at regular times of the simulated clock, while `isOn` is true. */
export class Writer {
  isOn = false;

  readonly #ensemble: SimEnsemble;
  readonly #runtime: ClientRuntime;
  #client: EpochClient | null = null;
  #writes = 0;

  constructor(ensemble: SimEnsemble, runtime: ClientRuntime) {
    this.#ensemble = ensemble;
    this.#runtime = runtime;
    this.#tick();
  }

  #tick(): void {
    this.#ensemble.clock.after(WRITE_INTERVAL_MS, () => this.#tick());

    const leader = this.#ensemble.leader();
    if (!this.isOn || leader === undefined) return;

    const epoch = leader.server!.member.peer.context.currentEpoch;
    if (this.#client?.epoch !== epoch) {
      this.#client?.zk.close().catch(ignore);
      this.#client = {
        zk: connect(`${leader.name}:${CLIENT_PORT}`, { runtime: this.#runtime }),
        epoch,
        unanswered: 0,
      };
    }

    const client = this.#client;
    if (client.unanswered === MAX_UNANSWERED) return;

    client.unanswered++;
    this.#writes++;
    void client.zk
      .setData("/", `write ${this.#writes}`)
      .catch(ignore)
      .then(() => client.unanswered--);
  }
}

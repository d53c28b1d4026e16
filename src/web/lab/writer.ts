/**
 * A client that writes twice a second. It moves to each new leader, so one that is cut off gets
 * writes that it cannot commit.
 */
import { connect, type ZooKeeper } from "../../client/index.ts";
import type { ClientRuntime } from "../../client/io.ts";
import { CLIENT_PORT } from "../../testing/ensemble-config.ts";
import type { SimEnsemble } from "../../testing/host/sim-ensemble.ts";

const EVERY_MS = 500;
const MAX_UNANSWERED = 3;
/** Failures show in the logs. */
const ignore = (): void => {};

export class Writer {
  isOn = false;
  readonly #ensemble: SimEnsemble;
  readonly #runtime: ClientRuntime;
  #client: { readonly zk: ZooKeeper; readonly epoch: number; unanswered: number } | null = null;
  #writes = 0;

  constructor(ensemble: SimEnsemble, runtime: ClientRuntime) {
    this.#ensemble = ensemble;
    this.#runtime = runtime;
    this.#repeat();
  }

  #repeat(): void {
    this.#ensemble.clock.after(EVERY_MS, () => this.#repeat());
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
    void client.zk
      .setData("/", `write ${++this.#writes}`)
      .catch(ignore)
      .then(() => client.unanswered--);
  }
}

/**
 * A workload for scenarios: clients that write without waiting for answers (a pipeline), each to
 * its own node, and read in between. The n-th write sets the value n, so value and version are
 * equal if every write happens exactly once and in the order of its session. The version of a
 * shared node must never decrease for any client.
 */

import type { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import type { ZooKeeper } from "../../src/client/zookeeper.ts";

export interface PipelineOptions {
  readonly ensemble: ScenarioEnsemble;
  readonly zk: ZooKeeper;
  /** Path of the client's own node. */
  readonly path: string;
  /** Maximum pause in ms between two bursts. */
  readonly pauseMs: number;
  /** The client stops when this returns false. */
  working(): boolean;
  /** Called with a description of each answer that violates a guarantee. */
  wrong(violation: string): void;
  /** Called when all requests of a burst were answered. */
  answered?(): void;
}

/** Number of requests to the client's own node that are sent at once. Every fourth is a read. */
const BURST_SIZE = 12;

/** A node that all pipelines write. */
export const SHARED = "/shared";

/** Writes until the session ends or the work is over. */
export async function writeInPipelines(options: PipelineOptions): Promise<void> {
  const { ensemble, zk, path, pauseMs, working, wrong, answered = () => {} } = options;
  const own = new OwnNode(path, wrong);

  let sharedVersion = 0;
  const accessShared = async (access: "read" | "write"): Promise<void> => {
    const { version } =
      access === "write" ? await zk.setData(SHARED, path) : (await zk.getData(SHARED)).stat;
    if (version < sharedVersion) {
      wrong(`${path}: ${SHARED} is at version ${version}, it has seen ${sharedVersion}`);
    }
    sharedVersion = version;
  };

  while (working()) {
    try {
      await own.begin(zk);
      while (working()) {
        const answers: Promise<void>[] = [];
        for (let i = 0; i < BURST_SIZE; i++) {
          answers.push(i % 4 === 3 ? own.read(zk) : own.write(zk));
        }
        answers.push(accessShared("write"), accessShared("read"));

        const lost = (await Promise.allSettled(answers)).find(
          (answer) => answer.status === "rejected",
        );
        if (lost !== undefined) throw lost.reason;
        answered();

        await new Promise<void>((wake) => {
          ensemble.clock.after(ensemble.random.next() * pauseMs, wake);
        });
      }
    } catch (error) {
      // After a lost connection the client begins anew. Any other error ends its work.
      const { name } = error as Error;
      if (name === "SessionExpired" || !working()) return;
      if (name !== "ConnectionLoss") {
        wrong(`${path}: ${String(error)}`);
        return;
      }
    }
  }
}

/** The node that only one client writes, so that the client knows what each answer must be. */
class OwnNode {
  readonly #path: string;
  readonly #wrong: (violation: string) => void;
  #written = 0;

  constructor(path: string, wrong: (violation: string) => void) {
    this.#path = path;
    this.#wrong = wrong;
  }

  /**
   * Finds out how many writes have taken effect. After a lost connection, only a prefix of the
   * pending requests has taken effect, and none of the others ever will.
   */
  async begin(zk: ZooKeeper): Promise<void> {
    await zk.sync(this.#path);
    if ((await zk.exists(this.#path)) === null) await zk.create(this.#path, "0");

    const { data, stat } = await zk.getData(this.#path);
    this.#check(Number(data), stat.version, Number(data));
    this.#written = stat.version;
  }

  async write(zk: ZooKeeper): Promise<void> {
    this.#written++;
    const written = this.#written;
    const { version } = await zk.setData(this.#path, String(written));
    this.#check(written, version, written);
  }

  async read(zk: ZooKeeper): Promise<void> {
    const written = this.#written;
    const { data, stat } = await zk.getData(this.#path);
    this.#check(Number(data), stat.version, written);
  }

  #check(value: number, version: number, written: number): void {
    if (value === written && version === written) return;
    this.#wrong(
      `${this.#path}: after write ${written} its value is ${value}, its version ${version}`,
    );
  }
}

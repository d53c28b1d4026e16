/**
 * Three whole production servers on the simulated host, and an operator who stops and starts them
 * and replaces their files. The site keeps its own record of what each disk holds, so that the
 * properties of the `disks` searches do not depend on what the servers believe.
 */
import { configOf } from "../../../harness/in-memory/scenario-ensemble.ts";
import { RawClient } from "../../../harness/wire/raw-client.ts";
import { create } from "../../../harness/wire/raw-requests.ts";
import { assert } from "../../../src/common/assert.ts";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import { nodesBelow } from "../../../src/server/tree/data-tree.ts";
import { CLIENT_PORT } from "../../../src/testing/ensemble-config.ts";
import { FakeDisk, LOSES_UNSYNCED } from "../../../src/testing/host/fake-disk.ts";
import { SimEnsemble } from "../../../src/testing/host/sim-ensemble.ts";
import type { SimServer } from "../../../src/testing/host/sim-server.ts";

export const IDS = [1, 2, 3];

/** What a disk holds. `writes` counts the clients' writes, which are made one after the other. */
export interface Content {
  readonly kind: "empty" | "member" | "standalone" | "restored";
  readonly writes: number;
}

export interface Host {
  readonly content: Content;
  readonly runs: "no" | "alone" | "as a voter";
  readonly serves: boolean;

  /** Whether it tells its operator how to continue without the servers that it waits for. */
  readonly explains: boolean;
}

const EMPTY: Content = { kind: "empty", writes: 0 };

/** initLimit is longer than the wait after a step, so no server can rely on that timeout. */
const LIMITS = { servers: IDS.length, tickTimeMs: 1000, initLimit: 10, config: "preAllocSize=1" };
const MIN_SETTLE_MS = 100;
const MAX_SETTLE_MS = 3000;
const POLL_MS = 20;

const AS_VOTER = IDS.map((id) => configOf(id, IDS, LIMITS));
const ALONE = configOf(1, [1], LIMITS);

export class Site {
  readonly ensemble = new SimEnsemble(1, { minDelayMs: 1, maxDelayMs: 1 });

  /** The number of writes that were acknowledged since the last time that all disks were empty. */
  acknowledged = 0;

  /** The smallest number of writes in a tree that was served since the last step began. */
  fewestServed = Number.POSITIVE_INFINITY;

  readonly #contents = IDS.map(() => EMPTY);

  constructor() {
    for (const config of AS_VOTER) this.ensemble.add({ config, startMs: 1, diskDelayMs: () => 1 });
  }

  get hosts(): Host[] {
    return this.ensemble.servers.map(({ server }, at) => {
      const role = server?.config.standalone ? "alone" : "as a voter";
      return {
        content: this.#contents[at]!,
        runs: server === null ? "no" : role,
        serves: server !== null && server.view.mode() !== null,
        explains: /force-new-ensemble/.test(server?.view.troubles().join() ?? ""),
      };
    });
  }

  start(id: number, { isAlone = false } = {}): void {
    const server = this.ensemble.server(id);
    server.configure(isAlone ? ALONE : AS_VOTER[id - 1]!);
    server.start();
  }

  stop(id: number): void {
    const server = this.ensemble.server(id);
    if (server.running) server.crash({ losesPower: false });
  }

  empty(id: number): void {
    this.#replace(id, new FakeDisk({ random: LOSES_UNSYNCED }), EMPTY);
    if (this.#contents.every(({ kind }) => kind === "empty")) this.acknowledged = 0;
  }

  copy(from: number, to: number): void {
    this.#replace(to, this.ensemble.server(from).disk, this.#contents[from - 1]!);
  }

  /** @param restored the result of a restore from a backup with the first write */
  restore(id: number, restored: FakeDisk): void {
    this.#replace(id, restored, { kind: "restored", writes: 1 });
  }

  #replace(id: number, files: FakeDisk, content: Content): void {
    this.stop(id);
    this.ensemble.server(id).disk.restore(files);
    this.#contents[id - 1] = content;
  }

  /** A client creates a node at the first server that serves, and closes its session. */
  write(): void {
    const [{ name }] = this.ensemble.serving() as [SimServer];
    const client = new RawClient((bytes) => stream.write(bytes));
    const stream = this.ensemble.network.connect(`${name}:${CLIENT_PORT}`, {
      host: "client",
      connected: () => client.connect(),
      data: (chunk) => client.received.push(Buffer.from(chunk)),
      closed: () => {},
    });
    this.#advance(100);

    client.pipeline([create(`/w${this.acknowledged}`), [OpCode.closeSession, () => {}]]);
    this.#advance(100);
    assert(client.replies()[0]?.err === 0, "A server that serves acknowledges a write.");
    this.acknowledged++;
  }

  /** Lets the servers react to the last step, and watches the trees that they serve. */
  settle(): void {
    this.fewestServed = Number.POSITIVE_INFINITY;

    for (let waitedMs = 0; waitedMs < MAX_SETTLE_MS; waitedMs += POLL_MS) {
      this.#advance(POLL_MS);
      for (const server of this.ensemble.serving()) this.#record(server);
      if (waitedMs >= MIN_SETTLE_MS && this.#isCalm) return;
    }
  }

  /** Whether all voters serve or say why not. If too few of them run, none may serve. */
  get #isCalm(): boolean {
    const voters = this.hosts.filter(({ runs }) => runs === "as a voter");
    const isQuorum = voters.length * 2 > IDS.length;
    return voters.every(({ serves, explains }) => explains || serves === isQuorum);
  }

  #record(host: SimServer): void {
    const { config, database } = host.server!;
    const paths = [...nodesBelow(database.tree, database.tree.root)].map((node) =>
      database.tree.path(node),
    );
    const writes = paths.filter((path) => path.startsWith("/w")).length;

    const at = this.ensemble.servers.indexOf(host);
    this.#contents[at] = { kind: config.standalone ? "standalone" : "member", writes };
    this.fewestServed = Math.min(this.fewestServed, writes);
  }

  #advance(forMs: number): void {
    const { clock } = this.ensemble;
    const endMs = clock.nowMs + forMs;
    while (clock.next(endMs)) {}
  }
}

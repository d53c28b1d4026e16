/**
 * Definition of a nemesis and its context. A strike injects a fault, waits, and heals it; injection and heal are
 * recorded in the history.
 */
import { setTimeout as wait } from "node:timers/promises";
import type { Random } from "../../src/testing/random.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { ServerProcess } from "../cluster/server-process.ts";
import type { Settings } from "../cluster/zoo-cfg.ts";
import type { Recorder } from "../run/recorder.ts";
import type { WorkloadContext } from "../workloads/workload-context.ts";

export interface Nemesis {
  readonly name: string;
  /** One sentence. */
  readonly about: string;
  /** Whether every strike causes an election. */
  readonly changesLeader?: true;
  /**
   * Whether it removes durable data from a server. This is safe only while all other servers keep theirs, so no other
   * fault may happen until that server has caught up.
   */
  readonly exclusive?: true;
  /** What it affects; faults of different kinds may overlap. */
  readonly kind: "process" | "network" | "clients";
  /** Lines of zoo.cfg that it needs. */
  readonly settings?: Settings;
  /** A sentence why it cannot run here; null if it can. */
  readonly lacks?: (cluster: { readonly kind: string; readonly servers: number }) => string | null;
  /** Called before the servers start for the first time. */
  readonly prepare?: (members: readonly ServerProcess[], random: Random) => Promise<void>;
  /** Called after the servers have ended for the last time. */
  readonly cleanUp?: (members: readonly ServerProcess[]) => Promise<void>;
  readonly strike: (context: NemesisContext, holdMs: number) => Promise<void>;
}

export interface NemesisContextOptions {
  readonly cluster: Cluster;
  readonly workloadContext: WorkloadContext;
  readonly recorder: Recorder;
  readonly random: Random;
  readonly nemesis: string;
  /** Aborted when the run ends, so that faults are healed at once. */
  readonly signal: AbortSignal;
  readonly say: (text: string) => void;
}

/** Context of one strike. */
export class NemesisContext {
  readonly cluster: Cluster;
  readonly workloadContext: WorkloadContext;
  readonly random: Random;
  readonly #options: NemesisContextOptions;

  constructor(options: NemesisContextOptions) {
    this.cluster = options.cluster;
    this.workloadContext = options.workloadContext;
    this.random = options.random;
    this.#options = options;
  }

  get over(): boolean {
    return this.#options.signal.aborted;
  }

  /** Waits; ends early when the run ends. */
  async hold(ms: number): Promise<void> {
    await wait(ms, undefined, { signal: this.#options.signal }).catch(() => {});
  }

  /** Runs `during` while the fault is active; `heal` runs in any case. */
  async fault(
    targets: readonly number[],
    detail: string,
    { inject, heal, during }: { inject: () => unknown; heal: () => unknown; during: () => Promise<unknown> },
  ): Promise<void> {
    const { recorder, nemesis, say } = this.#options;
    const fault = recorder.nextFault(nemesis);
    recorder.fault({ fault, nemesis, action: "inject", targets, detail });
    say(`${nemesis}: ${detail}`);
    try {
      await inject();
      await during();
    } finally {
      await heal();
      recorder.fault({ fault, nemesis, action: "heal", targets, detail: `over: ${detail}` });
      say(`${nemesis}: healed`);
    }
  }

  /** Records a fault that cannot be healed. */
  point(targets: readonly number[], detail: string): void {
    const { recorder, nemesis, say } = this.#options;
    recorder.fault({ fault: recorder.nextFault(nemesis), nemesis, action: "point", targets, detail });
    say(`${nemesis}: ${detail}`);
  }

  /** The leader as last observed; a random server if there is none. */
  async leader(): Promise<ServerProcess> {
    return this.cluster.leader().catch(() => this.random.pick(this.cluster.servers));
  }

  async follower(): Promise<ServerProcess> {
    const leader = await this.leader();
    return this.random.pick(this.cluster.servers.filter((member) => member !== leader));
  }

  /** A random set of servers whose loss leaves a quorum. */
  minority(): ServerProcess[] {
    const { servers: members, quorum } = this.cluster;
    return this.random.shuffled(members).slice(0, members.length - quorum);
  }
}

export function ids(members: readonly ServerProcess[]): number[] {
  return members.map((member) => member.id).sort((a, b) => a - b);
}

/** "server 2", "servers 1 and 3". */
export function named(members: readonly ServerProcess[]): string {
  const [first, ...rest] = ids(members);
  if (rest.length === 0) return `server ${first}`;
  return `servers ${[first, ...rest.slice(0, -1)].join(", ")} and ${rest[rest.length - 1]}`;
}

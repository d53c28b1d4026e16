/**
 * What a nemesis is, and what it works with. A nemesis is one kind of injected fault, as in Jepsen.
 * Each time it is used, the nemesis injects the fault, holds it for a while, and heals it.
 * Both moments are recorded in the history of the run.
 *
 * Nemeses act on a `Testbed`, so the same code runs on real processes and in the simulator.
 */

import type { Facility, Machine, Testbed } from "../../harness/processes/testbed.ts";
import type { Settings } from "../../harness/processes/zoo-cfg.ts";
import { required } from "../../src/common/assert.ts";
import type { Random } from "../../src/testing/random.ts";
import type { ProgramFaults } from "../recording/program-faults.ts";
import type { Recorder } from "../recording/recorder.ts";
import type { WorkloadContext } from "../workloads/workload-context.ts";

export interface Nemesis {
  /** Command lines and saved schedules refer to the nemesis by this name. */
  readonly name: string;

  /** One sentence, for `npm run faults -- --list`. */
  readonly about: string;

  /** Whether its fault always causes an election. */
  readonly changesLeader?: true;

  /**
   * Whether it removes durable data from a server. This is safe only while all other servers keep
   * theirs, so no other fault may happen until that server has caught up.
   */
  readonly exclusive?: true;

  /** What it affects; faults of different kinds may overlap. */
  readonly kind: "process" | "network" | "clients";

  /** Lines of zoo.cfg that it needs. */
  readonly settings?: Settings;

  /** Whether it can be aimed at any given server at once, and affects no other. */
  readonly aimable?: true;

  /** What the testbed must provide for it. */
  readonly needs?: Facility;

  /** Returns a sentence that says why it cannot run with this ensemble; null if it can. */
  readonly lacks?: (cluster: { readonly kind: string; readonly servers: number }) => string | null;

  /** Called before the servers start for the first time. */
  readonly prepare?: (cluster: Testbed, random: Random) => void;

  /** Injects the fault, holds it for about `holdMs`, and heals it. Rejects if it cannot inject. */
  readonly injectFault: (context: NemesisContext, holdMs: number) => Promise<void>;
}

export interface NemesisContextOptions {
  readonly cluster: Testbed;
  readonly workloadContext: WorkloadContext;
  readonly recorder: Recorder;
  readonly random: Random;

  /** Only if the load is somebody's program. */
  readonly program?: ProgramFaults | undefined;

  /** The name of the nemesis. */
  readonly nemesis: string;

  /** Aborted when the run ends, so that faults are healed at once. */
  readonly signal: AbortSignal;

  /** Prints a line of progress. */
  readonly say: (text: string) => void;

  /** The target of the fault, whatever its role. By default, the nemesis chooses. */
  readonly aim?: Machine | undefined;
}

/** The three parts of a fault. `inject` and `heal` may return promises. */
interface FaultSteps {
  inject(): unknown;
  during(): Promise<unknown>;
  heal(): unknown;
}

/**
 * What a nemesis gets for one injection: the testbed, and ways to choose victims and record faults.
 */
export class NemesisContext {
  readonly cluster: Testbed;
  readonly workloadContext: WorkloadContext;
  readonly random: Random;
  readonly #options: NemesisContextOptions;

  constructor(options: NemesisContextOptions) {
    this.cluster = options.cluster;
    this.workloadContext = options.workloadContext;
    this.random = options.random;
    this.#options = options;
  }

  get program(): ProgramFaults {
    return required(this.#options.program, "A fault for a program is injected only with one.");
  }

  /** Whether the run has ended, so that the nemesis should inject nothing more. */
  get over(): boolean {
    return this.#options.signal.aborted;
  }

  /** Waits; ends early when the run ends. */
  hold(ms: number): Promise<void> {
    return this.cluster.time.sleep(ms, this.#options.signal);
  }

  /** Calls `act` again and again, until the time or the run is over. */
  async repeat(forMs: number, act: () => Promise<unknown>): Promise<void> {
    const { time } = this.cluster;
    const untilMs = time.nowMs() + forMs;
    while (!this.over && time.nowMs() < untilMs) await act();
  }

  /**
   * Injects a fault, runs `during`, and heals the fault even after an error. `targets` (server ids)
   * and `detail` describe the fault in the history.
   */
  async fault(
    targets: readonly number[],
    detail: string,
    { inject, heal, during }: FaultSteps,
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

  /** Records a fault that happens at one moment, and has nothing to heal. */
  point(targets: readonly number[], detail: string): void {
    const { recorder, nemesis, say } = this.#options;
    recorder.fault({
      fault: recorder.nextFault(nemesis),
      nemesis,
      action: "point",
      targets,
      detail,
    });
    say(`${nemesis}: ${detail}`);
  }

  /** The server that the fault is aimed at; else the leader, or any server if there is none. */
  async leader(): Promise<Machine> {
    return (
      this.#options.aim ?? this.cluster.leader().catch(() => this.random.pick(this.cluster.servers))
    );
  }

  /** The server that the fault is aimed at; else a random one that is not the leader. */
  async follower(): Promise<Machine> {
    return this.#options.aim ?? this.other(await this.leader());
  }

  /** The leader with this probability, otherwise a follower. */
  victim(leaderShare = 0.5): Promise<Machine> {
    return this.random.chance(leaderShare) ? this.leader() : this.follower();
  }

  /** A random server other than this one; the server itself if it is the only one. */
  other(server: Machine): Machine {
    const others = this.cluster.servers.filter((member) => member !== server);
    return others.length === 0 ? server : this.random.pick(others);
  }

  /** A random set of servers whose loss leaves a quorum. */
  minority(): Machine[] {
    const { voters: members, quorum } = this.cluster;
    return this.random.shuffled(members).slice(0, members.length - quorum);
  }
}

/** The ids of these servers, in ascending order. */
export function ids(members: readonly Machine[]): number[] {
  return members.map((member) => member.id).sort((a, b) => a - b);
}

/** Names servers in a sentence: "server 2", or "servers 1 and 3". */
export function named(members: readonly Machine[]): string {
  const [first, ...rest] = ids(members);
  if (rest.length === 0) return `server ${first}`;
  return `servers ${[first, ...rest.slice(0, -1)].join(", ")} and ${rest[rest.length - 1]}`;
}

/**
 * Checks that production's servers on the simulated host follow spec/proof: each of their steps is
 * a sequence of actions whose guards hold, or changes nothing (Abadi and Lamport, "The Existence of
 * Refinement Mappings", 1991).
 */
import { NO_EPOCH, type ServerId } from "../../spec/vocabulary.ts";
import type { Server } from "../../src/server/server.ts";
import type { FakeDisk } from "../../src/testing/host/fake-disk.ts";
import { EMPTY, Histories } from "../proof/histories.ts";
import { interpret } from "../proof/interpretation.ts";
import { State } from "../proof/state.ts";
import { Actor } from "./actor.ts";
import { ChartClaims } from "./chart-claims.ts";
import { DurableFiles } from "./durable-files.ts";
import { Sessions } from "./lease-mapping.ts";
import { ProcessProbe } from "./process-probe.ts";
import { QuorumRules } from "./quorum-rules.ts";
import { TheoremWatch } from "./theorem-watch.ts";
import { ZabMapping } from "./zab-mapping.ts";

export interface RefinementOptions {
  /** At the start. */
  readonly voters: readonly number[];
  nowMs(): number;
  /** Called for the first wrong step. */
  failed(detail: string): void;
}

/** What outlives a process. */
interface Machine {
  readonly actor: Actor;
  readonly zab: ZabMapping;
  readonly claims: ChartClaims;
  readonly files: DurableFiles;
  /** Whether its disk may change in any way, until it next votes or follows. */
  isExempt: boolean;
}

export class Refinement {
  readonly #options: RefinementOptions;
  readonly #ids: number[] = [];
  readonly #machines = new Map<number, Machine>();
  readonly #histories = new Histories();
  readonly #sessions = new Sessions();
  readonly #latest = { establishedEpoch: 0 };
  readonly #rules: QuorumRules;
  readonly #state: State;
  readonly #theorems: TheoremWatch;
  #isStopped = false;

  constructor(options: RefinementOptions) {
    const { timeoutsMs, expiries } = this.#sessions;
    const rules = new QuorumRules({ voters: options.voters as ServerId[] }, this.#histories);
    const isQuorum = (set: number) => rules.isQuorum(set);
    this.#options = options;
    this.#rules = rules;
    this.#state = new State(
      interpret({ servers: this.#ids, histories: this.#histories, isQuorum, timeoutsMs, expiries }),
    );
    this.#theorems = new TheoremWatch(this.#state);
  }

  /** To be called for each new process, before it reads its disk. */
  watch(server: Server, disk: FakeDisk): void {
    if (this.#isStopped) return;
    const id = server.config.serverId;
    const machine = this.#machines.get(id) ?? this.#add(id, disk);
    new ProcessProbe({
      ...machine,
      server,
      theorems: this.#theorems,
      nowMs: this.#options.nowMs,
      histories: this.#histories,
      rules: this.#rules,
      sessions: this.#sessions,
      latest: this.#latest,
      // An observer has no vote, may keep no log, and may get its history from a follower.
      entered: (state) => {
        machine.isExempt =
          state === "observing" ||
          (state === "looking" && server.member.peer.context.kind === "observer");
      },
    });
  }

  /**
   * The files of a stopped server were changed in a way that it need not notice. They count as they
   * are now.
   */
  acceptFiles(id: number): void {
    const machine = this.#machines.get(id);
    if (machine === undefined || this.#isStopped) return;
    machine.isExempt = true;
    machine.files.readAnew({ withEpochs: true });
    machine.zab.assumeDisk(machine.files);
  }

  /** Clocks drift by more than the proof allows, or a leader is Apache's. */
  stopLeases(): void {
    this.#sessions.stop();
  }

  /** Nothing is checked from now on. */
  stop(): void {
    this.#isStopped = true;
  }

  #add(id: number, disk: FakeDisk): Machine {
    const claims = new ChartClaims((text) => {
      if (!this.#isStopped) this.#options.failed(`s${id}, ${text}`);
      this.stop();
    });
    const actor = new Actor(id, this.#state, claims);
    const zab = new ZabMapping(actor, this.#histories);
    const files = new DurableFiles(disk, this.#histories, (zxid) => zab.named(zxid));
    const machine: Machine = { actor, zab, claims, files, isExempt: false };
    this.#ids.push(id);
    this.#machines.set(id, machine);
    // An ensemble may be set up with a snapshot.
    files.readAnew({ withEpochs: true });
    zab.assumeDisk(files);
    if (files.history !== EMPTY) zab.assumeCommitted(files.history);
    disk.changed = (area, name) => {
      if (this.#isStopped) return;
      const cause = files.read(area, name);
      if (name === "currentEpoch" && files.currentEpoch === NO_EPOCH) {
        files.readAnew({ withEpochs: false });
      }
      if (machine.isExempt) {
        zab.assumeDisk(files);
      } else {
        zab.diskChanged(files, cause);
      }
    };
    return machine;
  }
}

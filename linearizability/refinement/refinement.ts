/**
 * Checks that production's servers follow spec/proof: each of their steps is
 * a sequence of actions whose guards hold, or changes nothing (Abadi and Lamport, "The Existence of
 * Refinement Mappings", 1991).
 *
 * One `Refinement` keeps the abstract state of the protocol beside one simulated or replayed run.
 * It observes every server's disk itself, and every process through a `ProcessProbe`. docs/proof.md
 * lists what the check leaves out.
 */
import { formatSessionId, NO_EPOCH, type ServerId, type SessionId } from "../../spec/vocabulary.ts";
import type { Server } from "../../src/server/server.ts";
import { EMPTY, Histories } from "./abstract-state/histories.ts";
import { interpret } from "./abstract-state/interpretation.ts";
import { State } from "./abstract-state/state.ts";
import { Actor } from "./actor.ts";
import { ChartClaims } from "./chart-claims.ts";
import { Configurations } from "./configurations.ts";
import { DurableFiles, type ObservedDisk } from "./durable-files.ts";
import { ProcessProbe } from "./process-probe.ts";
import { Sessions } from "./sessions.ts";
import { StandaloneProbe, StandaloneRecord } from "./standalone-probe.ts";
import { TheoremWatch } from "./theorem-watch.ts";
import type { Uncovered } from "./uncovered.ts";
import { ZabMapping } from "./zab-mapping.ts";

export interface RefinementOptions {
  /** The ids of the voters at the start of the run. */
  readonly voters: readonly number[];
  readonly tickTimeMs: number;

  /** The time of the running step, on a clock that all servers share. */
  nowMs(): number;

  /** Called for the first wrong step. */
  failed(detail: string): void;
}

/** What the check knows about one server. It outlives the server's processes. */
interface Machine {
  readonly actor: Actor;
  readonly zab: ZabMapping;
  readonly claims: ChartClaims;
  readonly files: DurableFiles;
  /** Whether its disk may change in any way, until it next votes or follows. */
  isExempt: boolean;
  /** Whether its files were changed from outside since its last process ended. */
  hasOtherFiles: boolean;
}

export class Refinement {
  /** How often something has happened that the proof does not cover. */
  readonly leftOut = new Map<Uncovered, number>();

  /** If the run has broken an assumption of the proof, which ends the check: "after …". */
  endedBecause: string | null = null;

  readonly #options: RefinementOptions;
  readonly #ids: number[] = [];
  readonly #machines = new Map<number, Machine>();
  readonly #histories = new Histories();
  readonly #sessions = new Sessions(this.#histories);
  readonly #standalone = new StandaloneRecord();
  readonly #latest = { establishedEpoch: 0 };
  readonly #configurations: Configurations;
  readonly #state: State;
  readonly #theorems: TheoremWatch;
  #isStopped = false;

  constructor(options: RefinementOptions) {
    const { all, timeoutsMs, txns, quantified } = this.#sessions;
    const configurations = new Configurations({ voters: options.voters as ServerId[] });
    const epochs: number[] = [];
    this.#options = options;
    this.#configurations = configurations;

    this.#state = new State(
      interpret({
        servers: this.#ids,
        histories: this.#histories,
        isReconfig: (history) => configurations.isReconfig(history),
        isQuorumOf: (reconfig, set) => configurations.isQuorumOf(reconfig, set),
        isQuorum: (set) => configurations.isQuorumOfAny(set),
        showConfig: (reconfig) => configurations.show(reconfig),
        timeoutsMs,
        tickTimeMs: options.tickTimeMs,
        sessionTxns: txns,
        showSession: (x) => formatSessionId(all[x]!.id),
        domains: { Epoch: epochs, History: quantified },
      }),
    );
    this.#theorems = new TheoremWatch(this.#state, epochs);
  }

  /**
   * To be called for each new process, before it reads its disk.
   * @param clockZeroMs the shared time at which the monotonic clock of the process was 0
   */
  watch(server: Server, disk: ObservedDisk, clockZeroMs = 0): void {
    if (this.#isStopped) return;

    if (server.config.standalone) {
      this.#watchStandalone(server, clockZeroMs);
      return;
    }

    const id = server.config.serverId;
    const machine = this.#machines.get(id) ?? this.#add(id, disk);
    this.inspectFiles(id);

    // The probe attaches itself to the server.
    new ProcessProbe({
      ...machine,
      server,
      theorems: this.#theorems,
      nowMs: this.#options.nowMs,
      clockZeroMs,
      leaveOut: this.#leaveOut,
      histories: this.#histories,
      configurations: this.#configurations,
      sessions: this.#sessions,
      latest: this.#latest,
      isStopped: () => this.#isStopped,
      // An observer has no vote, may keep no log, and may get its history from a follower.
      entered: (state) => {
        machine.isExempt =
          state === "observing" ||
          (state === "looking" && server.member.peer.context.kind === "observer");
      },
    });
  }

  /**
   * Accepts the files that a stopped server has at its next start. To be called after they were
   * changed in a way that the server need not notice.
   */
  acceptFiles(id: number): void {
    const machine = this.#machines.get(id);
    if (machine !== undefined) machine.hasOtherFiles = true;
  }

  /** Looks at what has happened to the files of a server that has not read them yet. */
  inspectFiles(id: number): void {
    const machine = this.#machines.get(id);
    if (machine === undefined || this.#isStopped) return;

    const { files, zab } = machine;
    if (files.areGone && (machine.hasOtherFiles || files.acceptedEpoch > 0)) {
      files.readAnew({ withEpochs: true });
      zab.losesDisk();
    } else if (machine.hasOtherFiles) {
      machine.isExempt = true;
      files.readAnew({ withEpochs: true });
      zab.assumeDisk(files);
    }
    machine.hasOtherFiles = false;
  }

  /**
   * Stops checking sessions. To be called if clocks drift by more than the proof allows, or a
   * leader is Apache's.
   */
  stopLeases(): void {
    this.#sessions.stop();
  }

  /**
   * A client asks for its session with this timeout. A server passes that on even if it turns the
   * client away. The proof does not cover a shorter timeout, so the session is then left out.
   */
  timeoutAsked(id: SessionId, timeoutMs: number): void {
    const sessions = this.#sessions;
    const { timeoutsMs, shortestAskedMs } = sessions;
    shortestAskedMs.set(id, Math.min(timeoutMs, shortestAskedMs.get(id) ?? Infinity));
    if (timeoutMs >= (timeoutsMs[sessions.leased(id) ?? -1] ?? 0)) return;

    sessions.get(id)!.hasLeases = false;
    this.#leaveOut("changed timeout");
  }

  /** A client has sent a closeSession with the xid 0, whose txn looks like an expiry. */
  closeAsked(id: SessionId): void {
    this.#sessions.closed.add(id);
  }

  /** Nothing is checked from now on. */
  stop(): void {
    this.#isStopped = true;
    this.stopLeases();
  }

  readonly #leaveOut = (what: Uncovered): void => {
    if (!this.#isStopped) this.leftOut.set(what, (this.leftOut.get(what) ?? 0) + 1);
  };

  #claimsOf(id: number): ChartClaims {
    return new ChartClaims((text) => {
      if (!this.#isStopped) this.#options.failed(`s${id}, ${text}`);
      this.stop();
    });
  }

  /** No chart of a standalone server names the actions of Zab, so only the guards are checked. */
  #watchStandalone(server: Server, clockZeroMs: number): void {
    const id = server.config.serverId;
    if (!this.#ids.includes(id)) this.#ids.push(id);
    this.#configurations.add(EMPTY, { voters: [id] });

    const claims = this.#claimsOf(id);
    claims.processStarts("standalone");
    const judge = { taken: () => {}, wrong: claims.wrong.bind(claims) };

    new StandaloneProbe({
      server,
      claims,
      actor: new Actor(id, this.#state, judge),
      nowMs: this.#options.nowMs,
      clockZeroMs,
      leaveOut: this.#leaveOut,
      histories: this.#histories,
      sessions: this.#sessions,
      record: this.#standalone,
      isStopped: () => this.#isStopped,
    });
  }

  /** Begins to observe a server that is new to the run. */
  #add(id: number, disk: ObservedDisk): Machine {
    const claims = this.#claimsOf(id);
    const actor = new Actor(id, this.#state, claims);
    const zab = new ZabMapping(actor, this.#histories, (reason) => {
      if (!this.#isStopped) this.endedBecause = `after ${reason}`;
      this.stop();
    });
    const files = new DurableFiles(disk, this.#histories, (zxid) => zab.historyAt(zxid));
    const machine: Machine = { actor, zab, claims, files, isExempt: false, hasOtherFiles: false };
    this.#ids.push(id);
    this.#machines.set(id, machine);

    // An ensemble may be set up with a snapshot.
    files.readAnew({ withEpochs: true });
    zab.assumeDisk(files);
    if (files.history !== EMPTY) zab.assumeCommitted(files.history);

    disk.changed = (area, name) => {
      if (this.#isStopped || machine.hasOtherFiles) return;

      const before = files.history;
      const cause = files.read(area, name);

      // Once the server has given up its history, its files count with their damage.
      const revokesVote = name === "currentEpoch" && files.currentEpoch === NO_EPOCH;
      if (revokesVote && (machine.isExempt || zab.revokesVote())) {
        files.readAnew({ withEpochs: false });
      }

      if (machine.isExempt) {
        this.#leaveOut("disk of an observer");
        zab.assumeDisk(files);
      } else {
        zab.diskChanged(files, files.history === before ? "none" : cause);
      }
    };

    return machine;
  }
}

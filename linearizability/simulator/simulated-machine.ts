/** A server on the simulated host as nemeses see it: a process, a clock and a disk. */

import type { ServerId, SessionId } from "../../spec/vocabulary.ts";
import type { DiskArea } from "../../src/common/io/disk-io.ts";
import type { LogMessage } from "../../src/common/io/environment.ts";
import type { Input } from "../../src/common/io/inputs-and-effects.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import type { ServerConfig } from "../../src/server/config/config.ts";
import type { Server } from "../../src/server/server.ts";
import type { FakeDisk } from "../../src/testing/host/fake-disk.ts";
import { SimServer } from "../../src/testing/host/sim-server.ts";
import type { Random } from "../../src/testing/random.ts";
import { poisonedMemory } from "../../src/testing/support/poisoned-memory.ts";
import { logOfFiles, type ServerLog } from "../checker/witness/server-log.ts";
import type { DataFiles, Lift, Machine } from "../cluster/testbed.ts";
import { MAY_NOT_NOTICE } from "../nemeses/damage.ts";
import type { Oracle } from "./oracle/oracle.ts";
import type { SimulatedRoutes } from "./simulated-routes.ts";
import type { VirtualTime } from "./virtual-time.ts";

const GRACE_MS = 5000;
/** A server that has ended by itself is restarted after this time, as by a service manager. */
const RESTART_AFTER_MS = 800;
/** A disk that is slower than this completes nothing until the fault is lifted. */
const STALL_MS = 1000;
const STALL_POLL_MS = 5;
const AREAS = ["log", "snap"] as const;

export interface MachineOptions {
  readonly id: number;
  readonly config: ServerConfig;
  readonly time: VirtualTime;
  readonly network: SimulatedRoutes;
  readonly random: Random;
  readonly oracle: Oracle;
  /** Duration of a disk operation without faults. */
  diskDelayMs(): number;
  /** A process has started, and has not taken its first step yet. */
  started(machine: SimulatedMachine, server: Server): void;
  ended(machine: SimulatedMachine, how: string, expected: boolean): void;
  reported(machine: SimulatedMachine, logMessage: LogMessage): void;
  readonly traced: ((server: number, line: string) => void) | undefined;
}

export class SimulatedMachine implements Machine {
  readonly id: number;
  readonly process: SimServer;
  heldDown = false;
  excused: string | null = null;
  /** Its trace cannot be checked after its files or its election were changed from outside. */
  isTraceable = true;
  /** Whether its files may have damage that it has not repaired. */
  isDamaged = false;
  /** Whether it has reported damage, and none was done since. */
  #isRepairing = false;
  /** The server that it is told to elect. */
  #favourite: ServerId | null = null;
  readonly #options: MachineOptions;
  /** The monotonic clock showed `atMs` at the virtual time `sinceMs`. */
  #drift = { rate: 1, sinceMs: 0, atMs: 0 };
  #isPaused = false;
  #isEnding = false;
  readonly #diskDelays = new Set<{ readonly ms: number; readonly isStall: boolean }>();
  /** When the last disk operation ends that a fault has delayed. */
  #delayedUntilMs = Number.NEGATIVE_INFINITY;
  readonly #diskErrors = new Set<{ readonly code: string }>();
  readonly #copies: ServerLog[] = [];

  constructor(options: MachineOptions) {
    const { config, time, network, random, oracle, traced } = options;
    const { clock } = time;
    this.id = options.id;
    this.#options = options;
    const nowMs = () => this.#drift.atMs + (clock.nowMs - this.#drift.sinceMs) * this.#drift.rate;
    const memory = poisonedMemory(clock, random, true);
    this.process = new SimServer({
      name: `s${this.id}`,
      config,
      network,
      random,
      traced,
      clock: {
        get nowMs() {
          return nowMs();
        },
        get wallMs() {
          return clock.wallMs;
        },
        after: (delayMs, run) => clock.after(delayMs / this.#drift.rate, run),
      },
      memory: {
        ...memory,
        created: (server) => {
          memory.created(server);
          options.started(this, server);
        },
      },
      diskDelayMs: () => {
        const delayMs = [...this.#diskDelays].reduce(
          (sum, { ms }) => sum + ms,
          options.diskDelayMs(),
        );
        if (this.#diskDelays.size > 0) {
          this.#delayedUntilMs = Math.max(this.#delayedUntilMs, clock.nowMs + delayMs);
        }
        return delayMs;
      },
      logger: (logMessage) => {
        // An operation that a fault has delayed may end long after that fault.
        oracle.excuses.note(
          this.id,
          "slow disk",
          this.#diskDelays.size > 0 ? 0 : this.#delayedUntilMs - clock.nowMs,
        );
        this.#isRepairing ||= logMessage.data?.["code"] === "DAMAGED";
        oracle.reported(this.id, logMessage);
        options.reported(this, logMessage);
      },
      observed: ({ server }, input, effects) => {
        if (input.type === "DISK_FAILED" && (input.code === "EIO" || input.code === "ENOSPC")) {
          oracle.excuses.note(this.id, input.code);
        }
        oracle.stepped(this.id);
        if (input.type === "TURN_ENDED") {
          oracle.turnEnded(this.id, nowMs());
        } else if (this.#favourite !== null) {
          this.#appoint(server!, this.#favourite);
        }
        if (
          this.#isRepairing &&
          server!.member.peer.hasTag("established") &&
          server!.storage.health.damage === null
        ) {
          this.isDamaged = this.#isRepairing = false;
          oracle.excuses.note(this.id, "damage");
        }
        for (const effect of effects) {
          if (effect.type === "process.exit") this.#exits(effect.reason);
        }
      },
    });
    this.process.disk.fault = ({ type }) => {
      const [error] = this.#diskErrors;
      if (error === undefined || type !== "disk.write") return null;
      return { code: error.code, torn: random.chance(0.5) };
    };
  }

  get running(): boolean {
    return this.process.running;
  }

  get healthy(): boolean {
    return this.running && !this.#isPaused;
  }

  /** Whether nothing is left of a fault of its disk. */
  get hasSoundDisk(): boolean {
    return (
      this.#options.time.nowMs() > this.#delayedUntilMs &&
      this.process.server?.storage.disk.isFull === false
    );
  }

  /** As if autopurge's interval had passed. */
  purge(): void {
    this.#within((server) => server.view.mode() !== null && server.storage.purge());
  }

  /** A leader makes a txn that changes nothing. Clients would often be too late for it. */
  propose(): void {
    const request = {
      sessionId: 0n as SessionId,
      cxid: 0,
      op: OpCode.error,
      body: Buffer.alloc(0),
      authInfo: [],
    };
    this.#within(({ member }) =>
      member.primary?.submit({ ...request, owner: this.id as ServerId }),
    );
  }

  /** Whenever the server looks for a leader, it is told to take this one. */
  favour(leader: ServerId): Lift {
    this.#favourite = leader;
    this.isTraceable = false;
    return () => {
      if (this.#favourite === leader) this.#favourite = null;
    };
  }

  start(): void {
    if (this.running) return;
    this.#isPaused = false;
    this.#isEnding = false;
    this.process.resume();
    this.process.start();
  }

  async kill(): Promise<void> {
    this.#crash(false);
  }

  cutPower(): void {
    if (this.running) this.#options.network.powerOff(this.process.name);
    this.#crash(true);
  }

  async stop(): Promise<void> {
    const { time } = this.#options;
    const { server } = this.process;
    if (server === null) return;
    this.#isEnding = true;
    this.process.input({ type: "STOP" });
    this.resume();
    for (
      const untilMs = time.nowMs() + GRACE_MS;
      this.process.server === server;
      await time.sleep(5)
    ) {
      if (time.nowMs() > untilMs) this.#crash(false);
    }
  }

  pause(): void {
    this.#isPaused = true;
    this.process.pause();
  }

  /**
   * Like Node, the process finds its timers first, and then its sockets, one after the other in any
   * order.
   */
  resume(): void {
    const ranks = new Map<number | string, number>();
    const rankOf = (input: Input): number => {
      const source = "socket" in input ? input.socket : input.type.slice(0, 4);
      if (!ranks.has(source)) {
        ranks.set(source, input.type === "TIMER" ? 0 : this.#options.random.next());
      }
      return ranks.get(source)!;
    };
    this.#isPaused = false;
    this.process.resume((missed) =>
      missed
        .map((input) => ({ input, rank: rankOf(input) }))
        .sort((a, b) => a.rank - b.rank)
        .map(({ input }) => input),
    );
  }

  drift(rate: number): void {
    const sinceMs = this.#options.time.nowMs();
    this.#drift = {
      rate,
      sinceMs,
      atMs: this.#drift.atMs + (sinceMs - this.#drift.sinceMs) * this.#drift.rate,
    };
  }

  slowDisk(ms: number): Lift {
    return ms >= STALL_MS ? this.stallDisk() : within(this.#diskDelays, { ms, isStall: false });
  }

  stallDisk(): Lift {
    const lift = within(this.#diskDelays, { ms: STALL_POLL_MS, isStall: true });
    const update = () => {
      this.process.isDiskStalled = [...this.#diskDelays].some((delay) => delay.isStall);
    };
    update();
    return () => {
      lift();
      update();
    };
  }

  /** Unlike `slowDisk`, this delays only syncs, and they end however slow they are. */
  slowSyncs(ms: number): Lift {
    const lift = this.slowDisk(0);
    this.process.syncDelayMs = ms;
    return () => {
      this.process.syncDelayMs = 0;
      this.#options.time.clock.after(ms, lift);
    };
  }

  failWrites(code: "EIO" | "ENOSPC"): Lift {
    return within(this.#diskErrors, { code });
  }

  get files(): DataFiles {
    return {
      ...filesOn(this.process.disk, () => this.#damaged()),
      keep: (names) =>
        void this.#copies.push(this.#log(`before-${this.#copies.length + 1}`, names)),
    };
  }

  /** For the history checker. */
  logs(): ServerLog[] {
    return [...this.#copies, this.#log("")];
  }

  /** The effects of the call belong to the turn that an input without any meaning begins. */
  #within(call: (server: Server) => unknown): void {
    if (!this.healthy || this.#isEnding) return;
    this.process.input({ type: "LISTENING", port: "client" });
    call(this.process.server!);
  }

  #appoint({ member }: Server, leader: ServerId): void {
    const election = member.election?.chart;
    // Nobody takes an observer, and a server without a history never takes itself.
    if (!election?.matches("looking") || !member.quorum.voters.includes(leader)) return;
    if (leader !== this.id || election.context.initialVote.zxid >= 0) {
      election.send({ type: "APPOINTED", vote: { ...election.context.proposal, leader } });
    }
  }

  #damaged(): void {
    const { oracle } = this.#options;
    // The files with which it is set up are no damage.
    if (!oracle.files.has(this.id)) return;
    this.isDamaged = true;
    this.isTraceable = this.#isRepairing = false;
    oracle.excuses.note(this.id, "damage", Number.POSITIVE_INFINITY);
    if (this.excused === MAY_NOT_NOTICE) oracle.refinement.acceptFiles(this.id);
  }

  #log(copy: string, names?: readonly string[]): ServerLog {
    const files = AREAS.flatMap((area) => [...this.process.disk.files(area)])
      .filter(([name]) => names?.includes(name) ?? true)
      .map(([name, bytes]) => ({ name, size: bytes.length, read: () => bytes }));
    return logOfFiles(this.id, copy, files);
  }

  #crash(power: boolean): void {
    if (!this.running) return;
    if (!power) this.process.disk.interrupt();
    this.process.crash(power);
    this.#options.ended(this, "SIGKILL", true);
  }

  #exits(reason: string): void {
    const { time, oracle, ended } = this.#options;
    ended(this, reason, this.#isEnding);
    if (this.#isEnding) return;
    const isExcused = oracle.excuses.covers(this.id, reason.split(/\W/, 1)[0]!);
    oracle.verdict.require("NoComplaint", isExcused, () => `s${this.id} ends by itself: ${reason}`);
    oracle.disturbed();
    time.clock.after(RESTART_AFTER_MS, () => {
      if (!this.heldDown) this.start();
    });
  }
}

/** It keeps no copies. */
function filesOn(disk: FakeDisk, changed = () => {}): DataFiles {
  const areaOf = (name: string): DiskArea => (name.startsWith("log.") ? "log" : "snap");
  return {
    names: () => AREAS.flatMap((area) => [...disk.files(area).keys()]),
    read: (name) => Buffer.from(disk.files(areaOf(name)).get(name)!),
    write: (name, bytes) => {
      disk.put(areaOf(name), name, bytes);
      changed();
    },
    remove: (name) => {
      for (const area of AREAS) disk.remove(area, name);
      changed();
    },
    keep: () => {},
  };
}

/** Adds the item until the fault is lifted. */
function within<T>(faults: Set<T>, fault: T): Lift {
  faults.add(fault);
  return () => faults.delete(fault);
}

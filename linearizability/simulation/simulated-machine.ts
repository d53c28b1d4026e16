/** A server on the simulated host as nemeses see it: a process, a clock and a disk. */
import type { DiskArea } from "../../src/common/io/disk-io.ts";
import type { Report } from "../../src/common/io/environment.ts";
import type { Input } from "../../src/common/io/inputs-and-effects.ts";
import type { ServerConfig } from "../../src/server/config/config.ts";
import type { Server } from "../../src/server/server.ts";
import type { FakeDisk } from "../../src/testing/host/fake-disk.ts";
import { SimServer } from "../../src/testing/host/sim-server.ts";
import type { Random } from "../../src/testing/random.ts";
import { poisonedMemory } from "../../src/testing/support/poisoned-memory.ts";
import { logOfFiles, type ServerLog } from "../checker/witness/server-log.ts";
import type { DataFiles, Lift, Machine } from "../cluster/testbed.ts";
import { MAY_NOT_NOTICE } from "../nemeses/damage.ts";
import type { Monitor } from "./monitor.ts";
import type { SimulatedNetwork } from "./simulated-network.ts";
import type { VirtualTime } from "./virtual-time.ts";

const GRACE_MS = 5000;
/** A server that has ended by itself is restarted after this time, as by a service manager. */
const RESTART_AFTER_MS = 800;
/** A disk that is slower than this completes nothing until the fault is lifted. */
const STALL_MS = 1000;
const STALL_POLL_MS = 20;
const AREAS = ["log", "snap"] as const;

export interface MachineOptions {
  readonly id: number;
  readonly config: ServerConfig;
  readonly time: VirtualTime;
  readonly network: SimulatedNetwork;
  readonly random: Random;
  readonly monitor: Monitor;
  /** Duration of a disk operation without faults. */
  diskDelayMs(): number;
  /** A process has started, and has not taken its first step yet. */
  started(machine: SimulatedMachine, server: Server): void;
  ended(machine: SimulatedMachine, how: string, expected: boolean): void;
  reported(machine: SimulatedMachine, report: Report): void;
  readonly traced: ((server: number, line: string) => void) | undefined;
}

export class SimulatedMachine implements Machine {
  readonly id: number;
  readonly process: SimServer;
  heldDown = false;
  excused: string | null = null;
  /** Whether its files have ever been changed from outside. */
  #wasDamaged = false;
  readonly #options: MachineOptions;
  /** The monotonic clock showed `atMs` at the virtual time `sinceMs`. */
  #drift = { rate: 1, sinceMs: 0, atMs: 0 };
  #isPaused = false;
  #isEnding = false;
  readonly #diskDelays = new Set<{ readonly ms: number; readonly isStall: boolean }>();
  /** By the server's clock: when the last disk operation ends that a fault has delayed. */
  #delayedUntilMs = Number.NEGATIVE_INFINITY;
  readonly #diskErrors = new Set<{ readonly code: string }>();
  /** The process that a write has failed for; it may report that, and end. */
  #harmed: Server | null = null;
  readonly #copies: ServerLog[] = [];

  constructor(options: MachineOptions) {
    const { config, time, network, random, monitor, traced } = options;
    const { clock } = time;
    this.id = options.id;
    this.#options = options;
    const nowMs = () => this.#drift.atMs + (clock.nowMs - this.#drift.sinceMs) * this.#drift.rate;
    const memory = poisonedMemory(clock, random, true);
    this.process = new SimServer({
      ...{ name: `s${this.id}`, config, network, random, traced },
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
        const delayMs = [...this.#diskDelays].reduce((sum, { ms }) => sum + ms, options.diskDelayMs());
        if (this.#diskDelays.size > 0) this.#delayedUntilMs = Math.max(this.#delayedUntilMs, nowMs() + delayMs);
        return delayMs;
      },
      report: (report) => {
        // An operation that a fault has delayed may end long after that fault.
        const isDelayed =
          this.#diskDelays.size > 0 || nowMs() - Number(report.data?.["sinceMs"]) < this.#delayedUntilMs;
        const hasSlowDisk = isDelayed && report.data?.["code"] === "DISK_STALLED";
        const hasDamage = this.#wasDamaged && ["DAMAGED", "SCRUB_FOUND_DAMAGE"].includes(String(report.data?.["code"]));
        monitor.reported(this.id, report, this.#isExcused || hasSlowDisk || hasDamage);
        options.reported(this, report);
      },
      observed: ({ server }, { type }, effects) => {
        monitor.stepped(server!);
        if (type === "TURN_ENDED") monitor.turnEnded(server!, nowMs());
        for (const effect of effects) if (effect.type === "process.exit") this.#exits(effect.reason);
      },
    });
    this.process.disk.fault = ({ type }) => {
      const [error] = this.#diskErrors;
      if (error === undefined || type !== "disk.write") return null;
      this.#harmed = this.process.server;
      return { code: error.code, torn: random.chance(0.5) };
    };
  }

  get running(): boolean {
    return this.process.running;
  }

  get healthy(): boolean {
    return this.running && !this.#isPaused;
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
    for (const untilMs = time.nowMs() + GRACE_MS; this.process.server === server; await time.sleep(5))
      if (time.nowMs() > untilMs) this.#crash(false);
  }

  pause(): void {
    this.#isPaused = true;
    this.process.pause();
  }

  /** Like Node, the process finds its timers first, and then its sockets, one after the other in any order. */
  resume(): void {
    const ranks = new Map<number | string, number>();
    const rankOf = (input: Input): number => {
      const source = "socket" in input ? input.socket : input.type.slice(0, 4);
      if (!ranks.has(source)) ranks.set(source, input.type === "TIMER" ? 0 : this.#options.random.next());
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
    this.#drift = { rate, sinceMs, atMs: this.#drift.atMs + (sinceMs - this.#drift.sinceMs) * this.#drift.rate };
  }

  slowDisk(ms: number): Lift {
    const isStall = ms >= STALL_MS;
    const lift = within(this.#diskDelays, { ms: isStall ? STALL_POLL_MS : ms, isStall });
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
      keep: (names) => void this.#copies.push(this.#log(`before-${this.#copies.length + 1}`, names)),
    };
  }

  /** For the history checker. */
  logs(): ServerLog[] {
    return [...this.#copies, this.#log("")];
  }

  #damaged(): void {
    this.#wasDamaged = true;
    if (this.excused === MAY_NOT_NOTICE) this.#options.monitor.refinement.acceptFiles(this.id);
  }

  #log(copy: string, names?: readonly string[]): ServerLog {
    const files = AREAS.flatMap((area) => [...this.process.disk.files(area)])
      .filter(([name]) => names?.includes(name) ?? true)
      .map(([name, bytes]) => ({ name, size: bytes.length, read: () => bytes }));
    return logOfFiles(this.id, copy, files);
  }

  get #isExcused(): boolean {
    return this.excused !== null || (this.#harmed !== null && this.#harmed === this.process.server);
  }

  #crash(power: boolean): void {
    if (!this.running) return;
    if (!power) this.process.disk.interrupt();
    this.process.crash(power);
    this.#options.ended(this, "SIGKILL", true);
  }

  #exits(reason: string): void {
    const { time, monitor, ended } = this.#options;
    ended(this, reason, this.#isEnding);
    if (this.#isEnding) return;
    if (!this.#isExcused) monitor.fail("NoComplaint", `server ${this.id} ended by itself: ${reason}`);
    time.clock.after(RESTART_AFTER_MS, () => {
      if (!this.heldDown) this.start();
    });
  }
}

/** It keeps no copies. */
export function filesOn(disk: FakeDisk, changed = () => {}): DataFiles {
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

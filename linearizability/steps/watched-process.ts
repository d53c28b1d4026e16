/**
 * One recorded process while the check of a run's steps replays it. It passes the process's inputs
 * and effects to those who watch them, and remembers which function has caused each effect.
 */
import { commandOf } from "../../harness/tools.ts";
import type { DiskEffect } from "../../src/common/io/disk-io.ts";
import type { Effect } from "../../src/common/io/inputs-and-effects.ts";
import type { RecordedTurn } from "../../src/host/recording/format.ts";
import { captureStack } from "./call-stack.ts";
import type { ClientTraffic } from "./client-traffic.ts";
import type { TimedStep } from "./merged-steps.ts";
import { isChange, type RecordedDisk } from "./recorded-disk.ts";
import type { ReplayedServer } from "./replayed-server.ts";

const isDiskEffect = (effect: Effect): effect is DiskEffect => effect.type.startsWith("disk.");

export interface Watchers {
  readonly disk: RecordedDisk;
  readonly traffic: ClientTraffic;

  /** Is called from within the server, when it has produced an effect. */
  produced(effect: Effect): void;
}

export class WatchedProcess {
  readonly replayed: ReplayedServer;

  /**
   * The call that has led to what is being checked, if that call has returned already: the one that
   * has requested the disk operation whose result is arriving, or has first written to a client in
   * this step.
   */
  lastCall: Error | null = null;

  readonly #watchers: Watchers;

  /** The calls that have requested the pending disk operations, by their ids. */
  readonly #diskCalls = new Map<number, Error>();

  /** The effects of this turn so far. */
  readonly #effects: Effect[] = [];

  constructor(replayed: ReplayedServer, watchers: Watchers) {
    this.replayed = replayed;
    this.#watchers = watchers;

    this.#effects.push = (...effects) => {
      for (const effect of effects) this.#produced(effect);
      return Array.prototype.push.apply(this.#effects, effects);
    };
  }

  /** @throws Error if the server does not do what the recording says */
  step({ step, turn }: TimedStep, nowMs: number): void {
    const { disk, traffic } = this.#watchers;
    const { input } = step;
    const endsTurn = step === turn.steps.at(-1);

    if (input.type === "DISK_DONE" || input.type === "DISK_FAILED") {
      this.lastCall = this.#diskCalls.get(input.id) ?? null;
      this.#diskCalls.delete(input.id);
      disk.answered(input);
    }
    this.lastCall = null;
    traffic.received(input, nowMs);

    try {
      this.replayed.step(step, this.#effects);
    } catch (error) {
      // The run reports a crash by itself.
      if (endsTurn && turn.error !== undefined) return;
      throw error;
    }
    if (endsTurn) this.#endTurn(turn);
  }

  #produced(effect: Effect): void {
    const isToClient = effect.type === "socket.write" && this.#watchers.traffic.has(effect.socket);
    if (isToClient) this.lastCall ??= captureStack();
    if (isDiskEffect(effect) && isChange(effect)) this.#diskCalls.set(effect.id, captureStack());
    this.#watchers.produced(effect);
  }

  #endTurn({ effects: recorded }: RecordedTurn): void {
    const { disk, traffic } = this.#watchers;
    const effects = this.#effects.splice(0);

    // The later inputs are reactions to the recorded effects, so other effects would make them
    // meaningless. `npm run replay` compares the effects in full.
    const isSame = (effect: Effect, at: number): boolean => {
      const other = recorded[at]!;
      if (effect.type !== "socket.write") return effect.type === other.type;
      return other.type === "socket.write" && effect.bytes.equals(other.bytes);
    };
    if (effects.length !== recorded.length || !effects.every(isSame)) {
      throw new Error(
        `The server has other effects than the recorded ones. See ${commandOf("replay")}.`,
      );
    }

    // The server uses the memory of its own effects again, but not that of the recorded ones.
    for (const effect of recorded) {
      if (isDiskEffect(effect)) disk.requested(effect);
      traffic.performed(effect);
    }
    for (const effect of effects) if (effect.type === "socket.write") effect.slab?.release();
  }
}

/**
 * The part of the simulator's oracle that requires things to happen in time while there is no
 * fault: answers, watch events, the expiry of sessions, and the removal of containers and TTL
 * nodes. The limits can be tight, because in virtual time only the network and the disks take any
 * time.
 */
import { SESSION_HOLDS } from "../../../spec/invariants/session.invariants.ts";
import type { Conversation } from "./conversation.ts";
import type { Facts } from "./facts.ts";
import type { Ledger } from "./ledger.ts";

export class Deadlines {
  readonly #facts: Facts;
  readonly #ledger: Ledger;
  readonly #answerMs: number;

  /** Since when a node may be removed. The reference tree replaces a node when that changes. */
  readonly #removableSinceMs = new WeakMap<object, number>();

  /** `answerMs` is the longest time that a request may take. */
  constructor(facts: Facts, ledger: Ledger, answerMs: number) {
    this.#facts = facts;
    this.#ledger = ledger;
    this.#answerMs = answerMs;
  }

  /** To be called regularly while there is no fault, with all open connections. */
  check(conversations: readonly Conversation[]): void {
    this.#checkAnswers(conversations);
    this.#checkEvents(conversations);
    this.#checkExpiries();
    this.#checkRemovals();
  }

  #checkAnswers(conversations: readonly Conversation[]): void {
    for (const { awaited } of conversations) {
      if (awaited === null) continue;
      this.#facts.verdict.require(
        "AnswerNotLate",
        this.#isInTime(awaited.sinceMs, 0),
        () => `${awaited.what()} has waited for ${this.#waitedMs(awaited.sinceMs)} ms`,
      );
    }
  }

  #checkEvents(conversations: readonly Conversation[]): void {
    for (const conversation of conversations) {
      const event = conversation.owedEvent();
      this.#facts.verdict.require(
        "EventNotLate",
        event === undefined || this.#waitedMs(event.sinceMs) <= this.#answerMs / 5,
        () =>
          `${conversation} has waited ${this.#waitedMs(event!.sinceMs)} ms for ` +
          `${event!.kind} ${event!.path}`,
      );
    }
  }

  #checkExpiries(): void {
    const { verdict, clock, config, drift, quietSinceMs, signsOfLife } = this.#facts;

    // After a leader was given up on suspicion, timeouts begin when Apache would have given it up.
    const beginMs = signsOfLife.lastPreVoteMs + config.syncLimitTicks * config.tickTimeMs;

    for (const [id, timeoutMs] of this.#ledger.committed.tree.sessions) {
      const session = this.#facts.session(id);

      // Two ticks can be lost: a server reports its clients every half tick, and the leader rounds
      // a deadline up to a tick and checks it every half tick.
      const longestMs = Math.max(timeoutMs, ...session.timeoutsMs);
      const dueMs = (1.01 * longestMs + 2 * config.tickTimeMs) * (1 + drift) + this.#answerMs;
      const heardMs = Math.max(session.activeMs, beginMs, quietSinceMs);
      const silence = { nowMs: clock.nowMs, heardMs, timeoutMs: longestMs };
      verdict.require(
        "ExpiryNotLate",
        SESSION_HOLDS.ExpiryNotLate(silence, dueMs - longestMs),
        () =>
          `${session} with a timeout of ${timeoutMs} ms lives after ` +
          `${this.#waitedMs(session.activeMs)} ms`,
      );
    }
  }

  #checkRemovals(): void {
    const { verdict, config, clock } = this.#facts;
    const { tree } = this.#ledger.committed;

    for (const [path, node] of tree.nodes) {
      if (node.owner === null || !tree.isRemovable(path, clock.wallMs, config.unusedContainerMs)) {
        continue;
      }

      const sinceMs = this.#removableSinceMs.get(node) ?? clock.nowMs;
      this.#removableSinceMs.set(node, sinceMs);
      verdict.require(
        "RemovalNotLate",
        this.#isInTime(sinceMs, config.containerCheckIntervalMs),
        () => `${path} has been removable for ${this.#waitedMs(sinceMs)} ms`,
      );
    }
  }

  /** A wait counts only from the end of the last fault. */
  #waitedMs(sinceMs: number): number {
    const { clock, quietSinceMs } = this.#facts;
    return Math.floor(clock.nowMs - Math.max(sinceMs, quietSinceMs));
  }

  /** Whether a wait is still within `dueMs`, with allowance for clock drift and for one request. */
  #isInTime(sinceMs: number, dueMs: number): boolean {
    return this.#waitedMs(sinceMs) <= dueMs * (1 + this.#facts.drift) + this.#answerMs;
  }
}

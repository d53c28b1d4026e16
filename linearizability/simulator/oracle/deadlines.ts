/**
 * What must happen in time while there is no fault. In virtual time, only network and disks take
 * any.
 */
import type { Conversation } from "./conversation.ts";
import type { Facts } from "./facts.ts";
import type { Ledger } from "./ledger.ts";

export class Deadlines {
  readonly #facts: Facts;
  readonly #ledger: Ledger;
  readonly #answerMs: number;
  /** By node of the reference tree, which is replaced when it changes. */
  readonly #removableSinceMs = new WeakMap<object, number>();

  /** `answerMs`: the longest time for a request. */
  constructor(facts: Facts, ledger: Ledger, answerMs: number) {
    this.#facts = facts;
    this.#ledger = ledger;
    this.#answerMs = answerMs;
  }

  check(conversations: readonly Conversation[]): void {
    const { verdict, config, clock, quietSinceMs, drift } = this.#facts;
    const { tree } = this.#ledger.committed;
    const waitedMs = (sinceMs: number) => Math.floor(clock.nowMs - Math.max(sinceMs, quietSinceMs));
    const isInTime = (sinceMs: number, dueMs: number) =>
      waitedMs(sinceMs) <= dueMs * (1 + drift) + this.#answerMs;
    for (const { awaited } of conversations) {
      if (awaited !== null) {
        verdict.require(
          "AnswerNotLate",
          isInTime(awaited.sinceMs, 0),
          () => `${awaited.what()} has waited for ${waitedMs(awaited.sinceMs)} ms`,
        );
      }
    }
    for (const conversation of conversations) {
      const event = conversation.owedEvent();
      verdict.require(
        "EventNotLate",
        event === undefined || waitedMs(event.sinceMs) <= this.#answerMs / 5,
        () =>
          `${conversation} has waited ${waitedMs(event!.sinceMs)} ms for ` +
          `${event!.kind} ${event!.path}`,
      );
    }
    for (const [id, timeoutMs] of tree.sessions) {
      const session = this.#facts.session(id);
      // A server reports its clients every half tick, a deadline is rounded up to a tick, and
      // checked every half tick.
      const dueMs = 1.01 * Math.max(timeoutMs, ...session.timeoutsMs) + 2 * config.tickTimeMs;
      verdict.require(
        "ExpiryNotLate",
        isInTime(session.activeMs, dueMs),
        () =>
          `${session} with a timeout of ${timeoutMs} ms lives after ` +
          `${waitedMs(session.activeMs)} ms`,
      );
    }
    for (const [path, node] of tree.nodes) {
      if (node.owner === null || !tree.isRemovable(path, clock.wallMs, config.unusedContainerMs)) {
        continue;
      }
      const sinceMs = this.#removableSinceMs.get(node) ?? clock.nowMs;
      this.#removableSinceMs.set(node, sinceMs);
      verdict.require(
        "RemovalNotLate",
        isInTime(sinceMs, config.containerCheckIntervalMs),
        () => `${path} has been removable for ${waitedMs(sinceMs)} ms`,
      );
    }
  }
}

/**
 * Evaluates two theorems of the proof during a simulated run: an epoch has one leader, and a leader
 * has everything that earlier epochs have committed. The refinement check otherwise tests only the
 * guards of actions, and those imply the theorems only if nobody changes a server's files or edits
 * the members.
 *
 * As in the proof, k and l are leaders, d and e are epochs, and h is a history.
 */
import { ZAB_RESULTS } from "../../spec/proof/protocol.ts";
import { committed } from "../../spec/proof/zab-state.ts";
import { describeBindings, describeReads } from "./abstract-state/describe.ts";
import type { Bindings, State } from "./abstract-state/state.ts";
import { freeNames } from "./abstract-state/terms.ts";
import type { Judge } from "./actor.ts";

export class TheoremWatch {
  readonly #state: State;

  /** The epochs that have had a leader so far. */
  readonly #begun: number[];

  /** @param begun gets each epoch that begins */
  constructor(state: State, begun: number[]) {
    this.#state = state;
    this.#begun = begun;
  }

  /** To be called when l has begun to lead epoch e. */
  led(judge: Judge, l: number, e: number): void {
    for (const k of this.#state.interpretation.domain("Server")) {
      this.#expect(judge, "lead", "OneLeaderPerEpoch", { l, k, e });
    }

    for (const d of this.#begun) {
      this.#expect(judge, "lead", "LeaderCompleteness", {
        d,
        h: this.#state.read(committed.declaration, [d]),
        e,
      });
    }

    this.#begun.push(e);
  }

  /** To be called when a server has applied h in epoch d. Later epochs may have begun already. */
  delivered(judge: Judge, d: number, h: number): void {
    for (const e of this.#begun) {
      if (e > d) this.#expect(judge, "deliver", "LeaderCompleteness", { d, h, e });
    }
  }

  #expect(
    judge: Judge,
    action: "lead" | "deliver",
    name: "OneLeaderPerEpoch" | "LeaderCompleteness",
    bindings: Bindings,
  ): void {
    const state = this.#state;
    const theorem = ZAB_RESULTS[name]!;
    if (state.evaluate(theorem, bindings)) return;

    const names = freeNames(theorem);
    const facts = describeReads(state, [theorem], names, bindings).join("; ");
    judge.wrong(
      action,
      `${action} breaks ${name} for ` +
        `${describeBindings(state.interpretation, names, bindings)}: ${facts}.`,
    );
  }
}

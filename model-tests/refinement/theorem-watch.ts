/**
 * Evaluates two theorems of the proof during a simulated run: an epoch has one leader, and a leader
 * has everything that earlier epochs have committed. The refinement check otherwise tests only the
 * guards of actions, and those imply the theorems only without a reconfig or an emptied disk.
 *
 * As in the proof, k and l are leaders, d and e are epochs, and h is a history.
 */
import { ZAB_PROOF } from "../../spec/proof/zab.proof.ts";
import { committed } from "../../spec/proof/zab.ts";
import { describeBindings, describeReads } from "../proof/describe.ts";
import type { Bindings, State } from "../proof/state.ts";
import { freeNames } from "../proof/terms.ts";
import type { Judge } from "./actor.ts";

const THEOREMS = { ...ZAB_PROOF.oneLeader.theorems, ...ZAB_PROOF.nothingIsLost.theorems };

export class TheoremWatch {
  readonly #state: State;

  /** The epochs that have had a leader so far. */
  readonly #begun: number[] = [];

  constructor(state: State) {
    this.#state = state;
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
    name: keyof typeof THEOREMS,
    bindings: Bindings,
  ): void {
    const state = this.#state;
    const theorem = THEOREMS[name];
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

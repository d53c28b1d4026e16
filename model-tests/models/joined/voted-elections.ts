/**
 * Elections for the Zab models, in place of the oracle: each server's production election chart and
 * their channels (election-net.ts). The peer chart starts an election, and the election chart's
 * decision is the peer chart's next event in the same step, as in EnsembleMember
 * (src/server/replication/ensemble-member.ts).
 *
 * `words` is a state of the model, and `i` and `j` are servers, counted from 0.
 */

import type { Epoch, Zxid } from "../../../spec/vocabulary.ts";
import type { Words } from "../../model-checker/model.ts";
import type { ElectionNet } from "../election/election-net.ts";
import type { ElectionSteps, Elections } from "../zab/elections.ts";
import { type ActionKind, actionOf, crashesIn, type ZabLayout } from "../zab/layout.ts";

export interface VoteBounds {
  /** Ids of servers that start later than the others. */
  readonly late: readonly number[];
  /** States in which a server is in a later round than this are excluded. */
  readonly rounds: number;
  /** Whether a server that has finished its election receives votes at once. */
  readonly prompt: boolean;
}

export class VotedElections implements Elections {
  readonly #net: ElectionNet;
  readonly #bounds: VoteBounds;
  readonly #at: ZabLayout;

  constructor(net: ElectionNet, bounds: VoteBounds, at: ZabLayout) {
    this.#net = net;
    this.#bounds = bounds;
    this.#at = at;
  }

  /**
   * All servers but the late ones start their election at the same time, with open channels.
   * `voteOf` gives the history with which a server votes.
   */
  start(
    words: Words,
    voteOf: (server: number) => { readonly zxid: number; readonly epoch: number },
  ): void {
    const net = this.#net;
    net.clear(words);

    const awake = Array.from({ length: net.size }, (_, i) => i).filter(
      (i) => !this.#bounds.late.includes(i + 1),
    );
    for (const i of awake) for (const j of awake) if (j < i) net.raise(words, i, j);

    for (const i of awake) {
      const { zxid, epoch } = voteOf(i);
      net.look(words, i, zxid as Zxid, epoch as Epoch);
    }
    this.#forget(words);
  }

  successors(words: Words, steps: ElectionSteps): void {
    const net = this.#net;
    for (let i = 0; i < net.size; i++) {
      if (!net.isRunning(words, i)) {
        this.#step(steps, "start", i, 0, (next) => this.#start(next, i, steps.info(i).vote));
        continue;
      }

      for (let j = 0; j < net.size; j++) {
        if (i !== j && net.underWay(words, j, i) !== 0) {
          this.#step(steps, "hear", i, j, (next) => net.deliver(next, i, j));
        }
      }

      // Timers are assumed to be slower than messages, so a server's timer fires only while no
      // message to it is in transit.
      if (net.isAddressed(words, i)) continue;
      for (const { id, event } of net.voters.timers(net.state(words, i))) {
        this.#step(steps, id.includes("finalizeWait") ? "wait's end" : "repeat", i, 0, (next) =>
          net.step(next, i, event),
        );
      }
    }
  }

  tidy(words: Words, steps: ElectionSteps): void {
    let mayDeliver = this.#bounds.prompt;
    while (mayDeliver) mayDeliver = this.#deliverToSettled(words, steps);

    this.#forget(words);
  }

  /**
   * Delivers messages to servers that have finished their election.
   * @returns whether there were any
   */
  #deliverToSettled(words: Words, steps: ElectionSteps): boolean {
    const net = this.#net;
    let delivered = false;

    for (let i = 0; i < net.size; i++) {
      for (let j = 0; j < net.size; j++) {
        if (i === j || net.server(words, i).phase !== "settled") continue;
        if (net.underWay(words, j, i) === 0) continue;

        net.outvoted = -1;
        net.deliver(words, i, j);
        if (net.outvoted !== -1) steps.outvoted(words, i);
        delivered = true;
      }
    }

    return delivered;
  }

  /** Only a restart opens new channels here, so without crashes no message is sent again. */
  #forget(words: Words): void {
    if (crashesIn(words[this.#at.budget] as number) === 0) this.#net.forget(words);
  }

  isQuiet(words: Words): boolean {
    const net = this.#net;
    for (let i = 0; i < net.size; i++) {
      if (net.isAddressed(words, i) && net.isRunning(words, i)) return false;
      if (net.voters.timers(net.state(words, i)).some(({ id }) => id.includes("finalizeWait"))) {
        return false;
      }
    }
    return true;
  }

  isWithin(words: Words): boolean {
    for (let i = 0; i < this.#net.size; i++) {
      if (this.#net.server(words, i).round > this.#bounds.rounds) return false;
    }
    return true;
  }

  // ---- notifications from servers to their elections

  looks(words: Words, server: number, zxid: Zxid, currentEpoch: Epoch): void {
    this.#net.look(words, server, zxid, currentEpoch);
  }

  serves(words: Words, server: number, epoch: Epoch): void {
    this.#net.established(words, server, epoch);
  }

  dies(words: Words, server: number): void {
    this.#net.crash(words, server);
  }

  /** Starts a server's election, and connects it to all running servers in the same step. */
  #start(
    words: Words,
    i: number,
    { zxid, epoch }: { readonly zxid: number; readonly epoch: number },
  ): void {
    const net = this.#net;
    net.disconnect(words, i);
    net.look(words, i, zxid as Zxid, epoch as Epoch);
    for (let j = 0; j < net.size; j++) {
      if (j !== i && net.isRunning(words, j)) net.connect(words, i, j);
    }
  }

  /** Emits a step of server `i`'s election, in which its peer chart also learns of any result. */
  #step(
    steps: ElectionSteps,
    kind: ActionKind,
    i: number,
    j: number,
    change: (next: Words) => void,
  ): void {
    const net = this.#net;
    const next = steps.fresh();
    net.decision = 0;
    net.outvoted = -1;
    change(next);

    if (net.outvoted !== -1) steps.outvoted(next, i);
    const { decision } = net;
    if (decision !== 0) steps.elected(next, i, net.server(next, i).vote.leader - 1);
    steps.emit(next, actionOf(kind, i, j, decision));
  }
}

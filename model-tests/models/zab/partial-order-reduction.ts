/**
 * A reduction of the search: some steps are executed at once, because their timing cannot make a
 * difference. The receipt of a packet by a learner is quiet if
 * - it changes only the learner's memory: it sends nothing, and no property sees the difference;
 * - it commutes with everything else that can happen to the learner: with the end of its connection
 *   and with crashes (which erase the effect), and with every answer of its disk, after which it is
 *   still quiet.
 * Nothing else happens to a learner, and other servers interact with it only through queues. So
 * whatever can happen in a skipped state can also happen after the receipt, with the same result
 * (confluence).
 *
 * This is not assumed: it is computed for each local state and packet with the same steps that the
 * search uses, so it also holds for mutants.
 *
 * For a leader, two kinds of steps are quiet, because no later event can make them matter again:
 * - an ack that changes nothing, because its txn is committed or was already acknowledged;
 * - the end of a connection on which nothing more will arrive and whose acks count only for
 *   committed txns.
 *
 * `partial-order-reduction.test.ts` visits every state of small ensembles and shows for each step
 * that the reduced search has the same step.
 */

import { PairMemo } from "../../model-checker/local-machine.ts";
import type { AbstractStates } from "./abstract.ts";
import type { QuietSteps, ServerInfo, ZabMachines } from "./machines.ts";
import type { ServerEvent } from "./server/server-state.ts";

const NO = 0;
const YES = 1;

export class PartialOrderReduction implements QuietSteps {
  readonly #machines: ZabMachines;
  readonly #states: AbstractStates;
  readonly #known = new PairMemo();
  readonly #oldNews = new PairMemo();
  readonly #over = new PairMemo();
  readonly #gone: number;

  constructor(machines: ZabMachines, states: AbstractStates) {
    this.#machines = machines;
    this.#states = states;
    this.#gone = machines.serverEvent({ type: "LEADER_GONE" });
  }

  /** Whether a learner in the state `server` can take a packet at once; `take` is that event. */
  isQuiet(server: number, take: number): boolean {
    const known = this.#known.get(server, take);
    if (known !== -1) return known === YES;

    const quiet = this.#judge(server, take);
    this.#known.set(server, take, quiet ? YES : NO);
    return quiet;
  }

  /** Whether a leader in the state `server` neither changes nor sends anything at `take`. */
  isOldNews(server: number, take: number): boolean {
    const known = this.#oldNews.get(server, take);
    if (known !== -1) return known === YES;

    const { machine } = this.#machines.servers;
    const step = machine.step(server, take);
    const isOld = machine.next(step) === server && machine.outputs(step).length === 0;
    this.#oldNews.set(server, take, isOld ? YES : NO);
    return isOld;
  }

  /**
   * Whether a leader in the state `server` can notice the end of a learner's connection at once;
   * `gone` is that event.
   */
  isOver(server: number, learner: number, gone: number): boolean {
    const known = this.#over.get(server, gone);
    if (known !== -1) return known === YES;

    const { machine } = this.#machines.servers;
    const acked = machine.snapshots.get(server).leader?.broadcast?.ackedUpTo ?? [];
    const isOver =
      acked.every(([id]) => id !== learner + 1) &&
      machine.outputs(machine.step(server, gone)).every(({ type }) => type === "leaderCloses") &&
      this.#looksTheSame(server, this.#next(server, gone));
    this.#over.set(server, gone, isOver ? YES : NO);
    return isOver;
  }

  #looksTheSame(server: number, after: number): boolean {
    return (
      this.#machines.viewNumber(server, this.#states) ===
      this.#machines.viewNumber(after, this.#states)
    );
  }

  #judge(server: number, take: number): boolean {
    // The receipt must be invisible: no outputs, the same view, and the same possible steps.
    const { machine } = this.#machines.servers;
    if (machine.outputs(machine.step(server, take)).length > 0) return false;
    const after = this.#next(server, take);
    if (!this.#looksTheSame(server, after)) return false;
    const before = this.#machines.serverInfo(server);
    if (JSON.stringify(before) !== JSON.stringify(this.#machines.serverInfo(after))) return false;

    // It must also commute with everything else that can happen to the learner.
    return (
      endings(before).every((event) =>
        this.#isForgotten(server, after, this.#machines.serverEvent(event)),
      ) &&
      this.#isForgotten(server, after, this.#gone) &&
      answers(before).every((event) =>
        this.#commutes(server, after, take, this.#machines.serverEvent(event)),
      )
    );
  }

  /** Whether the event leads to the same state and outputs, with or without the packet. */
  #isForgotten(server: number, after: number, event: number): boolean {
    return (
      this.#next(server, event) === this.#next(after, event) &&
      this.#sameOutputs(server, after, event)
    );
  }

  /** Whether the packet and the event give the same result in either order. */
  #commutes(server: number, after: number, take: number, event: number): boolean {
    const other = this.#next(server, event);
    return (
      this.#sameOutputs(server, after, event) &&
      this.#next(other, take) === this.#next(after, event) &&
      this.isQuiet(other, take)
    );
  }

  #next(server: number, event: number): number {
    const { machine } = this.#machines.servers;
    return machine.next(machine.step(server, event));
  }

  #sameOutputs(server: number, after: number, event: number): boolean {
    const { machine } = this.#machines.servers;
    const outputs = (of: number): string =>
      JSON.stringify(machine.outputs(machine.step(of, event)));
    return outputs(server) === outputs(after);
  }
}

/** Events after which the learner remembers nothing of its leader's packets. */
function endings({ unsynced }: ServerInfo): ServerEvent[] {
  return Array.from({ length: unsynced + 1 }, (_, kept) => ({ type: "CRASH", kept }) as const);
}

/** The answers that the learner's disk still owes. */
function answers(info: ServerInfo): ServerEvent[] {
  const events: ServerEvent[] = [];
  if (info.logSyncs) events.push({ type: "LOG_SYNCED" });
  if (info.epochWrites) events.push({ type: "EPOCH_WRITTEN" });
  if (info.truncates) events.push({ type: "TRUNCATED" });
  if (info.snapshots) events.push({ type: "SNAPSHOT_STEP" });
  return events;
}

/**
 * Generates paths from the learner-handler chart, which describes the link between a leader and one
 * learner. The server under test is either end of that link. In each state of the chart a path may
 * also propose, commit, break the link, or crash one side.
 */
import type { AnyMachineSnapshot } from "xstate";
import { ChartCoverage } from "../../model-tests/checker/chart-coverage.ts";
import { listedIn, PairGraph } from "../../model-tests/conformance/paths/pair-graph.ts";
import { learnerHandlerMachine } from "../../spec/ensemble/learner-handler.machine.ts";
import { makeZxid } from "../../spec/vocabulary.ts";
import type { Random } from "../../src/testing/random.ts";

/** Those in capitals are events of the chart. */
export const STEPS = {
  "peer-leads": "A peer is elected. The server is its learner.",
  "server-leads": "The server is elected. Its learner is a peer that has been away.",
  EPOCH_ANNOUNCED: "A quorum has reached the leader, which chooses its epoch.",
  SYNCHRONIZE: "A quorum has accepted the epoch.",
  SERVING: "A quorum has acknowledged NEWLEADER.",
  FOLLOWERINFO: "The learner connects.",
  ACKEPOCH: "The learner's ACKEPOCH arrives.",
  HISTORY_SENT: "NEWLEADER arrives.",
  ACK: "The learner's ack arrives.",
  propose: "The leader proposes a txn, which no peer logs yet.",
  "propose-many": "The leader proposes hundreds of txns, which no peer logs yet.",
  commit: "The peers log what was proposed, so that it is committed.",
  "link-breaks": "The link between the leader and its learner breaks.",
  "server-crashes": "The server is killed, and starts again.",
  "peers-crash": "All peers are killed, and start again.",
} as const;
export type Step = keyof typeof STEPS;
export const STEP_NAMES = Object.keys(STEPS) as Step[];

/** What a leader decides with a quorum, in this order. */
export const DECISIONS: readonly Step[] = ["EPOCH_ANNOUNCED", "SYNCHRONIZE", "SERVING"];
export const FAULTS: readonly Step[] = ["link-breaks", "server-crashes", "peers-crash"];

/** Where a path has come to. */
export interface Position {
  readonly chart: AnyMachineSnapshot;
  readonly leader: "peer" | "server" | null;
  readonly decisions: number;
  readonly hasProposal: boolean;
  /**
   * The rest is an estimate, which only tells situations apart: whether the server lacks committed
   * txns, or has some that are lost.
   */
  readonly isBehind: boolean;
  readonly isAhead: boolean;
  /** The last thing that has happened to txns while the link is in this state. */
  readonly traffic: "none" | "proposed" | "acknowledged" | "committed";
}

const INPUT = { epochAnnounced: null, synchronizing: false, serving: false, initLimitMs: 1 };
const graph = new PairGraph(learnerHandlerMachine, INPUT, new ChartCoverage(learnerHandlerMachine));
const DATA = {
  sid: 1,
  acceptedEpoch: 0,
  currentEpoch: 0,
  lastZxid: 0,
  epoch: 1,
  zxid: makeZxid(1, 0),
};
const stepped = (chart: AnyMachineSnapshot, type: Step) =>
  graph.after(chart, { ...DATA, type }).snapshot;

const NO_LEADER = {
  chart: graph.first.snapshot as AnyMachineSnapshot,
  leader: null,
  decisions: 0,
  hasProposal: false,
  traffic: "none",
} as const;
export const START: Position = { ...NO_LEADER, isBehind: false, isAhead: false };

/** null if the step is not possible there. */
export function after(from: Position, step: Step): Position | null {
  const { chart, leader, decisions, hasProposal, traffic } = from;
  if (step === "peer-leads" || step === "server-leads") {
    if (leader !== null) return null;
    return step === "peer-leads"
      ? { ...from, leader: "peer" }
      : from.isBehind
        ? null
        : { ...START, leader: "server" };
  }
  if (leader === null) return null;
  const isEstablished = decisions === DECISIONS.length;
  const isStreaming = chart.matches("streaming");
  const receives = !chart.hasTag("handshake");
  // What the server is left with if the link ends here.
  const left = {
    ...from,
    isAhead: from.isAhead && !receives,
    isBehind: from.isBehind || (leader === "peer" && traffic === "committed" && !isStreaming),
  };
  const unlinked = {
    ...left,
    chart: DECISIONS.slice(0, decisions).reduce(stepped, START.chart),
    traffic: "none",
  } as const;
  switch (step) {
    case "propose":
    case "propose-many":
      return isEstablished && !hasProposal
        ? { ...from, hasProposal: true, traffic: receives ? "proposed" : "none" }
        : null;
    case "commit":
      if (!hasProposal) return null;
      if (receives) return { ...from, hasProposal: false, traffic: "committed" };
      return { ...from, hasProposal: false, isBehind: leader === "peer" };
    case "link-breaks":
      return chart.matches("awaitingInfo") ? null : unlinked;
    case "server-crashes":
      return leader === "peer" ? unlinked : { ...from, ...NO_LEADER };
    case "peers-crash":
      // A leader without a quorum would wait for initLimit.
      if (leader === "server" && !isEstablished) return null;
      return { ...left, ...NO_LEADER, isAhead: left.isAhead || traffic === "acknowledged" };
  }
  if (!listedIn(chart).includes(step)) return null;
  if (step === "ACK" && isStreaming) {
    return leader === "peer" && traffic === "proposed"
      ? { ...from, traffic: "acknowledged" }
      : null;
  }
  const isDecision = DECISIONS.includes(step);
  const next = stepped(chart, step);
  if (isDecision ? DECISIONS[decisions] !== step : next.value === chart.value) return null;
  // A leader that is not established would yield to a longer history.
  if (step === "ACKEPOCH" && from.isAhead && !isEstablished) return null;
  const synchronized = step === "ACK" && { isBehind: false, isAhead: false };
  return {
    ...from,
    chart: next,
    decisions: decisions + Number(isDecision),
    traffic: "none",
    ...synchronized,
  };
}

const keyOf = ({
  chart,
  leader,
  decisions,
  hasProposal,
  isBehind,
  isAhead,
  traffic,
}: Position): string =>
  [chart.value, leader, decisions, hasProposal, isBehind, isAhead, traffic].join();

/** A shortest path to each position, by its key. */
function waysFrom(
  start: Position,
  steps: () => readonly Step[],
): Map<string, { readonly end: Position; readonly path: Step[] }> {
  const ways = new Map([[keyOf(start), { end: start, path: [] as Step[] }]]);
  for (const { end: from, path } of ways.values()) {
    for (const step of steps()) {
      const end = after(from, step);
      if (end !== null && !ways.has(keyOf(end))) {
        ways.set(keyOf(end), { end, path: [...path, step] });
      }
    }
  }
  return ways;
}

const SHORTEST = waysFrom(START, () => STEP_NAMES);

/** The steps that are possible one after the other, and where they lead. */
export function walked(steps: readonly Step[]): { readonly end: Position; readonly path: Step[] } {
  let end = START;
  const path = steps.filter((step) => {
    const next = after(end, step);
    end = next ?? end;
    return next !== null;
  });
  return { end, path };
}

export const shortcutFor = (path: readonly Step[]): Step[] =>
  SHORTEST.get(keyOf(walked(path).end))!.path;

/** A transition tour: it goes on until every step has been taken at every position. */
export class Tour {
  readonly #open = new Map<string, readonly [position: string, step: Step]>();
  readonly #random: Random;
  readonly size: number;

  constructor(random: Random) {
    this.#random = random;
    for (const [key, { end }] of SHORTEST) {
      for (const step of STEP_NAMES) {
        if (after(end, step) !== null) this.#open.set(key + step, [key, step]);
      }
    }
    this.size = this.#open.size;
  }

  get left(): number {
    return this.#open.size;
  }

  /**
   * A path from the start through some of the open steps. Each counts as taken when it has been
   * drawn.
   */
  *path(targets: number): Generator<Step> {
    const random = this.#random;
    // A crash and a large write take long, so they are seldom a mere way to somewhere.
    const cheap = () =>
      random
        .shuffled(STEP_NAMES)
        .filter((it) => (it !== "server-crashes" && it !== "propose-many") || random.chance(0.1));
    let position = START;
    for (let left = targets; left > 0 && this.left > 0; left--) {
      const [key, last] = random.pick([...this.#open.values()]);
      const way =
        waysFrom(position, cheap).get(key) ?? waysFrom(position, () => STEP_NAMES).get(key)!;
      for (const step of [...way.path, last]) {
        this.#open.delete(keyOf(position) + step);
        position = after(position, step)!;
        yield step;
      }
    }
  }
}

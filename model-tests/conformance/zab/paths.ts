/**
 * Generates the paths that the check `zab` plays against one real server. A path is a
 * sequence of steps through the learner-handler chart, which describes the link between a leader
 * and one learner. The server under test is either end of that link. In each state of the chart a
 * path may also propose, commit, break the link, or crash one side.
 */
import type { AnyMachineSnapshot } from "xstate";
import { ChartCoverage } from "../../../harness/chart-coverage.ts";
import { learnerHandlerMachine } from "../../../spec/ensemble/learner-handler.machine.ts";
import { makeZxid } from "../../../spec/vocabulary.ts";
import type { Random } from "../../../src/testing/random.ts";
import { listedIn, PairGraph } from "../../model-based/pair-graph.ts";

/** Each step with its description. Those in capitals are events of the chart. */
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

/** The abstract state that a path has reached. It decides which steps are possible next. */
export interface Position {
  /** The state of the learner-handler chart. */
  readonly chart: AnyMachineSnapshot;
  readonly leader: "peer" | "server" | null;

  /** How many of the `DECISIONS` the leader has made. */
  readonly decisions: number;

  /** Whether something is proposed and not committed yet. */
  readonly hasProposal: boolean;

  /**
   * Whether the server lacks committed txns, and whether it has txns that are lost. These and
   * `traffic` are estimates, which only serve to tell situations apart.
   */
  readonly isBehind: boolean;
  readonly isAhead: boolean;

  /** The last thing that has happened to txns while the link is in this state. */
  readonly traffic: "none" | "proposed" | "acknowledged" | "committed";
}

const INPUT = { epochAnnounced: null, synchronizing: false, serving: false, initLimitMs: 1 };
const graph = new PairGraph(learnerHandlerMachine, INPUT, new ChartCoverage(learnerHandlerMachine));

/** The fields of every event. Their values do not matter for the shape of a path. */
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

/** The position after a step; null if the step is not possible at `from`. */
export function after(from: Position, step: Step): Position | null {
  const { chart, leader, decisions, hasProposal, traffic } = from;
  if (step === "peer-leads" || step === "server-leads") {
    if (leader !== null) return null;
    if (step === "peer-leads") return { ...from, leader: "peer" };

    // A server that lacks committed txns cannot win an election.
    return from.isBehind ? null : { ...START, leader: "server" };
  }

  if (leader === null) return null;
  const isEstablished = decisions === DECISIONS.length;
  const isStreaming = chart.matches("streaming");
  const receives = !chart.hasTag("handshake");

  // What the server is left with if the link ends here.
  const ifLinkEnds = {
    ...from,
    isAhead: from.isAhead && !receives,
    isBehind: from.isBehind || (leader === "peer" && traffic === "committed" && !isStreaming),
  };
  const unlinked = {
    ...ifLinkEnds,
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
      return {
        ...ifLinkEnds,
        ...NO_LEADER,
        isAhead: ifLinkEnds.isAhead || traffic === "acknowledged",
      };
  }

  // All other steps are events of the chart.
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

/** A shortest path to each position, by its key. It searches breadth first, through `steps`. */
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

/**
 * Takes these steps from the start, and skips impossible ones. Returns those taken, and the end.
 */
export function walk(steps: readonly Step[]): { readonly end: Position; readonly path: Step[] } {
  let end = START;
  const path: Step[] = [];
  for (const step of steps) {
    const next = after(end, step);
    if (next === null) continue;
    end = next;
    path.push(step);
  }
  return { end, path };
}

/** A shortest path that ends at the same position as this one. */
export const shortcutFor = (path: readonly Step[]): Step[] =>
  SHORTEST.get(keyOf(walk(path).end))!.path;

/** A transition tour: it goes on until every step has been taken at every position. */
export class Tour {
  /** The pairs of a position and a step that have not been taken yet. */
  readonly #open = new Map<string, readonly [position: string, step: Step]>();
  readonly #random: Random;

  /** The number of all such pairs. */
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
   * Yields a path from the start through `targets` of the open steps. A step counts as taken when
   * it has been yielded.
   */
  *path(targets: number): Generator<Step> {
    const random = this.#random;

    // A crash and a large write take long, so they are seldom used only to get somewhere.
    const cheap = () =>
      random
        .shuffled(STEP_NAMES)
        .filter(
          (step) => (step !== "server-crashes" && step !== "propose-many") || random.chance(0.1),
        );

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

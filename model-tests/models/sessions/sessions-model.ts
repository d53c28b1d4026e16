/**
 * The model of the searches `sessions`: production's code for sessions (src/server/sessions) in
 * every order of its inputs, with discrete time. All states share one `World`. The successors of a
 * state are found by taking a step and undoing it.
 */
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import { THRESHOLDS } from "../../../src/common/threshold.ts";
import { always, type Model, sometimes } from "../../model-checker/model.ts";
import { type PlainStep, plainModel } from "../../model-checker/plain-model.ts";
import { type SessionBounds, STEP_KINDS } from "./bounds.ts";
import { PROPERTIES, type Property } from "./ghost.ts";
import { keyOf, type Relevance, save } from "./object-graph.ts";
import { type Step, stepsOf, take } from "./steps.ts";
import { SESSION, TICK_MS, TIMEOUT_MS } from "./vocabulary.ts";
import { World } from "./world.ts";

/** Situations that show that a search has reached the races that it is for. */
const GOALS = {
  "the session expires": ({ ghost }: World) => ghost.hasExpired,
  "output waits for a lease": ({ connections }: World) =>
    connections.some(({ lease }) => lease.withholdsOutput),
  "a confirmation names the session": ({ servers }: World) =>
    servers.some(({ downward }) =>
      downward.some((it) => it.type === "renewed" && it.expiring?.length),
    ),
  "too many sessions expire to be named": ({ servers }: World) =>
    servers.some(({ downward }) =>
      downward.some((it) => it.type === "renewed" && it.expiring === null),
    ),
  "a client is answered before its move": ({ connections }: World) =>
    connections.some(({ awaitsMove }) => awaitsMove),
  "a late write is rejected": ({ log }: World) =>
    log.some(({ type, cxid }) => type === OpCode.error && cxid > 0),
  "a write behind a ConnectRequest is committed": ({ log }: World) =>
    log.some(({ write }) => write === "set"),
  "a local session is upgraded": ({ log }: World) => log.length > 1 && log[0]!.cxid === 0,
  "a write takes another way": ({ strays }: World) => strays.length > 0,
  "a third leader has a floor": ({ leader }: World) =>
    leader.epoch === 3 && leader.server.floor.remainingMs(leader.epoch) > 0,
};
type Goal = keyof typeof GOALS;

export interface SessionSearch extends SessionBounds {
  readonly name: string;
  readonly goals: readonly Goal[];
}

interface State {
  readonly key: string;
  readonly budget: World["budget"];

  /** Puts the world into this state. It is dropped after its use, because it takes much memory. */
  restore: (() => void) | null;

  /** The state before, and the index of the step from there. */
  readonly from: State | null;
  readonly step: number;

  readonly violated: Property | null;
  readonly goals: readonly Goal[];
}

/** No rule tells apart two times that are both this old. */
const HORIZON_MS = TIMEOUT_MS + TICK_MS;

/** It is lowered during each step, so that two sessions are too many for a confirmation. */
const NAMED_SESSIONS = THRESHOLDS.get("named sessions")!;

const RELEVANT = new Map<string, Relevance>([
  // These are only for the log.
  ["heardAtMs", () => null],
  ["heardBy", () => null],

  // `stateOf` compares budgets.
  ["budget", () => null],

  // They confirm and commit nothing.
  ["formerLeaders", () => null],

  // A floor that has passed delays nothing.
  [
    "untilMs",
    (value: unknown, _: unknown, nowMs: number) =>
      value instanceof Map ? [...value].filter(([, untilMs]) => untilMs > nowMs) : value,
  ],

  // The next wait sets this again.
  [
    "waitBeganMs",
    (ms: number, leases: { awaitsConfirmation: boolean; upstream: unknown }) =>
      leases.awaitsConfirmation || leases.upstream === null ? ms : null,
  ],
]);

export function sessionsModel(search: SessionSearch): Model<State> {
  const world = new World(search);
  const reset = save(world);
  const parts = Object.keys(world.budget) as (keyof World["budget"])[];
  const statesByKey = new Map<string, State[]>();

  const stateOf = (from: State | null, step: number): State => {
    const key = keyOf(world, { nowMs: world.nowMs, horizonMs: HORIZON_MS, relevant: RELEVANT });
    const alike = statesByKey.getOrInsert(key, []);

    // A state that differs only by a larger budget has all the runs of this one.
    const known = alike.find(({ budget }) => parts.every((it) => budget[it]! >= world.budget[it]!));
    if (known !== undefined) return known;

    alike.push({
      key: `${key} ${alike.length}`,
      budget: { ...world.budget },
      restore: save(world),
      from,
      step,
      violated: world.ghost.violated,
      goals: search.goals.filter((goal) => GOALS[goal](world)),
    });
    return alike.at(-1)!;
  };

  const attempt = (step: Step): void => {
    NAMED_SESSIONS.value = NAMED_SESSIONS.loweredValue;
    try {
      take(world, step);
    } catch {
      world.ghost.require("NoComplaint", false);
    }
    NAMED_SESSIONS.value = NAMED_SESSIONS.defaultValue;
  };

  const visit = ({ from, step }: State): void => {
    if (from === null) return reset();
    visit(from);
    attempt(stepsOf(world)[step]!);
  };

  const steps = (state: State): PlainStep<State>[] => {
    (state.restore ?? (() => visit(state)))();
    const undo = state.restore ?? save(world);
    state.restore = null;

    return stepsOf(world).map((step, index) => {
      const [action, detail] = step;
      if (index > 0) undo();
      attempt(step);
      return { action, detail, next: stateOf(state, index) };
    });
  };

  return plainModel<State>({
    name: `sessions/${search.name}`,
    initial: [stateOf(null, 0)],
    actions: Object.keys(STEP_KINDS),
    steps,
    key: ({ key }) => key,
    properties: {
      always: PROPERTIES.map((name) => always(name, ({ violated }) => violated !== name)),
      sometimes: search.goals.map((goal) => sometimes(goal, ({ goals }) => goals.includes(goal))),
    },
    facts(state) {
      visit(state);
      return factsOf(world);
    },
  });
}

/** What a trace shows of a state. */
function factsOf({ leader, log, connections }: World): Map<string, string> {
  const facts = new Map([
    ["leader", `s${leader.server.id} in epoch ${leader.epoch}`],
    ["session", leader.authority.tracker.sessions.get(SESSION)?.stateName ?? "unknown"],
    ["txns", `${log.length} committed, ${leader.proposals.length} proposed`],
  ]);

  for (const { socket, phase, output } of connections) {
    facts.set(`connection ${socket}`, output === null ? phase : `${phase}, output waits`);
  }
  return facts;
}

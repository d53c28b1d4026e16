/**
 * The model of a contender: a client's call that waits for a lock, a permit or the leadership, and
 * then holds it. It runs production's contender chart (spec/recipes), with simple models of the
 * client, the caller and the servers around it.
 *
 * Time passes in ticks, each a fifth of the session timeout T. All other contenders are one node,
 * the "rival", which may be ahead in the queue. Faults are not bounded. The code that performs the
 * chart's effects is checked in model-tests/simulator/recipes.
 */
import type { SnapshotFrom } from "xstate";
import {
  CONTENDER_INVARIANTS,
  type ContenderView,
} from "../../spec/invariants/contender.invariants.ts";
import {
  type ContenderEffect,
  type ContenderEvent,
  contenderMachine,
} from "../../spec/recipes/contender.machine.ts";
import {
  effectsIn,
  initialStep,
  type StepResult,
  step,
} from "../../src/common/charts/chart-step.ts";
import { always, type Model, reachable, sometimes } from "../model-checker/model.ts";
import { type PlainStep, plainModel } from "../model-checker/plain-model.ts";
import type { Search } from "../model-checker/search.ts";

type Machine = typeof contenderMachine;

const TIMEOUT_TICKS = 5;
/** The first tick after 2T/3, the time for which servers promise to keep a silent session. */
const EXPIRY_TICKS = 4;

const CONTENDER_BOUNDS =
  "1 contender and 1 rival; any number of delays, breaks, expiries and deletions";
const CALLER_IS_ANSWERED = "CallerIsAnswered";
const CLEANS_UP = "CleansUp";

/** The request that the chart has made and that is not answered yet. */
interface Work {
  readonly type: ContenderEffect["type"];
  /** null until a server has executed it. */
  readonly answer: ContenderEvent["type"] | null;
  readonly ageTicks: number;
}

interface State {
  readonly chart: SnapshotFrom<Machine>;

  /** Ticks left, by the event that the timer sends. */
  readonly timers: Readonly<Record<string, number>>;

  readonly work: Work | null;
  readonly caller: "waits" | "holds" | "stopped" | "refused" | "left";
  readonly client: "connected" | "disconnected" | "ended";

  /** The nodes in the lock's queue. "old": of a session that the client has given up. */
  readonly queue: readonly ("rival" | "own" | "old")[];
  /** Whether the servers have expired the session. */
  readonly expired: boolean;

  /** Ticks since the leader last answered this session. */
  readonly quietTicks: number;

  /** Whether the contender watches its own node. */
  readonly watched: boolean;
  readonly hasUnnoticedDeletion: boolean;

  // Recorded for the invariants: see `ContenderView`.
  readonly timedOut: boolean;
  readonly wasSlow: boolean;
  readonly removedNodeAtTimeout: boolean;
}

export const CONTENDER_SEARCHES: readonly Search[] = [
  {
    name: "contender/one",
    bounds: CONTENDER_BOUNDS,
    length: "quick",
    load: async () => contenderModel(),
  },
];

function contenderModel(): Model<State> {
  const send = (state: State, event: { readonly type: string }): State =>
    state.chart.status === "active"
      ? performed(state, step(contenderMachine, state.chart, event as ContenderEvent))
      : state;

  const start = initialStep(contenderMachine);
  const blank: State = {
    chart: start.snapshot,
    timers: {},
    work: null,
    caller: "waits",
    client: "connected",
    queue: [],
    expired: false,
    quietTicks: 0,
    watched: false,
    hasUnnoticedDeletion: false,
    timedOut: false,
    wasSlow: false,
    removedNodeAtTimeout: false,
  };

  const isClean = ({ chart }: State) => chart.status === "done";

  return plainModel<State>({
    name: "contender",
    initial: [performed(blank, start)],
    actions: [
      ...FAULTS,
      "Timer",
      "Tick",
      "Execute",
      "Answer",
      "Event",
      "Reconnect",
      "Rival leaves",
      "Old node goes",
    ],
    faults: FAULTS,
    steps: (state) => stepsOf(state, send),
    key: (state) => JSON.stringify({ ...state, chart: [state.chart.value, state.chart.context] }),
    properties: {
      always: CONTENDER_INVARIANTS.map(({ id, name, holds }) =>
        always(`${id} ${name}`, (state) => holds(viewOf(state))),
      ),
      sometimes: [
        sometimes("a holder is suspended", ({ chart }) => chart.matches({ held: "suspended" })),
        sometimes(
          "the session of a former holder expires",
          ({ expired, timedOut }) => expired && timedOut,
        ),
      ],
      reachable: [
        {
          ...reachable(CALLER_IS_ANSWERED, ({ caller }) => caller !== "waits"),
          applies: ({ client }) => client !== "ended",
        },
        {
          ...reachable(CLEANS_UP, isClean),
          applies: ({ client, caller }) => client === "ended" || !/waits|holds/.test(caller),
        },
      ],
    },
    charts: ({ chart }) => [{ name: "contender", lane: 0, chart: "contender", value: chart.value }],
    facts: ({ chart, timers: _, ...rest }) =>
      new Map(
        Object.entries({ chart: chart.value, ...rest }).map(([name, value]) => [
          name,
          JSON.stringify(value),
        ]),
      ),
  });
}

/** The actions on which liveness must not rely. */
const FAULTS = [
  "Delay",
  "Break",
  "Expire",
  "Give up",
  "Delete",
  "Refuse",
  "Rival comes",
  "Release",
  "Close",
];

function* stepsOf(
  state: State,
  send: (state: State, event: { type: string }) => State,
): Generator<PlainStep<State>> {
  const { work, client, queue, caller } = state;

  /** A step that changes the state, and then sends these events to the chart. */
  const to = (
    action: string,
    changes: Partial<State>,
    ...events: { type: string }[]
  ): PlainStep<State> => ({
    action,
    ...(events.length > 0 && {
      detail: events.map(({ type }) => type.replace(/^xstate\./, "")).join(", "),
    }),
    next: events.reduce(send, { ...state, ...changes }),
  });
  const without = (kind: string) => queue.filter((node) => node !== kind);

  // A timer that is due fires before anything else happens.
  const due = Object.keys(state.timers).find((type) => state.timers[type] === 0);
  if (due !== undefined) {
    const { [due]: _, ...timers } = state.timers;
    return yield to("Timer", { timers }, { type: due });
  }
  if (client === "ended") return;

  // Time passes. If something else could happen instead, that is a delay, which is a fault.
  const answer =
    work !== null && work.answer === null && !state.expired ? executed(state, work) : null;
  const isBusy =
    client === "disconnected" ||
    answer !== null ||
    work?.answer != null ||
    state.expired ||
    state.hasUnnoticedDeletion;
  yield to(isBusy ? "Delay" : "Tick", {
    timers: Object.fromEntries(
      Object.entries(state.timers).map(([type, left]) => [type, left - 1]),
    ),
    work:
      work?.type === "lease.confirm"
        ? { ...work, ageTicks: Math.min(EXPIRY_TICKS, work.ageTicks + 1) }
        : work,
    quietTicks: Math.min(EXPIRY_TICKS, state.quietTicks + 1),
    wasSlow: state.wasSlow || isBusy,
  });

  // What others do to the queue.
  if (queue.includes("rival")) {
    yield to("Rival leaves", { queue: without("rival") });
  } else if (queue.length === 0) {
    yield to("Rival comes", { queue: ["rival"] });
  }
  if (queue.includes("old")) yield to("Old node goes", { queue: without("old") });
  if (state.quietTicks === EXPIRY_TICKS && !state.expired) {
    yield to("Expire", { expired: true, queue: without("own") });
  }
  if (queue.includes("own")) {
    yield to("Delete", { queue: without("own"), hasUnnoticedDeletion: state.watched });
  }

  // What the application does.
  if (caller !== "left") yield to("Release", { caller: "left" }, { type: "RELEASE_REQUESTED" });
  yield to("Close", { client: "ended", queue: without("own") }, { type: "CLIENT_ENDED" });

  // A client without a connection reconnects, or continues with a new session.
  const renewed = { expired: false, quietTicks: 0, watched: false, hasUnnoticedDeletion: false };
  if (client === "disconnected") {
    const given = [...new Set(queue.map((node) => (node === "own" ? "old" : node)))];
    // A client gives up after 4T/3. Earlier is what a closed session looks like to a client that
    // has not heard of it.
    yield to("Give up", { ...renewed, queue: given }, { type: "SESSION_ENDED" });
    if (state.expired) {
      yield to("Reconnect", { ...renewed, client: "connected" }, { type: "SESSION_ENDED" });
    } else {
      yield to("Reconnect", { client: "connected" });
    }
    return;
  }

  // The connection may break. A create is not sent again, because it may have taken effect.
  const isLost = work?.type === "node.create";
  const lost = [...(isLost ? [{ type: "ANSWER_LOST" }] : []), { type: "DISCONNECTED" }];
  const again = work && !isLost ? { ...work, answer: null } : null;
  // The server of an expired session closes its connection.
  yield to(state.expired ? "Event" : "Break", { client: "disconnected", work: again }, ...lost);

  // The servers execute the request, and the client receives answers and watch events.
  if (answer !== null) yield to("Execute", answer);
  if (work?.answer != null) {
    const event = { type: work.answer, timeoutMs: TIMEOUT_TICKS, ageMs: work.ageTicks };
    yield to("Answer", { work: null }, event);
  }
  if (state.hasUnnoticedDeletion) {
    yield to("Event", { hasUnnoticedDeletion: false, watched: false }, { type: "NODE_DELETED" });
  }

  // A contender that may not delete its node cannot help leaving it.
  if (work !== null && work.type !== "nodes.remove") {
    yield to("Refuse", { work: null }, { type: "REFUSED" });
  }
}

/** What a server does with the work; null if it has to wait. */
function executed({ queue, hasUnnoticedDeletion }: State, work: Work): Partial<State> | null {
  const answered = (answer: Work["answer"], changes: Partial<State> = {}) => ({
    ...changes,
    work: { ...work, answer },
  });

  // A watch event comes before the replies that reflect its change.
  if (hasUnnoticedDeletion) return null;

  if (work.type === "node.create") return answered("CREATED", { queue: [...queue, "own"] });
  if (work.type === "nodes.remove") {
    return answered("NODES_REMOVED", { queue: queue.filter((node) => node === "rival") });
  }

  if (queue[0] === "old") {
    return answered(work.type === "turn.await" ? "TURN_CAME" : "SESSION_ENDED");
  }
  if (queue.every((node) => node === "rival")) return answered("NODE_DELETED");
  if (work.type === "lease.confirm") return answered("CONFIRMED", { quietTicks: 0, watched: true });
  return queue[0] === "own" ? answered("TURN_CAME") : null;
}

/** The state after a step of the chart, with the chart's timers and effects applied. */
function performed(before: State, { snapshot, actions }: StepResult<Machine>): State {
  const state = { ...before, chart: snapshot };

  const timers = { ...before.timers };
  for (const { type, params } of actions) {
    const { id, delay, sendId } = (params ?? {}) as { id: string; delay: number; sendId: string };
    if (type === "xstate.raise") timers[id] = delay;
    if (type === "xstate.cancel") delete timers[sendId];
  }

  for (const effect of effectsIn<ContenderEffect>(actions)) {
    if (effect.type === "caller.grant") {
      state.caller = "holds";
    } else if (effect.type === "caller.refuse") {
      state.caller = state.caller === "waits" ? "refused" : state.caller;
    } else if (effect.type === "holder.stop") {
      state.caller = "stopped";
      state.timedOut ||= effect.reason === "lease";
    } else {
      state.work =
        effect.type === "work.stop" ? null : { type: effect.type, answer: null, ageTicks: 0 };
    }
    if (effect.type === "nodes.remove") {
      Object.assign(state, { watched: false, hasUnnoticedDeletion: false });
    }
  }

  state.removedNodeAtTimeout =
    state.timedOut && !before.timedOut && state.work?.type === "nodes.remove";
  return { ...state, timers: Object.fromEntries(Object.entries(timers).sort()) };
}

function viewOf({ chart, caller, client, queue, ...state }: State): ContenderView {
  return {
    ...state,
    believesItHolds: caller === "holds",
    isFirst: queue[0] === "own",
    nodes: queue.filter((node) => node === "own").length,
    done: chart.status === "done" && client !== "ended",
  };
}

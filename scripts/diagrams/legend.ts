/**
 * The legend of the detailed diagrams (how-to-read.svg). It is a small chart that never runs, whose
 * names and descriptions explain the notation. It is drawn by the same code as the real charts, so
 * it always looks like them.
 */
import { assign, setup } from "xstate";
import { chartActions, hot } from "../../spec/chart-actions.ts";
import type { Sources } from "./chart-model.ts";

type Effect = {
  readonly type:
    | "first.effect"
    | "next.effect"
    | "effect.onEntry"
    | "effect.onExit"
    | "effect.onTheWay";
};

/** Where each event comes from, which decides its colour. */
export const legendSources: Sources = {
  EVENT: "wire",
  OTHER: "disk",
  UNWANTED: "inside",
  REQUEST: "wire",
  FAILED: "inside",
};

export const legendMachine = setup({
  types: {} as {
    context: { readonly memory: number };
    events:
      | { type: "EVENT" }
      | { type: "OTHER" }
      | { type: "UNWANTED" }
      | { type: "REQUEST" }
      | { type: "FAILED" };
  },
  actions: chartActions<Effect>(),
  guards: { askedFirst: () => true, askedSecond: () => true, askedByHandler: () => true },
  delays: { timeLimit: 200 },
}).createMachine({
  id: "how-to-read",
  context: { memory: 0 },
  initial: "beginning",
  on: { FAILED: { target: ".end", description: "Whatever state is active." } },
  states: {
    beginning: {
      description:
        "What holds while the state is active. The black dot leads to where a chart begins.",
      entry: "effect.onEntry",
      exit: "effect.onExit",
      on: {
        EVENT: [
          {
            guard: "askedFirst",
            target: "nested",
            actions: ["first.effect", "next.effect"],
            description:
              "Words in italics explain. Names in brackets are guards that run, " +
              "in the order of their numbers.",
          },
          { guard: "askedSecond", target: "end" },
          { actions: "effect.onTheWay" },
        ],
        UNWANTED: {},
      },
    },
    nested: {
      description:
        "A state with states inside: " +
        "what is listed here holds in all of them, unless they list it too.",
      initial: "serving",
      states: {
        serving: {
          description:
            "Hot events go to a core's handler while the state is active; the chart does not move.",
          on: {
            REQUEST: hot("core.handler", { checksGuard: "askedByHandler" }),
            OTHER: {
              target: "waiting",
              actions: assign({ memory: 1 }),
              description: "What the chart remembers: field ← value.",
            },
          },
        },
        waiting: {
          description:
            "A timer runs from entry to exit. Without an event a transition is taken immediately.",
          after: { timeLimit: "#how-to-read.end" },
        },
      },
    },
    end: { description: "The chart has ended.", type: "final" },
  },
});

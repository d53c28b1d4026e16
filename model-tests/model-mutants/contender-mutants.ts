/**
 * Mutants of the contender chart, which a client runs to wait for a lock and to hold it: each lacks
 * one of the chart's rules. `killer` is the property that must detect a mutant, and `depth` the
 * length of the shortest counterexample. T is the session timeout, which lasts 5 ticks in the
 * model.
 */

import type { StateOf } from "../../spec/chart-states.ts";
import { contenderMachine } from "../../spec/recipes/contender.machine.ts";
import type { Mutant } from "../checker/search.ts";
import {
  CALLER_IS_ANSWERED,
  CLEANS_UP,
  CONTENDER_BOUNDS,
  contenderModel,
} from "../models/contender-model.ts";
import { type ChartNode, changed, withGuards } from "./chart-variants.ts";

type Machine = typeof contenderMachine;

const HOLDER_IS_FIRST = "Q1 HolderIsFirst";
const ONE_PLACE = "Q2 OnePlace";
const NO_ORPHAN = "Q3 NoOrphan";
const NO_NEEDLESS_LOSS = "Q4 NoNeedlessLoss";

/** The chart with these fields of a state replaced. */
const withFields = (state: StateOf<typeof contenderMachine> | "", fields: object): Machine =>
  changed(contenderMachine, { [state]: (node: ChartNode) => Object.assign(node, fields) });

/** The chart with these transitions of a state replaced; `{}` ignores the event. */
const withEvents = (state: StateOf<typeof contenderMachine> | "", events: object): Machine =>
  changed(contenderMachine, { [state]: (node: ChartNode) => Object.assign(node.on ?? {}, events) });

/** The chart with another duration of the lease, given the age of the server's confirmation. */
const withLease = (ticks: (ageTicks: number) => number): Machine =>
  contenderMachine.provide({
    delays: { lease: ({ context }) => Math.max(0, ticks(context.ageMs)) },
  });

const stopHolder = { type: "holder.stop", params: { reason: "lease" } };

interface Variant extends Pick<Mutant, "name" | "story" | "killer" | "depth"> {
  readonly machine: Machine;
}

const VARIANTS: readonly Variant[] = [
  {
    name: "no lease",
    story: "A holder that is cut off waits for a server to tell it.",
    killer: HOLDER_IS_FIRST,
    depth: 13,
    machine: withFields("held", { after: {} }),
  },
  {
    name: "the lease is T",
    story: "Servers promise only 2T/3.",
    killer: HOLDER_IS_FIRST,
    depth: 13,
    machine: withLease((age) => 5 - age),
  },
  {
    name: "the lease begins with the answer",
    story: "An answer may have been under way for long.",
    killer: HOLDER_IS_FIRST,
    depth: 13,
    machine: withLease(() => 3),
  },
  {
    name: "an old confirmation grants",
    story: "The session may have expired since.",
    killer: HOLDER_IS_FIRST,
    depth: 12,
    machine: withGuards(contenderMachine, { leaseHasTimeLeft: () => true }),
  },
  {
    name: "no wait for the turn",
    story: "It holds as soon as it has a node.",
    killer: HOLDER_IS_FIRST,
    depth: 6,
    machine: withEvents("contending.creating", { CREATED: "confirming" }),
  },
  {
    name: "a deletion is ignored",
    story: "The next contender holds too.",
    killer: HOLDER_IS_FIRST,
    depth: 9,
    machine: withEvents("held", { NODE_DELETED: {} }),
  },
  {
    name: "a holder ignores the end of its session",
    story: "Its node ends with the old one.",
    killer: HOLDER_IS_FIRST,
    depth: 9,
    machine: withEvents("held", { SESSION_ENDED: {} }),
  },
  {
    name: "a holder ignores the end of its client",
    story: "A close deletes the node at once.",
    killer: HOLDER_IS_FIRST,
    depth: 8,
    machine: withEvents("held", { CLIENT_ENDED: "released" }),
  },
  {
    name: "a contender ignores the end of its session",
    story: "Its node is of no use any more.",
    killer: CALLER_IS_ANSWERED,
    depth: 9,
    machine: withEvents("contending", { SESSION_ENDED: {} }),
  },
  {
    name: "a lost create is repeated",
    story: "The first may have taken effect.",
    killer: ONE_PLACE,
    depth: 5,
    machine: withEvents("contending.creating", {
      ANSWER_LOST: { target: "creating", reenter: true },
    }),
  },
  {
    name: "giving up leaves the node",
    story: "It blocks the queue until the session ends.",
    killer: NO_ORPHAN,
    depth: 3,
    machine: withEvents("contending", { RELEASE_REQUESTED: "released" }),
  },
  {
    name: "a refusal leaves the node",
    story: "It blocks the queue until the session ends.",
    killer: NO_ORPHAN,
    depth: 3,
    machine: withEvents("contending", { REFUSED: "released" }),
  },
  {
    name: "a lost lease leaves the node",
    story: "The session may have survived.",
    killer: NO_ORPHAN,
    depth: 12,
    machine: withFields("lost", { after: { grace: "released" } }),
  },
  {
    name: "no renewal",
    story: "The lease runs out although all is well.",
    killer: NO_NEEDLESS_LOSS,
    depth: 11,
    machine: withFields("held.holding", { after: {} }),
  },
  {
    name: "a confirmation does not extend the lease",
    story: "It runs out although all is well.",
    killer: NO_NEEDLESS_LOSS,
    depth: 17,
    machine: withEvents("held", { CONFIRMED: ".holding" }),
  },
  {
    name: "no renewal while suspended",
    story: "The shortest break costs the lock.",
    killer: NO_NEEDLESS_LOSS,
    depth: 13,
    machine: withFields("held.suspended", { entry: [] }),
  },
  {
    name: "no grace",
    story: "The next holder begins while this one is still stopping.",
    killer: "Q5 TimeToStop",
    depth: 12,
    machine: withFields("held", { after: { lease: { target: "leaving", actions: stopHolder } } }),
  },
  {
    name: "a waiter ignores a deletion",
    story: "It may be granted without a node.",
    killer: HOLDER_IS_FIRST,
    depth: 9,
    machine: withEvents("contending", { NODE_DELETED: {} }),
  },
  {
    name: "a refusal is not reported",
    story: "The caller waits for ever.",
    killer: CALLER_IS_ANSWERED,
    depth: 2,
    machine: withEvents("contending", { REFUSED: "leaving" }),
  },
  {
    name: "a lost lease waits for a release",
    story: "Nobody holds, and nobody can.",
    killer: CLEANS_UP,
    depth: 10,
    machine: withFields("lost", { after: {} }),
  },
  {
    name: "cleaning up outlives the client",
    story: "The contender never ends.",
    killer: CLEANS_UP,
    depth: 3,
    machine: withEvents("leaving", { CLIENT_ENDED: {} }),
  },
];

export const CONTENDER_MUTANTS: readonly Mutant[] = VARIANTS.map(
  ({ name, story, killer, depth, machine }) => ({
    story,
    killer,
    depth,
    name: `contender: ${name}`,
    bounds: CONTENDER_BOUNDS,
    load: async () => contenderModel(machine),
  }),
);

/** The chart of a contender, each time without one of its rules. */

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

const FIRST = "Q1 HolderIsFirst";
const ONE_PLACE = "Q2 OnePlace";
const ORPHAN = "Q3 NoOrphan";
const NEEDLESS = "Q4 NoNeedlessLoss";

const set = (state: StateOf<typeof contenderMachine> | "", fields: object): Machine =>
  changed(contenderMachine, { [state]: (node: ChartNode) => Object.assign(node, fields) });
const on = (state: StateOf<typeof contenderMachine> | "", events: object): Machine =>
  changed(contenderMachine, { [state]: (node: ChartNode) => Object.assign(node.on ?? {}, events) });
const lease = (ticks: (ageTicks: number) => number): Machine =>
  contenderMachine.provide({
    delays: { lease: ({ context }) => Math.max(0, ticks(context.ageMs)) },
  });
const stops = { type: "holder.stop", params: { reason: "lease" } };

// biome-ignore format: one line per mutant
const VARIANTS: readonly (readonly [name: string, story: string, killer: string, depth: number, Machine])[] = [
  ["no lease", "A holder that is cut off waits for a server to tell it.", FIRST, 13, set("held", { after: {} })],
  ["the lease is T", "Servers promise only 2T/3.", FIRST, 13, lease((age) => 5 - age)],
  ["the lease begins with the answer", "An answer may have been under way for long.", FIRST, 13, lease(() => 3)],
  ["an old confirmation grants", "The session may have expired since.", FIRST, 12, withGuards(contenderMachine, { isFresh: () => true })],
  ["no wait for the turn", "It holds as soon as it has a node.", FIRST, 6, on("contending.creating", { CREATED: "confirming" })],
  ["a deletion is ignored", "The next contender holds too.", FIRST, 9, on("held", { NODE_DELETED: {} })],
  ["a holder ignores the end of its session", "Its node ends with the old one.", FIRST, 9, on("held", { SESSION_ENDED: {} })],
  ["a holder ignores the end of its client", "A close deletes the node at once.", FIRST, 8, on("held", { CLIENT_ENDED: "released" })],
  ["a contender ignores the end of its session", "Its node is of no use any more.", CALLER_IS_ANSWERED, 9, on("contending", { SESSION_ENDED: {} })],
  ["a lost create is repeated", "The first may have taken effect.", ONE_PLACE, 5, on("contending.creating", { ANSWER_LOST: { target: "creating", reenter: true } })],
  ["giving up leaves the node", "It blocks the queue until the session ends.", ORPHAN, 3, on("contending", { RELEASE_REQUESTED: "released" })],
  ["a refusal leaves the node", "It blocks the queue until the session ends.", ORPHAN, 3, on("contending", { REFUSED: "released" })],
  ["a lost lease leaves the node", "The session may have survived.", ORPHAN, 12, set("lost", { after: { grace: "released" } })],
  ["no renewal", "The lease runs out although all is well.", NEEDLESS, 11, set("held.holding", { after: {} })],
  ["a confirmation does not extend the lease", "It runs out although all is well.", NEEDLESS, 17, on("held", { CONFIRMED: ".holding" })],
  ["no renewal while suspended", "The shortest break costs the lock.", NEEDLESS, 13, set("held.suspended", { entry: [] })],
  ["no grace", "The next holder begins while this one is still stopping.", "Q5 TimeToStop", 12, set("held", { after: { lease: { target: "leaving", actions: stops } } })],
  ["a waiter ignores a deletion", "It may be granted without a node.", FIRST, 9, on("contending", { NODE_DELETED: {} })],
  ["a refusal is not reported", "The caller waits for ever.", CALLER_IS_ANSWERED, 2, on("contending", { REFUSED: "leaving" })],
  ["a lost lease waits for a release", "Nobody holds, and nobody can.", CLEANS_UP, 10, set("lost", { after: {} })],
  ["cleaning up outlives the client", "The contender never ends.", CLEANS_UP, 3, on("leaving", { CLIENT_ENDED: {} })],
];

export const CONTENDER_MUTANTS: readonly Mutant[] = VARIANTS.map(
  ([name, story, killer, depth, machine]) => ({
    story,
    killer,
    depth,
    name: `contender: ${name}`,
    bounds: CONTENDER_BOUNDS,
    load: async () => contenderModel(machine),
  }),
);

/**
 * The model of how servers agree on the id of their ensemble, by which they recognize servers of
 * another one (spec/ensemble/identity.ts), with its searches. Two different ids must
 * never be decided.
 *
 * Each step is an epoch: any server leads, any quorum accepts the epoch, any servers store the
 * proposal, and any of those learn the outcome. Any server can run Apache ZooKeeper in any epoch;
 * it then keeps its file and ignores it.
 */
import {
  accept,
  decide,
  decidedId,
  type Identity,
  proposalOf,
} from "../../spec/ensemble/identity.ts";
import type { Epoch, ServerId } from "../../spec/vocabulary.ts";
import { type PlainStep, plainModel } from "../model-checker/plain-model.ts";
import type { Search } from "../model-checker/search.ts";

interface State {
  readonly epoch: number;
  /** What each server has stored; servers are counted from 0. */
  readonly stored: readonly (Identity | null)[];
}

const subsets = <T>(items: readonly T[]): T[][] =>
  Array.from({ length: 2 ** items.length }, (_, bits) => items.filter((_, at) => (bits >> at) & 1));

/** Every way in which the next epoch can go. */
function* epochs({ epoch: last, stored }: State): Iterable<PlainStep<State>> {
  const quorum = { voters: stored.map((_, id) => id as ServerId) };
  const epoch = (last + 1) as Epoch;

  // The empty set is left out. Fewer than a quorum promise if the others are Apache's.
  for (const promised of subsets(quorum.voters).slice(1)) {
    const proposal = proposalOf(
      quorum,
      new Map(promised.map((id) => [id, stored[id]!])),
      epoch,
      () => `id${epoch}`,
    );
    if (proposal === null) continue;

    for (const storing of subsets(quorum.voters)) {
      const outcome = decide(quorum, proposal, (id) => storing.includes(id));
      for (const learning of subsets(storing)) {
        const received = (id: ServerId) => {
          if (learning.includes(id)) return outcome;
          return storing.includes(id) ? proposal : null;
        };
        const next = {
          epoch,
          stored: quorum.voters.map((id) => accept(stored[id]!, received(id))),
        };

        yield {
          action: "Epoch",
          detail: `[${promised}] promise, [${storing}] store, [${learning}] learn`,
          next,
        };
      }
    }
  }
}

const decisions = ({ stored }: State) =>
  new Set(stored.flatMap((identity) => decidedId(identity) ?? []));

const identityModel = (servers: number, maxEpochs: number) =>
  plainModel<State>({
    name: "identity",
    initial: [{ epoch: 0, stored: Array(servers).fill(null) }],
    actions: ["Epoch"],
    steps: (state) => (state.epoch < maxEpochs ? epochs(state) : []),
    properties: {
      always: [{ name: "OneIdentity", holds: (state) => decisions(state).size <= 1 }],
      sometimes: [{ name: "a later id is decided", holds: (state) => decisions(state).has("id2") }],
    },
  });

export const IDENTITY_SEARCHES: readonly Search[] = [3, 4].map((servers) => ({
  name: `identity/${servers} servers`,
  bounds: `${servers} servers, ${8 - servers} epochs`,
  length: "quick",
  load: async () => identityModel(servers, 8 - servers),
}));

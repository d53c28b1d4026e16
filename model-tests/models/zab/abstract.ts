/**
 * Evaluates Zab's properties for the states of the model, with a cache.
 *
 * Properties read only a "view" of each server (its role, epochs and history) and the ghost (see
 * ghost.ts), not packets or the charts' contexts. There are far fewer combinations of views than
 * states, so each combination gets a number, and every property is evaluated only once for it.
 */

import type { ZabInvariant, ZabStepInvariant } from "../../../spec/invariants/zab.invariants.ts";
import type {
  ConfigurationView,
  GhostView,
  ServerView,
  ZabView,
} from "../../../spec/invariants/zab-view.ts";
import { isQuorum, isVoter, type QuorumConfig } from "../../../spec/quorum.ts";
import type { ServerId } from "../../../spec/vocabulary.ts";
import { assert } from "../../../src/common/assert.ts";
import { InternPool } from "../../model-checker/intern-pool.ts";
import { PairMemo } from "../../model-checker/local-machine.ts";
import type { Properties, Words } from "../../model-checker/model.ts";
import { quorumsIn } from "./server/configurations.ts";

/** Marks a result of the properties that has not been computed yet. */
export const UNKNOWN = -1;

/** A state of the model as the properties read it. The explorer reuses the object. */
export class ZabState {
  /** The id of the ghost's state. */
  ghost = 0;

  /** Cached result of the properties; must be reset when `views` or `ghost` change. */
  judgement = UNKNOWN;

  words: Words = new Int32Array(0);

  /** The number of each server's view. */
  readonly views: Int32Array;

  readonly #states: AbstractStates;

  constructor(states: AbstractStates, servers: number) {
    this.#states = states;
    this.views = new Int32Array(servers);
  }

  /** Number of this combination of server views and ghost. */
  get number(): number {
    return this.#states.numberOf(this);
  }

  /** Created on demand, since properties are evaluated for few states. */
  get view(): ZabView {
    return this.#states.viewOf(this);
  }
}

/** The properties that a search checks; see `Properties` in the checker for the four kinds. */
export interface ZabProperties {
  readonly always: readonly ZabInvariant[];
  readonly neverStep: readonly ZabStepInvariant[];
  readonly sometimes: readonly ZabInvariant[];
  /** Must be reachable from every state that is not at the limit of its bounds. */
  readonly reachable?: readonly ZabInvariant[];
}

/** Numbers the combinations of views, and caches the properties' results for them. */
export class AbstractStates {
  readonly properties: Properties<ZabState>;
  readonly #checked: ZabProperties;
  readonly #quorum: QuorumConfig;
  readonly #ghostView: (ghost: number) => GhostView;
  readonly #serverViews = new InternPool<ServerView>("views", JSON.stringify);

  /** By server: (number of the preceding views, view) → number. */
  readonly #levels: PairMemo[];

  /**
   * By number: one bit for each of `always` that fails, then one for each of `sometimes` that
   * holds.
   */
  #judged = new Int32Array(1024).fill(UNKNOWN);

  // For step properties: (view before, view after) → step, and (step, ghost) → a bit for each
  // property that is violated.
  readonly #steps = new PairMemo();
  readonly #happened = new PairMemo();

  /** `epochs`: maximum number of epochs. */
  constructor(
    checked: ZabProperties,
    quorum: QuorumConfig,
    epochs: number,
    ghostView: (ghost: number) => GhostView,
  ) {
    this.#checked = checked;
    this.#quorum = quorum;
    this.#ghostView = ghostView;
    this.#levels = quorum.voters.map(() => new PairMemo());

    const { always, neverStep, sometimes, reachable = [] } = checked;
    assert(always.length + sometimes.length < 31, "A bit for each property.");

    this.properties = {
      always: always.map(({ id, name }, i) => ({
        name: `${id} ${name}`,
        holds: (state) => (this.#judgement(state) & (1 << i)) === 0,
      })),
      neverStep: neverStep.map(({ id, name }, i) => ({
        name: `${id} ${name}`,
        happens: (before, after) => (this.#happens(before, after) & (1 << i)) !== 0,
      })),
      sometimes: sometimes.map(({ name }, i) => ({
        name,
        holds: (state) => (this.#judgement(state) & (1 << (always.length + i))) !== 0,
      })),
      reachable: reachable.map(({ id, name, holds }) => ({
        name: `${id} ${name}`,
        holds: ({ view }) => holds(view),
        applies: ({ view }) => newestEpoch(view) < epochs,
      })),
    };
  }

  /** The number of a server's view, to be stored with its local state. */
  serverView(view: ServerView): number {
    return this.#serverViews.intern(view);
  }

  numberOf({ ghost, views }: ZabState): number {
    let number = ghost;
    for (let i = 0; i < this.#levels.length; i++) {
      const level = this.#levels[i] as PairMemo;
      const id = views[i] as number;
      const known = level.get(number, id);
      number = known === -1 ? level.set(number, id, level.size) : known;
    }
    return number;
  }

  viewOf({ ghost, views }: ZabState): ZabView {
    const servers = Array.from(views, (id) => this.#serverViews.get(id));
    const isMember = (has: (server: ServerView) => boolean) => (id: ServerId) =>
      servers.some((server) => server.self === id && has(server));

    // Without a committed change of the configuration, the initial one is in force.
    const history = this.#ghostView(ghost);
    const changes = quorumsIn(history.committed);
    const configurations = (
      changes.length > 0 ? changes : [{ txn: null, quorum: this.#quorum }]
    ).map(
      ({ txn, quorum }): ConfigurationView => ({
        txn,
        has: (id) => isVoter(quorum, id),
        isQuorum: (has) => isQuorum(quorum, isMember(has)),
      }),
    );

    return {
      servers,
      ghost: history,
      isQuorum: (configurations.at(-1) as ConfigurationView).isQuorum,
      configurations,
    };
  }

  #judgement(state: ZabState): number {
    if (state.judgement === UNKNOWN) state.judgement = this.#judge(state);
    return state.judgement;
  }

  #judge(state: ZabState): number {
    const { number } = state;
    if (number >= this.#judged.length) this.#judged = doubled(this.#judged, number);
    const known = this.#judged[number] as number;
    if (known !== UNKNOWN) return known;

    const { view } = state;
    const { always, sometimes } = this.#checked;
    const failed = maskOf(always, (invariant) => !invariant.holds(view));
    const met = maskOf(sometimes, (goal) => goal.holds(view));
    const judgement = failed | (met << always.length);
    this.#judged[number] = judgement;
    return judgement;
  }

  /** Evaluates step properties of a server once for each change of its view. */
  #happens(before: ZabState, after: ZabState): number {
    let mask = 0;
    for (let i = 0; i < before.views.length; i++) {
      const from = before.views[i] as number;
      const to = after.views[i] as number;
      if (from !== to) mask |= this.#happensTo(from, to, before.ghost);
    }
    return mask;
  }

  #happensTo(from: number, to: number, ghost: number): number {
    const seen = this.#steps.get(from, to);
    const step = seen === -1 ? this.#steps.set(from, to, this.#steps.size) : seen;
    const known = this.#happened.get(step, ghost);
    if (known !== -1) return known;

    const before = this.#serverViews.get(from);
    const after = this.#serverViews.get(to);
    const mask = maskOf(this.#checked.neverStep, ({ happens }) =>
      happens(before, after, this.#ghostView(ghost)),
    );
    return this.#happened.set(step, ghost, mask);
  }
}

/** A copy of the cache that is large enough for the index `upTo`. */
function doubled(judged: Int32Array, upTo: number): Int32Array<ArrayBuffer> {
  let length = judged.length;
  while (length <= upTo) length *= 2;
  const larger = new Int32Array(length).fill(UNKNOWN);
  larger.set(judged);
  return larger;
}

const newestEpoch = ({ servers }: ZabView): number =>
  Math.max(...servers.map(({ acceptedEpoch, epoch }) => Math.max(acceptedEpoch, epoch)));

function maskOf<T>(items: readonly T[], test: (item: T) => boolean): number {
  let mask = 0;
  items.forEach((item, i) => {
    if (test(item)) mask |= 1 << i;
  });
  return mask;
}

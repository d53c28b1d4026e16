/**
 * Creates a model from plain values: a state is any value that JSON can represent, and `steps`
 * lists the possible steps. The whole state is interned as text, which is fast enough for up to a
 * million states. Larger models should divide their states into words themselves.
 */

import { assert } from "../../src/common/assert.ts";
import { InternPool } from "./intern-pool.ts";
import type { ChannelPicture, ChartPicture, Model, Properties } from "./model.ts";

/** One possible step from a state. */
export interface PlainStep<State> {
  /** One of `PlainModelOptions.actions`. */
  readonly action: string;
  /** Its parameters in readable form. */
  readonly detail?: string;
  /** Index into `lanes` of the part that acts. */
  readonly lane?: number;
  readonly next: State;
}

export interface PlainModelOptions<State> {
  readonly name: string;
  readonly initial: readonly State[];

  /** Names of all kinds of steps. */
  readonly actions: readonly string[];

  /** The `actions` that are faults. */
  readonly faults?: readonly string[];

  /** Lists the possible steps from a state. Their order must depend only on the state. */
  readonly steps: (state: State) => Iterable<PlainStep<State>>;

  /**
   * Must be equal only for equal states. Default: `JSON.stringify`, which requires that all states
   * have the same order of fields.
   */
  readonly key?: (state: State) => string;

  readonly properties?: Partial<Properties<State>>;

  /** Renamings of interchangeable parts, without the identity. */
  readonly renamings?: readonly ((state: State) => State)[];

  // The remaining options say how to display a trace: see `TraceDisplay` in model.ts.
  readonly lanes?: readonly string[];
  /** Default: the fields of the state. */
  readonly facts?: (state: State) => ReadonlyMap<string, string>;
  readonly channels?: (state: State) => readonly ChannelPicture[];
  readonly charts?: (state: State) => readonly ChartPicture[];
  readonly history?: (state: State) => readonly string[];
}

/** Builds a model whose encoded state is one word: the id of the plain state in a pool. */
export function plainModel<State>(options: PlainModelOptions<State>): Model<State> {
  const { actions, faults = [], renamings = [], properties = {} } = options;
  const pool = new InternPool<State>(
    options.name,
    options.key ?? ((state) => JSON.stringify(state)),
  );

  // An action is an index into this list. Steps with the same lane and text share one.
  const described: {
    readonly kind: number;
    readonly text: string;
    readonly lane: number | null;
  }[] = [];
  const known = new Map<string, number>();
  const words = new Int32Array(1);

  const actionOf = ({ action, detail, lane }: PlainStep<State>): number => {
    const text = detail === undefined ? action : `${action} ${detail}`;
    const key = `${lane ?? ""}|${text}`;
    const seen = known.get(key);
    if (seen !== undefined) return seen;

    const kind = actions.indexOf(action);
    assert(kind !== -1, `${options.name}: ${action} is not among the model's actions.`);
    known.set(key, described.length);
    described.push({ kind, text, lane: lane ?? null });
    return described.length - 1;
  };
  const describe = (action: number) => described[action] as (typeof described)[number];

  return {
    name: options.name,
    width: 1,
    initial: (emit) => {
      for (const state of options.initial) {
        words[0] = pool.intern(state);
        emit(words);
      }
    },
    successors: (now, emit) => {
      for (const step of options.steps(pool.get(now[0] as number))) {
        words[0] = pool.intern(step.next);
        emit(words, actionOf(step));
      }
    },
    decode: (now) => pool.get(now[0] as number),
    properties: { always: [], neverStep: [], sometimes: [], reachable: [], ...properties },
    symmetry: {
      size: renamings.length + 1,
      permute: (now, permutation, into) => {
        const rename = renamings[permutation - 1];
        const state = pool.get(now[0] as number);
        into[0] = pool.intern(rename === undefined ? state : rename(state));
      },
    },
    actionKinds: actions,
    kindOf: (action) => describe(action).kind,
    isFault: (action) => faults.includes(actions[describe(action).kind] as string),
    display: {
      lanes: options.lanes ?? [],
      describe,
      facts: options.facts ?? factsOf,
      channels: options.channels ?? (() => []),
      charts: options.charts ?? (() => []),
      history: options.history ?? (() => []),
    },
  };
}

/** The default display of a state: each of its fields as JSON. */
function factsOf(state: unknown): Map<string, string> {
  if (typeof state !== "object" || state === null) return new Map([["state", String(state)]]);
  return new Map(
    Object.entries(state).map(([name, value]) => [name, JSON.stringify(value) ?? "-"]),
  );
}

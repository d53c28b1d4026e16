/**
 * The names of a chart's states and tags, as types. Code asks what a state means with `hasTag`.
 * Where it must name a state, it uses `matches`, and stops compiling if the chart has no such
 * state. It never takes a state's name apart.
 */
import type { AnyStateMachine, AnyStateNode, TagsFrom } from "xstate";

/** The dotted path of any state, leaf or not: "leading", "leading.broadcast". */
export type StateOf<M extends AnyStateMachine> = Paths<ValueOf<M>>;

/**
 * The active leaf; those of parallel states in document order, joined by commas; "" before the
 * chart starts.
 */
export type LeavesOf<M extends AnyStateMachine> = StateOf<M> | `${string},${string}` | "";

export type TagOf<M extends AnyStateMachine> = TagsFrom<M>;

type ValueOf<M extends AnyStateMachine> = ReturnType<M["getInitialSnapshot"]>["value"];

// biome-ignore format: one line per question
type Paths<Value> = unknown extends Value ? string
  : Value extends string ? Value
  : { [Key in keyof Value & string]: Key | `${Key}.${Paths<NonNullable<Value[Key]>>}` }[keyof Value & string];

/**
 * Answers as a running chart does, for `leaves` that a trace, a model or another server has
 * recorded.
 */
export interface RecordedStates<M extends AnyStateMachine> {
  matches(leaves: string, state: StateOf<M>): boolean;
  hasTag(leaves: string, tag: TagOf<M>): boolean;
}

export function statesOf<M extends AnyStateMachine>(machine: M): RecordedStates<M> {
  const below = (node: AnyStateNode): AnyStateNode[] => [
    node,
    ...Object.values(node.states).flatMap(below),
  ];
  const tagged = below(machine.root).flatMap(({ tags, path }) =>
    tags.map((tag) => ({ tag, path: path.join(".") })),
  );
  const matches = (leaves: string, path: string) =>
    leaves.split(",").some((leaf) => `${leaf}.`.startsWith(`${path}.`));
  return {
    matches,
    hasTag: (leaves, wanted) =>
      tagged.some(({ tag, path }) => tag === wanted && matches(leaves, path)),
  };
}

/**
 * The names of a chart's states and tags, as types that the compiler checks.
 *
 * Code asks what a state means with `hasTag`. Where it must name a state, it uses `matches`, and
 * stops compiling if the chart has no such state. It never takes a state's name apart.
 */
import type { AnyStateMachine, AnyStateNode, TagsFrom } from "xstate";

/** The dotted path of any state, leaf or not: "leading", "leading.broadcast". */
export type StateOf<M extends AnyStateMachine> = Paths<ValueOf<M>>;

/**
 * The current state of a chart as text: the path of the active leaf state. Parallel states have
 * several leaves, which are joined by commas in document order. It is "" before the chart starts.
 */
export type LeavesOf<M extends AnyStateMachine> = StateOf<M> | `${string},${string}` | "";

/** The tags that the chart declares. */
export type TagOf<M extends AnyStateMachine> = TagsFrom<M>;

/** xstate's state value, such as `"settling" | { leading: "broadcast" }`. */
type ValueOf<M extends AnyStateMachine> = ReturnType<M["getInitialSnapshot"]>["value"];

/** The dotted paths in a state value; any string if the chart's type is not known. */
type Paths<Value> = unknown extends Value ? string : KnownPaths<Value>;

type KnownPaths<Value> = Value extends string
  ? Value
  : {
      [Key in keyof Value & string]: Key | `${Key}.${Paths<NonNullable<Value[Key]>>}`;
    }[keyof Value & string];

/**
 * Answers as a running chart does, for a state that a trace, a model or another server has recorded
 * as text. `leaves` has the form of `LeavesOf`.
 */
export interface RecordedStates<M extends AnyStateMachine> {
  /** Whether `state` is one of the leaves, or an ancestor of one. */
  matches(leaves: string, state: StateOf<M>): boolean;

  /** Whether one of the leaves, or an ancestor of one, has the tag. */
  hasTag(leaves: string, tag: TagOf<M>): boolean;
}

/** Creates the `RecordedStates` of a chart. */
export function statesOf<M extends AnyStateMachine>(machine: M): RecordedStates<M> {
  const taggedStates = withDescendants(machine.root).flatMap(({ tags, path }) =>
    tags.map((tag) => ({ tag, path: path.join(".") })),
  );

  return {
    matches: isActive,
    hasTag: (leaves, wanted) =>
      taggedStates.some(({ tag, path }) => tag === wanted && isActive(leaves, path)),
  };
}

function withDescendants(node: AnyStateNode): AnyStateNode[] {
  return [node, ...Object.values(node.states).flatMap(withDescendants)];
}

/** The dots at the end keep "truncating" from matching "truncatingThenLogging". */
function isActive(leaves: string, path: string): boolean {
  return leaves.split(",").some((leaf) => `${leaf}.`.startsWith(`${path}.`));
}

/**
 * The actions that charts use apart from xstate's `assign`. Charts do no I/O, so none of these
 * actions has code. There are two kinds:
 *
 * - An *effect* is a request to the code that runs the chart. That code receives the action's name
 *   and params as one object, such as `{ type: "broadcast.open", epoch: 5 }`.
 * - `hot` marks a frequent event that changes no state. Such an event skips xstate's interpreter,
 *   and goes straight to the handler function that the action names.
 *
 * ```ts
 * setup({ actions: chartActions<PeerEffect>() })
 *
 * entry: "storage.recover"
 * entry: { type: "broadcast.open", params: ({ context }) => ({ epoch: context.epoch }) }
 * on: { ACK: hot("leader.ack") }
 * ```
 */
import { type ActionName, implementing } from "./abstract-actions.ts";

/** The `actions` of xstate's `setup`: one for each type in the union `TEffect`, and `hot`. */
export type ChartActions<TEffect extends Named> = {
  [Type in TEffect["type"] | "hot"]: (
    args: unknown,
    params: Type extends "hot" ? HotParams : ParamsOf<TEffect, Type>,
  ) => void;
};

interface Named {
  readonly type: string;
}

/** The params of the effects with this type. `extends unknown` distributes over the union. */
type ParamsOf<TEffect extends Named, Type> = TEffect extends unknown
  ? ParamsIfNamed<TEffect, Type>
  : never;

type ParamsIfNamed<TEffect extends Named, Type> = Type extends TEffect["type"]
  ? FieldsOf<TEffect>
  : never;

/** An effect without its `type`; undefined if it has no other field. */
type FieldsOf<TEffect> = keyof TEffect extends "type" ? undefined : Omit<TEffect, "type">;

/**
 * Declares one action for each effect. Only the compiler needs that, since xstate accepts actions
 * without code.
 */
export function chartActions<TEffect extends Named>(): ChartActions<TEffect> {
  return {} as ChartActions<TEffect>;
}

/**
 * A transition that allows an event in this state, and has it handled without the interpreter. It
 * must be the only transition for its event; src/common/charts/hot-table.ts checks that.
 * @param handler the name of the function that handles the event
 */
export function hot<const Name extends HandlerName, const Guard extends string = never>(
  handler: Name,
  { checksGuard, implements: actions = [] }: HotOptions<Guard> = {},
): HotTransition<Name, NoInfer<Guard>> {
  const params = checksGuard === undefined ? { handler } : { handler, checks: checksGuard };
  return { actions: { type: "hot", params }, meta: implementing(...actions) };
}

interface HotOptions<Guard> {
  /**
   * One of the chart's guards, which the handler checks in the middle of its work, as an action can
   * with `check` in xstate's `enqueueActions`. The handler runs in any case, and the guard decides
   * how far it goes. The guard's facts are too many for the chart's context, so the handler passes
   * them as params. src/common/charts/checked-guard.ts takes the guard from the chart.
   */
  readonly checksGuard?: Guard;

  /** The steps of the proved protocol (spec/proof) that the handler may take. */
  readonly implements?: readonly ActionName[];
}

type HotTransition<Name, Guard> = {
  readonly actions: { readonly type: "hot"; readonly params: { readonly handler: Name } };
  readonly meta: ReturnType<typeof implementing>;

  /** Never set. Its type makes the compiler look for the checked guard among those of the chart. */
  readonly guard?: Guard extends string ? { readonly type: Guard; readonly params: never } : never;
};

/** Whether an action of this type is an effect, and neither `hot` nor one of xstate's own. */
export function isEffect(type: string): boolean {
  return type !== "hot" && !type.startsWith("xstate.");
}

export interface HotParams {
  readonly handler: HandlerName;

  /** The name of the guard that the handler checks; see `HotOptions`. */
  readonly checks?: string;
}

/** For example "leader.ack": the object that does the work, and its function. */
type HandlerName = `${string}.${string}`;

/**
 * Every `[event type, handler name]` that a chart's configuration marks as hot, at any depth.
 * `hot-handlers.ts` requires one function for each name, so a name without a function, or a
 * function that no chart names, does not compile.
 */
export type HotIn<Config> = InEvents<Config> | InStates<Config>;

/** The hot transitions under a state's `on`. */
type InEvents<Config> = Config extends { readonly on: infer On } ? InEachEvent<On> : never;

type InEachEvent<On> = On extends unknown
  ? { [Event in keyof On]-?: InTransition<Event, On[Event]> }[keyof On]
  : never;

type InTransition<Event, Transition> = Transition extends {
  readonly actions: { readonly type: "hot"; readonly params: { readonly handler: infer Name } };
}
  ? readonly [Event, Name]
  : never;

/** The hot transitions of a state's children. */
type InStates<Config> = Config extends { readonly states: infer States }
  ? { [Name in keyof States]-?: HotIn<States[Name]> }[keyof States]
  : never;

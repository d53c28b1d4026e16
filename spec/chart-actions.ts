/**
 * The actions that charts use besides `assign`. None has code: the chart's runner turns each into
 * an effect, which is the action's name and params in one object.
 *
 * ```ts
 * setup({ types: {} as { context: Context; events: Event; input: Input }, actions: chartActions<PeerEffect>() })
 * entry: "storage.recover"
 * entry: { type: "broadcast.open", params: ({ context }) => ({ epoch: context.epoch }) }
 * on: { ACK: hot("leader.ack") }
 * ```
 */
import { type ActionName, implementing } from "./abstract-actions.ts";

export type ChartActions<TEffect extends Named> = {
  [Type in TEffect["type"] | "hot"]: (
    args: unknown,
    params: Type extends "hot" ? HotParams : ParamsOf<TEffect, Type>,
  ) => void;
};

interface Named {
  readonly type: string;
}

// biome-ignore format: one line per question
type ParamsOf<TEffect extends Named, Type> = TEffect extends unknown
  ? Type extends TEffect["type"] ? keyof TEffect extends "type" ? undefined : Omit<TEffect, "type"> : never : never;

/**
 * Declares one action for each effect. Only the compiler needs that, since xstate accepts actions
 * without code.
 */
export function chartActions<TEffect extends Named>(): ChartActions<TEffect> {
  return {} as ChartActions<TEffect>;
}

/**
 * The event is allowed in this state and handled by a core, without the interpreter (for the rules
 * see hot-table.ts).
 */
export function hot<const Name extends HandlerName>(handler: Name, ...implemented: ActionName[]) {
  return {
    actions: { type: "hot", params: { handler } },
    meta: implementing(...implemented),
  } as const;
}

/** Whether an action of this type is an effect, and neither `hot` nor one of xstate's own. */
export function isEffect(type: string): boolean {
  return type !== "hot" && !type.startsWith("xstate.");
}

export interface HotParams {
  readonly handler: HandlerName;
}

/** "leader.ack": the core and its function. */
type HandlerName = `${string}.${string}`;

/**
 * Every `[event type, handler name]` that a chart's configuration marks as hot, at any depth.
 * `hot-handlers.ts` requires one function for each name, so a name without a function, or a
 * function that no chart names, does not compile.
 */
export type HotIn<Config> = InEvents<Config> | InStates<Config>;

// biome-ignore format: one line per question
type InEvents<Config> = Config extends { readonly on: infer On }
  ? On extends unknown ? { [Event in keyof On]-?: InTransition<Event, On[Event]> }[keyof On] : never : never;
type InTransition<Event, Transition> = Transition extends {
  readonly actions: { readonly type: "hot"; readonly params: { readonly handler: infer Name } };
}
  ? readonly [Event, Name]
  : never;
type InStates<Config> = Config extends { readonly states: infer States }
  ? { [Name in keyof States]-?: HotIn<States[Name]> }[keyof States]
  : never;

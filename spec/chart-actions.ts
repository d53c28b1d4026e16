/**
 * The only two actions that charts use besides `assign`. Neither has code; their params contain the message.
 *
 * ```ts
 * setup({ types: {} as { context: Context; events: Event; input: Input }, actions: chartActions<PeerEffect>() })
 * entry: { type: "effect", params: ({ context }) => ({ type: "broadcast.open", epoch: context.epoch }) }
 * on: { ACK: { actions: { type: "hot", params: { handler: "leader.ack" } } } }
 * ```
 */
export type ChartActions<TEffect> = {
  /** Requests one effect, or several in order. */
  effect: (args: unknown, params: TEffect | readonly TEffect[]) => void;
  /**
   * The event is allowed in this state and handled by a core, without the interpreter (for the rules see
   * hot-table.ts).
   */
  hot: (args: unknown, params: HotParams) => void;
};

export interface HotParams {
  readonly handler: HandlerName;
}

/**
 * "leader.ack": the core and its function. A template type makes TypeScript infer each name in a chart as a literal.
 */
type HandlerName = `${string}.${string}`;

/**
 * Every `[event type, handler name]` that a chart's configuration marks as hot, at any depth. `hot-handlers.ts`
 * requires one function for each name, so a name without a function, or a function that no chart names, does not
 * compile.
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

function inert(): void {}

export function chartActions<TEffect>(): ChartActions<TEffect> {
  return { effect: inert, hot: inert };
}

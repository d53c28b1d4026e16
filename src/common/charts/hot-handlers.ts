/**
 * Connects the hot events of a statechart to the functions that handle them.
 *
 * A *hot* event is frequent and never changes the chart's state, like a follower's ACK. It bypasses
 * xstate's interpreter: the chart only names a handler for it ("leader.ack"), and the code that
 * runs the chart provides a table of functions by these names. The compiler compares the two: a
 * name without a function, or a function that no state names, does not compile.
 *
 * ```ts
 * // The signature of the handlers, by event.
 * interface Functions { ACK(from: ServerId, zxid: Zxid): void }
 * const handlers: HandlersOf<PeerHot, Functions> = { "leader.ack": (from, zxid) => … };
 *
 * // `ACK` is undefined if the current state has no handler for it.
 * runner.hot.ACK?.(from, zxid);
 * ```
 */
import { assert } from "../assert.ts";
import type { StateConfiguration } from "./hot-table.ts";

/**
 * `[event type, handler name]`, as `HotIn` (spec/chart-actions.ts) finds them in a chart's
 * configuration.
 */
type HotPair = readonly [event: string, name: string];

/**
 * A table with one function for each handler that the chart names. `Functions` gives the signature
 * of the handlers by event.
 */
export type HandlersOf<Hot extends HotPair, Functions extends Readonly<Record<Hot[0], unknown>>> = {
  readonly [Name in Hot[1]]: Functions[Extract<Hot, readonly [unknown, Name]>[0]];
};

/** The functions for the events that are hot in the current state. */
export type HotFunctions<Functions> = { readonly [Event in keyof Functions]?: Functions[Event] };

/** Is told of a hot event just before its handler runs. `state` is as in `StateConfiguration`. */
type HotWatcher = (chart: string, state: string, event: string) => void;

let watcher: HotWatcher | null = null;

/**
 * Reports the hot events of all handlers that are looked up from now on, for `npm run replay`. Some
 * modules look theirs up when they are loaded. Handlers that were looked up before cost no more.
 */
export function watchHotEvents(watch: HotWatcher): void {
  watcher = watch;
}

/**
 * Looks up the function for each event that is hot in one combination of active states. `handlers`
 * has the functions by name; the result has them by event type.
 */
export function functionsIn<Functions>(
  { chart, path, handlerNames: admitted }: StateConfiguration,
  handlers: Readonly<Record<string, unknown>>,
): HotFunctions<Functions> {
  const functions: Record<string, unknown> = Object.create(null);

  for (const [event, name] of Object.entries(admitted)) {
    const perform = handlers[name as string];
    assert(
      perform !== undefined,
      `The handler ${name} exists, because the state ${path} names it for the event ${event}.`,
    );
    functions[event] = watcher === null ? perform : watched(perform, watcher, chart, path, event);
  }

  return functions as HotFunctions<Functions>;
}

function watched(perform: unknown, watch: HotWatcher, ...about: Parameters<HotWatcher>) {
  // Some handlers are methods.
  return function (this: unknown, ...args: unknown[]): unknown {
    watch(...about);
    return (perform as (...args: unknown[]) => unknown).apply(this, args);
  };
}

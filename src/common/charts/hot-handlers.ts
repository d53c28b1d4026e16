/**
 * The functions for a chart's hot events. A chart names a handler for an event ("leader.ack" for
 * ACK), and the code that runs the chart provides a table of functions by name. The compiler
 * compares the two: a name without a function, or a function that no state names, does not compile.
 *
 * ```ts
 * interface Functions { ACK(from: ServerId, zxid: Zxid): void }            // signature of the handlers, by event
 * const handlers: HandlersOf<PeerHot, Functions> = { "leader.ack": (from, zxid) => … };
 * runner.hot.ACK?.(from, zxid);                                            // undefined if the state does not handle it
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
 * One function for each handler that the chart names. `Functions`: signature of the handlers by
 * event.
 */
export type HandlersOf<Hot extends HotPair, Functions extends Readonly<Record<Hot[0], unknown>>> = {
  readonly [Name in Hot[1]]: Functions[Extract<Hot, readonly [unknown, Name]>[0]];
};

/** The functions for the events that are hot in the current state. */
export type HotFunctions<Functions> = { readonly [Event in keyof Functions]?: Functions[Event] };

/** The functions for one configuration of a chart. */
export function functionsIn<Functions>(
  { path, handlerNames: admitted }: StateConfiguration,
  handlers: Readonly<Record<string, unknown>>,
): HotFunctions<Functions> {
  const functions: Record<string, unknown> = Object.create(null);
  for (const [event, name] of Object.entries(admitted)) {
    const perform = handlers[name as string];
    assert(
      perform !== undefined,
      `There is a handler for ${name}, which state ${path} names for ${event}.`,
    );
    functions[event] = perform;
  }
  return functions as HotFunctions<Functions>;
}

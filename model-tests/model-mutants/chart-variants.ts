/**
 * Creates the faulty charts of the model mutants. A variant is a copy of a production chart (an
 * xstate machine) with some states or guards changed; everything else remains production's.
 */

import { type AnyStateMachine, createMachine } from "xstate";
import type { StateOf } from "../../spec/chart-states.ts";
import { assert } from "../../src/common/assert.ts";

/** A node of a chart's configuration, with the fields that variants change. */
export interface ChartNode {
  entry?: unknown;
  exit?: unknown;
  always?: unknown;
  on?: Record<string, unknown>;
  states?: Record<string, ChartNode>;
  [key: string]: unknown;
}

type Change = (node: ChartNode) => void;

/**
 * A copy of the chart, in which each function of `changes` has modified the state at its dotted
 * path; "" is the root. Throws if there is no such state.
 */
export function changed<M extends AnyStateMachine>(
  machine: M,
  changes: { readonly [Path in StateOf<NoInfer<M>> | ""]?: Change },
): M {
  const config = copy(machine.config) as ChartNode;
  for (const [path, change] of Object.entries(changes as Record<string, Change>)) {
    change(nodeAt(config, path));
  }

  return createMachine(config as never, machine.implementations as never) as unknown as M;
}

/** The same chart with other guards. Throws if the chart has no guard of such a name. */
export function withGuards<M extends AnyStateMachine>(
  machine: M,
  guards: Readonly<Record<string, () => boolean>>,
): M {
  for (const name of Object.keys(guards)) {
    assert(name in machine.implementations.guards, `The chart has no guard ${name}.`);
  }

  return machine.provide({ guards } as never) as M;
}

function nodeAt(config: ChartNode, path: string): ChartNode {
  let node = config;
  for (const name of path === "" ? [] : path.split(".")) {
    const child = node.states?.[name];
    assert(child !== undefined, `The chart has no state ${path}.`);
    node = child;
  }
  return node;
}

/**
 * Functions are kept by reference; objects and lists are copied, since charts share parts of their
 * configuration.
 */
function copy(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(copy);
  if (
    typeof value !== "object" ||
    value === null ||
    Object.getPrototypeOf(value) !== Object.prototype
  ) {
    return value;
  }
  return Object.fromEntries(Object.entries(value).map(([key, child]) => [key, copy(child)]));
}

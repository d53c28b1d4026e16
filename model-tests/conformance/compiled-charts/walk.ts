/**
 * Random walks through a chart, on which parity.test.ts compares our chart runtime with xstate's
 * interpreter. Most events are ones that an active leaf state handles, so that the walk makes
 * progress; some are handled only by a parent, which often ends a phase; and a few are arbitrary
 * events of the chart.
 */
import * as fc from "fast-check";
import type { AnyMachineSnapshot, AnyStateMachine, AnyStateNode, EventObject } from "xstate";
import { compileHotTable, type StateConfiguration } from "../../../src/common/charts/hot-table.ts";
import type { ChartSamples } from "./samples.ts";

/**
 * A failing run prints its seed and can be repeated: `TEST_SEED=… npx vitest run
 * model-tests/conformance/compiled-charts`.
 */
const SEED = Number(process.env["TEST_SEED"] ?? 8421);

/** Walks per chart and round; rounds are repeated until every state was reached. */
export const RUNS = Number(process.env["PARITY_RUNS"] ?? 100);

/** The maximum length of a walk. */
export const STEPS = 120;

/** The random choices of one walk. */
export interface Walker {
  /** The input with which the chart starts. */
  readonly input: unknown;
  /** Chooses the next event for the current state. */
  next(snapshot: AnyMachineSnapshot): EventObject;
  /** Chooses the data for this event type. */
  sample(type: string): EventObject;
}

/** All event types that the chart handles, including its own timers and done events. */
export function eventTypesOf(machine: AnyStateMachine): readonly string[] {
  const types = new Set<string>();
  visit(machine.root, (node) => {
    for (const type of node.transitions.keys()) types.add(type);
  });
  return [...types];
}

/** Depth first, parents before their children, in document order. */
export function visit(node: AnyStateNode, visitor: (node: AnyStateNode) => void): void {
  visitor(node);
  for (const child of Object.values(node.states)) visit(child, visitor);
}

/**
 * Runs `walk` many times with seeded random numbers; a failure is shrunk and reported with its
 * seed.
 */
export async function walks(
  machine: AnyStateMachine,
  samples: ChartSamples,
  walk: (walker: Walker) => void,
  round = 0,
): Promise<void> {
  const all = eventTypesOf(machine);
  const table = compileHotTable(machine);
  const choices = new Map(
    table.configurations.map(
      (configuration) => [configuration, choicesIn(machine, configuration, all)] as const,
    ),
  );
  const index = (length: number) => fc.nat({ max: length - 1 });
  const input = () => samples.input;
  const payload = (type: string) => samples.payloads[type] ?? fc.constant({});

  const walkOnce = fc.property(fc.gen(), (draw) => {
    const oneOf = (types: readonly string[]): string => types[draw(index, types.length)] as string;
    const sample = (type: string): EventObject => ({ ...draw(payload, type), type });

    const next = (snapshot: AnyMachineSnapshot): EventObject => {
      const { leaf, listed } = choices.get(table.of(snapshot)) as Choices;

      // Of 40 events, one is arbitrary, three are for any active state, and the rest for a leaf.
      const dice = draw(index, 40);
      if (dice === 0 || listed.length === 0) return sample(oneOf(all));
      return sample(oneOf(dice <= 3 || leaf.length === 0 ? listed : leaf));
    };

    walk({ input: draw(input), next, sample });
  });

  await fc.assert(walkOnce, { seed: SEED + round, numRuns: RUNS });
}

/** The event types that a walk can choose from in one configuration of states. */
interface Choices {
  /** Handled by an active leaf. */
  readonly leaf: readonly string[];
  /** Handled by any active state. */
  readonly listed: readonly string[];
}

function choicesIn(
  machine: AnyStateMachine,
  configuration: StateConfiguration,
  all: readonly string[],
): Choices {
  const leaf = new Set<string>();
  visit(machine.root, (node) => {
    if (!configuration.path.split(",").includes(node.path.join("."))) return;
    for (const type of node.transitions.keys()) leaf.add(type);
  });
  return { leaf: [...leaf], listed: all.filter((type) => configuration.hasTransitionFor(type)) };
}

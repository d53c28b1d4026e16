/**
 * Reads the data of `npm run refresh -- coverage`, which says for each transition of a chart which
 * kinds of checks have taken it. The diagrams show this as marks. A transition's key is "path
 * EVENT#index": its state, its event, and its index among the alternatives.
 *
 * The data is measured for each release, and a chart may change in between. A key may then name
 * another transition, so a measurement counts only for a transition with the same fingerprint.
 */
import { hash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import * as S from "effect/Schema";
import type { AnyStateMachine, AnyStateNode } from "xstate";
import { inCheckout } from "../../harness/checkout.ts";
import { pathOf } from "../../src/common/charts/hot-table.ts";
import {
  COVERAGE_SOURCES,
  type CoverageSource,
  isWithin,
} from "../../src/web/viewer/chart-data.ts";
import { type DrawnTransition, drawnTransitions, nodesIn } from "./chart-model.ts";
import { assignments, effectNames } from "./effect-names.ts";
import type { SpecPlaces } from "./spec-places.ts";

/** The coverage of one chart. */
export interface Coverage {
  /** Whether the chart has changed since its coverage was measured. */
  readonly isStale: boolean;

  /** The kinds of checks that have taken the transition; undefined if it is new or has changed. */
  taken(key: string): readonly CoverageSource[] | undefined;
}

const by = <A>(value: S.Codec<A>) => S.Record(S.String, value);

/** The schema of `COVERAGE_FILE`. All its tables are by the id of a chart. */
export const CoverageData = S.Struct({
  /** The `fingerprintsOf` each chart at the time of the measurement. */
  fingerprints: by(by(S.String)),

  charts: by(by(S.Array(S.Literals(COVERAGE_SOURCES)))),

  /** The reasons why nothing takes a transition. */
  unfired: by(by(S.String)),
});
export type CoverageData = typeof CoverageData.Type;

export const COVERAGE_FILE = inCheckout("scripts/diagrams/chart-coverage/coverage.json");

export const NO_COVERAGE: Coverage = { isStale: false, taken: () => undefined };

type Sources = Pick<SpecPlaces, "codeOf">;

export function coverageOf(
  data: CoverageData,
  machine: AnyStateMachine,
  sources: Sources,
): Coverage {
  const measured = data.fingerprints[machine.id] ?? {};
  const current = fingerprintsOf(machine, sources);

  return {
    isStale: !isDeepStrictEqual(measured, current),
    taken: (key) => (measured[key] === current[key] ? data.charts[machine.id]?.[key] : undefined),
  };
}

/**
 * By key, a hash of what each transition does, and of the code that decides whether it is taken:
 * its guard and its delay, and the guards of all that is tried before it. That includes the
 * transitions of inner states for the same event, and the actions of the states that it can leave
 * and enter. Descriptions and comments are left out, because new words cannot change what a check
 * reaches.
 */
export function fingerprintsOf(machine: AnyStateMachine, sources: Sources): Record<string, string> {
  const codeOf = (kind: "guards" | "delays", text: string): string[] =>
    text
      .split(" ")
      .map((word) =>
        word in machine.implementations[kind] ? sources.codeOf(machine.id, kind, word) : word,
      );
  const transitionsIn = (node: AnyStateNode): DrawnTransition[] =>
    nodesIn(node).flatMap((inner) => drawnTransitions(inner, {}));

  const entriesBelow = (node: AnyStateNode): [string, string][] => {
    const own = drawnTransitions(node, {});
    const inner = transitionsIn(node).slice(own.length);

    const entries = own.map((transition, at): [string, string] => {
      const { key, index, trigger, target, reenter, effects, assigns, handler } = transition;
      const deciding = [
        ...inner.filter((other) => other.trigger === trigger),
        ...own.slice(at - index, at + 1),
      ];
      const code = [
        deciding.map((other) => [other.key, codeOf("guards", other.guard)]),
        codeOf("guards", transition.checks ?? ""),
        codeOf("delays", trigger),
      ];

      const does = [target, reenter, effects, assigns, handler, transition.implemented];
      const states = [pathOf(node), target ?? pathOf(node)].map((end) =>
        statesAround(machine, end),
      );
      const facts = JSON.stringify([code, does, states]);
      return [key, hash("sha256", facts).slice(0, 12)];
    });
    return [...entries, ...Object.values(node.states).flatMap(entriesBelow)];
  };
  return Object.fromEntries(entriesBelow(machine.root));
}

/** What each state does that can be active together with the state at `path`. */
function statesAround(machine: AnyStateMachine, path: string): unknown[] {
  const nodes = nodesIn(machine.root);
  const parallel = nodes.find((node) => node.type === "parallel" && isWithin(path, pathOf(node)));
  const outermost = parallel === undefined ? path : pathOf(parallel);

  return nodes
    .filter((node) => isWithin(path, pathOf(node)) || isWithin(pathOf(node), outermost))
    .map((node) => [
      pathOf(node),
      node.type,
      node.type === "compound" && node.initial.target.map(pathOf),
      [node.entry, node.exit].map((actions) => [
        actions.flatMap(effectNames),
        assignments(actions),
      ]),
    ]);
}

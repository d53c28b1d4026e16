/**
 * Reads the data of `npm run refresh -- coverage`, which says for each transition of a chart which
 * kinds of checks have taken it. The diagrams show this as marks. A transition's key is "path
 * EVENT#index": its state, its event, and its index among the alternatives.
 *
 * The data is measured for each release. A chart may change in between, and its pages then say that
 * its coverage is stale.
 */
import { createHash } from "node:crypto";
import * as S from "effect/Schema";
import type { AnyStateMachine, AnyStateNode } from "xstate";
import { inCheckout } from "../../harness/checkout.ts";
import { COVERAGE_SOURCES, type CoverageSource } from "../../src/web/viewer/chart-data.ts";
import { drawnTransitions } from "./chart-model.ts";

/** The coverage of one chart. */
export interface Coverage {
  /** Whether the chart has changed since its coverage was measured. */
  readonly isStale: boolean;

  /** The kinds of checks that have taken the transition; undefined if that was not measured. */
  taken(key: string): readonly CoverageSource[] | undefined;
}

const by = <A>(value: S.Codec<A>) => S.Record(S.String, value);

/** The schema of `COVERAGE_FILE`. All its tables are by the id of a chart. */
export const CoverageData = S.Struct({
  /** The `fingerprintOf` each chart at the time of the measurement. */
  fingerprints: by(S.String),

  charts: by(by(S.Array(S.Literals(COVERAGE_SOURCES)))),

  /** The reasons why nothing takes a transition. */
  unfired: by(by(S.String)),
});
export type CoverageData = typeof CoverageData.Type;

export const COVERAGE_FILE = inCheckout("scripts/diagrams/chart-coverage/coverage.json");

export const NO_COVERAGE: Coverage = { isStale: false, taken: () => undefined };

export function coverageOf(data: CoverageData, machine: AnyStateMachine): Coverage {
  return {
    isStale: data.fingerprints[machine.id] !== fingerprintOf(machine),
    taken: (key) => data.charts[machine.id]?.[key],
  };
}

/**
 * A hash of the chart's transitions, with the names of their guards, targets and effects. Their
 * descriptions are left out, because new words cannot change what a check reaches.
 */
export function fingerprintOf(machine: AnyStateMachine): string {
  const transitionsBelow = (node: AnyStateNode): unknown[] => [
    drawnTransitions(node, {}).map(({ key, guard, target, effects, handler }) => [
      key,
      guard,
      target,
      effects,
      handler,
    ]),
    ...Object.values(node.states).map(transitionsBelow),
  ];

  const text = JSON.stringify(transitionsBelow(machine.root));
  return createHash("sha256").update(text).digest("hex").slice(0, 12);
}

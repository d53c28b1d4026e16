/** The parts of a report's page that list violations briefly. A click opens each of them. */
import { Section } from "../../harness/pages/document.tsx";
import type { Judgement } from "../checker/check-run.ts";
import { describeOp } from "../checker/findings/describe.ts";
import { titleOf } from "../checker/findings/promises.ts";
import type { Violation } from "../checker/findings/violation.ts";
import { foldsOf, foldViolations, type ViolationGroup } from "../checker/verdict/folding.ts";
import type { Explanation } from "./explain.ts";
import type { ChartsOf } from "./replay-page.ts";

/** At most this many operations of a violation are listed. */
const MAX_OPERATIONS = 4;

export function ChartsLink({ href }: { href: string | null }) {
  if (href === null) return null;
  return (
    <p>
      <a href={href}>See the servers' charts at that moment</a>
    </p>
  );
}

/** The violations that are folded below an explained one; null if there are none. */
export function folded(judgement: Judgement, explanation: Explanation, chartsOf: ChartsOf) {
  // The example that is explained may be another than the group's first violation.
  const { group, violation } = explanation;
  const alike = [group.first, ...group.alike].filter((other) => other !== violation);

  const parts = folds(judgement, { ...group, first: violation, alike }, chartsOf);
  return parts.length === 0 ? null : <Section title="Related violations">{parts}</Section>;
}

/** One item for each group of violations that the page does not explain. */
export function unexplained(
  judgement: Judgement,
  explanations: readonly Explanation[],
  chartsOf: ChartsOf,
) {
  return foldViolations(judgement)
    .filter(({ first }) => !explanations.some(({ group }) => group.first === first))
    .map((group) => (
      <details>
        <summary>{titleOf(group.first)}</summary>
        {facts(judgement, group.first, chartsOf)}
        {folds(judgement, group, chartsOf)}
      </details>
    ));
}

function folds(judgement: Judgement, group: ViolationGroup, chartsOf: ChartsOf) {
  return foldsOf(judgement, group).map(({ heading, lines, violations }) => [
    <details>
      <summary>{heading}</summary>
      <ol>
        {violations.map((violation) => (
          <li>
            <b>{titleOf(violation)}.</b> {facts(judgement, violation, chartsOf)}
          </li>
        ))}
      </ol>
    </details>,
    lines.length > 0 && (
      <ul>
        {lines.map((line) => (
          <li>{line}</li>
        ))}
      </ul>
    ),
  ]);
}

function facts({ history }: Judgement, violation: Violation, chartsOf: ChartsOf) {
  const href = chartsOf(violation);
  return [
    violation.summary,
    href !== null && [" ", <a href={href}>Charts</a>],
    <ul>
      {violation.ops.slice(0, MAX_OPERATIONS).map((i) => (
        <li>{describeOp(history.operations, i)}</li>
      ))}
    </ul>,
  ];
}

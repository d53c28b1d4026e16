/**
 * Explores faulty variants of models. Each must be detected by the property that is assigned to it.
 */

import { formatRow } from "../../src/cli/table.ts";
import { explore } from "./explorer.ts";
import type { Model } from "./model.ts";
import { formatCount } from "./report.ts";
import type { Mutant } from "./search.ts";
import type { Counterexample } from "./trace.ts";

export interface MutantResult {
  readonly mutant: Mutant;
  /**
   * The properties that failed first (several can fail in the same state), or the goals that were
   * not reached.
   */
  readonly failed: readonly string[];
  readonly depth: number;
  readonly distinct: number;
  readonly seconds: number;
  readonly killed: boolean;
  readonly model: Model<unknown>;
  /** The violation with its trace, preferably of the assigned property. */
  readonly counterexample: Counterexample | null;
}

/**
 * Searches one mutant. It counts as killed only if its assigned property fails at the recorded
 * depth: any other outcome means that the mutant or the model has changed.
 */
export async function runMutant(mutant: Mutant): Promise<MutantResult> {
  const model = await mutant.load();
  const report = explore(model, { symmetry: mutant.symmetry ?? false });
  const { violations, distinct, seconds, sometimes } = report;

  // A mutant that is assigned a goal is killed if a complete search never reaches that goal.
  if (sometimes.some(({ name }) => name === mutant.killer)) {
    const missed = report.complete
      ? sometimes.filter(({ reached }) => !reached).map(({ name }) => name)
      : [];
    const killed = missed.includes(mutant.killer) && report.depth === mutant.depth;
    return {
      mutant,
      failed: missed,
      depth: report.depth,
      distinct,
      seconds,
      killed,
      model,
      counterexample: null,
    };
  }

  const failed = violations.map(({ property }) => property);
  const counterexample =
    violations.find(({ property }) => property === mutant.killer) ?? violations[0] ?? null;
  const depth = counterexample?.trace.length ?? 0;
  const killed = counterexample?.property === mutant.killer && depth === mutant.depth;

  return { mutant, failed, depth, distinct, seconds, killed, model, counterexample };
}

/**
 * Prints one line per mutant and the total; returns those that were detected as expected. `tell`
 * can print more about each.
 */
export async function runMutants(
  mutants: readonly Mutant[],
  print: (line: string) => void,
  tell: (result: MutantResult) => void = () => {},
): Promise<ReadonlySet<Mutant>> {
  const killed = new Set<Mutant>();

  for (const mutant of mutants) {
    const result = await runMutant(mutant);
    if (result.killed) killed.add(mutant);
    tell(result);

    const noticed =
      result.failed.length === 0
        ? "nothing"
        : `${result.failed.join(", ")} at depth ${result.depth}`;
    const row = [
      result.killed ? "killed" : "SURVIVED",
      mutant.name,
      mutant.killer,
      `depth ${mutant.depth}`,
      `${formatCount(result.distinct)} states`,
      `${result.seconds.toFixed(1)} s`,
      result.killed ? "" : `but noticed: ${noticed}`,
    ];
    print(formatRow(row, [8, 45, 20, 8, 16], { right: [4] }));
  }

  print(`${killed.size} of ${mutants.length} mutants killed`);
  return killed;
}

/**
 * The rules of bench/baseline.json. Each commit in it was measured beside one fixed *reference*
 * commit. So its points can be compared although they are from different days and machines, and
 * many small slowdowns cannot add up unnoticed.
 */
import type { Change, RecordedCommit } from "../results.ts";

/**
 * The figures that are worse than the reference's, unless an earlier commit was accepted with a
 * reason for being just as bad.
 */
export function unexplained(
  changes: readonly Change[],
  earlier: readonly RecordedCommit[],
): Change[] {
  const accepted = earlier.findLast(({ reason }) => reason !== undefined)?.changes ?? [];

  return changes.filter(({ name, verdict, change, low, high }) => {
    if (verdict !== "worse") return false;

    const then = accepted.find((figure) => figure.name === name && figure.verdict === "worse");
    if (then === undefined) return true;

    // Whichever direction is the worse one, the nearer end of the interval is that towards zero.
    return change < 0 ? high < then.change : low > then.change;
  });
}

/** Adds the commit at the place of its date, or replaces an earlier measurement of it. */
export function withCommit(
  recorded: readonly RecordedCommit[],
  commit: RecordedCommit,
): RecordedCommit[] {
  const others = recorded.filter(({ revision }) => revision !== commit.revision);
  return [...others, commit].sort((a, b) => a.committed.localeCompare(b.committed));
}

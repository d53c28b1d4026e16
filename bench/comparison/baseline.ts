/**
 * The rules of bench/baseline.json. Each commit in it was measured beside one fixed *reference*
 * commit. So its points can be compared although they are from different days and machines, and
 * many small slowdowns cannot add up unnoticed.
 */
import type { Change, RecordedCommit } from "../results.ts";

/**
 * The figures that are worse than the reference's, or probably so. A figure is left out if an
 * earlier commit was accepted with a reason, and was just as bad in it.
 */
export function unexplained(
  changes: readonly Change[],
  earlier: readonly RecordedCommit[],
): Change[] {
  const accepted = earlier.findLast(({ reason }) => reason !== undefined)?.changes ?? [];

  return changes.filter(({ name, unit, verdict, low, high }) => {
    if (verdict === "not-worse") return false;

    const then = accepted.find((figure) => figure.name === name)?.change ?? 0;
    return unit === "/s" ? high < Math.min(0, then) : low > Math.max(0, then);
  });
}

/** Adds the commit at the place of its date, or replaces an earlier measurement of it. */
export function withCommit(
  recorded: readonly RecordedCommit[],
  commit: RecordedCommit,
): RecordedCommit[] {
  const others = recorded.filter(({ revision }) => revision !== commit.revision);
  return [...others, commit].sort((a, b) => a.committed.localeCompare(b.committed, "en"));
}

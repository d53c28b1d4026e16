/**
 * Shrinks a path with which the check `zab` has found a violation: it looks for a shorter
 * path that gives the same symptom. Each trial starts a real server, so the most promising paths
 * are tried first.
 */
import { FAULTS, type Step, shortcutFor, walk } from "./paths.ts";
import type { Played } from "./play.ts";

/** Returns the play of the shortest path with this symptom that it finds within the time. */
export async function shorten(
  found: Played,
  symptom: string,
  play: (path: readonly Step[]) => Promise<Played>,
  withinMs: number,
): Promise<Played> {
  const untilMs = performance.now() + withinMs;
  const tried = new Set([found.path.join()]);
  let best = found;

  // Each improvement starts a new round of candidates.
  let before: Played | null = null;
  while (before !== best) {
    before = best;
    for (const { path } of candidates(best.path).map(walk)) {
      if (path.length > best.path.length || tried.has(path.join()) || performance.now() > untilMs) {
        continue;
      }
      tried.add(path.join());

      const played = await play(path);
      if (!played.findings.some((finding) => finding.symptom === symptom)) continue;
      best = played;
      break;
    }
  }
  return best;
}

/** Variants of a path that may be shorter. They may contain steps that are no longer possible. */
function candidates(path: readonly Step[]): Step[][] {
  // The faults divide the path into segments, which begin at these indexes.
  const cuts = [0, ...path.flatMap((step, at) => (FAULTS.includes(step) ? [at + 1] : []))];
  const lastCuts = [1, 2, 4, 8].map((back) => cuts.at(-back) ?? 0).filter((at) => at < path.length);

  const withShortcut = [path.length - 1, ...lastCuts].map((at) => [
    ...shortcutFor(path.slice(0, at)),
    ...path.slice(at),
  ]);
  const withoutSegment = cuts.slice(1).map((to, at) => path.toSpliced(cuts[at]!, to - cuts[at]!));
  const withoutProposal = path.flatMap((step, at) =>
    step.startsWith("propose") ? [path.toSpliced(at, 1)] : [],
  );
  return [...withShortcut, ...withoutSegment, ...withoutProposal];
}

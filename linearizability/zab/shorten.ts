/**
 * Looks for a shorter path with the same symptom. Each trial starts a server, so the most promising
 * ones come first.
 */
import { FAULTS, type Step, shortcutFor, walked } from "./paths.ts";
import type { Played } from "./play.ts";

export async function shortened(
  found: Played,
  symptom: string,
  play: (path: readonly Step[]) => Promise<Played>,
  withinMs: number,
): Promise<Played> {
  const untilMs = performance.now() + withinMs;
  const tried = new Set([found.path.join()]);
  let best = found;
  for (let before = null; before !== best; ) {
    before = best;
    for (const { path } of candidates(best.path).map(walked)) {
      if (path.length > best.path.length || tried.has(path.join()) || performance.now() > untilMs) {
        continue;
      }
      tried.add(path.join());
      const played = await play(path);
      if (!played.findings.some((it) => it.symptom === symptom)) continue;
      best = played;
      break;
    }
  }
  return best;
}

function candidates(path: readonly Step[]): Step[][] {
  const cuts = [0, ...path.flatMap((step, at) => (FAULTS.includes(step) ? [at + 1] : []))];
  const lastCuts = [1, 2, 4, 8].map((back) => cuts.at(-back) ?? 0).filter((at) => at < path.length);
  return [
    ...[path.length - 1, ...lastCuts].map((at) => [
      ...shortcutFor(path.slice(0, at)),
      ...path.slice(at),
    ]),
    ...cuts.slice(1).map((to, at) => path.toSpliced(cuts[at]!, to - cuts[at]!)),
    ...path.flatMap((step, at) => (step.startsWith("propose") ? [path.toSpliced(at, 1)] : [])),
  ];
}

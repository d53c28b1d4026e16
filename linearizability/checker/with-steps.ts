/** Adds the result of the check of the servers' steps (../steps) to the judgement of a run. */
import type { History } from "../history/history.ts";
import type { StepCheck } from "../steps/launch.ts";
import type { WrongStep } from "../steps/result.ts";
import { resultOf } from "./check-history.ts";
import type { Judgement } from "./check-run.ts";
import type { Caveat, Doubt, Violation } from "./findings/violation.ts";
import { reachOf } from "./run/reach.ts";
import { earliestFirst } from "./verdict/order.ts";

export function withSteps(judgement: Judgement, steps: StepCheck | null): Judgement {
  if (steps === null || steps.result === "not checked") return { ...judgement, steps };

  const { history, manifest, zxidCheck } = judgement;
  if (steps.result !== "checked") {
    const doubts = [...judgement.doubts, doubtOf(steps.why)];
    const verdict = judgement.verdict === "valid" ? "unknown" : judgement.verdict;
    return { ...judgement, steps, doubts, verdict };
  }

  const { wrong, uncovered, taken } = steps.checked;
  if (wrong === null) {
    const caveats = [...judgement.caveats, ...caveatsOf(uncovered)];
    return { ...judgement, steps, caveats, reach: reachOf(history, manifest, taken) };
  }

  const all = [violationOf(wrong, history), ...judgement.violations];
  const violations = earliestFirst(all, history, zxidCheck?.log ?? null);
  return { ...judgement, steps, violations, verdict: resultOf(violations, judgement.doubts) };
}

function doubtOf(why: string): Doubt {
  return {
    reason: "tools failed",
    summary: `The servers' steps could not be checked: ${why}`,
    concerns: ["T1 steps follow the proof", "T2 steps keep the rules"],
  };
}

function caveatsOf(uncovered: readonly string[]): Caveat[] {
  if (uncovered.length === 0) return [];

  const list = new Intl.ListFormat("en").format(uncovered);
  return [{ concerns: ["T1 steps follow the proof"], leftOut: `${list} (outside the proof)` }];
}

function violationOf(wrong: WrongStep, { startedAt }: History): Violation {
  const { rule, name, server, detail, guard, atMs } = wrong;
  const isOfProof = rule === "Refinement";
  const us = Math.max(0, Math.round((atMs - startedAt) * 1000));

  return {
    property: isOfProof ? "T1 steps follow the proof" : "T2 steps keep the rules",
    rule: "steps",
    anomaly: isOfProof ? `forbidden ${guard?.action ?? "step"}` : rule,
    summary: `Step ${name} of server ${server} is wrong, at ${(us / 1e6).toFixed(3)} s. ${detail}`,
    ops: [],
    line: -1,
    zxid: -1,
    step: { ...wrong, us },
  };
}

/**
 * Generates histories of at most six operations, small enough to be judged by trying every order
 * (oracle.ts). About half of them have one answer altered at random, so that the tests can compare
 * the checker's verdicts on legal and illegal histories.
 */

import type { Txn } from "../../../src/common/protocol/txn.ts";
import { Random } from "../../../src/testing/random.ts";
import type { Line } from "../../history/format.ts";
import { LegalHistoryGenerator } from "./history-generator.ts";
import { smallMix } from "./mixes.ts";

export interface SmallHistory {
  readonly lines: readonly Line[];
  readonly txns: readonly Txn[];

  /** Whether it was altered; it may still be valid. */
  readonly altered: boolean;
}

const MAX_OPERATIONS = 6;

/**
 * Generates the history for a seed. The first operation creates /r0 and counts as one of the
 * operations.
 */
export function smallHistory(seed: number): SmallHistory {
  const random = new Random(seed);
  const staleReads = random.chance(0.35);
  const load = { mix: smallMix(random.int(1, 2)), procs: random.int(1, 3), pipeline: 3 };
  const faults = {
    staleReads,
    writesReturn: true,
    breaks: random.pick([0, 0.025, 0.09]),
  };

  const lines: Line[] = [];
  const generator = new LegalHistoryGenerator(
    { seed: random.below(2 ** 31), ...load, ...faults },
    (line) => lines.push(line),
  );
  generator.run(random.int(1, MAX_OPERATIONS - 1));

  const altered = random.chance(0.5);
  return {
    lines: altered ? alter(lines, random) : lines,
    txns: generator.txns,
    altered: altered || staleReads,
  };
}

// ---- alterations

function alter(lines: readonly Line[], random: Random): Line[] {
  const changed = structuredClone(lines) as Line[];
  const answers = changed.filter((line) => line.kind === "ok" || line.kind === "fail") as Answer[];
  // Later answers are preferred, because they are more likely to contradict something.
  for (let tries = 0; tries < 20; tries++) {
    const fromEnd = Math.min(random.below(answers.length), random.below(answers.length));
    const answer = answers[answers.length - 1 - fromEnd]!;
    if (random.pick(ALTERATIONS)(answer, changed, random)) break;
  }
  return changed;
}

type Answer = Extract<Line, { kind: "ok" | "fail" }>;

/** The fields of an answer that the alterations change. */
interface Loose {
  zxid: number;
  err?: string;
  t: number;
  id: number;
  kind: string;
  res?: { data?: string; stat?: Record<string, number>; children?: string[]; path?: string };
}

/** Each alteration changes the answer in place, or returns false if it does not apply to it. */
const ALTERATIONS: readonly ((answer: Answer, lines: Line[], random: Random) => boolean)[] = [
  function otherData(answer, _, random) {
    const { res } = answer as unknown as Loose;
    if (res?.data === undefined) return false;
    res.data = String(random.below(4));
    return true;
  },
  function otherVersion(answer, _, random) {
    const { res } = answer as unknown as Loose;
    if (res?.stat === undefined) return false;
    res.stat.version = res.stat.version! + random.pick([-1, 1]);
    return true;
  },
  function otherMzxid(answer, _, random) {
    const { res } = answer as unknown as Loose;
    if (res?.stat === undefined) return false;
    res.stat.mzxid = res.stat.mzxid! + random.pick([-1, 1]);
    return true;
  },
  function otherZxid(answer, _, random) {
    const loose = answer as unknown as Loose;
    loose.zxid += random.pick([-2, -1, 1, 2]);
    return loose.zxid > 0;
  },
  function otherError(answer, _, random) {
    const loose = answer as unknown as Loose;
    if (loose.kind !== "fail") return false;
    loose.err = random.pick(["NONODE", "NODEEXISTS", "BADVERSION"]);
    return true;
  },
  function otherChildren(answer, _, random) {
    const { res } = answer as unknown as Loose;
    if (res?.children === undefined) return false;
    if (res.children.length > 0 && random.chance(0.5)) {
      res.children.pop();
    } else {
      res.children.push("x");
    }
    return true;
  },
  /** Swaps the answer with the next request or answer, if that is of another client. */
  function otherTime(answer, lines) {
    const at = lines.indexOf(answer);
    const other = lines.findIndex(
      ({ kind }, index) => index > at && (kind === "ok" || kind === "fail" || kind === "invoke"),
    );
    if (other < 0) return false;

    const one = lines[at] as unknown as Loose & { proc: number };
    const two = lines[other] as unknown as Loose & { proc: number };
    if (one.proc === two.proc) return false;

    [one.t, two.t] = [two.t, one.t];
    lines[at] = two as unknown as Line;
    lines[other] = one as unknown as Line;
    return lines.every(
      (line, index) =>
        line.kind === "header" || index === 0 || timeOf(lines[index - 1]!) <= timeOf(line),
    );
  },
  /**
   * Replaces the Stat and the data by those of another answer, so that the read is stale or ahead.
   */
  function otherAnswer(answer, lines, random) {
    const loose = answer as unknown as Loose;
    const twins = lines.filter(
      (line) => line.kind === "ok" && "res" in line && line !== answer,
    ) as unknown as Loose[];
    const twin = twins.length === 0 ? undefined : random.pick(twins);

    if (twin?.res?.stat === undefined || loose.res?.stat === undefined) return false;
    loose.res.stat = { ...twin.res.stat };
    if (loose.res.data !== undefined && twin.res.data !== undefined) loose.res.data = twin.res.data;
    return true;
  },
];

function timeOf(line: Line): number {
  return line.kind === "header" ? 0 : line.t;
}

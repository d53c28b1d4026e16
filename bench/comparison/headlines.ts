/** Sums up each group of figures in a headline, with the amount and the figure that it rests on. */
import { greatest } from "d3-array";
import { inUnit } from "../report/table.ts";
import type { Change, Verdict } from "../results.ts";
import { GROUPS, type Group, HEADLINES } from "./figures.ts";
import { percent } from "./statistics.ts";

export interface Headline {
  /** Such as "Throughput: SLOWER by 12 % (reads only: 210,000/s)". */
  readonly heading: string;
  readonly verdict: Verdict;

  /** Sentences: the losses of the group's other figures, and what the group means. */
  readonly details: readonly string[];
}

/** The verdict on a group is the first of these that one of its figures has. */
const PRECEDENCE: readonly Verdict[] = ["worse", "undecided", "better", "not-worse"];

/** A headline for each group of speeds whose loads have run, and for costs that have risen. */
export function headlinesOf(changes: readonly Change[]): Headline[] {
  const groups: readonly Group[] = [...HEADLINES, "Other requests", "Costs"];
  const shown = changes.filter((change) => change.group !== "Costs" || isLoss(change));

  return groups.flatMap((group) => {
    const own = shown.filter((change) => change.group === group);
    const verdict = PRECEDENCE.find((wanted) => own.some((change) => change.verdict === wanted));
    if (verdict === undefined) return [];

    const candidates = own.filter((change) => change.verdict === verdict);
    const basis = greatest(candidates, weightOf) ?? candidates[0]!;
    const heading = `${group}: ${wordsWithAmount(basis)} (${shortName(basis)})`;

    const losses = own
      .filter((change) => change !== basis && isLoss(change))
      .map((change) => `${describeLoss(change)} (${shortName(change)}).`);
    return { heading, verdict, details: [...losses, GROUPS[group]] };
  });
}

/** The verdict on one figure. */
export function wordsFor(figure: Change): string {
  const { verdict, maxLoss } = figure;
  const { worse, better } = adjectivesOf(figure);
  if (verdict === "worse") return worse.toUpperCase();
  if (verdict === "better") return better.toUpperCase();
  if (verdict === "not-worse") return `not ${worse}`;

  const isKnown = maxLoss !== null && Number.isFinite(maxLoss);
  return isKnown ? `UNDECIDED, at most ${Math.ceil(100 * maxLoss)} % ${worse}` : "UNDECIDED";
}

/** Whether the figure's whole interval is on the bad side, however small the loss is. */
function isLoss({ unit, low, high }: Change): boolean {
  return unit === "/s" ? high < 0 : low > 0;
}

/** Among figures with one verdict, the headline names the largest gain, or else the worst loss. */
function weightOf({ verdict, unit, change, maxLoss }: Change): number {
  const loss = unit === "/s" ? -change : change;
  if (verdict === "better") return -loss;

  // The bound in an undecided headline must hold for the whole group.
  return verdict === "undecided" ? (maxLoss ?? Number.POSITIVE_INFINITY) : loss;
}

function wordsWithAmount(figure: Change): string {
  const words = wordsFor(figure);
  if (figure.verdict === "worse" || figure.verdict === "better") {
    return `${words} by ${amountOf(figure)}`;
  }
  if (!isLoss(figure)) return `${words}, measured ${percent(figure.change)}`;

  const loss = describeLoss(figure).toLowerCase();
  return figure.verdict === "undecided" ? `${words}, ${loss}` : `within the tolerance, but ${loss}`;
}

/** Such as "Probably 7 % slower". */
function describeLoss(figure: Change): string {
  const certainty = figure.verdict === "worse" ? "Also" : "Probably";
  return `${certainty} ${amountOf(figure)} ${adjectivesOf(figure).worse}`;
}

function amountOf({ change }: Change): string {
  return `${Math.round(100 * Math.abs(change))} %`;
}

function adjectivesOf({ group }: Change): { readonly worse: string; readonly better: string } {
  return group === "Costs"
    ? { worse: "higher", better: "lower" }
    : { worse: "slower", better: "faster" };
}

/** The figure's name without that of its group, and its value: "reads only: 210,000/s". */
function shortName({ name, now, unit }: Change): string {
  return `${name.replace(/^(throughput,|latency of) /, "")}: ${inUnit(now, unit)}`;
}

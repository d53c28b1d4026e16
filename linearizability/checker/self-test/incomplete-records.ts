/**
 * Two properties of the checker, for any recorded history. Erasing fields is either refused as a
 * format error, or it never makes a valid history a violation. And it never makes a violation
 * "valid" without the verdict naming something more that it has not checked.
 */
import * as fc from "fast-check";
import { Random } from "../../../src/testing/random.ts";
import type { History } from "../../history/history.ts";
import { HistoryError } from "../../history/history-error.ts";
import { readHistoryLines } from "../../history/read-history.ts";
import type { Verdict } from "../check-history.ts";

type Fields = Record<string, unknown>;

/** The fields, at any depth, without which the reader still accepts at least some lines. */
const ERASABLE = [
  "t",
  "proc",
  "session",
  "conn",
  "server",
  "xid",
  "zxid",
  "startedAt",
  "complete",
  "timeoutMs",
  "lastZxidSeen",
  "res",
  "stat",
  "results",
  "czxid",
  "version",
  "ephemeralOwner",
  "watch",
  "mode",
  "acl",
  "watches",
  "relativeZxid",
  "childStats",
];

const KINDS = ["header", "invoke", "ok", "fail", "info", "event", "conn", "fault", "server"];

const DAMAGES = fc.record({
  seed: fc.noShrink(fc.nat()),
  fields: fc.uniqueArray(fc.constantFrom(...ERASABLE), { maxLength: 3, size: "max" }),

  /** The lines from which the fields are erased: their kinds, and the share of these. */
  kinds: fc.oneof(fc.constant(KINDS), fc.subarray(KINDS, { minLength: 1 })),
  share: fc.constantFrom(1, 1, 0.02),
});
type Damage = typeof DAMAGES extends fc.Arbitrary<infer T> ? T : never;

/**
 * @param judge checks the whole history, and each damaged one
 * @throws the error of fast-check, with the smallest damage that breaks a property
 */
export async function assertRobustVerdict(
  lines: readonly object[],
  judge: (history: History) => Verdict,
  parameters: Pick<fc.Parameters, "numRuns" | "seed">,
): Promise<void> {
  const whole = judge(readHistoryLines(lines));
  const named = new Set(whole.caveats.map(({ leftOut }) => leftOut));

  const property = fc.property(DAMAGES, (damage) => {
    const history = tryToRead(damaged(lines as readonly Fields[], damage));
    if (history === null) return;

    const { verdict, violations, caveats } = judge(history);
    if (whole.violations.length === 0 && violations.length > 0) {
      throw new Error(
        `The checker reports a violation in a legal history: ${violations[0]!.anomaly}: ` +
          `${violations[0]!.summary}`,
      );
    }

    const namesMore = caveats.some(({ leftOut }) => !named.has(leftOut));
    if (whole.verdict === "violation" && verdict === "valid" && !namesMore) {
      throw new Error(
        "The checker no longer reports this violation, and does not say that it left " +
          `something out: ${whole.violations[0]!.summary}`,
      );
    }
  });
  await fc.assert(property, parameters);
}

/** A history that is refused gets the verdict "unknown". */
function tryToRead(lines: readonly Fields[]): History | null {
  try {
    return readHistoryLines(lines);
  } catch (error) {
    if (error instanceof HistoryError) return null;
    throw error;
  }
}

function damaged(lines: readonly Fields[], { seed, fields, kinds, share }: Damage): Fields[] {
  const random = new Random(seed);

  // Without this mark, a missing argument has its documented default, and so is another request.
  const hasArgument = fields.some((field) => ["version", "watch", "mode", "acl"].includes(field));
  const erased = fields.filter((field) => field !== "complete" || !hasArgument);

  const erase = (fields: Fields): Fields => {
    const left = Object.entries(fields).filter(
      ([key]) => !(erased.includes(key) && random.chance(share)),
    );

    // In the request of a checkStat, a Stat without a field is another request too.
    const isCondition = (key: string) => key === "stat" && "version" in fields;
    return Object.fromEntries(
      left.map(([key, value]) => [key, isCondition(key) ? value : eraseWithin(value)]),
    );
  };
  const eraseWithin = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(eraseWithin);
    return typeof value === "object" && value !== null ? erase(value as Fields) : value;
  };
  return lines.map((line) => (kinds.includes(line["kind"] as string) ? erase(line) : line));
}

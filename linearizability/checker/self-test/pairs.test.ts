/**
 * Invalid histories, each with a similar valid one: the first must be rejected by the rule that it
 * violates, the second must pass.
 */
import { describe, expect, test } from "vitest";
import type { Line } from "../../history/format.ts";
import { historyOf } from "../../history/read-history.ts";
import { checkHistory } from "../check-history.ts";
import type { ServerLog } from "../zxid-check/logs/server-log.ts";
import { ANSWERS } from "./pairs/answers.ts";
import { LOGS } from "./pairs/logs.ts";
import { ORDER } from "./pairs/order.ts";
import type { Pair } from "./pairs/pair.ts";
import { SESSIONS } from "./pairs/sessions.ts";
import { WATCHES } from "./pairs/watches.ts";
import { play } from "./script.ts";

const PAIRS: Readonly<Record<string, readonly Pair[]>> = {
  order: ORDER,
  answers: ANSWERS,
  logs: LOGS,
  watches: WATCHES,
  sessions: SESSIONS,
};

const OPTIONS = { tickTimeMs: 1000 };

for (const [name, pairs] of Object.entries(PAIRS)) {
  describe(name, () => {
    test.each(pairs.map((pair) => [pair.name, pair] as const))("%s", (_, pair) => judge(pair));
  });
}

test("there are more than two hundred pairs with unique names", () => {
  const names = Object.values(PAIRS).flatMap((pairs) => pairs.map(({ name }) => name));
  expect(new Set(names).size).toBe(names.length);
  expect(names.length).toBeGreaterThan(200);
});

function judge({ script, property, black = property, search = false }: Pair): void {
  const legal = play(script, "legal");
  expect(findings(legal.lines, legal.logs), "the legal twin, with logs").toEqual([]);
  expect(findings(legal.lines, null), "the legal twin, without logs").toEqual([]);

  const shared = checkHistory(
    { ...historyOf(legal.lines), hasOtherWriters: true },
    { ...OPTIONS, logs: null },
  );
  expect(shared.violations, "the legal twin, beside other clients").toEqual([]);

  const bad = play(script, "bad");
  expect(findings(bad.lines, bad.logs), "the bad twin, with logs").toContainEqual(
    expect.stringMatching(`^${property} `),
  );

  if (black !== null) {
    expect(findings(bad.lines, null), "the bad twin, without logs").toContainEqual(
      expect.stringMatching(`^${black} `),
    );
  }

  if (search) {
    expect(
      checkHistory(historyOf(bad.lines), { ...OPTIONS, logs: null, only: "search" }).search?.result,
    ).toBe("invalid");
  }
}

/** Properties with their anomalies, and doubts. */
function findings(lines: readonly Line[], logs: readonly ServerLog[] | null): string[] {
  const { violations, doubts } = checkHistory(historyOf(lines), { ...OPTIONS, logs });
  return [
    ...violations.map(({ property, anomaly, summary }) => `${property}: ${anomaly}: ${summary}`),
    ...doubts.map(({ reason, summary }) => `doubt: ${reason}: ${summary}`),
  ];
}

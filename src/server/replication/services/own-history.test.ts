import { expect, test } from "vitest";
import type { Comparison } from "../../../../spec/ensemble/histories.ts";
import type { ServerId } from "../../../../spec/vocabulary.ts";
import { OwnHistory, type OwnHistoryOptions } from "./own-history.ts";

test.for([
  { isCertain: true, finding: "has another history" },
  { isCertain: false, finding: "may well have the same data" },
])("the refusal of a leader says only what is known: $finding", ({ isCertain, finding }) => {
  const messages: string[] = [];
  const history = new OwnHistory({
    config: { initLimitTicks: 10, tickTimeMs: 2000 },
    environment: { monotonicMs: () => 0 },
    logger: ({ message }: { message: string }) => messages.push(message),
  } as unknown as OwnHistoryOptions);

  history.avoid(2 as ServerId, { lastAcknowledged: 17, isCertain } as Comparison);
  expect(messages).toEqual([expect.stringContaining(finding)]);
  expect(messages[0]!.includes("rejoin")).toBe(isCertain);
});

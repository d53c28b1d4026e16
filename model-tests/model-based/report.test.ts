import { readFileSync } from "node:fs";
import { execaNode } from "execa";
import { expect, test, vi } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { sessionMachine } from "../../spec/session/session.machine.ts";
import { SessionTracker } from "../../src/server/sessions/session-tracker.ts";
import { listingErrors } from "./chart-result.ts";
import { CHARTS_UNDER_TEST } from "./charts-under-test.ts";
import { cover } from "./cover.ts";

const PAGE = readFileSync(inCheckout("docs/model-based-tests.md"), "utf8");
const EXAMPLES = [...PAGE.matchAll(/^\$ npm run check -- model-based (.*)\n([^`]*)\n```/gm)];

async function output(...args: string[]): Promise<string> {
  return (await execaNode(inCheckout("model-tests/model-based/main.ts"), args)).stdout;
}

test("the command prints what docs/model-based-tests.md shows", async () => {
  expect(EXAMPLES).toHaveLength(2);
  for (const [, args, shown] of EXAMPLES) expect(await output(...args!.split(" "))).toBe(shown);
});

test("a mismatch is printed as docs/model-based-tests.md shows, and its command replays that path", async () => {
  const { settings } = CHARTS_UNDER_TEST.find(({ machine }) => machine.id === "session")!;
  const fault = vi.spyOn(SessionTracker.prototype, "raiseFloor").mockImplementation(() => {});
  const { mismatches } = await cover(sessionMachine, settings[0]!, { first: true }).finally(() =>
    fault.mockRestore(),
  );
  const [mismatch = ""] = mismatches;
  expect(PAGE).toContain(`\`\`\`\n${mismatch}\n\`\`\``);

  const [, setting, number] = /--setting "(.*)" --path (\d+)$/.exec(mismatch)!;
  const repeated = await output("session", "--setting", setting!, "--path", number!);
  const events = (text: string) => text.match(/^ *\d+\. .*/gm);
  expect(events(repeated)).toEqual(events(mismatch));
});

test("the list of untaken transitions must have neither too few nor too many", () => {
  const counts = new Map(Object.entries({ "a X#0": 1, "a Y#0": 0, "a Z#0": 0 }));
  const result = { counts, untaken: ["a Y#0", "a Z#0"] };

  expect(listingErrors("c", result, { "a Y#0": "why", "a Z#0": "why" })).toEqual([]);
  expect(listingErrors("c", result, { "a X#0": "why", "a Z#0": "why", "b X#0": "why" })).toEqual([
    expect.stringContaining('no path takes "a Y#0"'),
    expect.stringContaining('a path takes "a X#0"'),
    expect.stringContaining('the chart has no transition "b X#0"'),
  ]);
});

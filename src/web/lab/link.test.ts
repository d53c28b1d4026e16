import { expect, test } from "vitest";
import { linkOf, parseScenario, type Scenario, scenarioOf } from "./scenario-text.ts";

const SCENARIO: Scenario = {
  seed: 7,
  servers: 5,
  actions: [
    { atMs: 0, action: { do: "writer", isOn: true } },
    { atMs: 1520.25, action: { do: "kill", server: 3 } },
    { atMs: 1600, action: { do: "cut", between: [1, 2] } },
    { atMs: 1700, action: { do: "slowDisk", server: 4, ms: 400 } },
    { atMs: 2000, action: { do: "type", line: "create /app 'a b; c'" } },
    { atMs: 2001, action: { do: "join", between: [1, 2] } },
  ],
};

test("a scenario can be restored from its link", () => {
  expect(scenarioOf(linkOf(SCENARIO))).toEqual(SCENARIO);
});

test.for([
  "",
  "0 servers, seed 1",
  "99 servers, seed 1",
  "5 servers, seed 1\n10 kill 6",
  "5 servers, seed 1\n10 explode 1",
  "5 servers, seed 1\n10 cut 1-1",
  "5 servers, seed 1\nkill 1",
])("%j is not a scenario", (text) => {
  expect(parseScenario(text)).toBeNull();
});

test("a damaged link is rejected", () => {
  expect(scenarioOf("#%E0%A4%A")).toBeNull();
});

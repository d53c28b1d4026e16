import { expect, test } from "vitest";
import type { History } from "../../history/history.ts";
import { Op, Operations, Outcome } from "../../history/operations.ts";
import { describeUnreached, reachOf } from "./reach.ts";

const NOTHING = { operations: new Operations(), faults: [] };

test("only an answer counts for a request and for an error", () => {
  const operations = new Operations();
  const refused = operations.add(Op.create, { path: "/a", data: "", mode: "container" });
  operations.outcome[refused] = Outcome.fail;
  operations.err[refused] = "NOAUTH";
  operations.add(Op.delete, { path: "/a", version: -1 });

  const { missingRequests, missingErrors } = reachOf({ operations, faults: [] }, {});

  expect(missingRequests).toEqual(
    expect.arrayContaining(["delete", "create ephemeral (not sequential)"]),
  );
  expect(missingRequests).not.toContain("create container (not sequential)");
  expect(missingErrors).toContain("NONODE");
  expect(missingErrors).not.toContain("NOAUTH");
});

test("a nemesis counts only if it has injected a fault", () => {
  const faults = [
    { nemesis: "kill-all", action: "inject" },
    { nemesis: "slow-disk-majority", action: "skipped" },
  ] as unknown as History["faults"];
  const knownNemeses = ["kill-all", "slow-disk-majority", "wipe"];

  const rows = describeUnreached(reachOf({ ...NOTHING, faults }, { knownNemeses }));

  expect(rows[0]).toEqual(["faults", "slow-disk-majority, wipe"]);
});

test("a transition that a server has taken counts, and so does its state", () => {
  const { subjects } = reachOf(NOTHING, {}, { session: { "live TOUCHED#0": 1 } });
  const { transitions, states } = subjects!
    .flatMap(({ charts }) => charts)
    .find(({ chart }) => chart.machine.id === "session")!;

  expect(transitions.filter(({ isTaken }) => isTaken)).toMatchObject([{ event: "TOUCHED" }]);
  expect(states.has("live")).toBe(true);
  expect(states.has("closing")).toBe(false);
});

test("a run that has tried nothing is described in four rows", () => {
  const rows = describeUnreached(reachOf(NOTHING, {}, {}));

  expect(rows.map(([label]) => label)).toEqual(["requests", "errors", "Zab", "sessions"]);
  expect(rows[2]![1]).toMatch(/^(\d+) of \1 transitions were not taken, and none on /);
});

test("without the servers' steps, nothing is claimed about the charts", () => {
  const rows = describeUnreached(reachOf(NOTHING, {}));

  expect(rows.at(-1)).toEqual(["charts", expect.stringContaining("not known")]);
});

test("a create in a multi counts for its mode", () => {
  const operations = new Operations();
  const create = { op: "create", args: { path: "/a", data: "", mode: "ephemeral" } } as const;
  const multi = operations.add(Op.multi, { ops: [create] });
  operations.outcome[multi] = Outcome.ok;

  const { missingRequests } = reachOf({ operations, faults: [] }, {});
  expect(missingRequests.filter((name) => name.includes("ephemeral"))).toEqual([
    "create ephemeralSequential",
  ]);
});

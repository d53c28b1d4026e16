import { expect, test } from "vitest";
import { SCENES } from "./scenes.ts";
import { LabSession } from "./session.ts";

test.for(SCENES)("$title: every step is completed", async ({ title, servers, steps }) => {
  const session = new LabSession({ seed: 1, servers, actions: [] });
  const { world } = session;
  try {
    for (const { say, act, until } of steps) {
      for (const action of act?.(world) ?? []) session.act(action);
      // As in the page, typed commands continue while time passes.
      await world.run(world.clock.nowMs + 60_000, () => until?.(world) ?? true);
      expect(until?.(world) ?? true, say).toBe(true);
    }
    const states = world.logs.flatMap((log) => world.lastTxns(12).map((zxid) => log.stateOf(zxid)));
    expect(states.includes("truncated")).toBe(title.startsWith("A proposal"));
    expect(world.reports.filter(({ report }) => report.level === "error")).toEqual([]);
  } finally {
    session.stop();
  }
});

import { expect, test } from "vitest";
import { SCENES } from "./scenes.ts";
import { LabSession } from "./session.ts";

test.for(SCENES)("$title: every step is completed", async ({ title, servers, steps }) => {
  const session = new LabSession({ seed: 1, servers, actions: [] });
  const { ensemble } = session;

  try {
    for (const { say, act, until } of steps) {
      for (const action of act?.(ensemble) ?? []) session.act(action);
      // As in the page, typed commands continue while time passes.
      await ensemble.run(ensemble.clock.nowMs + 60_000, () => until?.(ensemble) ?? true);
      expect(until?.(ensemble) ?? true, say).toBe(true);
    }

    const states = ensemble.logs.flatMap((log) =>
      ensemble.lastTxns(12).map((zxid) => log.stateOf(zxid)),
    );
    if (title.startsWith("A proposal")) expect(states).toContain("truncated");
    else expect(states).not.toContain("truncated");

    expect(ensemble.logMessages.filter(({ logMessage }) => logMessage.level === "error")).toEqual(
      [],
    );
  } finally {
    session.stop();
  }
});

import { expect, test } from "vitest";
import { setup } from "xstate";
import { chartActions, checking, hot } from "../../../spec/chart-actions.ts";
import { checkedGuard } from "./checked-guard.ts";

/** A chart whose two hot transitions check the guards with these names. */
function doorChecking(onKnock: string, onRing = onKnock) {
  return setup({
    actions: chartActions<never>(),
    guards: {
      isLoud: (_, volume: number) => volume > 5,
      isQuiet: (_, volume: number) => volume <= 5,
    },
  }).createMachine({
    id: "door",
    initial: "shut",
    states: {
      shut: {
        on: {
          KNOCK: checking(onKnock, hot("door.knock")),
          RING: checking(onRing, hot("door.ring")),
        },
      },
      open: { on: { KNOCK: hot("door.knock") } },
    },
  });
}

test("the chart decides which guard a handler checks", () => {
  expect(checkedGuard(doorChecking("isLoud"), "shut")(9)).toBe(true);
  expect(checkedGuard(doorChecking("isQuiet"), "shut")(9)).toBe(false);
});

test("a guard that the chart does not define is refused", () => {
  expect(() => checkedGuard(doorChecking("isLate"), "shut")).toThrow("defines the guard isLate");
});

test("a state that checks no guard, or two, is refused", () => {
  expect(() => checkedGuard(doorChecking("isLoud"), "open")).toThrow("check one guard");
  expect(() => checkedGuard(doorChecking("isLoud", "isQuiet"), "shut")).toThrow("check one guard");
});

import { expect, test } from "vitest";
import { setup } from "xstate";
import { chartActions, type HotIn, hot } from "../../../spec/chart-actions.ts";
import { compileTable } from "./compiled-table.ts";
import type { HandlersOf } from "./hot-handlers.ts";

const lampSetup = setup({
  types: { events: {} as { readonly type: "PRESS" | "TOUCH" } },
  actions: chartActions<never>(),
});
const life = lampSetup.createStateConfig({
  initial: "dark",
  states: {
    dark: { on: { PRESS: "lit", TOUCH: hot("lamp.wake") } },
    lit: { on: { PRESS: "dark", TOUCH: hot("lamp.dim") } },
  },
});
const lamp = lampSetup.createMachine({ id: "lamp", ...life });

type Handlers = HandlersOf<HotIn<typeof life>, { TOUCH(by: string): string }>;

const handlers: Handlers = {
  "lamp.wake": (by) => `${by} wakes it`,
  "lamp.dim": (by) => `${by} dims it`,
};

test("each state provides the function that it names for an event", () => {
  const table = compileTable(lamp);
  const onTouch = table.functions<{ TOUCH(by: string): string }, "TOUCH">("TOUCH", handlers);
  expect(onTouch[table.state("dark")]?.("a cat")).toBe("a cat wakes it");
  expect(onTouch[table.state("lit")]?.("a cat")).toBe("a cat dims it");
});

/** What the compiler refuses in a chart and its handlers. `npm run typecheck` checks this file. */
import { assertType, test } from "vitest";
import { setup } from "xstate";
import { chartActions, type HotIn, hot } from "../../spec/chart-actions.ts";
import type { HandlersOf } from "../../src/common/charts/hot-handlers.ts";

const lampSetup = setup({
  types: { events: {} as { readonly type: "PRESS" | "TOUCH" } },
  actions: chartActions<never>(),
  guards: { isFirm: (_, force: number) => force > 5 },
});
const life = lampSetup.createStateConfig({
  initial: "dark",
  states: {
    dark: { on: { PRESS: "lit", TOUCH: hot("lamp.wake") } },
    lit: { on: { PRESS: "dark", TOUCH: hot("lamp.dim") } },
  },
});

type Handlers = HandlersOf<HotIn<typeof life>, { TOUCH(by: string): string }>;

test("a chart needs exactly the handlers that it names", () => {
  assertType<Handlers>({ "lamp.wake": () => "", "lamp.dim": (by) => by });
  // @ts-expect-error: the chart names lamp.dim, but there is no function for it.
  assertType<Handlers>({ "lamp.wake": () => "" });
  // @ts-expect-error: no state of the chart names lamp.break.
  assertType<Handlers>({ "lamp.wake": () => "", "lamp.dim": () => "", "lamp.break": () => "" });
  // @ts-expect-error: a TOUCH has no number.
  assertType<Handlers>({ "lamp.wake": () => "", "lamp.dim": (by: number) => `${by}` });
});

test("a handler can check only a guard of its chart", () => {
  lampSetup.createMachine({ on: { TOUCH: hot("lamp.wake", { checksGuard: "isFirm" }) } });
  // @ts-expect-error: the chart has no such guard.
  lampSetup.createMachine({ on: { TOUCH: hot("lamp.wake", { checksGuard: "isLate" }) } });
});

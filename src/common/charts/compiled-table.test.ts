import { describe, expect, test } from "vitest";
import { setup } from "xstate";
import { chartActions, hot } from "../../../spec/chart-actions.ts";
import { compileTable, UNEXPECTED } from "./compiled-table.ts";

type Effect =
  { readonly type: "lamp.on" } | { readonly type: "lamp.off" } | { readonly type: "bell.ring" };

const lampMachine = setup({
  types: {} as { events: { type: "PRESS" } | { type: "BREAK" } | { type: "TOUCH" } },
  actions: chartActions<Effect>(),
}).createMachine({
  id: "lamp",
  initial: "works",
  states: {
    works: {
      description: "The bulb is fine.",
      initial: "dark",
      entry: "bell.ring",
      exit: "lamp.off",
      on: { BREAK: "broken" },
      states: {
        dark: { description: "Off.", on: { PRESS: "lit" } },
        lit: {
          description: "On.",
          entry: ["lamp.on", "bell.ring"],
          on: { PRESS: "dark", TOUCH: hot("lamp.touch") },
        },
      },
    },
    broken: { description: "Over.", type: "final" },
  },
});

describe("compileTable", () => {
  const table = compileTable(lampMachine);
  const dark = table.state("works.dark");
  const lit = table.state("works.lit");
  const broken = table.state("broken");

  test("a chart is compiled to integers: states, events, next state", () => {
    expect(table.states).toEqual(["works.dark", "works.lit", "broken"]);
    expect(table.initial).toBe(dark);
    expect(table.next(dark, table.events.PRESS)).toBe(lit);
    expect(table.next(lit, table.events.PRESS)).toBe(dark);
    expect(table.next(lit, table.events.BREAK)).toBe(broken);
  });

  test("the effects of a step are in the interpreter's order", () => {
    expect(table.initialEffects).toEqual([{ type: "bell.ring" }]);
    expect(table.effects(dark, table.events.PRESS)).toEqual([
      { type: "lamp.on" },
      { type: "bell.ring" },
    ]);
    expect(table.effects(lit, table.events.BREAK)).toEqual([{ type: "lamp.off" }]);
  });

  test("events that the state does not handle are unexpected, and so are all events after the final state", () => {
    expect(table.next(dark, table.events.TOUCH)).toBe(UNEXPECTED);
    expect(table.next(broken, table.events.PRESS)).toBe(UNEXPECTED);
    expect(table.isFinal(lit)).toBe(false);
    expect(table.isFinal(broken)).toBe(true);
  });

  test("the handlers of hot events depend on the state, and do not change it", () => {
    expect(table.handlerNames(dark).TOUCH).toBeUndefined();
    expect(table.handlerNames(lit).TOUCH).toBe("lamp.touch");
    expect(table.next(lit, table.events.TOUCH)).toBe(lit);
    expect(table.effects(lit, table.events.TOUCH)).toEqual([]);
  });

  test("charts with other data than the leaf state are refused with the violated rule", () => {
    const lamp = setup({ types: {} as { context: { n: number } } });
    const refuse = (machine: Parameters<typeof compileTable>[0]) =>
      expect(() => compileTable(machine));

    refuse(lamp.createMachine({ id: "m", context: { n: 1 } })).toThrow("has no context");

    const plain = setup({});
    refuse(plain.createMachine({ initial: "a", states: { a: { after: { 10: "a" } } } })).toThrow(
      "timers",
    );
    const twoTimers = plain.createMachine({
      initial: "a",
      after: { 20: ".a" },
      states: { a: { after: { 10: "a" } } },
    });
    expect(() => compileTable(twoTimers, { runsTimers: true })).toThrow("timers");

    refuse(
      plain.createMachine({ initial: "a", states: { a: { on: { X: { guard: () => true } } } } }),
    ).toThrow("the last transition of an event has no guard");
    refuse(plain.createMachine({ type: "parallel", states: { a: {}, b: {} } })).toThrow("parallel");

    const computed = setup({ actions: chartActions<Effect>() }).createMachine({
      initial: "a",
      states: { a: { entry: { type: "lamp.on", params: () => undefined } } },
    });
    refuse(computed).toThrow("plain data");
  });
});

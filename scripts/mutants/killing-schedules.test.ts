import { expect, test } from "vitest";
import { mutantsOf } from "./catalog.ts";
import { KILLING_SCHEDULES } from "./killing-schedules.ts";

test("exactly the deleted rules that the simulator must kill have a saved schedule", () => {
  const names = mutantsOf("rules")
    .filter(({ check = "simulator" }) => check === "simulator")
    .map(({ name }) => name);

  expect([...KILLING_SCHEDULES.keys()].sort()).toEqual(names.sort());
});

import { expect, test } from "vitest";
import { edited } from "../../model-tests/mutants/edited-build.ts";
import { NEMESES, NONE } from "../nemeses/index.ts";
import { WORKLOADS } from "../workloads/index.ts";
import { PLANTED_FAULTS, RETURNED_BUGS } from "./faults.ts";

test("the text that each planted fault replaces occurs exactly once in the build", () => {
  for (const fault of [...PLANTED_FAULTS, ...RETURNED_BUGS]) expect(() => edited(fault), fault.name).not.toThrow();
});

test("the workloads and nemeses of every planted fault exist", () => {
  const nemeses = [NONE, ...NEMESES.map(({ name }) => name)];
  const workloads = WORKLOADS.map(({ name }) => name);
  for (const fault of PLANTED_FAULTS) {
    expect(nemeses).toContain(fault.nemesis);
    for (const name of fault.workloads) expect(workloads).toContain(name);
  }
});

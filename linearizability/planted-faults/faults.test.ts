import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { inCheckout } from "../../src/testing/support/checkout.ts";
import { NEMESES, NONE } from "../nemeses/index.ts";
import { WORKLOADS } from "../workloads/index.ts";
import { PLANTED_FAULTS } from "./faults.ts";

test("the text that each planted fault replaces occurs exactly once in the build", () => {
  for (const { name, file, before } of PLANTED_FAULTS) {
    const text = readFileSync(inCheckout(`build/${file}`), "utf8");
    expect([name, text.split(before).length - 1]).toEqual([name, 1]);
  }
});

test("the workloads and nemeses of every planted fault exist", () => {
  const nemeses = [NONE, ...NEMESES.map(({ name }) => name)];
  const workloads = WORKLOADS.map(({ name }) => name);
  for (const fault of PLANTED_FAULTS) {
    expect(nemeses).toContain(fault.nemesis);
    for (const name of fault.workloads) expect(workloads).toContain(name);
  }
});

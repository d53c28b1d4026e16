import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { ensureBuilt } from "../cluster/launch.ts";
import { NEMESES, NONE } from "../nemeses/index.ts";
import { WORKLOADS } from "../workloads/index.ts";
import { PLANTED_FAULTS } from "./faults.ts";

const CHECKOUT = new URL("../../", import.meta.url);

test("the text that each planted fault replaces occurs exactly once in the build", { timeout: 120_000 }, () => {
  ensureBuilt();
  for (const { name, file, before } of PLANTED_FAULTS) {
    const text = readFileSync(new URL(`build/${file}`, CHECKOUT), "utf8");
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

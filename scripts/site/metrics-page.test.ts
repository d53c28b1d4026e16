import { expect, test } from "vitest";
import { MEANINGS } from "./metric-meanings.ts";
import { metricsPage } from "./metrics-page.ts";

test("every metric is described, with its type and its labels", async () => {
  const { markdown } = await metricsPage();

  expect(markdown).toMatch(/`zoetrope_learner_lag_seconds` +\| gauge +\| .* Labels: `learner`/);
  expect(markdown).toMatch(/`process_cpu_seconds_total` +\| counter /);
});

test("a metric without a description is an error", async () => {
  await expect(metricsPage({})).rejects.toThrow("The metric znode_count is not described.");
});

test("a description without a metric is an error", async () => {
  const meanings = { ...MEANINGS, Other: { unicorn_count: "The number of unicorns." } };

  await expect(metricsPage(meanings)).rejects.toThrow("There is no metric unicorn_count.");
});

import { expect, test, vi } from "vitest";
import { explore } from "../../model-checker/explorer.ts";
import { verdictOf } from "../../model-checker/report.ts";
import { reconfigModel } from "./reconfig-model.ts";
import { MOVED } from "./reconfig-searches.ts";

vi.setConfig({ testTimeout: 120_000 });

test("servers that are in the same configurations can change their names, which halves the search", () => {
  const membership = { voters: [1, 2], fresh: [3], requests: [[3]] };
  const bounds = { ...MOVED, crashes: 0, epochs: 3, servers: 3, serving: 0, membership };
  const [whole, reduced] = [false, true].map((symmetry) =>
    explore(reconfigModel({ bounds, goals: ["the configuration changes"], liveness: false }), {
      symmetry,
    }),
  );

  expect(verdictOf(whole!)).toBe("holds");
  expect(verdictOf(reduced!)).toBe("holds");
  expect(whole?.distinct).toBe(1886);
  expect(reduced?.distinct).toBe(968);
});

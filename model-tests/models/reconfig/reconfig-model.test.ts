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
  expect([whole, reduced].map((report) => report && verdictOf(report))).toEqual(["holds", "holds"]);
  expect([whole?.distinct, reduced?.distinct]).toEqual([1882, 966]);
});

/** The commands of `npm run tool`, by name. */
export const TOOLS: ReadonlyMap<string, readonly [main: string, summary: string]> = new Map([
  ["alerts", ["test/alerts/main.ts", "make each Prometheus alert fire"]],
  ["budgets", ["bench/budgets/main.ts", "measure how expensive requests delay other clients"]],
  [
    "paths",
    ["model-tests/conformance/paths/main.ts", "run real objects along every path of their charts"],
  ],
  ["replay", ["model-tests/conformance/replay/main.ts", "replay a counterexample on real servers"]],
  [
    "traces",
    ["model-tests/conformance/traces/main.ts", "check recorded traces against the charts"],
  ],
  [
    "chart-coverage",
    ["scripts/diagrams/chart-coverage/main.ts", "measure which transitions the checks take"],
  ],
  [
    "mutation-score",
    ["scripts/mutants/score-main.ts", "measure which share of random mutants the checks kill"],
  ],
  ["fuzz", ["test/fuzz/main.ts", "send requests with hostile sizes, counts and orders"]],
  ["bench-clients", ["bench/clients/main.ts", "compare the client with other clients"]],
  [
    "bench-history",
    ["bench/comparison/history-main.ts", "show how costs have changed on this machine"],
  ],
  [
    "bench-publish",
    ["bench/report/publish-main.ts", "write the tables of a run into the documentation"],
  ],
  [
    "package-aliases",
    ["scripts/package/aliases-main.ts", "write the packages that replace other clients"],
  ],
  ["package-client", ["scripts/package/client-main.ts", "write the package with only the client"]],
  ["reference", ["scripts/package/reference-main.ts", "write the API reference"]],
]);

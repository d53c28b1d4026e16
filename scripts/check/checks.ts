/**
 * What `npm run check` runs. Together with `npm test`, that is every test and every search, each
 * once.
 */
import { relative } from "node:path";
import { execa } from "execa";
import { inCheckout } from "../../src/testing/support/checkout.ts";

/** `seconds`: about how long it takes on one core, which only decides the order. */
export type Check = { readonly name: string; readonly seconds: number } & (
  | { readonly command: string }
  /** The beginnings of the paths of its test files. */
  | { readonly tests: readonly string[] }
);

// biome-ignore lint/suspicious/noTemplateCurlyInString: expanded by the shell
const SEED = "${TEST_SEED:-1}";
const SIMULATE = `node build/linearizability/simulator/main.js --threads 1 --from ${SEED}`;
const SEARCH = "node build/model-tests/models/main.js";

/** These come first. If one fails, the others do not start. */
export const STATIC: readonly Check[] = [
  { name: "types", seconds: 20, command: "npx tsc -p . && npx tsc -p src" },
  { name: "lint", seconds: 15, command: "npx biome check --error-on-warnings" },
  { name: "imports", seconds: 10, command: "npx depcruise ." },
  { name: "unused", seconds: 10, command: "npx knip" },
  {
    name: "generated",
    seconds: 15,
    tests: ["scripts/diagrams/stale", "scripts/diagrams/chart-coverage/"],
  },
  { name: "text", seconds: 5, tests: ["scripts/conventions/text"] },
];

export const DEEP: readonly Check[] = [
  { name: "simulator", seconds: 300, command: `${SIMULATE} --runs 1200` },
  { name: "models", seconds: 450, command: `${SEARCH} --except servers` },
  { name: "servers", seconds: 250, command: `${SEARCH} servers` },
  { name: "mutants", seconds: 250, command: `${SEARCH} --mutants` },
  { name: "proof", seconds: 80, command: "node build/model-tests/proof/main.js" },
  { name: "rules", seconds: 600, command: "node build/scripts/mutants/main.js rules --jobs 1" },
  {
    name: "zab",
    seconds: 90,
    command: `node build/linearizability/zab/main.js --seconds 75 --seed ${SEED}`,
  },
  { name: "faults", seconds: 200, tests: ["test/fault-runs/"] },
  {
    name: "sessions",
    seconds: 130,
    tests: ["model-tests/scenarios/leases", "model-tests/scenarios/moves"],
  },
  { name: "partitions", seconds: 60, tests: ["model-tests/scenarios/partitions"] },
  { name: "calm", seconds: 70, tests: ["linearizability/simulator/availability"] },
  {
    name: "storage",
    seconds: 80,
    tests: ["model-tests/storage/storage-search", "model-tests/storage/hostile-disks"],
  },
  { name: "scenes", seconds: 110, tests: ["model-tests/scenarios/"] },
  { name: "recipes", seconds: 110, tests: ["linearizability/simulator/recipes/"] },
  { name: "replay", seconds: 45, tests: ["model-tests/conformance/replay/"] },
  { name: "parity", seconds: 50, tests: ["model-tests/conformance/parity/"] },
  { name: "checkers", seconds: 100, tests: ["model-tests/", "linearizability/"] },
  { name: "ensembles", seconds: 400, tests: ["test/ensembles/"] },
  { name: "differential", seconds: 80, tests: ["test/differential/"] },
  { name: "clients", seconds: 90, tests: ["test/clients/"] },
  { name: "commands", seconds: 100, tests: ["test/commands/"] },
  { name: "security", seconds: 50, tests: ["test/security/", "src/host/tls/"] },
  { name: "pages", seconds: 60, tests: ["test/pages/", "scripts/diagrams/"] },
  { name: "package", seconds: 150, tests: ["test/package/", "test/guide/"] },
  { name: "consumers", seconds: 120, tests: ["test/consumers/"] },
  { name: "deployments", seconds: 140, tests: ["test/deployments/"] },
  { name: "other", seconds: 25, tests: [""] },
];

/** The projects of vitest.config.ts that `npm test` runs. */
export const QUICK_PROJECTS = ["core", "unit"];

/**
 * Every test file, with the name of the first check that matches it; null if `npm test` runs it.
 */
export async function testFiles(): Promise<
  { readonly path: string; readonly check: string | null }[]
> {
  const { stdout } = await execa("npx", ["vitest", "list", "--filesOnly", "--json"], {
    cwd: inCheckout("."),
  });
  return (JSON.parse(stdout) as { file: string; projectName: string }[]).map(
    ({ file, projectName }) => {
      const path = relative(inCheckout("."), file);
      const check = [...STATIC, ...DEEP].find(
        (it) => "tests" in it && it.tests.some((start) => path.startsWith(start)),
      );
      return { path, check: QUICK_PROJECTS.includes(projectName) ? null : check!.name };
    },
  );
}

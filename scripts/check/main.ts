/** `npm run check`: static checks, and everything that is too slow for `npm test`. */
import { execa } from "execa";
import { commandLine, integer, runTool, UsageError } from "../../src/cli/command-line.ts";
import { inCheckout } from "../../src/testing/support/checkout.ts";

// biome-ignore lint/suspicious/noTemplateCurlyInString: expanded by the shell
const SIMULATE = "node build/linearizability/simulation/main.js --threads 1 --from ${TEST_SEED:-1}";
const TEST = "VITEST_MAX_WORKERS=1 npx vitest run";

/** Shell commands by name. The long ones come early, so that both workers finish at about the same time. */
const CHECKS: Readonly<Record<string, string>> = {
  types: "npx tsc -p . && npx tsc -p src",
  lint: "npx biome check --error-on-warnings",
  imports: "npx depcruise .",
  unused: "npx knip",
  simulator: `${SIMULATE} --seeds 300`,
  models: "node build/model-tests/suite/main.js --except servers",
  servers: "node build/model-tests/suite/main.js servers",
  mutants: "node build/model-tests/suite/main.js --mutants",
  sessions: `SESSION_SEEDS=24 ${TEST} model-tests/simulator/leases model-tests/simulator/moves`,
  deployments: `DEPLOYMENTS=1 ${TEST} test/deployments`,
  paths: "node build/model-tests/conformance/paths/main.js",
  damage: `${SIMULATE} --seeds 40 --focus bit-rot`,
  recipes: `RECIPE_RUNS=25 ${TEST} simulation/recipes`,
  consumers: `CONSUMERS=1 ${TEST} test/consumers`,
  partitions: `PARTITIONS=all ${TEST} model-tests/simulator/partitions`,
  replay: `REPLAY_WALKS=20 ${TEST} election-replay session-replay && REPLAY_WALKS=6 ${TEST} model-tests/conformance/replay/replay`,
  differential: `DIFFERENTIAL_SCRIPTS=300 ${TEST} test/differential/random`,
  parity: `PARITY_RUNS=100 ${TEST} model-tests/conformance/parity`,
  kills: `LEADER_KILLS=5 ${TEST} test/ensembles/failover`,
  oracle: `SMALL_HISTORIES=20000 ${TEST} linearizability/checker/self-test/oracle`,
};

async function passes(name: string, seed: number | undefined): Promise<boolean> {
  const command = seed === undefined ? CHECKS[name]! : `(export TEST_SEED=${seed}; ${CHECKS[name]})`;
  const options = { shell: true, cwd: inCheckout("."), all: true, reject: false, env: { NO_COLOR: "1" } } as const;
  const { failed, all, durationMs } = await execa(command, options);
  const skipped = /^ +Tests .*?(\d+ skipped)/m.exec(all)?.[1];
  if (failed) console.log(`${all}\n\nTo repeat it: ${command}`);
  const note = skipped === undefined ? "" : `; ${skipped}, because other software is not installed`;
  console.log(`${name}: ${failed ? "FAILED" : "ok"} (${Math.round(durationMs / 1000)} s${note})`);
  return !failed;
}

const command = commandLine(
  "npm run check --",
  "Runs the static checks, and the searches and sizes that are too slow for npm test, two at a time. " +
    "A check that fails prints its output and the command that repeats it.",
)
  .argument("[names...]", `${Object.keys(CHECKS).join(", ")} (default: all)`)
  .option("--seed <n>", "first seed of the random checks (default: their fixed seeds)", integer(1, 1e9))
  .addHelpText("after", "\nExit code: 0 all passed, 1 a check failed, 2 wrong usage.");

await runTool(command, async (chosen, { seed }) => {
  const unknown = chosen.find((name) => !Object.hasOwn(CHECKS, name));
  if (unknown !== undefined) throw new UsageError(`There is no check named ${unknown}.`);
  const names = (chosen.length > 0 ? chosen : Object.keys(CHECKS)).values();
  console.log(seed === undefined ? "Seeds: fixed" : `Seed: ${seed}`);
  const failed: string[] = [];
  const work = async (): Promise<void> => {
    for (const name of names) if (!(await passes(name, seed))) failed.push(name);
  };
  await Promise.all([work(), work()]);
  console.log(failed.length === 0 ? "All checks have passed." : `These checks have failed: ${failed.join(", ")}.`);
  return failed.length === 0 ? 0 : 1;
});

/** `npm run check`: everything that is too slow for `npm test`, with fixed seeds. */
import { parseArgs } from "node:util";
import { execa } from "execa";
import { runCommand, UsageError } from "../../src/cli/command-line.ts";
import { inCheckout } from "../../src/testing/support/checkout.ts";

const SIMULATE = "node build/model-tests/simulator/main.js";
const WORLDS = ["resized", "limits", "strangers", "pipelines", "hand-overs", "read-only", "observers"];
const TEST = "npx vitest run --maxWorkers=1";

/** Shell commands by name. The long ones come early, so that both workers finish at about the same time. */
const CHECKS: Readonly<Record<string, string>> = {
  types: "npm run typecheck",
  lint: "npm run lint",
  models: "node build/model-tests/checker/main.js",
  mutants: "node build/model-tests/checker/main.js --mutants",
  paths: "node build/model-tests/conformance/paths/main.js",
  simulator: [`${SIMULATE} --seeds 24`, ...WORLDS.map((world) => `${SIMULATE} --seeds 6 --${world}`)].join(" && "),
  sessions: `SESSION_SEEDS=24 ${TEST} model-tests/simulator/leases model-tests/simulator/moves`,
  oracle: `SMALL_HISTORIES=20000 ${TEST} linearizability/checker/self-test/oracle`,
  kills: `LEADER_KILLS=5 ${TEST} test/ensembles/failover`,
  differential: `DIFFERENTIAL_SCRIPTS=300 ${TEST} test/differential/random`,
  parity: `PARITY_RUNS=100 ${TEST} model-tests/conformance/parity`,
  replay: `REPLAY_WALKS=20 ${TEST} election-replay session-replay && REPLAY_WALKS=6 ${TEST} model-tests/conformance/replay/replay`,
};

const USAGE = `npm run check -- [NAME…]

Checks types and lint rules, and runs the searches and sizes that are too slow for npm test, two at a time. A check that fails prints its
output and the command that repeats it.

  NAME   ${Object.keys(CHECKS).join(", ")} (default: all)

Exit code: 0 all passed, 1 a check failed, 2 wrong usage.`;

async function passes(name: string): Promise<boolean> {
  const command = CHECKS[name] as string;
  const options = { shell: true, cwd: inCheckout("."), all: true, reject: false, env: { NO_COLOR: "1" } } as const;
  const { failed, all, durationMs } = await execa(command, options);
  const skipped = /^ +Tests .*?(\d+ skipped)/m.exec(all)?.[1];
  if (failed) console.log(`${all}\n\nTo repeat it: ${command}`);
  const note = skipped === undefined ? "" : `; ${skipped}, because other software is not installed`;
  console.log(`${name}: ${failed ? "FAILED" : "ok"} (${Math.round(durationMs / 1000)} s${note})`);
  return !failed;
}

await runCommand(USAGE, async (args) => {
  const { positionals } = parseArgs({ args, allowPositionals: true });
  const unknown = positionals.find((name) => !Object.hasOwn(CHECKS, name));
  if (unknown !== undefined) throw new UsageError(`There is no check named ${unknown}.`);
  const names = (positionals.length > 0 ? positionals : Object.keys(CHECKS)).values();
  const failed: string[] = [];
  const work = async (): Promise<void> => {
    for (const name of names) if (!(await passes(name))) failed.push(name);
  };
  await Promise.all([work(), work()]);
  console.log(failed.length === 0 ? "All checks have passed." : `These checks have failed: ${failed.join(", ")}.`);
  return failed.length === 0 ? 0 : 1;
});

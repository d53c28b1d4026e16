/**
 * `npm run check -- client-matrix`: checks that real client libraries work, and are answered in
 * time, with each pair of the features that a deployment can switch on. README.md describes the
 * parts.
 */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Option } from "@commander-js/extra-typings";
import { openssl } from "../../harness/processes/certificates.ts";
import { apacheTlsClassPath } from "../../harness/processes/installed.ts";
import { peerOption, systemOf } from "../../harness/processes/system.ts";
import { commandLine, runTool, UsageError } from "../../src/cli/command-line.ts";
import { STEP_LIMIT_MS } from "./conversation.ts";
import { DEPLOYMENTS, featuresInUse } from "./deployments.ts";
import { LIBRARIES, type Library, type Program } from "./libraries.ts";
import { PAGE, publish } from "./publish.ts";
import { type DeploymentRun, runDeployment } from "./run-deployment.ts";
import { writeSecrets } from "./servers.ts";

const COMMAND = "npm run check -- client-matrix";
const PASSED = "ok";
const APACHE_IS_MISSING = "Apache ZooKeeper is missing: export ZOOKEEPER_HOME=$(.ci/fetch-apache)";

const command = commandLine(
  COMMAND,
  `Lets unmodified client libraries hold the same conversation with real servers: watches, a
  pipeline, large values, a multi, a reconnection and a lock. Each library does so in several
  deployments, which switch on TLS, SASL, an observer and other features.

  A cell (one library in one deployment) fails on a wrong response, and on a step that takes more
  than ${STEP_LIMIT_MS / 1000} s. It is then repeated on Apache ZooKeeper, to tell whose
  fault it is.

  Without any argument, npm run check runs a quick subset. With --nightly, or with options but no
  names, all libraries run. That needs pip, go, cargo, cmake and gcc, and the first run builds for
  some minutes.

  Exit code: 0 all cells passed, 1 a cell failed or a library could not run, 2 wrong usage.`,
)
  .argument("[libraries...]", LIBRARIES.map(({ name }) => name).join(", "))
  .addOption(
    new Option("--deployments <names...>", "only these deployments").choices(
      DEPLOYMENTS.map(({ name }) => name),
    ),
  )
  .addOption(peerOption())
  .option("--publish", `run the whole matrix, and write its table into ${PAGE}`);

await runTool(command, async (names, options) => {
  const system = systemOf(options);
  const libraries = names.length === 0 ? LIBRARIES : [...new Set(names)].map(libraryNamed);
  const deployments = DEPLOYMENTS.filter(({ name }) => options.deployments?.includes(name) ?? true);

  const isWhole = libraries.length === LIBRARIES.length && options.deployments === undefined;
  if (options.publish && !(isWhole && system.kind === "zoetrope")) {
    throw new UsageError("--publish needs the whole matrix on Zoetrope. Give no other argument.");
  }
  if (!openssl) throw new UsageError("openssl is missing. It makes the certificates for TLS.");

  const scratch = mkdtempSync(join(tmpdir(), "zoetrope-matrix-"));
  process.once("exit", () => rmSync(scratch, { recursive: true, force: true }));
  writeSecrets(scratch);

  const rows = await prepareRows(libraries, scratch);
  const missing = libraries.filter(({ name }) => !rows.some((row) => row.name === name));
  const problems = missing.map(({ name }) => `${name} did not run, because it was not prepared.`);

  for (const [index, deployment] of rows.length === 0 ? [] : deployments.entries()) {
    const { name, features } = deployment;
    print(`\n[${index + 1}/${deployments.length}] Deployment ${name}: ${features.join(", ")}`);
    const cells = rows.map((row) => ({ ...row, features: featuresInUse(deployment, row) }));
    const results = await judge({ system, deployment, cells, secrets: scratch, report: print });

    for (const [position, row] of rows.entries()) {
      const result = results[position]!;
      row.results.push(result);
      if (result === PASSED) continue;

      const replay = [COMMAND, row.name, "--deployments", name, ...system.args].join(" ");
      problems.push(`${row.name} in ${name} ${result}. To run it again: ${replay}`);
    }
  }

  if (options.publish && missing.length === 0) {
    publish(rows.map((row) => ({ ...row, title: row.program.title })));
    print(`\nWrote ${PAGE}.`);
  }
  print(problems.length === 0 ? "\nAll cells passed." : `\n${problems.join("\n")}`);
  return problems.length === 0 ? 0 : 1;
});

function libraryNamed(name: string): Library {
  const found = LIBRARIES.find((library) => library.name === name);
  if (found === undefined) throw new UsageError(`There is no library ${name}. See --help.`);
  return found;
}

/** Returns a row without results for each library that can run, and says why the others cannot. */
async function prepareRows(libraries: readonly Library[], scratch: string) {
  const rows: (Library & { program: Program; results: string[] })[] = [];
  for (const library of libraries) {
    print(`Preparing ${library.name}`);
    try {
      rows.push({ ...library, program: await library.prepare(scratch), results: [] });
    } catch (error) {
      print(`FAIL  ${library.name} cannot run: ${(error as Error).message}`);
    }
  }
  return rows;
}

/** Runs the cells, repeats the failed ones on Apache ZooKeeper, and returns a text for each. */
async function judge(run: DeploymentRun): Promise<string[]> {
  const failures = await runDeployment(run);

  const needsComparison = failures.size > 0 && run.system.kind === "zoetrope";
  let apacheFailures: typeof failures | null = null;
  if (needsComparison && apacheTlsClassPath === null) {
    print(`It is not known whose fault this is. ${APACHE_IS_MISSING}`);
  } else if (needsComparison) {
    const system = systemOf({ peer: "zookeeper" });
    print(`The failed cells on ${system.name}:`);
    apacheFailures = await runDeployment({ ...run, system, cells: [...failures.keys()] });
  }

  return run.cells.map((cell) => {
    const step = failures.get(cell)?.step;
    if (step === undefined) return PASSED;
    if (apacheFailures === null) return `fails at ${step}`;

    const apacheStep = apacheFailures.get(cell)?.step;
    return apacheStep === undefined
      ? `fails at ${step} (Zoetrope's fault: it passes on Apache)`
      : `fails at ${step} (on Apache it fails too, at ${apacheStep})`;
  });
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

/**
 * `npm run simulate`: runs whole ensembles in virtual time with faults, and replays the traces of all servers through
 * the charts.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { atLeast, commandLine, integer, runTool } from "../../src/cli/command-line.ts";
import { checkTraces, type TraceSource } from "../conformance/traces/check.ts";
import { TraceRecorder } from "../conformance/traces/recorder.ts";
import { formatViolation } from "../conformance/traces/violation.ts";
import { type ChaosOptions, chaos } from "./chaos.ts";

const command = commandLine(
  "npm run simulate --",
  `Runs whole ensembles in virtual time with crashes, partitions and damaged disks, and checks what clients see.
  A seed repeats a run exactly.

  Exit code: 0 nothing failed, 1 a run did, 2 wrong usage.`,
)
  .option("--seeds <n>", "number of runs", integer(1), 50)
  .option("--from <n>", "the first seed", integer(0), 1)
  .option("--seed <n>", "only this run", integer(0))
  .option("--fault-ms <ms>", "virtual time with faults", atLeast(0), 30_000)
  .option("--verbose", "show what happened in each run")
  .option("--traces <dir>", "keep the servers' traces there")
  .optionsGroup("Variants:")
  .option("--resized", "add and remove servers during the run")
  .option("--limits", "one client writes records just below and above a low jute.maxbuffer")
  .option("--unknown-peers", "a foreign process connects to the ports between servers")
  .option("--pipelines", "clients write without waiting for answers")
  .option("--leadership-transfers", "another server is made the leader, again and again")
  .option("--read-only", "servers without a quorum serve read-only clients")
  .option("--observers", "observers learn from the followers");

await runTool(command, async ({ seed: onlySeed, seeds, from, faultMs, verbose, traces, ...flags }) => {
  // The type makes sure that every flag is an option of the simulator.
  const variants: Pick<ChaosOptions, keyof typeof flags> = flags;
  const first = onlySeed ?? from;
  const count = onlySeed === undefined ? seeds : 1;
  const startedMs = Date.now();
  let simulatedMs = 0;
  let operations = 0;
  let faults = 0;
  let leaderChanges = 0;
  let traced = 0;
  let failed = 0;
  for (let seed = first; seed < first + count; seed++) {
    const recorder = new TraceRecorder();
    const result = await chaos({ seed, faultMs, traced: recorder.traced, ...variants });
    const sources = recorder.sources();
    const { violation: refusal, lines } = checkTraces(sources);
    const ok = result.ok && refusal === null;
    traced += lines;
    if (traces !== undefined) keep(join(traces, `seed-${seed}`), sources);
    simulatedMs += result.simulatedMs;
    operations += result.operations;
    faults += result.faults;
    leaderChanges += result.leaderChanges;
    if (!ok || verbose) {
      console.log(`seed ${seed}: ${ok ? "ok" : "VIOLATION"}`);
      for (const event of result.events) console.log(`  ${event}`);
      for (const violation of result.violations) console.log(`  ! ${violation}`);
      if (refusal !== null) console.log(`  ! ${formatViolation(refusal)}`);
      const given = command.options.filter((option) => option.attributeName() in variants);
      const more = [...given.map(({ long }) => ` ${long}`), ` --fault-ms ${faultMs}`].join("");
      if (!ok) console.log(`  replay: npm run simulate -- --seed ${seed}${more} --verbose`);
    }
    if (!ok) failed++;
  }
  const wallS = (Date.now() - startedMs) / 1000;
  console.log(
    `${count} seeds, ${operations} operations, ${faults} faults, ${leaderChanges} epochs seen, ${traced} lines of traces, ` +
      `${(simulatedMs / 1000).toFixed(0)} simulated s in ${wallS.toFixed(1)} s (${(simulatedMs / 1000 / wallS).toFixed(0)} x); ${failed} failed`,
  );
  return failed > 0 ? 1 : 0;
});

function keep(directory: string, sources: readonly TraceSource[]): void {
  mkdirSync(directory, { recursive: true });
  for (const { file, lines } of sources) writeFileSync(join(directory, file), `${[...lines].join("\n")}\n`);
}

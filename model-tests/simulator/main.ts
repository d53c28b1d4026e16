/**
 * `npm run simulate`: runs whole ensembles in virtual time with faults, and replays the traces of all servers through
 * the charts.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { runCommand } from "../../src/cli/command-line.ts";
import { checkTraces, type TraceSource } from "../conformance/traces/check.ts";
import { TraceRecorder } from "../conformance/traces/recorder.ts";
import { formatViolation } from "../conformance/traces/violation.ts";
import { chaos } from "./chaos.ts";

const USAGE = `npm run simulate -- [options]

Runs whole ensembles in virtual time with crashes, partitions and damaged disks, and checks what clients see. A seed repeats a run exactly.

  --seeds N        number of runs (default 50)
  --from N         the first seed (default 1)
  --seed N         only this run
  --fault-ms MS    virtual time with faults (default 30000)
  --resized        add and remove servers during the run
  --limits         one client writes records just below and above a low jute.maxbuffer
  --strangers      a foreign process connects to the ports between servers
  --pipelines      clients write without waiting for answers
  --hand-overs     another server is made the leader, again and again
  --read-only      servers without a quorum serve read-only clients
  --observers      observers learn from the followers
  --verbose        show what happened in each run
  --traces DIR     keep the servers' traces there

Exit code: 0 nothing failed, 1 a run did, 2 wrong usage.`;

const WORLDS = ["resized", "limits", "strangers", "pipelines", "hand-overs", "read-only", "observers"] as const;

await runCommand(USAGE, async (args) => {
  const { values } = parseArgs({
    args,
    options: {
      seed: { type: "string" },
      seeds: { type: "string", default: "50" },
      from: { type: "string", default: "1" },
      "fault-ms": { type: "string", default: "30000" },
      resized: { type: "boolean", default: false },
      limits: { type: "boolean", default: false },
      strangers: { type: "boolean", default: false },
      pipelines: { type: "boolean", default: false },
      "hand-overs": { type: "boolean", default: false },
      "read-only": { type: "boolean", default: false },
      observers: { type: "boolean", default: false },
      verbose: { type: "boolean", default: false },
      traces: { type: "string" },
    },
  });

  const first = Number(values.seed ?? values.from);
  const count = values.seed === undefined ? Number(values.seeds) : 1;
  const startedMs = Date.now();
  let simulatedMs = 0;
  let operations = 0;
  let faults = 0;
  let leaderChanges = 0;
  let traced = 0;
  let failed = 0;
  for (let seed = first; seed < first + count; seed++) {
    const recorder = new TraceRecorder();
    const result = await chaos({
      seed,
      faultMs: Number(values["fault-ms"]),
      traced: recorder.traced,
      resized: values.resized,
      limits: values.limits,
      strangers: values.strangers,
      pipelines: values.pipelines,
      handOvers: values["hand-overs"],
      readOnly: values["read-only"],
      observers: values.observers,
    });
    const sources = recorder.sources();
    const { violation: refusal, lines } = checkTraces(sources);
    const ok = result.ok && refusal === null;
    traced += lines;
    if (values.traces !== undefined) keep(join(values.traces, `seed-${seed}`), sources);
    simulatedMs += result.simulatedMs;
    operations += result.operations;
    faults += result.faults;
    leaderChanges += result.leaderChanges;
    if (!ok || values.verbose) {
      console.log(`seed ${seed}: ${ok ? "ok" : "VIOLATION"}`);
      for (const event of result.events) console.log(`  ${event}`);
      for (const violation of result.violations) console.log(`  ! ${violation}`);
      if (refusal !== null) console.log(`  ! ${formatViolation(refusal)}`);
      const worlds = WORLDS.filter((name) => values[name]);
      const more = [...worlds.map((name) => ` --${name}`), ` --fault-ms ${values["fault-ms"]}`].join("");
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

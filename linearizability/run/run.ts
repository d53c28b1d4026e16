/** One run: starts an ensemble, applies load, injects faults, and writes the run folder. */
import { appendFileSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { writeJsonFile } from "../../src/cli/json-files.ts";
import { Random } from "../../src/testing/random.ts";
import { Cluster } from "../cluster/cluster.ts";
import { processesLack } from "../cluster/disk/process-disks.ts";
import { apacheVersion } from "../cluster/installed.ts";
import { REAL_TIME } from "../cluster/testbed.ts";
import { type Settings, TICK_MS } from "../cluster/zoo-cfg.ts";
import { HISTORY_FILE, HISTORY_VERSION, MANIFEST_FILE, RunManifest, type ServerLine } from "../history/format.ts";
import { recordLeftFiles } from "../history/run-folder.ts";
import { EVERYTHING, NEMESES } from "../nemeses/index.ts";
import { type Nemesis, NemesisContext } from "../nemeses/nemesis.ts";
import { attemptStrike, everything, type Strike } from "../nemeses/strike.ts";
import { WORKLOADS } from "../workloads/index.ts";
import type { WorkloadContext } from "../workloads/workload-context.ts";
import { runPhases } from "./phases.ts";
import { Recorder } from "./recorder.ts";
import type { Tally } from "./tally.ts";
import { QUIET_MS, type RunPlan } from "./tiers.ts";

/**
 * Minimum number of operations per second that all workloads request together; more than the required floor (tiers.ts).
 */
const LEAST_PER_SECOND = 420;
/** Shorter than a fault lasts, so that a paused server misses the end of sessions. */
const SESSION_MS = 3000;
const FLUSH_MS = 100;

export interface RunOptions {
  readonly plan: RunPlan;
  /** The run folder, which is created here. */
  readonly directory: string;
  /** Aborted by Ctrl-C. */
  readonly signal: AbortSignal;
  readonly say: (text: string) => void;
  /** Called when recording has started. */
  readonly started: (recorder: Recorder, cluster: Cluster) => void;
}

export interface RunResult {
  readonly tally: Tally;
  readonly counts: Recorder["counts"];
  /**
   * Sentences about problems that no fault explains: a server that ended, did not come back, or has a different tree.
   */
  readonly findings: readonly string[];
  /** Floors that were not reached. */
  readonly missing: readonly string[];
  readonly skipped: readonly string[];
  readonly interrupted: boolean;
}

export async function run(options: RunOptions): Promise<RunResult> {
  const { plan, directory, signal, say } = options;
  mkdirSync(directory, { recursive: true });
  const { nemeses, skipped } = chosen(plan);
  for (const one of skipped) say(`skipped: ${one}`);
  const workloads = WORKLOADS.filter(({ name }) => plan.workloads.includes(name));
  const settings: Settings = Object.assign({}, ...[...workloads, ...nemeses].map((one) => one.settings ?? {}));
  writeJsonFile(RunManifest, join(directory, MANIFEST_FILE), manifest(options, settings));
  const recorder = new Recorder(REAL_TIME);
  const flush = (): void => {
    const lines = recorder.take().map((line) => `${JSON.stringify(line)}\n`);
    appendFileSync(join(directory, HISTORY_FILE), lines.join(""));
  };
  for (const [index, detail] of skipped.entries()) {
    const nemesis = detail.slice(0, detail.indexOf(":"));
    recorder.fault({ fault: `skipped#${index + 1}`, nemesis, action: "skipped", targets: [], detail });
  }
  const server = (id: number, state: ServerLine["state"], more: Partial<ServerLine> = {}): void =>
    recorder.server({ server: id, state, ...more });
  const random = Random.of(plan.seed, "nemesis");
  const cluster = await Cluster.start({
    kind: plan.kind,
    serverBuild: plan.serverBuild,
    servers: plan.servers,
    seed: plan.seed,
    directory,
    settings,
    events: {
      started: ({ id }) => server(id, "started"),
      ended: ({ id }, how, expected) => server(id, expected ? "killed" : "exited", { detail: how }),
      role: ({ id }, role, epoch) => server(id, role, epoch === null ? {} : { epoch }),
    },
    facilities: nemeses.flatMap(({ needs }) => needs ?? []),
    prepare: (testbed) => {
      for (const nemesis of nemeses) nemesis.prepare?.(testbed, random);
    },
  });
  let findings: string[];
  let interrupted = true;
  const flushing = setInterval(flush, FLUSH_MS);
  try {
    options.started(recorder, cluster);
    findings = await runPhases({
      ...plan,
      ...{ cluster, recorder, workloads, signal, say },
      leastPerSecond: LEAST_PER_SECOND * plan.load,
      sessionMs: SESSION_MS,
      faults: (context) => faults(options, { cluster, recorder, random, nemeses }, context),
    });
    interrupted = signal.aborted;
    if (!interrupted) await cluster.stopAll();
  } finally {
    await cluster[Symbol.asyncDispose]();
    clearInterval(flushing);
    // Without its last line, a history counts as truncated.
    if (!interrupted) {
      recordLeftFiles(directory, cluster.ids);
      recorder.end();
    }
    flush();
  }
  findings.push(...cluster.crashes);
  const missing = recorder.tally.missing(plan.floors);
  return { tally: recorder.tally, counts: recorder.counts, findings, missing, skipped, interrupted };
}

interface Scene {
  readonly cluster: Cluster;
  readonly recorder: Recorder;
  readonly random: Random;
  readonly nemeses: readonly Nemesis[];
}

async function faults({ plan, say }: RunOptions, scene: Scene, workloadContext: WorkloadContext): Promise<void> {
  const { cluster, recorder, random, nemeses } = scene;
  const untilMs = performance.now() + plan.seconds * 1000;
  const strike: Strike = {
    random,
    get over() {
      return !workloadContext.running;
    },
    context: (nemesis) =>
      new NemesisContext({ cluster, workloadContext, recorder, random, nemesis, signal: workloadContext.signal, say }),
    rest: (ms) => workloadContext.sleep(ms),
    say,
  };
  await strike.rest(QUIET_MS);
  const { holdMs, calmMs } = plan;
  if (plan.nemeses.includes(EVERYTHING)) {
    await everything(nemeses, strike, { forMs: untilMs - performance.now(), holdMs, calmMs: calmMs / 3 });
  } else {
    const order = random.shuffled(nemeses);
    for (let turn = 0; order.length > 0 && !strike.over; turn++) {
      if (performance.now() + holdMs + calmMs > untilMs) break;
      await attemptStrike(strike, order[turn % order.length]!, holdMs);
      await strike.rest(calmMs);
    }
  }
  await strike.rest(Math.max(0, untilMs - performance.now()));
}

/** The requested nemeses that can run here, and why the others cannot. */
function chosen(plan: RunPlan): { readonly nemeses: readonly Nemesis[]; readonly skipped: readonly string[] } {
  const all = plan.nemeses.includes(EVERYTHING);
  const asked = NEMESES.filter(({ name }) => (all ? !NOT_TOGETHER.includes(name) : plan.nemeses.includes(name)));
  const why = ({ needs, lacks }: Nemesis): string | null =>
    (needs && processesLack(needs, plan.kind)) ?? lacks?.(plan) ?? null;
  return {
    nemeses: asked.filter((nemesis) => why(nemesis) === null),
    skipped: asked.flatMap((nemesis) => {
      const reason = why(nemesis);
      return reason === null ? [] : [`${nemesis.name}: ${reason}`];
    }),
  };
}

/**
 * Nemeses whose preparations exclude others, such as two tracers on a process, a directory that is a mount point, or
 * servers without links between them.
 */
const NOT_TOGETHER: readonly string[] = [
  "lost-writes",
  "power-one",
  "clock-drift",
  "full-disk",
  "zxid-end",
  "reconfig",
];

function manifest({ plan, directory }: RunOptions, settings: Settings): RunManifest {
  const juteMaxBuffer = settings["jute.maxbuffer"];
  return {
    format: "zoetrope-history",
    version: HISTORY_VERSION,
    name: directory.slice(directory.lastIndexOf("/") + 1),
    command: plan.command,
    seed: plan.seed,
    box: plan.kind === "zoetrope" ? "white" : "black",
    system: plan.kind === "zoetrope" ? "zoetrope" : `zookeeper ${apacheVersion ?? ""}`.trim(),
    servers: Array.from({ length: plan.servers }, (_, index) => index + 1),
    workloads: plan.workloads,
    nemeses: plan.nemeses,
    tickTimeMs: TICK_MS,
    ...(juteMaxBuffer === undefined ? {} : { juteMaxBuffer: Number(juteMaxBuffer) }),
    access: { skipAcl: settings["skipACL"] === "yes", enforceQuota: settings["enforceQuota"] === "true" },
    floors: plan.floors,
  };
}

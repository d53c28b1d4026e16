/**
 * One run of `npm run faults`. It starts an ensemble of real processes, or attaches to a "given"
 * one that somebody else has started. It lets workloads run and nemeses inject faults (phases.ts),
 * and writes the history and a manifest to the run's folder, where the checker finds them.
 */
import { appendFileSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { keepBuild } from "../../harness/kept-builds.ts";
import { Cluster, type ClusterOptions } from "../../harness/processes/cluster.ts";
import { processesLack } from "../../harness/processes/disk/process-disks.ts";
import { HOST } from "../../harness/processes/ports.ts";
import { requestsMissingAt } from "../../harness/processes/survey.ts";
import { REAL_TIME, type Testbed } from "../../harness/processes/testbed.ts";
import { type Settings, TICK_MS } from "../../harness/processes/zoo-cfg.ts";
import { UsageError } from "../../src/cli/command-line.ts";
import { writeJsonFile } from "../../src/cli/json-files.ts";
import { Random } from "../../src/testing/random.ts";
import { adapterLacks } from "../given-ensemble/adapter.ts";
import { GivenEnsemble } from "../given-ensemble/given-ensemble.ts";
import {
  HISTORY_FILE,
  HISTORY_VERSION,
  MANIFEST_FILE,
  type Program,
  RunManifest,
} from "../history/format.ts";
import { recordLeftFiles } from "../history/run-folder.ts";
import { EVERYTHING, NEMESES } from "../nemeses/index.ts";
import { type Injector, injectInParallel, tryToInject } from "../nemeses/injection.ts";
import { type Nemesis, NemesisContext } from "../nemeses/nemesis.ts";
import {
  isForProgram,
  loseAnswers,
  PROGRAM_NEMESES,
  PROGRAM_REST_MS,
  pauseProgram,
} from "../nemeses/program.ts";
import { Recorder } from "../recording/recorder.ts";
import { extremes } from "../workloads/extremes.ts";
import { WORKLOADS } from "../workloads/index.ts";
import type { Workload, WorkloadContext } from "../workloads/workload-context.ts";
import { runPhases, SERVING_WITHIN_MS } from "./phases.ts";
import { ProgramLoad, settingsFor } from "./program.ts";
import { NeverServed, RunFailure } from "./run-failure.ts";
import { isWide, mostFaultsIn, quietMsOf, type RunPlan } from "./tiers.ts";

/**
 * Minimum number of operations per second that all workloads request together; more than the
 * required floor (tiers.ts).
 */
const MIN_PER_SECOND = 420;

/** Shorter than a fault lasts, so that a paused server misses the end of sessions. */
const SESSION_MS = 3000;

/** A run that lacks responses goes on, for up to this multiple of its planned duration. */
const MAX_DURATION_FACTOR = 5;

/** On two cores, a run's own processes keep each other waiting for up to half of the time. */
const USUAL_CPU_SHARE = 0.5;

const FLUSH_MS = 100;

/** The next fault comes when this share of the throughput is back; a little more than its floor. */
const RECOVERED_SHARE = 0.82;
const REST_STEP_MS = 250;

export interface RunOptions {
  readonly plan: RunPlan;

  /** Marks the runs of one command as belonging together. */
  readonly batch?: string;

  /** The run folder, which is created here. */
  readonly directory: string;

  /** Aborted by Ctrl-C. */
  readonly signal: AbortSignal;

  /** Aborted to end the recording of a program early, with a complete record. */
  readonly finish?: AbortSignal | undefined;

  readonly say: (text: string) => void;

  /** Called when recording has started. */
  readonly started: (recorder: Recorder, cluster: Testbed) => void;
}

export interface RunResult {
  /**
   * Sentences about problems that no fault explains: a server that ended, did not come back, or has
   * a different tree.
   */
  readonly findings: readonly string[];

  /** Sentences about failures of the adapter, or of the cleanup. */
  readonly mishaps: readonly string[];

  /** Sentences about nemeses and workloads that could not run here. */
  readonly skipped: readonly string[];
  readonly interrupted: boolean;

  /** The program that was the load; undefined if the workloads were. */
  readonly program: Program | undefined;
}

/**
 * Makes one run.
 * @throws UsageError if the servers can run none of the workloads
 * @throws RunFailure if the servers do not begin to serve, or the run cannot go on
 */
export async function run(options: RunOptions): Promise<RunResult> {
  const { plan, directory, signal, say } = options;
  const { system } = plan;
  const recorder = new Recorder(REAL_TIME, {
    isShared: system.kind === "given" && plan.program !== undefined,
  });
  const skipped: string[] = [];

  // What cannot run here is skipped, and the history says so.
  const isPossible = (name: string, reason: string | null): boolean => {
    if (reason === null) return true;
    const detail = `${name}: ${reason}`;
    say(`skipped: ${detail}`);
    skipped.push(detail);
    recorder.fault({
      fault: `skipped#${skipped.length}`,
      nemesis: name,
      action: "skipped",
      targets: [],
      detail,
    });
    return false;
  };

  const nemeses = askedNemeses(plan).filter((nemesis) =>
    isPossible(nemesis.name, nemesisLacks(nemesis, plan)),
  );
  const asked = WORKLOADS.filter(
    ({ name, lacks }) =>
      plan.workloads.includes(name) && isPossible(name, lacks?.(system.kind) ?? null),
  );
  if (isWide(plan)) asked.push(extremes);
  const settings: Settings = Object.assign(
    {},
    plan.settings,
    plan.program && settingsFor(plan.program),
    ...[...asked, ...nemeses].map((part) => part.settings ?? {}),
  );

  const drawn = Object.entries(plan.settings)
    .filter(([key, value]) => settings[key] === value)
    .map(([key, value]) =>
      value.includes(",") ? `${key} (${value.split(",").length} values)` : `${key}=${value}`,
    );
  if (drawn.length > 0) say(`the seed chooses these settings: ${drawn.join(", ")}`);

  const flush = (): void => {
    const lines = recorder.take().map((line) => `${JSON.stringify(line)}\n`);
    appendFileSync(join(directory, HISTORY_FILE), lines.join(""));
  };

  // Even a run that fails to start must leave a folder, so that the checker does not judge an older
  // run in its place. The manifest tells the checker that the run belongs to this command.
  mkdirSync(directory, { recursive: true });
  const manifestFile = join(directory, MANIFEST_FILE);
  writeJsonFile(RunManifest, manifestFile, manifest(options, null, settings, asked));
  flush();

  const random = Random.of(plan.seed, "nemesis");
  const cluster = await openEnsemble(options, { recorder, random, nemeses }, settings);
  const given = cluster instanceof GivenEnsemble ? cluster : null;

  using program =
    plan.program &&
    new ProgramLoad({
      ...options,
      plan: plan.program,
      network: cluster.network,
      recorder,
      chroot: given?.sandbox.chroot ?? "",
    });

  let findings: string[];
  let interrupted = true;
  // The copies of its logs show nothing of what a given ensemble does after this time.
  let copiedUs: number | undefined;
  const flushing = setInterval(flush, FLUSH_MS);
  try {
    options.started(recorder, cluster);
    await cluster.serves(SERVING_WITHIN_MS).catch(() => {
      const hint = given ? "" : ` Their output is in ${directory}/servers/*/server.log.`;
      throw new NeverServed(
        `The servers did not start serving clients within ${SERVING_WITHIN_MS / 1000} s.${hint}`,
      );
    });

    const missingRequests =
      system.kind === "zoetrope" || program
        ? undefined
        : await requestsMissingAt(cluster.addresses);
    if (missingRequests?.size) {
      say(`the servers do not support these requests: ${[...missingRequests].join(", ")}`);
    }

    const workloads = asked.filter(({ name, uses }) =>
      isPossible(name, uses && missingRequests?.has(uses) ? `it needs ${uses}` : null),
    );
    if (workloads.length === 0 && !program) {
      throw new UsageError("None of these workloads can run on these servers.");
    }

    const planned = manifest(options, given, settings, workloads);
    writeJsonFile(RunManifest, manifestFile, planned);

    findings = await runPhases({
      ...plan,
      cluster,
      recorder,
      workloads: program ? [program] : workloads,
      hasProgram: program !== undefined,
      missingRequests,
      signal,
      say,
      // A given ensemble gets no further clients when it is slow.
      minPerSecond: given ? 0 : MIN_PER_SECOND * plan.load,
      sessionMs: SESSION_MS,
      faults: async (context) => {
        const setup = { cluster, recorder, random, nemeses, program };
        const faults = injectFaults(options, setup, context);
        const floors = await floorsAfter(faults, cluster, options);
        writeJsonFile(RunManifest, manifestFile, { ...planned, ...floors });
      },
    });

    if (given) copiedUs = recorder.now();
    if (!signal.aborted) {
      await (cluster instanceof Cluster ? cluster.stopAll() : cluster.copyLogs());
    }
    interrupted = signal.aborted;
  } catch (error) {
    if (error instanceof UsageError) throw error;
    throw new RunFailure(error, cluster instanceof Cluster ? cluster.crashes : []);
  } finally {
    await cluster[Symbol.asyncDispose]();
    clearInterval(flushing);
    // Without its last line, a history counts as truncated.
    if (!interrupted) {
      recordLeftFiles(directory, cluster.ids);
      recorder.end(copiedUs);
    }
    flush();
  }

  if (cluster instanceof Cluster) findings.unshift(...cluster.crashes);
  const mishaps = given?.mishaps ?? [];
  return { findings, mishaps, skipped, interrupted, program: program?.summary };
}

/** Waits for the end of the faults. On a busy machine, the floors set no limit for a recovery. */
async function floorsAfter(
  faults: Promise<void>,
  cluster: Testbed,
  { plan, say }: RunOptions,
): Promise<Pick<RunManifest, "floors" | "busyShare">> {
  const startMs = performance.now();
  const adjustedStartMs = cluster.timeoutClockMs();

  // The clock must be read often, because a killed process no longer tells how long it has waited.
  const reading = setInterval(() => cluster.timeoutClockMs(), 1000);
  await faults.finally(() => clearInterval(reading));

  const cpuShare = (cluster.timeoutClockMs() - adjustedStartMs) / (performance.now() - startMs);
  if (plan.program || cpuShare >= USUAL_CPU_SHARE) return { floors: plan.floors };

  // A mere restart can then take the whole pause between two faults.
  const percent = Math.round(100 - 100 * cpuShare);
  say(
    `the machine is busy: the run waited for a core for ${percent} % ` +
      "of its time, so its recovery time is not checked",
  );
  return { floors: { ...plan.floors, recoveredShare: 0 }, busyShare: 1 - cpuShare };
}

/** Starts the servers of the plan, or attaches to those that run already. */
function openEnsemble(
  { plan, directory, say }: RunOptions,
  { recorder, random, nemeses }: Omit<FaultSetup, "cluster">,
  settings: Settings,
) {
  const { system, servers, seed } = plan;
  const events: ClusterOptions["events"] = {
    started: ({ id }) => recorder.server({ server: id, state: "started" }),
    ended: ({ id }, detail, expected) =>
      recorder.server({ server: id, state: expected ? "killed" : "exited", detail }),
    role: ({ id }, state, epoch) =>
      recorder.server({ server: id, state, ...(epoch !== null && { epoch }) }),
  };

  if (system.kind === "given") {
    return GivenEnsemble.attach(system, { seed, directory, events, say });
  }
  return Cluster.start({
    system,
    servers,
    seed,
    directory,
    settings,
    events,
    facilities: nemeses.flatMap(({ needs }) => needs ?? []),
    prepare: (testbed) => {
      for (const nemesis of nemeses) nemesis.prepare?.(testbed, random);
    },
  });
}

/** What the faults of a run work with. */
interface FaultSetup {
  readonly cluster: Testbed;
  readonly recorder: Recorder;
  readonly random: Random;
  readonly nemeses: readonly Nemesis[];
  readonly program?: ProgramLoad | undefined;
}

/** Lets the nemeses inject their faults, and returns when the time of the load phase is over. */
async function injectFaults(
  { plan, say }: RunOptions,
  { cluster, recorder, random, nemeses, program }: FaultSetup,
  workloadContext: WorkloadContext,
): Promise<void> {
  const given = cluster instanceof GivenEnsemble ? cluster : null;
  const signal = given
    ? AbortSignal.any([workloadContext.signal, given.halted])
    : workloadContext.signal;

  const injector: Injector = {
    random,
    get over() {
      return signal.aborted;
    },
    context: (nemesis) =>
      new NemesisContext({
        cluster,
        workloadContext,
        recorder,
        random,
        program: program?.faults,
        nemesis,
        signal,
        say,
      }),
    rest: async (ms) => {
      await cluster.time.sleep(ms, signal);
      if (!signal.aborted) {
        await given
          ?.serves(SERVING_WITHIN_MS)
          .catch(() => say("a server did not recover, so no more faults are injected"));
      }
    },
    say,
  };

  // If no other fault is to come, there is no reason to help the program through its start.
  if (program && nemeses.length === 1) program.faults.sparesParents = false;

  // A program registers and creates its parents at once, so this fault must be there before it.
  const { holdMs, restMs } = plan;
  const opening = nemeses.includes(loseAnswers) && tryToInject(injector, loseAnswers, holdMs);
  await program?.begun(workloadContext, plan.seconds * 1000);

  const untilMs = performance.now() + plan.seconds * 1000;
  await opening;
  await injector.rest(quietMsOf(plan));

  if (plan.nemeses.includes(EVERYTHING)) {
    await injectInParallel(nemeses, injector, {
      forMs: untilMs - performance.now(),
      holdMs,
      restMs: restMs / 3,
    });
  } else {
    // A program's throughput says nothing about the servers.
    const hasRecovered = () => !program && recorder.tally.hasRecovered(RECOVERED_SHARE);
    await injectInTurns(nemeses, injector, plan, { untilMs, hasRecovered });
  }

  await injector.rest(Math.max(0, untilMs - performance.now()));

  // A verdict needs a number of responses, however long they take. A program ends by itself.
  const { counts } = recorder;
  const { completed = 0 } = plan.floors;
  const limitMs = untilMs + (MAX_DURATION_FACTOR - 1) * plan.seconds * 1000;
  const goesOn = (): boolean =>
    counts.ok + counts.fail < completed &&
    performance.now() < limitMs &&
    !(program || injector.over || cluster.hasLostQuorumForGood);

  if (goesOn()) say(`the load goes on until ${completed} operations have a response`);
  while (goesOn()) await cluster.time.sleep(REST_STEP_MS, signal);
}

/**
 * Injects one fault after the other, until the next one would last beyond `untilMs`. The pause
 * after a fault ends early when the throughput has recovered.
 */
async function injectInTurns(
  nemeses: readonly Nemesis[],
  injector: Injector,
  plan: RunPlan,
  { untilMs, hasRecovered }: { untilMs: number; hasRecovered: () => boolean },
): Promise<void> {
  const { holdMs, restMs } = plan;

  // A program may end soon, so it meets its own faults first. They share one turn, so that a run
  // does not end with an expiry.
  const forProgram = nemeses.filter(({ name }) => isForProgram(name));
  const forServers = injector.random.shuffled(nemeses.filter(({ name }) => !isForProgram(name)));
  const turns = forServers.map((nemesis) => [nemesis]);
  if (forProgram.length > 0) turns.unshift(forProgram);

  // A slow machine must not cost a nemesis its only fault. The run takes longer instead.
  const minTurns = Math.min(turns.length, mostFaultsIn(plan));
  let last: Nemesis = loseAnswers;
  for (let turn = 0; turns.length > 0; turn++) {
    if (turn >= minTurns && performance.now() + holdMs + restMs > untilMs) break;

    for (const nemesis of turns[turn % turns.length]!) {
      if (injector.over) return;
      await tryToInject(injector, nemesis, holdMs);
      last = nemesis;

      const restUntilMs =
        performance.now() + (isForProgram(nemesis.name) ? PROGRAM_REST_MS : restMs);
      do {
        await injector.rest(REST_STEP_MS);
      } while (!injector.over && performance.now() < restUntilMs && !hasRecovered());
    }
  }

  // A fault of the servers can expire sessions too, and so clear away what lost answers have left.
  if (nemeses.includes(loseAnswers) && last !== loseAnswers && !injector.over) {
    await tryToInject(injector, loseAnswers, holdMs);
  }
}

function askedNemeses({ nemeses, program }: RunPlan): Nemesis[] {
  return [...(program ? PROGRAM_NEMESES : []), ...NEMESES].filter(({ name }) =>
    nemeses.includes(EVERYTHING) ? !NOT_TOGETHER.includes(name) : nemeses.includes(name),
  );
}

/** Why a nemesis cannot run here; null if it can. */
function nemesisLacks(
  { name, needs, lacks, settings }: Nemesis,
  { system, servers, program }: RunPlan,
): string | null {
  if (name === pauseProgram.name && program?.command === null) {
    return "it needs a program that the run starts, with --run";
  }
  if (isForProgram(name)) return lacks?.({ kind: system.kind, servers }) ?? null;
  if (program && settings?.["reconfigEnabled"] === "true") {
    return "it tells clients the servers' own addresses, so the program could bypass the proxies";
  }

  const ofSystem =
    system.kind === "given"
      ? adapterLacks(system.adapter, name)
      : needs && processesLack(needs, system);
  return ofSystem ?? lacks?.({ kind: system.kind, servers }) ?? null;
}

/**
 * Nemeses whose preparations exclude others, such as two tracers on a process, a directory that is
 * a mount point, or servers without links between them.
 */
const NOT_TOGETHER: readonly string[] = [
  "lost-writes",
  "power-one",
  "clock-drift",
  "full-disk",
  "zxid-end",
  "reconfig",
];

/** Describes the run for the checker. */
function manifest(
  { plan, batch, directory }: RunOptions,
  given: GivenEnsemble | null,
  settings: Settings,
  workloads: readonly Workload[],
): RunManifest {
  const { system } = plan;
  const juteMaxBuffer = settings["jute.maxbuffer"];

  return {
    format: "zoetrope-history",
    version: HISTORY_VERSION,
    name: directory.slice(directory.lastIndexOf("/") + 1),
    command: plan.command,
    seed: plan.seed,
    batch,
    box: system.kind === "given" && system.dataDirs.length === 0 ? "black" : "white",
    system: system.kind === "given" ? (given?.name ?? "unknown") : system.name,
    ...("build" in system && { build: keepBuild(system.build), buildFolder: system.build }),
    promises: system.kind === "zoetrope" ? "zoetrope" : "zookeeper",
    servers: Array.from({ length: plan.servers }, (_, index) => index + 1),
    workloads: workloads.map(({ name }) => name),
    nemeses: plan.nemeses,
    knownNemeses: NEMESES.filter(({ needs }) => needs !== "clocks").map(({ name }) => name),
    ...(settings["localSessionsEnabled"] === "true" && { localSessions: true }),
    tickTimeMs: TICK_MS,
    // The settings of a given ensemble are not known.
    ...(given && { localSessions: true, tickTimeMs: 2000 }),
    ...(given && !plan.program && { root: given.sandbox.root }),
    ...(plan.program && { hasProgram: true }),
    ...(workloads.some(({ isContended }) => isContended) && { isContended: true }),
    ...(juteMaxBuffer === undefined ? {} : { juteMaxBuffer: Number(juteMaxBuffer) }),
    ...(system.kind === "zoetrope" && {
      access: {
        skipAcl: settings["skipACL"] === "yes",
        enforceQuota: settings["enforceQuota"] === "true",
        clientAddress: HOST,
      },
    }),
    floors: plan.floors,
  };
}

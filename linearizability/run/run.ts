/** One run: starts an ensemble, applies load, injects faults, and writes the run folder. */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { writeJsonFile } from "../../src/cli/json-files.ts";
import { Random } from "../../src/testing/random.ts";
import { Cluster } from "../cluster/cluster.ts";
import { apacheVersion } from "../cluster/installed.ts";
import type { ClientLinks } from "../cluster/network/network.ts";
import { type Settings, TICK_MS } from "../cluster/zoo-cfg.ts";
import { HISTORY_FILE, HISTORY_VERSION, MANIFEST_FILE, RunManifest, type ServerLine } from "../history/format.ts";
import { recordLeftFiles } from "../history/run-folder.ts";
import { EVERYTHING, NEMESES } from "../nemeses/index.ts";
import { type Nemesis, NemesisContext } from "../nemeses/nemesis.ts";
import { attemptStrike, everything, type Strike } from "../nemeses/strike.ts";
import { WORKLOADS } from "../workloads/index.ts";
import { vanishing } from "../workloads/vanishing.ts";
import { type PrivateLinks, WorkloadContext } from "../workloads/workload-context.ts";
import { finalPhase } from "./final-phase.ts";
import { Recorder } from "./recorder.ts";
import type { Tally } from "./tally.ts";
import { QUIET_MS, type RunPlan } from "./tiers.ts";

const SERVING_WITHIN_MS = 40_000;
/**
 * Minimum number of operations per second that all workloads request together; more than the required floor (tiers.ts).
 */
const LEAST_PER_SECOND = 420;
const SETTLED_WITHIN_MS = 30_000;
const LOOKED_AT_EVERY_MS = 500;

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
  const recorder = new Recorder(join(directory, HISTORY_FILE));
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
    prepare: async (members) => {
      for (const nemesis of nemeses) await nemesis.prepare?.(members, random);
    },
  });
  const findings: string[] = [];
  let interrupted = true;
  try {
    options.started(recorder, cluster);
    await performed(options, { cluster, recorder, random, nemeses, findings });
    interrupted = signal.aborted;
    if (!interrupted) await cluster.stopAll();
  } finally {
    await cluster[Symbol.asyncDispose]();
    for (const nemesis of nemeses) await nemesis.cleanUp?.(cluster.servers);
    if (interrupted) await recorder.close();
    else {
      recordLeftFiles(directory, cluster.ids);
      await recorder.end();
    }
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
  readonly findings: string[];
}

/** Executes the phases one after the other. Returns early if the run is interrupted. */
async function performed(options: RunOptions, scene: Scene): Promise<void> {
  const { plan, signal, say } = options;
  const { cluster, recorder, findings } = scene;
  await cluster.serves(SERVING_WITHIN_MS);
  const shared = await cluster.network.openClientLinks();
  const workloads = [...WORKLOADS.filter(({ name }) => plan.workloads.includes(name)), vanishing];
  const workloadContext = new WorkloadContext({
    recorder,
    seed: plan.seed,
    load: plan.load,
    perSecond: workloads.reduce((sum, { perSecond }) => sum + perSecond, 0),
    leastPerSecond: LEAST_PER_SECOND * plan.load,
    addresses: shared.addresses,
    serverOf: (address) => cluster.network.serverOf(address),
    openLinks: async (): Promise<PrivateLinks> => privateLinks(await cluster.network.openClientLinks()),
  });
  signal.addEventListener("abort", () => workloadContext.stop(), { once: true });
  const first = workloadContext.open(workloadContext.random("set up"));
  for (const workload of workloads) await workload.setUp(workloadContext, first);
  await workloadContext.close(first);

  recorder.phase("load");
  say(`load: ${plan.workloads.join(", ")}`);
  let failure: unknown = null;
  const load = Promise.all(workloads.map((workload) => workload.run(workloadContext))).catch((error: unknown) => {
    failure = error;
    workloadContext.stop();
  });
  await faults(options, scene, workloadContext);
  recorder.phase("heal");
  say("heal: no more faults");
  await rest(workloadContext.signal, plan.healMs);
  workloadContext.stop();
  if (signal.aborted) return;
  await within(load, "clients wait for their last answers", scene);
  if (failure !== null) throw failure;
  await within(workloadContext.closeAll(), "clients wait for their sessions to be closed", scene);

  recorder.phase("final");
  say("final: synced reads and digests");
  try {
    await cluster.serves(SERVING_WITHIN_MS);
  } catch {
    const silent = cluster.servers.filter((member) => cluster.role(member) === "looking").map(({ id }) => id);
    findings.push(
      `Not every server serves after the last fault: ${silent.join(", ")} ${silent.length > 1 ? "do" : "does"} not.`,
    );
    return;
  }
  const found = await within(
    finalPhase(cluster, workloadContext, recorder),
    "the last reads wait for their answers",
    scene,
  );
  findings.push(...(found ?? []));
}

/** Clients should work without faults. If they do not, this is reported, and the run continues. */
async function within<T>(promise: Promise<T>, what: string, { cluster, findings }: Scene): Promise<T | null> {
  const late = Symbol("late");
  const { nowMs } = cluster.time;
  for (const untilMs = nowMs() + SETTLED_WITHIN_MS; nowMs() < untilMs; ) {
    const outcome = await Promise.race([promise, wait(LOOKED_AT_EVERY_MS, late, { ref: false })]);
    if (typeof outcome !== "symbol") return outcome;
  }
  findings.push(`${SETTLED_WITHIN_MS / 1000} s without faults, and still ${what}.`);
  return null;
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
    rest: (ms) => rest(workloadContext.signal, ms),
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

async function rest(signal: AbortSignal, ms: number): Promise<void> {
  await wait(ms, undefined, { signal }).catch(() => {});
}

/** The requested nemeses that can run here, and why the others cannot. */
function chosen(plan: RunPlan): { readonly nemeses: readonly Nemesis[]; readonly skipped: readonly string[] } {
  const all = plan.nemeses.includes(EVERYTHING);
  const asked = NEMESES.filter(({ name }) => (all ? !NOT_TOGETHER.includes(name) : plan.nemeses.includes(name)));
  const why = (nemesis: Nemesis): string | null => nemesis.lacks?.(plan) ?? null;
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
const NOT_TOGETHER: readonly string[] = ["lost-writes", "full-disk", "zxid-end", "reconfig"];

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
    floors: plan.floors,
  };
}

/** Links for a single client, as workloads use them. */
function privateLinks(group: ClientLinks): PrivateLinks {
  const { links } = group;
  const liftAll = (lifts: readonly (() => void)[]) => (): void => {
    for (const lift of lifts) lift();
  };
  return {
    addresses: group.addresses,
    move: (forMs) => {
      // Only the link in use is blocked, so that the client reconnects through the others.
      const used = links.filter((link) => link.connections > 0);
      const lift = liftAll(used.map((link) => link.forth.disturb({ refuse: true })));
      for (const link of used) link.reset();
      setTimeout(lift, forMs);
    },
    cutOff: () =>
      liftAll(links.flatMap((link) => [link.forth.disturb({ hold: true }), link.back.disturb({ hold: true })])),
    trickle: (bytesPerSecond) => liftAll(links.map((link) => link.back.disturb({ bytesPerSecond, sliceBytes: 4096 }))),
    close: () => group.close(),
  };
}

/**
 * The phases of a run with workloads, on real processes and in the simulator: the workloads are set
 * up, run under faults ("load"), run without faults ("heal"), and end with reads from every server
 * ("final").
 */

import type { Sandbox, Testbed } from "../../harness/processes/testbed.ts";
import { UsageError } from "../../src/cli/command-line.ts";
import { messageOf } from "../../src/common/errors.ts";
import type { Recorder } from "../recording/recorder.ts";
import { vanishing } from "../workloads/vanishing.ts";
import {
  type Workload,
  WorkloadContext,
  type WorkloadContextOptions,
} from "../workloads/workload-context.ts";
import { finalPhase } from "./final-phase.ts";

/** The time in which all servers must serve, at the start and after the last fault. */
export const SERVING_WITHIN_MS = 40_000;

/** The time in which clients must finish a task when there are no faults. */
const SETTLED_WITHIN_MS = 30_000;
const POLL_MS = 500;

/** What `runPhases` needs. */
export interface Phases
  extends Pick<
    WorkloadContextOptions,
    "seed" | "load" | "minPerSecond" | "sessionMs" | "missingRequests"
  > {
  readonly cluster: Testbed;
  readonly recorder: Recorder;
  readonly workloads: readonly Workload[];

  /** Whether the only workload is somebody's program, which should find the tree as it was. */
  readonly hasProgram?: boolean;

  /** Injects faults and heals them; the load runs meanwhile. */
  faults(context: WorkloadContext): Promise<void>;

  /** Duration of the load without faults before the end. */
  readonly healMs: number;

  /** The servers' setting of this name; default true. */
  readonly leaderServes?: boolean;

  /** Interrupts the run. */
  readonly signal: AbortSignal;

  say(text: string): void;
}

/**
 * Creates the znode below which a run works in somebody else's ensemble, and writes it through each
 * other server to see that they are one ensemble. These writes are recorded too, so that the
 * history can be judged by itself.
 * @throws UsageError
 */
async function createRoot(
  { chroot, root }: Sandbox,
  context: WorkloadContext,
  { cluster, say }: Phases,
): Promise<void> {
  for (const [index, { address, to }] of cluster.network.clientLinks.entries()) {
    const client = context.open(context.random("root"), { addresses: address, isOutside: true });
    const { zk } = client;
    const problem = await (index === 0 ? zk.create(root) : zk.setData(root, null)).then(
      () => null,
      messageOf,
    );
    await context.close(client);
    if (problem === null) continue;

    if (index > 0) {
      throw new UsageError(
        `Server ${to} does not seem to be in the ensemble of server 1: ${problem}`,
      );
    }
    throw new UsageError(
      `The run cannot create its znode ${chroot}${root}: ${problem}. End the connect string ` +
        "with a znode below which anybody may create.",
    );
  }
  say(`the run reads and writes only below ${chroot}${root}`);
}

/** Runs all phases. Returns a sentence for each problem that no fault explains. */
export async function runPhases(phases: Phases): Promise<string[]> {
  const { cluster, recorder, signal, say } = phases;
  const findings: string[] = [];

  /**
   * Waits for clients, which should work when there are no faults. If they take too long, this adds
   * a finding and returns null, and the run continues.
   */
  async function within<T>(promise: Promise<T>, what: string): Promise<T | null> {
    const late = Symbol("late");
    const untilMs = cluster.timeoutClockMs() + SETTLED_WITHIN_MS;
    while (cluster.timeoutClockMs() < untilMs) {
      const outcome = await Promise.race([promise, cluster.time.sleep(POLL_MS).then(() => late)]);
      if (typeof outcome !== "symbol") return outcome;

      // The crashes are findings already, and they explain why no answer comes.
      if (cluster.hasLostQuorumForGood) return null;
    }

    findings.push(`${SETTLED_WITHIN_MS / 1000} s after the last fault, ${what}.`);
    return null;
  }

  await cluster.serves(SERVING_WITHIN_MS);

  const { hasProgram = false } = phases;
  const workloads = hasProgram ? phases.workloads : [...phases.workloads, vanishing];
  const context = new WorkloadContext({
    ...phases,
    perSecond: workloads.reduce((sum, { perSecond }) => sum + perSecond, 0),
    addresses: (await cluster.network.openClientLinks()).addresses,
  });
  signal.addEventListener("abort", () => context.stop(), { once: true });
  if (signal.aborted) return findings;

  if (cluster.sandbox && !hasProgram) await createRoot(cluster.sandbox, context, phases);
  const first = context.open(context.random("set up"));
  for (const workload of workloads) await workload.setUp(context, first);
  await context.close(first);

  recorder.phase("load");
  say(`load: ${phases.workloads.map(({ name }) => name).join(", ")}`);
  let failure: unknown = null;
  const load = Promise.all(workloads.map((workload) => workload.run(context))).catch(
    (error: unknown) => {
      failure = error;
      context.stop();
    },
  );

  await phases.faults(context);
  recorder.phase("heal");
  say("heal: no more faults");
  await context.sleep(phases.healMs);
  context.stop();

  if (signal.aborted) return findings;
  await within(load, "clients are still waiting for their last responses");
  if (failure !== null) throw failure;
  await within(context.closeAll(), "clients are still waiting for their sessions to close");

  // The last reads are those below the run's own znode, and a program's run has made none.
  if (cluster.sandbox && hasProgram) return findings;

  recorder.phase("final");
  say("final: reading from each server after a sync, and comparing the servers' digests");
  try {
    await cluster.serves(SERVING_WITHIN_MS);
  } catch {
    const silent = cluster.servers
      .filter((member) => cluster.role(member) === "looking")
      .map(({ id }) => id);
    const verb = silent.length > 1 ? "do" : "does";
    return [
      ...findings,
      `Not every server serves clients after the last fault: ${silent.join(", ")} ${verb} not.`,
    ];
  }

  for (const workload of workloads) await workload.finish?.();
  const found = await within(
    finalPhase(cluster, context, recorder, phases.leaderServes ?? true),
    "the final reads are still waiting for their responses",
  );
  return [...findings, ...(found ?? [])];
}

/** Runs one job of the bench in the load generator, which is a process of its own. */

import { fileURLToPath } from "node:url";
import { execaNode } from "execa";
import type { FromGenerator, Job, Moment, OutcomeOf } from "./jobs/job.ts";

const GENERATOR = fileURLToPath(new URL("./generator.js", import.meta.url));

/** Time limit in ms for everything of unknown duration: creating znodes, opening sessions. */
const BASE_TIMEOUT_MS = 120_000;

/** Additional time per session: a busy machine opens and closes them this slowly. */
const PER_SESSION_MS = 20;

/** Additional time per znode that is written before a load. */
const PER_NODE_MS = 0.5;

/** What to do at each moment of a job, such as the opening of its measured window. */
type Hooks = { readonly [M in Moment]?: () => Promise<void> | void };

/**
 * Starts the generator, sends it the job, and returns the job's outcome.
 * @param hooks are called at certain moments of the job, which waits for them
 * @throws Error if a session failed, or the load did not end in time
 */
export async function runLoad<M extends Job>(
  job: M,
  hooks: Hooks = {},
): Promise<OutcomeOf[M["kind"]]> {
  const child = execaNode(GENERATOR, {
    stdio: "inherit",
    ipc: true,
    ipcInput: job as object,
    timeout: Math.ceil(timeoutMsOf(job)),
    reject: false,
  });

  // Leaving the loop closes the channel, which ends the generator.
  for await (const message of child.getEachMessage() as AsyncIterable<FromGenerator>) {
    if ("outcome" in message) return message.outcome as OutcomeOf[M["kind"]];
    if ("failure" in message) throw new Error(message.failure);

    await hooks[message.moment]?.();
    // If the generator has ended meanwhile, its next message or its exit code gives the reason.
    await child.sendMessage("go on").catch(() => {});
  }

  const { timedOut, exitCode, signal } = await child;
  throw new Error(
    timedOut
      ? "The load generator did not finish within its time limit"
      : `The load generator ended without a result, with ${signal ?? `exit code ${exitCode}`}`,
  );
}

function timeoutMsOf(job: Job): number {
  if (job.kind === "load") return job.warmUpMs + job.windowMs + BASE_TIMEOUT_MS;
  if (job.kind === "turns") return (1 + job.loads.length) * BASE_TIMEOUT_MS;
  if (job.kind === "sessions") return job.holdMs + job.count * PER_SESSION_MS + BASE_TIMEOUT_MS;
  if (job.kind === "fan-out") return job.watchers * PER_SESSION_MS + BASE_TIMEOUT_MS;
  if (job.kind === "prepare" && job.work.kind === "mix") {
    return job.work.nodes * PER_NODE_MS + BASE_TIMEOUT_MS;
  }
  if (job.kind === "held-watches") return 3 * BASE_TIMEOUT_MS;
  return BASE_TIMEOUT_MS;
}

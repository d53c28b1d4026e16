/** Runs one job of the bench in the load generator, which is a process of its own. */

import { execaNode } from "execa";
import { fileOf } from "../../harness/tools.ts";
import type { FromGenerator, GoOn, Job, Moment, OutcomeOf } from "./jobs/job.ts";

const GENERATOR = fileOf("bench/load/generator.ts");

/** Time limit in ms for everything of unknown duration: creating znodes, opening sessions. */
const BASE_TIMEOUT_MS = 120_000;

/** Additional time per session: a busy machine opens and closes them this slowly. */
const PER_SESSION_MS = 20;

/** Additional time per znode that is written before a load. */
const PER_NODE_MS = 0.5;

/** What to do at each moment of a job, such as the opening of its measured window. */
type Hooks = { readonly [M in Moment]?: () => Promise<void> | void };

/** Runs a job once, in a new process. The parameters and errors are those of `run` below. */
export async function runLoad<J extends Job>(job: J, hooks?: Hooks): Promise<OutcomeOf[J["kind"]]> {
  await using generator = new LoadGenerator(job);
  return await generator.run(hooks);
}

/**
 * A process that runs one job as often as it is asked to. Its code gets compiled in the first runs,
 * as that of the servers does.
 */
export class LoadGenerator<J extends Job> implements AsyncDisposable {
  readonly #timeoutMs: number;
  readonly #child;
  readonly #messages: AsyncIterator<FromGenerator>;

  constructor(job: J) {
    this.#timeoutMs = timeoutMsOf(job);
    this.#child = execaNode(GENERATOR, {
      stdio: "inherit",
      ipc: true,
      ipcInput: job as object,
      reject: false,
    });
    this.#messages = this.#child.getEachMessage() as AsyncIterator<FromGenerator>;
  }

  /**
   * @param hooks are called at certain moments of the job, which waits for them
   * @throws Error if a session failed, or the job did not end in time
   */
  async run(hooks: Hooks = {}, goOn: GoOn = {}): Promise<OutcomeOf[J["kind"]]> {
    const timer = setTimeout(() => this.#child.kill(), this.#timeoutMs);
    try {
      for (;;) {
        const message = await this.#resume(goOn);
        if ("outcome" in message) return message.outcome as OutcomeOf[J["kind"]];
        if ("failure" in message) throw new Error(message.failure);

        await hooks[message.moment]?.();
      }
    } finally {
      clearTimeout(timer);
    }
  }

  /** Lets the generator go on, and returns its next message. */
  async #resume(goOn: GoOn): Promise<FromGenerator> {
    // If the generator has ended meanwhile, its last message or its exit code gives the reason.
    const next = this.#messages.next();
    await this.#child.sendMessage(goOn as object).catch(() => {});

    const { done, value } = await next;
    if (!done) return value;

    const { exitCode, signal } = await this.#child;
    throw new Error(
      this.#child.nodeChildProcess.killed
        ? "The load generator did not finish within its time limit"
        : `The load generator ended without a result, with ${signal ?? `exit code ${exitCode}`}`,
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const { nodeChildProcess } = this.#child;
    if (nodeChildProcess.connected) nodeChildProcess.disconnect();
    await this.#child;
  }
}

function timeoutMsOf(job: Job): number {
  if (job.kind === "load") return job.warmUpMs + job.windowMs + BASE_TIMEOUT_MS;
  if (job.kind === "turns") return (1 + job.loads.length) * BASE_TIMEOUT_MS;
  if (job.kind === "sessions") return job.holdMs + job.count * PER_SESSION_MS + BASE_TIMEOUT_MS;
  if (job.kind === "prepare" && job.work.kind === "mix") {
    return job.work.nodes * PER_NODE_MS + BASE_TIMEOUT_MS;
  }
  if (job.kind === "held-watches") return 3 * BASE_TIMEOUT_MS;
  return BASE_TIMEOUT_MS;
}

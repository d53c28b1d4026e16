/**
 * The bench's load generator. It runs in its own process, so that its CPU time can be distinguished
 * from the servers'. `LoadGenerator` starts it, and sends it one job as a message.
 *
 * Each further message of the parent means "go on". The generator waits for one before each run of
 * the job, and at certain moments of a run, such as the start of the measured window.
 */
import { on } from "node:events";
import { required } from "../../src/common/assert.ts";
import { failover } from "./jobs/failover.ts";
import type { FromGenerator, GoOn, Job, JobContext, OutcomeOf } from "./jobs/job.ts";
import { manySessions } from "./jobs/sessions.ts";
import { openShare } from "./jobs/share.ts";
import { load, prepare } from "./jobs/steady.ts";
import { prepareTurns } from "./jobs/turns.ts";
import { heldWatches } from "./jobs/watching.ts";

const messages = on(process, "message");

// The parent process needs no further run, or has ended.
process.once("disconnect", () => process.exit(0));

async function receive<Message>(): Promise<Message> {
  return (await messages.next()).value![0];
}

const context: JobContext = {
  moment: async (moment) => {
    process.send?.({ moment } satisfies FromGenerator);
    await receive<GoOn>();
  },
  fail: ({ message }) =>
    process.send?.({ failure: message } satisfies FromGenerator, () => process.exit(0)),
};

/** Returns a function that runs the job once. */
async function runnerOf(job: Job): Promise<(goOn: GoOn) => Promise<OutcomeOf[Job["kind"]]>> {
  switch (job.kind) {
    case "prepare":
      return () => prepare(job, context);
    case "load":
      return () => load(job, context);
    case "turns":
      return prepareTurns(job, context);
    case "share": {
      const runTurn = await openShare(job.groups, context.fail);
      return ({ turn }) => runTurn(required(turn, "Each run of a share is given its turn."));
    }
    case "held-watches":
      return () => heldWatches(job, context);
    case "sessions":
      return () => manySessions(job, context);
    case "failover":
      return () => failover(job, context);
  }
}

try {
  const run = await runnerOf(await receive<Job>());
  for (;;) {
    const outcome = await run(await receive<GoOn>());
    process.send?.({ outcome } satisfies FromGenerator);
  }
} catch (error) {
  context.fail(error as Error);
}

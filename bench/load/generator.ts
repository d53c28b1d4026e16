/**
 * The bench's load generator. It runs in its own process, so that its CPU time can be distinguished
 * from the servers'. `runLoad` starts it, sends it one job as a message, and receives the outcome
 * as a message.
 *
 * At certain moments, such as the start of the measured window, the job sends a message and waits
 * until the parent answers "go on".
 */
import { failover } from "./jobs/failover.ts";
import type { FromGenerator, Job, JobContext, OutcomeOf } from "./jobs/job.ts";
import { manySessions } from "./jobs/sessions.ts";
import { load, prepare } from "./jobs/steady.ts";
import { turns } from "./jobs/turns.ts";
import { distinctWatches, fanOut, heldWatches } from "./jobs/watching.ts";

/** Resumes the job that waits for the parent. */
let resume: () => void = () => {};

function sendAndExit(message: FromGenerator): void {
  process.send?.(message, () => process.exit(0));
}

const context: JobContext = {
  moment: (moment) =>
    new Promise((resolve) => {
      resume = resolve;
      process.send?.({ moment } satisfies FromGenerator);
    }),
  fail: (error) => sendAndExit({ failure: error.message }),
};

function run(job: Job): Promise<OutcomeOf[Job["kind"]]> {
  switch (job.kind) {
    case "prepare":
      return prepare(job, context);
    case "load":
      return load(job, context);
    case "turns":
      return turns(job, context);
    case "fan-out":
      return fanOut(job, context);
    case "distinct-watches":
      return distinctWatches(job, context);
    case "held-watches":
      return heldWatches(job, context);
    case "sessions":
      return manySessions(job, context);
    case "failover":
      return failover(job, context);
  }
}

process.on("message", (message: Job | "go on") => {
  if (message === "go on") {
    resume();
    return;
  }

  run(message).then(
    (outcome) => sendAndExit({ outcome }),
    (error: Error) => context.fail(error),
  );
});

// The parent process has ended.
process.once("disconnect", () => process.exit(1));

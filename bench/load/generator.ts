/**
 * The load generator. It runs in its own process, so that its CPU time can be distinguished from
 * the servers'. `runLoad` starts it, sends its job as a message and receives the result as a
 * message.
 */
import { failover } from "./jobs/failover.ts";
import type { FromGenerator, Job, JobContext, OutcomeOf } from "./jobs/job.ts";
import { manySessions } from "./jobs/sessions.ts";
import { load, prepare } from "./jobs/steady.ts";
import { turns } from "./jobs/turns.ts";
import { distinctWatches, fanOut, heldWatches } from "./jobs/watching.ts";

let goOn: () => void = () => {};

function tell(message: FromGenerator): void {
  process.send?.(message, () => process.exit(0));
}

const context: JobContext = {
  moment: (moment) =>
    new Promise((resolve) => {
      goOn = resolve;
      process.send?.({ moment } satisfies FromGenerator);
    }),
  fail: (error) => tell({ failure: error.message }),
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
  if (message === "go on") return goOn();
  run(message).then(
    (outcome) => tell({ outcome }),
    (error: Error) => context.fail(error),
  );
});
// The parent process has ended.
process.once("disconnect", () => process.exit(1));

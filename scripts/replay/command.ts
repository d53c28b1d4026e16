/** What `npm run replay` does with a run, and what it says about it. */
import { existsSync } from "node:fs";
import { open as openInspector } from "node:inspector";
import { join } from "node:path";
import { least, sum } from "d3-array";
import { execaNode } from "execa";
import { fingerprintOf } from "../../harness/build-fingerprint.ts";
import { inCheckout } from "../../harness/checkout.ts";
import { BUILD_MISSING, toolsWithBuild } from "../../harness/kept-builds.ts";
import { commandOf, TOOLS } from "../../harness/tools.ts";
import {
  newestRuns,
  openRun,
  type RunFolder,
  reportPath,
} from "../../linearizability/history/run-folder.ts";
import {
  SUBJECTS_FILE,
  type Subject,
  Subjects,
  TRACES_FOLDER,
} from "../../linearizability/report/replay-subjects.ts";
import { describeDeciders } from "../../linearizability/steps/deciders.ts";
import { processesOf, type RecordedProcess } from "../../linearizability/steps/recordings.ts";
import { UsageError } from "../../src/cli/command-line.ts";
import { readJsonFile } from "../../src/cli/json-files.ts";
import { Follower, type Told } from "./follower.ts";
import { type Divergence, describeDivergence, replay } from "./replay.ts";
import { linksOf, markedStep, nameOfStep, type StoryOptions, storyOf } from "./story.ts";
import { Traces } from "./traces.ts";

interface Options {
  readonly violation: number;
  readonly inspect?: true;
  readonly step?: string;
  readonly transitions?: true;
  readonly code?: "checkout" | "recorded";
  readonly forReport?: true;
  readonly hasRecordedCode?: true;
}

type Step = Pick<Told, "process" | "step">;

/** The report's charts show the servers for so long after a wrong step. */
const AFTER_WRONG_STEP_MS = 10_000;

const PREPARE_FILE = "src/server/requests/write/prepare-change.ts";

const say = (...lines: readonly string[]) => void process.stdout.write(`${lines.join("\n")}\n`);
const warn = (line: string) => void process.stderr.write(`${line}\n`);

/** @returns the exit code: 1 if the effects of a run are not the recorded ones */
export async function replayRuns(given: readonly string[], options: Options): Promise<number> {
  if (options.step !== undefined && !options.inspect) {
    throw new UsageError("--step needs --inspect.");
  }

  const runs = given.length > 0 ? given : newestRuns("runs", "runs/demo");
  if (runs.length === 0)
    throw new UsageError(`There is no run under runs. Try ${commandOf("faults")}.`);

  let exitCode = 0;
  for (const path of runs) exitCode = Math.max(exitCode, await replayRun(path, options));
  return exitCode;
}

async function replayRun(path: string, options: Options): Promise<number> {
  if (!existsSync(path)) throw new UsageError(`${path} does not exist. Give the folder of a run.`);

  const run = openRun(path);
  const processes = processesOf(run);
  const report = reportPath(run.folder!);

  const { build, buildFolder = inCheckout(".") } = run.manifest;
  const isChanged = !options.hasRecordedCode && build !== fingerprintOf(inCheckout("."));
  const isOwnRun = buildFolder === inCheckout(".") && !options.forReport;
  const { code = isOwnRun ? "checkout" : "recorded" } = options;
  if (isChanged && code === "recorded") return replayWithRecordedCode(run, options);

  if (options.step !== undefined) return inspect(stepNamed(options.step, processes), isChanged);

  const { subject, startedAt } = subjectIn(report, options.violation);
  warn(`Replaying the ${processes.length} processes of ${path}.`);
  const traces = new Traces();
  const untilMs = (subject?.step?.atMs ?? Infinity) + AFTER_WRONG_STEP_MS;
  const results = processes.map((recorded, at) => {
    if (process.stderr.isTTY) process.stderr.write(`process ${at + 1} of ${processes.length}\r`);
    const follower = subject && new Follower(subject, recorded);
    const watching = {
      ...(follower && { watch: follower.watch }),
      ...(options.forReport && { traced: traces.writerOf(recorded.server), untilMs }),
    };
    return { ...replay(recorded, { isChanged, cutOff: warn, ...watching }), told: follower?.told };
  });

  const told = results.flatMap((result) => result.told ?? []).sort((a, b) => a.atMs - b.atMs);
  const culprit = markedStep(told);
  const divergences = results.flatMap(({ divergence }) => divergence ?? []);
  const first = least(divergences, ({ recorded }) => recorded.atMs);

  if (options.forReport) {
    traces.writeTo(join(report, TRACES_FOLDER));
    say(JSON.stringify(first === undefined ? await linksOf(told, report) : []));
    return 0;
  }

  if (subject) say(`The recorded violation: ${subject.title}`, `  ${subject.summary}`, "");
  const originMs = startedAt ?? Number.parseInt(processes[0]!.file.replace(/^.*\//, ""), 10);
  if (first !== undefined) {
    printDivergence(first, { isChanged, originMs, culprit, told });
    if (options.inspect) inspect({ process: first.process, step: first.firstStep }, isChanged);
    return 1;
  }

  const steps = sum(results, (result) => result.steps).toLocaleString("en");
  const servers = [...new Set(processes.map(({ server }) => server))].join(", ");
  say(`All ${steps} recorded steps of the servers ${servers} had identical effects.`);
  if (isChanged) {
    say(
      "The code is not the recorded one, but the change makes no difference in this run, apart " +
        "from logs and four-letter words, which were not compared.",
    );
  }

  if (subject) printStory(subject, told, { originMs, hasTransitions: !!options.transitions });
  if (startedAt === undefined)
    say(`To follow a violation, run ${commandOf("check:linearizability")} first.`);
  if (!options.inspect) return 0;

  const step = culprit ?? told[0];
  if (step === undefined) throw new UsageError("No step is marked. Name one with --step.");
  return inspect(step, isChanged);
}

/** Runs this command again, in a process that has the modules of the run's own servers. */
async function replayWithRecordedCode(run: RunFolder, options: Options): Promise<number> {
  using modules = toolsWithBuild(run.manifest.build ?? "");
  if (modules === null) {
    throw new UsageError(
      `The run cannot be replayed, because ${BUILD_MISSING}. Replay it where it was made, ` +
        "or add --code checkout to run the code that is here on its inputs.",
    );
  }

  const { violation, step, inspect, transitions, forReport } = options;
  const flags = { "--inspect": inspect, "--transitions": transitions, "--for-report": forReport };
  const args = [
    "--has-recorded-code",
    `--violation=${violation}`,
    ...(step === undefined ? [] : [`--step=${step}`]),
    ...Object.entries(flags).flatMap(([flag, isSet]) => (isSet ? flag : [])),
  ];

  if (!forReport) warn("The servers run the code that made this run, and not this checkout's.");
  const program = modules.fileOf(TOOLS.replay);
  const { exitCode = 2 } = await execaNode(program, [...args, "--", run.folder!], {
    stdio: "inherit",
    reject: false,
    ipc: false,
  });
  return exitCode;
}

/** Without a report, both results are undefined. */
function subjectIn(report: string, violation: number) {
  const file = join(report, SUBJECTS_FILE);
  const { startedAt, violations = [] } = existsSync(file) ? readJsonFile(Subjects, file) : {};
  if (violation > Math.max(1, violations.length)) {
    throw new UsageError(
      `There is no violation ${violation}: the report has ${violations.length}.`,
    );
  }
  return { startedAt, subject: violations[violation - 1] };
}

function printStory(subject: Subject, told: readonly Told[], options: StoryOptions): void {
  if (told.length === 0) {
    say("This violation names no request or transaction that a recorded step handled.");
    return;
  }

  const marked = markedStep(told);
  say(
    "Steps are named SERVER.PROCESS.NUMBER. The last step of a turn sends the effects of all.",
    "A step can handle several requests, so an input or a transition may belong to another one.",
    ...storyOf(subject, told, options),
    "",
    ...describeMark(subject, marked),
    `--inspect stops a debugger before step ${nameOfStep(marked ?? told[0]!)}. ` +
      "For another one, add --step NAME.",
  );
}

function describeMark({ step, isTxnWrong }: Subject, marked: Told | undefined): string[] {
  if (marked === undefined) {
    return ["No step is marked, because the violation is not a single response, event or crash."];
  }

  const name = `Step ${nameOfStep(marked)} (✗)`;
  if (marked.appliesChange) return [`${name} applied the change whose event is missing.`];

  const stack = marked.culprit!.map((line) => `  ${line}`);

  if (step !== null) {
    const { guard, rule } = step;
    const broken = guard ? `a guard of ${guard.action} (${guard.place})` : `the rule ${rule}`;
    return [`${name} breaks ${broken}.`, ...stack, ...describeDeciders(guard?.action ?? rule)];
  }
  if (isTxnWrong) {
    const functions = marked.preparedBy?.join(", ");
    const preparation = functions ? [`It was prepared by ${functions} in ${PREPARE_FILE}.`] : [];
    return [`${name} made the transaction that the checker rejects.`, ...stack, ...preparation];
  }

  return [
    `${name} produced what the checker rejects.`,
    ...stack,
    "The cause may be in an earlier step, such as the one where the leader made the transaction.",
  ];
}

function printDivergence(
  divergence: Divergence,
  context: {
    isChanged: boolean;
    originMs: number;
    culprit: Told | undefined;
    told: readonly Told[];
  },
): void {
  const { process: recorded, firstStep, recorded: turn } = divergence;
  const lastStep = firstStep + turn.steps.length - 1;
  const steps = `${nameOfStep({ process: recorded, step: firstStep })} to ${lastStep}`;
  const concerns = context.told.some((it) => it.process === recorded && it.step >= firstStep);

  say(
    context.isChanged
      ? "This checkout's code is not the one that was recorded."
      : "The code is the recorded one, so the server is NOT DETERMINISTIC. That is a bug.",
    `The first effects that differ are those of the turn with the steps ${steps}.`,
    "",
    ...describeDivergence(divergence, context.originMs),
    "",
    ...(concerns ? ["This turn handles a request or the transaction of the violation."] : []),
    "Nothing is known beyond this turn, because the later inputs were reactions to the recorded " +
      "effects. Only a new fault run can show whether the violation is gone.",
  );
  if (context.culprit !== undefined && context.culprit.atMs < turn.atMs) {
    say(`The wrong step ${nameOfStep(context.culprit)} comes earlier, and has not changed.`);
  }
}

function stepNamed(name: string, processes: readonly RecordedProcess[]): Step {
  const [, processName, step] = /^(\d+\.\d+)\.([1-9]\d*)$/.exec(name) ?? [];
  const recorded = processes.find((it) => it.name === processName);
  if (recorded !== undefined) return { process: recorded, step: Number(step) };

  const names = processes.map((it) => it.name).join(", ");
  throw new UsageError(
    `There is no step ${name}. A name is a process and a number, such as 2.1.70. ` +
      `The processes are ${names}.`,
  );
}

/** Waits for a debugger, and replays the step's process up to the end of that turn. */
function inspect(target: Step, isChanged: boolean): number {
  const name = nameOfStep(target);
  let isReached = false;

  const { steps, divergence } = replay(target.process, {
    isChanged,
    cutOff: warn,
    pausesAt: target.step,

    // With a debugger attached, the earlier steps would be slow, and would hit its breakpoints.
    watch: (_turn, firstStep) => (at, run) => {
      if (firstStep + at === target.step) {
        isReached = true;
        say(`\nStopped before step ${name}. Attach a debugger, such as chrome://inspect.`);
        openInspector(process.debugPort, undefined, true);
      }
      run();
    },
  });

  if (isReached) return divergence === null ? 0 : 1;
  throw new UsageError(
    `Step ${name} is not reached: the ${divergence ? "effects differ" : "recording ends"} ` +
      `after step ${steps}.`,
  );
}

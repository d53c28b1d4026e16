import { UsageError } from "../../src/cli/command-line.ts";
import type { LogMessage } from "../../src/common/io/environment.ts";
import type { Server } from "../../src/server/server.ts";
import type { RunFolder } from "../history/run-folder.ts";
import { REFINEMENT } from "../refinement/actor.ts";
import { Refinement } from "../refinement/refinement.ts";
import { UNCOVERED } from "../refinement/uncovered.ts";
import { codeOf, reportsError, reportsRepairedFile } from "../server-rules/complaints.ts";
import { checkCommitPoint, watchElectionRate, watchLinks } from "../server-rules/replication.ts";
import { describeBreach, type RuleJudge, SERVER_RULES } from "../server-rules/rules.ts";
import { watchDeadlines } from "../server-rules/session-deadlines.ts";
import { ErrorTolerance } from "../server-rules/tolerated-errors.ts";
import { captureStack, serverFramesOf } from "./call-stack.ts";
import { type ClientListener, ClientTraffic } from "./client-traffic.ts";
import { ExpiryWatch } from "./expiry-watch.ts";
import { guardIn } from "./guard-places.ts";
import { mergedSteps, type TimedStep } from "./merged-steps.ts";
import { RecordedDisk } from "./recorded-disk.ts";
import { processesOf, requireAllRecordings } from "./recordings.ts";
import { ReplayedServer } from "./replayed-server.ts";
import type { CheckedSteps, WrongStep } from "./result.ts";
import { RunClock } from "./run-clock.ts";
import { faultsOf, type RunFaults } from "./run-faults.ts";
import { TransitionCounts } from "./transitions.ts";
import { TreeWatch } from "./tree-watch.ts";
import { WatchedProcess } from "./watched-process.ts";

/** How the message of a broken guard or rule names a session, and a txn. */
const SESSION = /(?<=\bx = |\bsession )0x[0-9a-f]+/;
const ZXID = /(?<=\bapplied |\) at |\bcommitted )0x[0-9a-f]+/;

/**
 * @throws UsageError if the recordings cannot be read
 * @throws Error if a server does not do what its recording says
 */
export function checkSteps(run: RunFolder): CheckedSteps {
  const startMs = performance.now();
  const processes = processesOf(run);
  requireAllRecordings(run);

  const transitions = new TransitionCounts();
  let check: StepCheck | undefined;

  for (const step of mergedSteps(processes)) {
    check ??= new StepCheck(step, faultsOf(run));
    transitions.during(() => check!.take(step));
    if (check.wrong !== null) break;
  }

  if (check === undefined) throw new UsageError("The recordings of this run have no steps.");

  const { steps, refinedSteps, uncovered, wrong } = check;
  const taken = transitions.byChart();
  const tookMs = performance.now() - startMs;
  return { processes: processes.length, steps, refinedSteps, uncovered, taken, wrong, tookMs };
}

const counted = (count: number, [one, several]: readonly [string, string]): string =>
  `${count.toLocaleString("en")} ${count === 1 ? one : several}`;

class StepCheck {
  readonly clock: RunClock;
  readonly tolerance: ErrorTolerance;

  readonly verdict: RuleJudge = {
    require: (rule, holds, facts) => {
      if (!holds) this.#fail(rule, describeBreach(SERVER_RULES[rule], facts()));
      return holds;
    },
  };

  steps = 0;
  refinedSteps = 0;
  wrong: WrongStep | null = null;

  readonly #faults: RunFaults;
  readonly #refinement: Refinement;
  readonly #trees = new TreeWatch(this.verdict);
  readonly #expiries: ExpiryWatch;

  /** By server id: its disk, and its running process. */
  readonly #disks = new Map<number, RecordedDisk>();
  readonly #processes = new Map<number, WatchedProcess>();

  #running: TimedStep;

  /** Why the proof does not cover the steps from now on, as the end of a sentence. */
  #unprovedBecause: string | null = null;

  constructor(first: TimedStep, faults: RunFaults) {
    const { config } = first.header;
    const voters = config.servers.filter(({ kind }) => kind === "participant");
    this.#running = first;
    this.#faults = faults;
    this.clock = new RunClock(first.header, faults.startedAt);
    this.tolerance = new ErrorTolerance(() => this.clock.nowMs);
    this.#expiries = new ExpiryWatch(this.verdict, this.clock, config);

    this.#refinement = new Refinement({
      tickTimeMs: config.tickTimeMs,
      voters: voters.map(({ id }) => id),
      nowMs: () => this.clock.nowMs,
      failed: (detail) => this.#fail(REFINEMENT, detail),
    });
  }

  get uncovered(): string[] {
    const cases = [...this.#refinement.leftOut].map(([what, n]) => counted(n, UNCOVERED[what]));
    if (this.#unprovedBecause === null) return cases;

    const steps = counted(this.steps - this.refinedSteps, ["step", "steps"]);
    return [`${steps} ${this.#unprovedBecause}`, ...cases];
  }

  take(step: TimedStep): void {
    const { filesChanged } = this.#faults;
    if (filesChanged !== null && step.turn.atMs >= filesChanged.atMs) {
      this.#stopRefinement(`after ${filesChanged.nemesis} changed the files of a server`);
    }

    this.#unprovedBecause ??= this.#refinement.endedBecause;

    this.#running = step;
    this.steps++;
    if (this.#unprovedBecause === null) this.refinedSteps++;

    if (step.number === 1) this.#start(step);
    const process = this.#processes.get(step.process.server)!;
    this.clock.stepBegins(step);
    process.step(step, this.clock.nowMs);

    // A server that has thrown is in no defined state.
    if (step.turn.error !== undefined) return;

    const { server } = process.replayed;
    process.lastCall = null;
    this.#trees.stepped(server, { isStopping: step.step.input.type === "STOP" });
    this.#expiries.stepped(server);
    checkCommitPoint(server, this);
  }

  /** Creates the server of a new process, and attaches all that watches it. */
  #start({ header, process: { server: id } }: TimedStep): void {
    const replayed = new ReplayedServer(header);
    const { server } = replayed;

    const disk = this.#disks.get(id) ?? new RecordedDisk();
    this.#disks.set(id, disk);
    disk.processEnded();
    disk.emptied = () => this.#refinement.inspectFiles(id);

    for (const cause of this.#faults.causes) this.tolerance.record(id, cause, Infinity);
    this.#refinement.watch(server, disk, this.clock.zeroOf(header));
    this.#trees.watch(server);
    this.#expiries.watch(server);
    watchElectionRate(server, this);
    watchLinks(server, this);
    watchDeadlines(server, this);

    const process = new WatchedProcess(replayed, {
      disk,
      traffic: new ClientTraffic(this.#listenerOf(server)),
      produced: (effect) => {
        if (effect.type === "logger.write") this.#logged(server, effect.logMessage);
      },
    });
    this.#processes.set(id, process);
  }

  #listenerOf(server: Server): ClientListener {
    const { minSessionTimeoutMs, maxSessionTimeoutMs } = server.config;

    return {
      resumes: (session, askedMs) => {
        const timeoutMs = Math.max(minSessionTimeoutMs, Math.min(maxSessionTimeoutMs, askedMs));
        this.#refinement.timeoutAsked(session, timeoutMs);
        this.#expiries.hasTimeout(session, timeoutMs);
      },
      closesWithXid0: (session) => {
        this.#refinement.closeAsked(session);
        this.#trees.closing.add(session);
      },
      answered: (...answer) => this.#expiries.answered(server, ...answer),
    };
  }

  #logged(server: Server, logMessage: LogMessage): void {
    const id = server.config.serverId;
    const { message, data = {} } = logMessage;
    const code = codeOf(logMessage);

    const isComplaint = reportsError(logMessage) || reportsRepairedFile(logMessage);
    if (!isComplaint || this.tolerance.allows(id, code)) return;

    if (/digest.mismatch/i.test(code)) this.#trees.reportsMismatch(server);
    this.verdict.require(
      "NoComplaint",
      false,
      () => `s${id} reports: ${message} ${JSON.stringify(data)}`,
    );
  }

  #stopRefinement(because: string): void {
    this.#unprovedBecause ??= because;
    this.#refinement.stop();
  }

  #fail(rule: string, detail: string): void {
    if (this.wrong !== null) return;

    const { process, header, number, ownMs, step } = this.#running;
    const running = serverFramesOf(captureStack());
    const lastCall = this.#processes.get(process.server)?.lastCall;

    this.wrong = {
      rule,
      detail,
      name: `${process.name}.${number}`,
      server: process.server,
      atMs: header.clockZero.wallMs + ownMs,
      session: SESSION.exec(detail)?.[0] ?? null,
      zxid: Number(ZXID.exec(detail)?.[0]) || null,
      input: step.input.type,
      guard: guardIn(detail),
      stack: running.length > 0 || !lastCall ? running : serverFramesOf(lastCall),
    };
  }
}

/**
 * Finds the outages ("incidents") of an ensemble and their causes, for `zoetrope explain`.
 *
 * The input is the *record* of each server, which is its trace or its log, as a list of
 * incarnations: runs of its process, each with the steps of its statecharts. The chart "peer" shows
 * a server's role, and a leader has one more chart for each learner (follower or observer).
 *
 * A single record cannot tell a crash from a pause or a network partition. So a cause is derived by
 * comparing what the two ends of a broken connection have recorded. If they do not agree, or one
 * of them does not say how the connection ended, the cause is unknown, and no server is blamed.
 */

import type { LearnerHandlerStateName } from "../../../spec/ensemble/learner-handler.machine.ts";
import type { PeerStateName } from "../../../spec/peer/peer.machine.ts";
import type { RecordedStep } from "./chart-history.ts";
import type { Cause, Incarnation } from "./incarnations.ts";

/** What happened to one server. */
export interface Fault {
  readonly server: number;
  readonly cause: Cause;
}

export interface Incident {
  /**
   * - "no leader": the leader was lost, and there was none until `toMs`.
   * - "leads no longer": the leader was lost, but another one may have followed at once, because
   *   too many records are missing to rule that out.
   * - "learner away": the leader remained, and lost one of its learners.
   */
  readonly kind: "no leader" | "leads no longer" | "learner away";

  /** When the incident began, in ms on the clock of the incarnations. */
  readonly fromMs: number;

  /** When it ended; null if it lasts until the end of the records. */
  readonly toMs: number | null;

  /**
   * True if the incident began at an unknown time before `fromMs`. That is so if followers gave up
   * a leader, and their logs do not say whether or how long they had waited.
   */
  readonly beganEarlier?: boolean;

  /** Empty if the records do not show whose fault the loss of a leader was. */
  readonly faults: readonly Fault[];

  /** The server that led when the incident began. */
  readonly leader: number;
}

/** A period in which one server was the established leader. */
interface Term {
  readonly leader: number;
  readonly incarnation: Incarnation;
  readonly fromMs: number;
  /** 0 if the record does not tell. */
  readonly epoch: number;
  /** The step that ended the role; null if the process ended first, or the role continues. */
  readonly end: RecordedStep | null;
}

/** The end of a leader's connection to a synchronized learner, as the leader has recorded it. */
interface Disconnection {
  /** The learner's server id. */
  readonly sid: number;
  readonly atMs: number;
  /** True if the leader gave up a silent learner; false if the connection broke. */
  readonly wasSilent: boolean;
}

/** Both ends of a connection notice the same event within this time of each other. */
const SAME_EVENT_MS = 1500;

/** A connection reset is noticed within this time. */
const RESET_NOTICED_MS = 500;

/** The time of something that has not happened. */
const NEVER = Number.POSITIVE_INFINITY;

const LEADING: PeerStateName = "leading.broadcast";
const FOLLOWING: PeerStateName = "following.broadcast";
const LEARNER_STREAMING: LearnerHandlerStateName = "streaming";
const LEARNER_CLOSED: LearnerHandlerStateName = "closed";

/** How a learner's reason for giving up a silent leader begins. The duration in ms follows. */
export const SILENCE_REASON_PREFIX = "nothing heard from the leader for ";

/**
 * How an observer's reason ends when it leaves the leader to learn from a follower
 * (spec/ensemble/observed-server.machine.ts).
 */
export const MASTER_CHANGE_REASON_SUFFIX = "accepts observers again";

/**
 * The reasons for which followers leave a leader that still sends heartbeats but cannot work
 * (src/server/replication/failure-detection/suspicion-effects.ts).
 */
const CAUSE_BY_FOLLOWER_REASON: Readonly<Record<string, Cause>> = {
  "a quorum has given up the leader: its disk hangs or is full": "disk stalled",
  "a quorum has given up the leader: it does not reach a quorum": "cut off",
};

/** All incidents that the records show, ordered by their beginning. */
export function incidentsOf(recorded: readonly Incarnation[]): Incident[] {
  const incarnations = recorded.filter((incarnation) => !isOwnEnsemble(incarnation, recorded));
  const records = new EnsembleRecords(incarnations);
  const terms = incarnations.flatMap(termsOf).sort((a, b) => a.fromMs - b.fromMs);

  const incidents: Incident[] = [];
  for (const [index, term] of terms.entries()) {
    const { leader } = term;
    const nextLeaderMs = records.nextLeaderMs(term, terms[index + 1]?.fromMs ?? NEVER);
    const loss = records.lossOf(term, nextLeaderMs);

    incidents.push(...records.learnersAway(term, loss?.fromMs ?? nextLeaderMs));
    if (loss === null) continue;

    if (records.showsEveryLeader(term.incarnation.voters)) {
      // The clocks of two servers differ a little, so the next leader may seem to have begun before
      // this one was lost.
      const fromMs = Math.min(loss.fromMs, nextLeaderMs);
      const toMs = nextLeaderMs === NEVER ? null : nextLeaderMs;
      incidents.push({ kind: "no leader", toMs, leader, ...loss, fromMs });
    } else if (term.end !== null) {
      incidents.push({ kind: "leads no longer", toMs: loss.fromMs, leader, ...loss });
    }
  }
  return incidents.sort((a, b) => a.fromMs - b.fromMs);
}

/**
 * A sentence if the times of the records contradict the order of the epochs; otherwise null.
 * `incidentsOf` compares times, and would find outages that never happened.
 */
export function clockProblemOf(recorded: readonly Incarnation[]): string | null {
  const terms = recorded
    .filter((incarnation) => !isOwnEnsemble(incarnation, recorded))
    .flatMap(termsOf)
    .filter(({ epoch }) => epoch > 0)
    .sort((a, b) => a.fromMs - b.fromMs);
  const describe = ({ leader, epoch, fromMs }: Term): string =>
    `server ${leader} leads epoch ${epoch} at ${new Date(fromMs).toISOString()}`;

  for (const [index, later] of terms.entries()) {
    const earlier = terms[index - 1];
    if (earlier === undefined || earlier.leader === later.leader) continue;
    if (earlier.epoch <= later.epoch) continue;

    return (
      `The clocks or time zones of servers ${earlier.leader} and ${later.leader} differ: ` +
      `${describe(earlier)}, but ${describe(later)}. Convert the logs to the same time. If the ` +
      "ensemble's data was reset in between, give only the lines before or after that."
    );
  }
  return null;
}

/**
 * Whether this server was an ensemble of its own: its configuration contained no other server, and
 * no other server's configuration contained it. Its record is then unrelated to the others.
 */
function isOwnEnsemble({ server, voters }: Incarnation, all: readonly Incarnation[]): boolean {
  const others = all.filter((other) => other.server !== server);
  return (
    voters.every((id) => id === server) &&
    others.length > 0 &&
    !others.some((other) => other.voters.includes(server))
  );
}

/** The periods in which this process was the established leader. */
function termsOf(incarnation: Incarnation): Term[] {
  const steps = incarnation.steps.filter(({ chart }) => chart === "peer");

  const terms: Term[] = [];
  for (const [index, step] of steps.entries()) {
    if (step.to !== LEADING || step.from === step.to) continue;

    const end = steps.slice(index + 1).find(({ from, to }) => from === LEADING && to !== LEADING);
    const epoch = Number(step.event["epoch"] ?? 0);
    terms.push({
      leader: incarnation.server,
      incarnation,
      fromMs: step.atMs,
      epoch,
      end: end ?? null,
    });
  }
  return terms;
}

/** Answers the questions that need the records of several servers. */
class EnsembleRecords {
  readonly #incarnations: readonly Incarnation[];

  constructor(incarnations: readonly Incarnation[]) {
    this.#incarnations = incarnations;
  }

  /**
   * Whether every majority of the voters contains a server with a record, so that no leader can
   * have been elected unnoticed.
   */
  showsEveryLeader(voters: readonly number[]): boolean {
    const missing = voters.filter((id) => !this.#hasRecordOf(id));
    return missing.length <= voters.length / 2;
  }

  #hasRecordOf(id: number): boolean {
    return this.#incarnations.some(({ server }) => server === id);
  }

  /**
   * When the leader after this term was established; NEVER if there was none.
   *
   * Usually that is `nextTermMs`, the start of the next term in the records. But a leader whose
   * record is missing or incomplete may have come between. Its followers reveal it: they begin to
   * follow although this term's leader has not recorded that they joined.
   */
  nextLeaderMs({ leader, incarnation, fromMs, end }: Term, nextTermMs: number): number {
    let nextMs = nextTermMs;
    for (const { server, beganMs, steps } of this.#incarnations) {
      let leaderlessSinceMs = beganMs;
      for (const step of steps) {
        if (step.atMs >= nextMs - SAME_EVENT_MS) break;
        if (step.chart !== "peer") continue;

        if (step.from === FOLLOWING) leaderlessSinceMs = step.atMs;
        if (step.to !== FOLLOWING || leaderlessSinceMs <= fromMs) continue;

        // A log may begin with this step. The server may then have joined the leader long before.
        if (step.atMs === leaderlessSinceMs) continue;

        // A join that is missing from a log shows nothing if that log may be incomplete.
        const isAfterRecord = end === null && lastRecordedMs(incarnation) < step.atMs;
        if (isAfterRecord && endOf(incarnation, leaderlessSinceMs) === "log ends") continue;

        const hasJoinedThisLeader = incarnation.steps.some(
          (leaderStep) =>
            leaderStep.atMs >= leaderlessSinceMs - SAME_EVENT_MS &&
            leaderStep.atMs <= Math.min(step.atMs + SAME_EVENT_MS, end?.atMs ?? NEVER) &&
            isJoinOf(leaderStep, server),
        );
        if (server === leader || !hasJoinedThisLeader) nextMs = step.atMs;
      }
    }
    return nextMs;
  }

  /** When and why a leader was lost before `untilMs`; null if it still leads. */
  lossOf(term: Term, untilMs: number): Pick<Incident, "fromMs" | "beganEarlier" | "faults"> | null {
    const { end, incarnation } = term;
    const departures = this.#departuresOfFollowers(term, untilMs);

    // The leader can spare a minority of the voters. The next departure costs it its quorum.
    const dispensableVoters = Math.ceil(incarnation.voters.length / 2) - 1;
    const quorumLoss = departures[dispensableVoters];
    if (end === null && untilMs === NEVER && quorumLoss === undefined) return null;

    // If the records of some followers are missing, the last known departure must do.
    const decisive = quorumLoss ?? departures.at(-1);
    const fromMs = Math.min(
      end?.atMs ?? NEVER,
      decisive === undefined ? lastRecordedMs(incarnation) : leaderLostAtMs(decisive),
    );
    const isSilenceUnmeasured =
      decisive !== undefined && !isBreak(decisive) && leaderLostAtMs(decisive) === decisive.atMs;

    // Each end of a connection has lost the other. That alone does not show which one has failed.
    const faults = this.#faultsOf(term, departures);
    const isShown = faults.some(
      ({ server, cause }) =>
        cause !== "unknown" && (cause !== "log ends" || server === term.leader),
    );

    return {
      fromMs,
      ...(isSilenceUnmeasured && { beganEarlier: true }),
      faults: isShown ? faults : [],
    };
  }

  /** Which servers are to blame for the loss of a leader, and what happened to them. */
  #faultsOf(term: Term, departures: readonly RecordedStep[]): readonly Fault[] {
    const { end, incarnation, leader } = term;

    // The best evidence is a reason that the leader or its followers have recorded.
    const statedCause = causeStatedByLeader(term) ?? causeStatedByFollowers(departures);
    if (statedCause !== null) return [{ server: leader, cause: statedCause }];

    // If the leader gave up before most followers can have found it silent, they had the problem.
    if (end?.event.type === "QUORUM_LOST") {
      const earlierTimeouts = departures.filter(
        (step) => step.atMs <= end.atMs + RESET_NOTICED_MS && !isBreak(step),
      );
      const followers = incarnation.voters.length - 1;
      if (earlierTimeouts.length < followers / 2) return this.#lostLearners(term, end);
    }

    return [{ server: leader, cause: inferCauseOfLeader(term, departures) }];
  }

  /** The learners that were away before `untilMs`, while the leader still had its quorum. */
  learnersAway(term: Term, untilMs: number): Incident[] {
    const { incarnation, leader } = term;

    // Connections that end together with the term belong to the loss of the leader.
    const disconnections = disconnectionsOf(incarnation, term.fromMs, untilMs).filter(
      ({ atMs }) => atMs < untilMs - SAME_EVENT_MS,
    );

    const incidents: Incident[] = [];
    const latestByLearner = new Map<number, { incident: Incident; index: number }>();
    for (const disconnection of disconnections) {
      const { sid, atMs } = disconnection;
      if (this.#changesMaster(sid, atMs)) continue;

      const rejoin = incarnation.steps.find((step) => step.atMs > atMs && isJoinOf(step, sid));
      const toMs = rejoin?.atMs ?? null;

      // A learner that leaves again at once had not really come back, so its incident goes on.
      const latest = latestByLearner.get(sid);
      if (latest !== undefined && atMs - (latest.incident.toMs ?? atMs) < SAME_EVENT_MS) {
        latest.incident = { ...latest.incident, toMs };
        incidents[latest.index] = latest.incident;
        continue;
      }

      const faults = [{ server: sid, cause: this.#inferCauseOfLearner(disconnection) }];
      const incident: Incident = { kind: "learner away", fromMs: atMs, toMs, leader, faults };
      latestByLearner.set(sid, { incident, index: incidents.length });
      incidents.push(incident);
    }
    return incidents;
  }

  /** Whether this observer left the leader to learn from a follower, and so was not away. */
  #changesMaster(sid: number, atMs: number): boolean {
    return this.#incarnations.some(
      ({ server, steps }) =>
        server === sid &&
        steps.some((step) => areSimultaneous(step.atMs, atMs) && isChangeOfMaster(step)),
    );
  }

  /**
   * For each follower that lost this term's leader and did not return, the step by which it noticed
   * the loss. The steps are ordered by time.
   */
  #departuresOfFollowers(term: Term, untilMs: number): RecordedStep[] {
    const departures = new Map<number, RecordedStep>();
    for (const { server, steps } of this.#incarnations) {
      if (server === term.leader || !term.incarnation.voters.includes(server)) continue;

      for (const step of steps) {
        if (step.atMs <= term.fromMs || step.atMs >= untilMs || step.chart !== "peer") continue;

        // A server that follows from about `untilMs` on follows the next leader.
        if (step.to === FOLLOWING && !areSimultaneous(step.atMs, untilMs))
          departures.delete(server);
        if (step.from === FOLLOWING && step.event.type === "LEADER_LOST") {
          departures.set(server, step);
        }
      }
    }
    return [...departures.values()].sort((a, b) => a.atMs - b.atMs);
  }

  /** The learners whose loss cost the leader its quorum. */
  #lostLearners({ incarnation, fromMs }: Term, end: RecordedStep): Fault[] {
    const { steps } = incarnation;

    // The leader closes all connections when it steps down, so only earlier steps count.
    const beforeEnd = { ...incarnation, steps: steps.slice(0, steps.indexOf(end)) };
    const hasRejoined = ({ sid, atMs }: Disconnection): boolean =>
      steps.some((step) => step.atMs > atMs && step.atMs <= end.atMs && isJoinOf(step, sid));

    return disconnectionsOf(beforeEnd, fromMs, end.atMs)
      .filter((disconnection) => !hasRejoined(disconnection))
      .map((lost) => ({ server: lost.sid, cause: this.#inferCauseOfLearner(lost) }));
  }

  /** Compares the leader's view of a disconnection with the learner's own record. */
  #inferCauseOfLearner({ sid, atMs, wasSilent }: Disconnection): Cause {
    const learner = this.#incarnations.findLast(
      ({ server, beganMs, steps }) =>
        server === sid && beganMs <= atMs && (steps[0]?.atMs ?? 0) <= atMs,
    );
    if (learner === undefined) return "unknown";
    if (learner.stopped && lastRecordedMs(learner) <= atMs + RESET_NOTICED_MS) return "stopped";

    const reaction = learner.steps.find(
      (step) => step.chart === "peer" && step.atMs > atMs - SAME_EVENT_MS,
    );
    if (reaction?.event.type === "STORAGE_FAILED") return diskCause(reaction);

    // The connection broke. If the learner never reacted to that, its process has ended.
    if (!wasSilent) return reaction === undefined ? endOf(learner, atMs) : "unknown";

    // The learner was silent. If it timed out at the same time, it was running, and the network is
    // to blame.
    if (reportsStall(learner, atMs)) return "paused";
    if (reaction?.event.type !== "LEADER_LOST") return "unknown";
    if (!areSimultaneous(reaction.atMs, atMs)) return causeOfMissedTimeout(learner);
    return isSilence(reaction) ? "cut off" : "unknown";
  }
}

/** Why a leader stepped down, if its own record says so. */
function causeStatedByLeader({ incarnation, end }: Term): Cause | null {
  if (end === null) return null;

  const { type } = end.event;
  if (type === "STORAGE_FAILED") return diskCause(end);
  if (type === "COUNTER_EXHAUSTED") return "counter exhausted";
  if (type === "TREE_DIFFERS") return "tree differs";
  if (type === "EPOCH_OVERTAKEN") return "overtaken";
  if (type === "REPLACED") return "replaced";
  if (type === "DISK_UNUSABLE") return "disk stalled";
  if (!isVoterAt(incarnation, end.atMs)) return "removed";

  // A leader that is stopped also transfers the leadership, just before its process ends.
  if (type === "LEADERSHIP_TRANSFERRED") {
    const isStopped =
      incarnation.stopped && lastRecordedMs(incarnation) <= end.atMs + SAME_EVENT_MS;
    return isStopped ? "stopped" : "transferred";
  }

  return null;
}

/** Why followers left a leader that they could still hear, if one of them says so. */
function causeStatedByFollowers(departures: readonly RecordedStep[]): Cause | null {
  const causes = departures.flatMap(
    ({ event }) => CAUSE_BY_FOLLOWER_REASON[String(event["reason"])] ?? [],
  );
  return causes[0] ?? null;
}

/** Compares the followers' view of the loss of a leader with the leader's own record. */
function inferCauseOfLeader(
  { incarnation, end }: Term,
  departures: readonly RecordedStep[],
): Cause {
  const noticedMs = departures[0]?.atMs ?? NEVER;
  const recordEndsThere =
    end === null && lastRecordedMs(incarnation) <= noticedMs + RESET_NOTICED_MS;

  if (incarnation.stopped && recordEndsThere) return "stopped";
  if (departures.length === 0) return "unknown";

  // The followers' connections broke, as they do when a process ends. But a process that has
  // recorded anything later has not ended.
  if (!departures.some(isSilence)) {
    return recordEndsThere ? endOf(incarnation, noticedMs) : "unknown";
  }

  if (reportsStall(incarnation, noticedMs)) return "paused";

  // The followers received nothing. A leader that was running misses them too: either it suspects
  // during that silence that it has no quorum, or it gives them up at the same time.
  const [firstDisconnection] = disconnectionsOf(incarnation, noticedMs - SAME_EVENT_MS, NEVER);
  const silentSinceMs = Math.min(leaderLostAtMs(departures[0]!), noticedMs - SAME_EVENT_MS);
  const suspicion = findSuspicion(incarnation, silentSinceMs, noticedMs + SAME_EVENT_MS);
  if (suspicion !== undefined && suspicion.atMs < (firstDisconnection?.atMs ?? NEVER)) {
    return "cut off";
  }
  if (firstDisconnection === undefined) return "unknown";
  if (firstDisconnection.wasSilent && areSimultaneous(firstDisconnection.atMs, noticedMs)) {
    return "cut off";
  }

  const reactedMs = Math.min(firstDisconnection.atMs, end?.atMs ?? NEVER);
  return reactedMs > noticedMs + RESET_NOTICED_MS ? causeOfMissedTimeout(incarnation) : "unknown";
}

/** Whether a process says itself that it stood still at that time. */
function reportsStall({ stalls = [] }: Incarnation, atMs: number): boolean {
  return stalls.some(({ fromMs, toMs }) => fromMs <= atMs && atMs <= toMs + RESET_NOTICED_MS);
}

/**
 * A process whose timeout for a silent connection fired late was not running. But if its record
 * would report a stall and does not, there must be another reason.
 */
function causeOfMissedTimeout({ stalls }: Incarnation): Cause {
  return stalls === undefined ? "paused" : "unknown";
}

/**
 * What happened to a process whose connections broke at `atMs`, and whose record has nothing later.
 * A log may just be incomplete, unless the server's port was closed at that time.
 */
function endOf({ causeIfRecordEnds, refusedAtMs = [] }: Incarnation, atMs: number): Cause {
  const wasPortClosed = refusedAtMs.some((refusedMs) => areSimultaneous(refusedMs, atMs));
  return causeIfRecordEnds === "log ends" && wasPortClosed ? "ended" : causeIfRecordEnds;
}

/** The first step of this period in which a leader suspected that it has no quorum, if any. */
function findSuspicion(
  { steps }: Incarnation,
  fromMs: number,
  toMs: number,
): RecordedStep | undefined {
  return steps.find(
    ({ chart, event, atMs }) =>
      chart === "suspicion" && event["failing"] === "no quorum" && fromMs <= atMs && atMs <= toMs,
  );
}

/** Whether the server was a voter at that time, by the last configuration that it had then. */
function isVoterAt({ server, voters, steps }: Incarnation, atMs: number): boolean {
  const change = steps.findLast(
    (step) => step.event.type === "MEMBERSHIP_CHANGED" && step.atMs <= atMs,
  );
  const quorum = change?.event["quorum"] as { readonly voters: readonly number[] } | undefined;
  return (quorum?.voters ?? voters).includes(server);
}

/** The connections to synchronized learners that a leader has lost in this period. */
function disconnectionsOf(leader: Incarnation, fromMs: number, untilMs: number): Disconnection[] {
  const sidByChart = new Map<string, number>();
  const disconnections: Disconnection[] = [];

  for (const { chart, event, from, to, atMs } of leader.steps) {
    // Only a learner's first packet says which server a chart is about.
    if (event.type === "FOLLOWERINFO" || event.type === "OBSERVERINFO") {
      sidByChart.set(chart, Number(event["sid"]));
    }

    const sid = sidByChart.get(chart);
    if (sid === undefined || from !== LEARNER_STREAMING || to !== LEARNER_CLOSED) continue;
    if (atMs < fromMs || atMs > untilMs) continue;

    disconnections.push({ sid, atMs, wasSilent: event.type === "LEARNER_SILENT" });
  }
  return disconnections;
}

/** Whether this step of a leader is the arrival of the learner with this server id. */
function isJoinOf({ event }: RecordedStep, sid: number): boolean {
  return (event.type === "FOLLOWERINFO" || event.type === "OBSERVERINFO") && event["sid"] === sid;
}

/** Whether in this step an observer leaves its leader only to learn from a follower. */
export function isChangeOfMaster({ event }: RecordedStep): boolean {
  return String(event["reason"] ?? "").endsWith(MASTER_CHANGE_REASON_SUFFIX);
}

/**
 * Whether in this step a learner gives up its leader because it has received nothing for too long,
 * and not because the connection broke.
 */
export function isSilence({ event }: RecordedStep): boolean {
  return String(event["reason"] ?? "").startsWith(SILENCE_REASON_PREFIX);
}

/** Whether a learner states another reason than silence. A log without stack traces states none. */
function isBreak(step: RecordedStep): boolean {
  return Boolean(step.event["reason"]) && !isSilence(step);
}

/** When a follower lost its leader: if it gave up after a silence, when that silence began. */
function leaderLostAtMs(departure: RecordedStep): number {
  if (!isSilence(departure)) return departure.atMs;

  const duration = String(departure.event["reason"]).slice(SILENCE_REASON_PREFIX.length);
  return departure.atMs - Number.parseInt(duration, 10);
}

function diskCause({ event }: RecordedStep): Cause {
  return event["code"] === "DISK_FULL" ? "disk full" : "disk failed";
}

/** The time of the last sign of life of a process. */
export function lastRecordedMs({ steps, beganMs }: Incarnation): number {
  return steps.at(-1)?.atMs ?? beganMs;
}

function areSimultaneous(oneMs: number, otherMs: number): boolean {
  return Math.abs(oneMs - otherMs) <= SAME_EVENT_MS;
}

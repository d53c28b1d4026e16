/**
 * Determines what happened to an ensemble and why, from the traces or logs of its servers. A cause
 * is reported only if the records of both ends of a broken link agree; otherwise it is unknown.
 */

import type { LearnerHandlerStateName } from "../../../spec/ensemble/learner-handler.machine.ts";
import type { PeerStateName } from "../../../spec/peer/peer.machine.ts";
import type { RecordedStep } from "./chart-history.ts";
import type { Cause, Incarnation } from "./incarnations.ts";

export interface Fault {
  readonly server: number;
  readonly cause: Cause;
}

export interface Incident {
  /**
   * Either the leader was lost, or it remained and lost some of its learners. "leads no longer":
   * the leader was lost, but the records of so many servers are missing that there may have been
   * another one at once.
   */
  readonly kind: "no leader" | "leads no longer" | "learner away";
  /** In ms, on the same clock as the lives. */
  readonly fromMs: number;
  /** null if it lasts until the end of the traces. */
  readonly toMs: number | null;
  /**
   * True if it began earlier, but it is unknown when: the followers' time limit is not in their
   * logs.
   */
  readonly beganEarlier?: boolean;
  readonly faults: readonly Fault[];
  readonly leader: number;
}

interface Reign {
  readonly leader: number;
  readonly life: Incarnation;
  readonly fromMs: number;
  /**
   * The step that ended the leader's role; null if the process ended first, or the role continues.
   */
  readonly end: RecordedStep | null;
}

/** Both ends of a link notice its end within this time of each other, in ms. */
const TOGETHER_MS = 1500;
/** A connection reset is noticed within this time, in ms. */
const SOON_MS = 500;
export const SILENCE_REASON_PREFIX = "nothing heard from the leader for ";
/**
 * Why a follower has left a leader that is heard but cannot work
 * (src/server/replication/suspicion).
 */
const DESERTIONS: Readonly<Record<string, Cause>> = {
  "a quorum has given up the leader: its disk hangs or is full": "disk stalled",
  "a quorum has given up the leader: it does not reach a quorum": "cut off",
};
/** An observer leaves the leader for a follower (spec/ensemble/observed-server.machine.ts). */
export const MASTER_CHANGE_REASON_SUFFIX = "accepts observers again";

export function incidentsOf(traced: readonly Incarnation[]): Incident[] {
  const lives = traced.filter((life) => !isApart(life, traced));
  const history = new History(lives);
  const reigns = lives.flatMap(reignsOf).sort((a, b) => a.fromMs - b.fromMs);
  const incidents: Incident[] = [];
  for (const [index, reign] of reigns.entries()) {
    const untilMs = history.endOf(reign, reigns[index + 1]?.fromMs ?? Number.POSITIVE_INFINITY);
    const lost = history.lossOf(reign, untilMs);
    const away = history.learnersAway(reign, lost?.fromMs ?? untilMs);
    incidents.push(...away);
    if (lost === null) continue;
    const { leader } = reign;
    // The clocks of two servers differ a little: the next leader may seem to be earlier than the
    // end of this one.
    const loss = { ...lost, fromMs: Math.min(lost.fromMs, untilMs) };
    if (history.knowsLeaders(reign.life.voters)) {
      const toMs = untilMs === Number.POSITIVE_INFINITY ? null : untilMs;
      incidents.push({ kind: "no leader", toMs, leader, ...loss });
    } else if (reign.end !== null) {
      incidents.push({ kind: "leads no longer", toMs: lost.fromMs, leader, ...lost });
    }
  }
  return incidents.sort((a, b) => a.fromMs - b.fromMs);
}

/**
 * Whether this server was an ensemble of its own: its configuration contained no other server, and
 * no other server's configuration contained it. Its record is then unrelated to the other servers'
 * ensemble.
 */
function isApart({ server, voters }: Incarnation, lives: readonly Incarnation[]): boolean {
  const others = lives.filter((life) => life.server !== server);
  return (
    voters.every((id) => id === server) &&
    others.length > 0 &&
    !others.some((life) => life.voters.includes(server))
  );
}

function reignsOf(life: Incarnation): Reign[] {
  const reigns: Reign[] = [];
  const steps = life.steps.filter(({ chart }) => chart === "peer");
  for (const [index, step] of steps.entries()) {
    if (step.to !== SERVING_LEADER || step.from === step.to) continue;
    const end =
      steps
        .slice(index + 1)
        .find(({ from, to }) => from === SERVING_LEADER && to !== SERVING_LEADER) ?? null;
    reigns.push({ leader: life.server, life, fromMs: step.atMs, end });
  }
  return reigns;
}

const SERVING_LEADER: PeerStateName = "leading.broadcast";
const FOLLOWS: PeerStateName = "following.broadcast";
const LEARNER_SERVED: LearnerHandlerStateName = "streaming";
const LEARNER_GONE: LearnerHandlerStateName = "closed";

class History {
  readonly #lives: readonly Incarnation[];

  constructor(lives: readonly Incarnation[]) {
    this.#lives = lives;
  }

  /**
   * Whether the records of so few voters are missing that every quorum contains a server with a
   * record.
   */
  knowsLeaders(voters: readonly number[]): boolean {
    const missing = voters.filter((id) => !this.#lives.some(({ server }) => server === id));
    return missing.length <= voters.length / 2;
  }

  /**
   * When there was another leader. If that leader's records are missing, its followers show it:
   * they serve, but the known leader did not welcome them.
   * @param nextMs start of the next known reign
   */
  endOf({ leader, life, fromMs }: Reign, nextMs: number): number {
    if (life.voters.every((id) => this.#lives.some(({ server }) => server === id))) return nextMs;
    let endMs = nextMs;
    for (const { server, beganMs, steps } of this.#lives) {
      let lostMs = beganMs;
      for (const step of steps) {
        if (step.atMs >= endMs - TOGETHER_MS) break;
        if (step.chart !== "peer") continue;
        if (step.from === FOLLOWS) lostMs = step.atMs;
        // A log may begin with this step; then its leader may have welcomed it before.
        if (step.to !== FOLLOWS || lostMs <= fromMs || step.atMs === lostMs) continue;
        const isWelcomed = life.steps.some(
          (it) => it.atMs >= lostMs && it.atMs <= step.atMs && isWelcome(it, server),
        );
        if (server === leader || !isWelcomed) endMs = step.atMs;
      }
    }
    return endMs;
  }

  /** When and why a leader lost its quorum; null if it did not. */
  lossOf(
    reign: Reign,
    untilMs: number,
  ): Pick<Incident, "fromMs" | "beganEarlier" | "faults"> | null {
    const { end, life } = reign;
    const left = this.#followersThatLeft(reign, untilMs);
    const minority = Math.ceil(life.voters.length / 2) - 1;
    // When this follower left, the leader lost its quorum.
    const lostQuorum = left[minority];
    if (end === null && untilMs === Number.POSITIVE_INFINITY && lostQuorum === undefined) {
      return null;
    }
    // Some followers' records may be missing.
    const lastLeft = lostQuorum ?? left.at(-1);
    const fromMs = Math.min(
      end?.atMs ?? Number.POSITIVE_INFINITY,
      lastLeft === undefined ? lastMs(life) : lostAtMs(lastLeft),
    );
    const isUnmeasured =
      lastLeft !== undefined && isSilence(lastLeft) && lostAtMs(lastLeft) === lastLeft.atMs;
    return {
      fromMs,
      ...(isUnmeasured && { beganEarlier: true }),
      faults: this.#faultsOf(reign, left),
    };
  }

  #faultsOf(reign: Reign, left: readonly RecordedStep[]): readonly Fault[] {
    const { end, life, leader } = reign;
    if (end?.event.type === "STORAGE_FAILED") return [{ server: leader, cause: diskCause(end) }];
    if (end?.event.type === "COUNTER_EXHAUSTED") {
      return [{ server: leader, cause: "counter exhausted" }];
    }
    if (end?.event.type === "TREE_DIFFERS") return [{ server: leader, cause: "tree differs" }];
    if (end?.event.type === "EPOCH_OVERTAKEN") return [{ server: leader, cause: "overtaken" }];
    if (end?.event.type === "REPLACED") return [{ server: leader, cause: "replaced" }];
    if (end !== null && !votes(life, end.atMs)) return [{ server: leader, cause: "removed" }];
    if (end?.event.type === "LEADERSHIP_TRANSFERRED") {
      // A leader that is stopped transfers the leadership before it ends.
      const isStopped = life.stopped && lastMs(life) <= end.atMs + TOGETHER_MS;
      return [{ server: leader, cause: isStopped ? "stopped" : "transferred" }];
    }
    const isOwnDisk = ({ chart, event, atMs }: RecordedStep): boolean =>
      chart === "suspicion" &&
      event["failing"] === "disk" &&
      Math.abs(atMs - (end?.atMs ?? 0)) <= TOGETHER_MS;
    if (end?.event.type === "QUORUM_LOST" && life.steps.some(isOwnDisk)) {
      return [{ server: leader, cause: "disk stalled" }];
    }
    const [told] = left.flatMap(({ event }) => DESERTIONS[String(event["reason"])] ?? []);
    if (told !== undefined) return [{ server: leader, cause: told }];
    // If the leader gave up before most followers had given it up, the followers had the problem.
    const before = left.filter(
      (step) => step.atMs <= (end?.atMs ?? Number.POSITIVE_INFINITY) + SOON_MS && isSilence(step),
    );
    if (end?.event.type === "QUORUM_LOST" && before.length < life.voters.length / 2 - 0.5) {
      return this.#lostLearners(reign, end);
    }
    return [{ server: leader, cause: this.#fateOfLeader(reign, left) }];
  }

  /** Learners that lost a leader which continued to lead, or had not lost its quorum yet. */
  learnersAway(reign: Reign, untilMs: number): Incident[] {
    const { life, leader } = reign;
    const closings = closingsOf(life, reign.fromMs, untilMs).filter(
      ({ atMs }) => atMs < untilMs - TOGETHER_MS,
    );
    const latest = new Map<number, { incident: Incident; index: number }>();
    const incidents: Incident[] = [];
    for (const { sid, atMs, silent } of closings) {
      if (this.#changesMaster(sid, atMs)) continue;
      const toMs =
        life.steps.find((step) => step.atMs > atMs && isWelcome(step, sid))?.atMs ?? null;
      const before = latest.get(sid);
      // A learner that leaves again at once had not really come back.
      if (before !== undefined && atMs - (before.incident.toMs ?? atMs) < TOGETHER_MS) {
        before.incident = { ...before.incident, toMs };
        incidents[before.index] = before.incident;
        continue;
      }
      const faults = [{ server: sid, cause: this.#fateOfLearner({ sid, atMs, silent }) }];
      const incident: Incident = { kind: "learner away", fromMs: atMs, toMs, leader, faults };
      latest.set(sid, { incident, index: incidents.push(incident) - 1 });
    }
    return incidents;
  }

  /** Whether this observer left the leader to learn from a follower, and so was not away. */
  #changesMaster(sid: number, atMs: number): boolean {
    return this.#lives.some(
      ({ server, steps }) =>
        server === sid &&
        steps.some((step) => Math.abs(step.atMs - atMs) <= TOGETHER_MS && isChangeOfMaster(step)),
    );
  }

  /** For each voter, the last step by which it noticed the loss of this leader, sorted by time. */
  #followersThatLeft(reign: Reign, untilMs: number): RecordedStep[] {
    const last = new Map<number, RecordedStep>();
    for (const { server, steps } of this.#lives) {
      if (server === reign.leader || !reign.life.voters.includes(server)) continue;
      for (const step of steps) {
        if (step.atMs <= reign.fromMs || step.atMs >= untilMs || step.chart !== "peer") continue;
        if (step.to === FOLLOWS) last.delete(server);
        if (step.from === FOLLOWS && step.event.type === "LEADER_LOST") last.set(server, step);
      }
    }
    return [...last.values()].sort((a, b) => a.atMs - b.atMs);
  }

  #fateOfLeader({ life, end }: Reign, left: readonly RecordedStep[]): Cause {
    const noticedMs = left[0]?.atMs ?? Number.POSITIVE_INFINITY;
    if (life.stopped && end === null && lastMs(life) <= noticedMs + SOON_MS) return "stopped";
    if (left.length === 0) return "unknown";
    if (!left.some(isSilence)) {
      // The connections to the other servers broke at once. A process that writes to its trace
      // later has not ended.
      return end === null && lastMs(life) <= noticedMs + SOON_MS
        ? life.causeIfRecordEnds
        : "unknown";
    }
    // The followers received nothing; check what the leader received in that time.
    const own = closingsOf(life, noticedMs - TOGETHER_MS, Number.POSITIVE_INFINITY);
    const first = own[0];
    // A leader that runs misses its followers while their connections still stand.
    const missed = life.steps.find(
      ({ chart, event, atMs }) =>
        chart === "suspicion" &&
        event["failing"] === "no quorum" &&
        Math.abs(atMs - noticedMs) <= TOGETHER_MS,
    );
    if (missed !== undefined && missed.atMs < (first?.atMs ?? Number.POSITIVE_INFINITY)) {
      return "cut off";
    }
    if (first === undefined) return "unknown";
    if (first.silent && Math.abs(first.atMs - noticedMs) <= TOGETHER_MS) return "cut off";
    const wokeMs = Math.min(first.atMs, end?.atMs ?? Number.POSITIVE_INFINITY);
    return wokeMs > noticedMs + SOON_MS ? "paused" : "unknown";
  }

  /** The learners whose loss cost the leader its quorum. */
  #lostLearners(reign: Reign, end: RecordedStep): Fault[] {
    const { steps } = reign.life;
    // Excludes connections that the leader closed itself when it stepped down.
    const closings = closingsOf(
      { ...reign.life, steps: steps.slice(0, steps.indexOf(end)) },
      reign.fromMs,
      end.atMs,
    );
    const returned = (sid: number, sinceMs: number): boolean =>
      steps.some((step) => step.atMs > sinceMs && step.atMs <= end.atMs && isWelcome(step, sid));
    return closings
      .filter(({ sid, atMs }) => !returned(sid, atMs))
      .map((closing) => ({ server: closing.sid, cause: this.#fateOfLearner(closing) }));
  }

  #fateOfLearner({ sid, atMs, silent }: Closing): Cause {
    const life = this.#lives.findLast(
      (it) => it.server === sid && it.beganMs <= atMs && (it.steps[0]?.atMs ?? 0) <= atMs,
    );
    if (life === undefined) return "unknown";
    if (life.stopped && lastMs(life) <= atMs + SOON_MS) return "stopped";
    const later = life.steps.find(
      (step) => step.chart === "peer" && step.atMs > atMs - TOGETHER_MS,
    );
    if (later?.event.type === "STORAGE_FAILED") return diskCause(later);
    if (!silent) return later === undefined ? life.causeIfRecordEnds : "unknown";
    if (later === undefined) return "unknown";
    return isSilence(later) && Math.abs(later.atMs - atMs) <= TOGETHER_MS ? "cut off" : "paused";
  }
}

/** Whether the server was a voter at that time, by the last configuration that it had then. */
function votes({ server, voters, steps }: Incarnation, atMs: number): boolean {
  const change = steps.findLast(
    (step) => step.event.type === "MEMBERSHIP_CHANGED" && step.atMs <= atMs,
  );
  const quorum = change?.event["quorum"] as { readonly voters: readonly number[] } | undefined;
  return (quorum?.voters ?? voters).includes(server);
}

interface Closing {
  readonly sid: number;
  readonly atMs: number;
  /** True if the leader gave up on a silent learner; false if the connection broke. */
  readonly silent: boolean;
}

/** When the leader's connections to synchronized learners ended. */
function closingsOf(life: Incarnation, fromMs: number, untilMs: number): Closing[] {
  const known = new Map<string, number>();
  const closings: Closing[] = [];
  for (const { chart, event, from, to, atMs } of life.steps) {
    if (event.type === "FOLLOWERINFO" || event.type === "OBSERVERINFO") {
      known.set(chart, Number(event["sid"]));
    }
    const sid = known.get(chart);
    if (
      sid === undefined ||
      from !== LEARNER_SERVED ||
      to !== LEARNER_GONE ||
      atMs < fromMs ||
      atMs > untilMs
    ) {
      continue;
    }
    closings.push({ sid, atMs, silent: event.type === "LEARNER_SILENT" });
  }
  return closings;
}

function isWelcome({ event }: RecordedStep, sid: number): boolean {
  return (event.type === "FOLLOWERINFO" || event.type === "OBSERVERINFO") && event["sid"] === sid;
}

/** Whether an observer leaves its leader only to learn from a follower. */
export function isChangeOfMaster({ event }: RecordedStep): boolean {
  return String(event["reason"] ?? "").endsWith(MASTER_CHANGE_REASON_SUFFIX);
}

/**
 * Whether a learner has given up its leader because it heard nothing, and not because the
 * connection broke.
 */
export function isSilence({ event }: RecordedStep): boolean {
  return String(event["reason"] ?? "").startsWith(SILENCE_REASON_PREFIX);
}

/**
 * Time at which the leader was lost, which is earlier than the step by which the follower gave up.
 */
function lostAtMs(step: RecordedStep): number {
  const silentMs = isSilence(step)
    ? Number.parseInt(String(step.event["reason"]).slice(SILENCE_REASON_PREFIX.length), 10)
    : 0;
  return step.atMs - silentMs;
}

function diskCause({ event }: RecordedStep): Cause {
  return event["code"] === "DISK_FULL" ? "disk full" : "disk failed";
}

function lastMs(life: Incarnation): number {
  return life.steps.at(-1)?.atMs ?? life.beganMs;
}

/**
 * The test harness (see ../replay.ts) for the suspicion chart in a real `Suspicion` of
 * server 2 of three. The harness sets what the other servers' heartbeats say and what the disk
 * does, and then lets beats (the intervals between heartbeats) pass until the chart gets the event.
 */
import type { AnyMachineSnapshot, EventObject } from "xstate";
import type { SuspicionEvent } from "../../../spec/suspicion/suspicion.machine.ts";
import type { LogMessage } from "../../../src/common/io/environment.ts";
import { ServerCounters } from "../../../src/common/telemetry/counters.ts";
import { Suspicion } from "../../../src/server/replication/failure-detection/suspicion.ts";
import type { SuspicionOptions } from "../../../src/server/replication/failure-detection/suspicion-options.ts";
import { listedIn } from "../pair-graph.ts";
import { type ChartEffect, type Obstacle, RecordingHarness, type Reference } from "../replay.ts";

export const SUSPICION_INPUT = {
  self: 2,
  beatMs: 100,
  patienceMs: 500,
  syncLimitMs: 1000,
  initLimitMs: 3000,
};
/** An event that has not occurred after this many beats is not going to. */
const MAX_DELAY_BEATS = 60;

const PAYLOADS: Readonly<Record<string, readonly object[]>> = {
  LEADER_SUSPECTED: ["none", "with us", "without us"].map((quorum) => ({
    leader: 3,
    failing: "no quorum",
    isEstablished: true,
    quorum,
  })),
  CANDIDATE_FOUND: [2, 3].map((leader) => ({
    vote: { leader, zxid: 5, peerEpoch: 1, electionEpoch: 0 },
  })),
  LEADER_CLAIMED: [{ leader: 3 }],
  EPOCH_OVERTAKEN: [{ server: 1, epoch: 7 }],
  OTHER_HISTORY: [{ server: 1, epoch: 7 }],
  HISTORY_ELSEWHERE: [{ ahead: [1] }],
  PAUSE_ENDED: [{ server: 3, tookMs: 600 }],
  WRITE_ENDED: [{ tookMs: 100 }],
};

/** The events to try in a state. */
export const suspicionAlphabet = (snapshot: AnyMachineSnapshot): readonly EventObject[] =>
  listedIn(snapshot).flatMap((type) =>
    (PAYLOADS[type] ?? [{}]).map((payload) => ({ type, ...payload })),
  );

/** This server has elected another leader between two beats, and suspects that one too. */
export const ANOTHER_SUSPECT = [3, 1].map((leader) => ({
  type: "LEADER_SUSPECTED",
  ...PAYLOADS["LEADER_SUSPECTED"]![0],
  leader,
}));

/** The candidate stays the same, but its heartbeats show a later txn. */
export const CANDIDATE_ADVANCES = [5, 6].map((zxid) => ({
  type: "CANDIDATE_FOUND",
  vote: { leader: 3, zxid, peerEpoch: 1, electionEpoch: 0 },
}));

/** The history that all servers have, unless a situation says otherwise. */
const HISTORY = {
  currentEpoch: 1,
  acceptedEpoch: 1,
  zxid: 5,
  since: -1,
  agreed: -1,
  dissent: null,
};

/** The heartbeat of a healthy server that looks for a leader. */
const LOOKS = {
  ...HISTORY,
  leader: null,
  isLooking: true,
  isEstablished: false,
  disk: "works",
  hearsUs: true,
  isQuorumConnected: true,
  sender: { ensemble: null },
};

/** The changes to that heartbeat for a server that serves under this leader. */
const serves = (leader: number) => ({ leader, isLooking: false, isEstablished: true });

/** This server's leader, and what the heartbeats of the others say. */
interface Situation {
  readonly leader: number | null;
  readonly peers: Readonly<Record<number, object>>;
}

const ALONE: Situation = { leader: null, peers: {} };

/** A situation that leads to the event. */
function situationOf(event: SuspicionEvent): Situation {
  switch (event.type) {
    case "LEADER_WORKS":
      return { leader: 3, peers: { 3: serves(3) } };
    case "LEADER_SUSPECTED": {
      const { leader, quorum } = event;
      const other = { none: serves(leader), "with us": {}, "without us": { hasPreVotes: true } };
      const failing = { ...serves(leader), isQuorumConnected: false };
      return { leader, peers: { 1: other[quorum], 3: other[quorum], [leader]: failing } };
    }
    case "EPOCH_OVERTAKEN":
      return { leader: 2, peers: { 1: { acceptedEpoch: 7 } } };
    case "OTHER_HISTORY":
      return { leader: 2, peers: { 1: { acceptedEpoch: 7, currentEpoch: 7 } } };
    case "CANDIDATE_FOUND": {
      const { leader, zxid } = event.vote;
      const peers = leader === 2 ? { 1: {} } : { 3: { leader: 3, isLooking: false, zxid } };
      return { leader: null, peers };
    }
    case "LEADER_CLAIMED":
      return { leader: null, peers: { 3: serves(3) } };
    case "HISTORY_ELSEWHERE":
      return { leader: null, peers: { 1: { zxid: 6, isQuorumConnected: false } } };
    default:
      return ALONE;
  }
}

/** The expected outputs for each effect of the chart. */
const OUTPUTS: Readonly<Record<string, readonly string[]>> = {
  "suspicion.report": ["log warn"],
  "role.end": ["peer LEADER_LOST"],
  // It shows only when the next role begins; the simulator and the searches check that.
  "sessions.prolong": [],
  "epoch.skip": ["log warn", "peer EPOCH_OVERTAKEN"],
  "foreignHistory.warn": ["log OTHER_HISTORY"],
  "election.appoint": ["log info", "election APPOINTED"],
  "noPossibleLeader.warn": ["log HISTORY_ELSEWHERE"],
  "stall.report": ["log DISK_STALLED"],
  "diskRecovery.report": ["log DISK_ANSWERED"],
};

export class SuspicionHarness extends RecordingHarness {
  readonly timers = null;
  readonly #suspicion: Suspicion;
  readonly #storage = {
    diskIsFull: false,
    awaitedWrite: null as number | null,
    progress: 0,
    backlogBytes: 0,
  };
  readonly #detectors = new Map<number, object>();
  readonly #context = {
    ...HISTORY,
    lastZxid: 5,
    leader: null as number | null,
  };

  /** The silence from which server 3 comes back at the next beat. */
  #pauseMs = 0;

  /** The callback of the host's timer for the next beat. */
  #onBeat = (): void => {};

  constructor() {
    super();
    const tickTimeMs = 200;
    const context = this.#context;
    const sender = (name: string) => (event: EventObject) => {
      this.outputs.push(`${name} ${event.type}`);
      this.#enter(ALONE);
    };
    const tags = () => (context.leader === null ? [] : ["hasRole", "established"]);

    this.#suspicion = new Suspicion({
      config: {
        serverId: 2,
        suspectAfterMs: 500,
        tickTimeMs,
        syncLimitTicks: SUSPICION_INPUT.syncLimitMs / tickTimeMs,
        initLimitTicks: SUSPICION_INPUT.initLimitMs / tickTimeMs,
      },
      timers: {
        set: (_: string, __: number, onBeat: () => void) => {
          this.#onBeat = onBeat;
        },
      },
      log: { catchUpMark() {} },
      floor: { preVoted() {} },
      environment: { monotonicMs: () => 0 },
      storage: this.#storage,
      replica: { comparison: { since: -1, agreed: -1, agreedBefore: -1, dissent: null } },
      counters: new ServerCounters(0),
      identity: { id: null },
      history: { ignores: () => false },
      membership: { quorum: { voters: [1, 2, 3] }, has: () => true },
      roles: { leader: null, learner: null },
      learnsFrom: () => context.leader,
      port: {
        hasHeartbeats: true,
        detectors: this.#detectors,
        channels: { peers: [], reaches: () => false },
        reaches: (id: number) => this.#detectors.has(id),
        beat() {},
        sendHeartbeat: (_: number, { leader }: Situation) => this.#checkHeartbeat(leader),
      },
      peer: {
        context,
        hasTag: (tag: string) => tags().includes(tag),
        matches: () => context.leader === 3,
        send: sender("peer"),
      },
      election: { chart: { matches: () => context.leader === null, send: sender("election") } },
      logger: ({ level, data }: LogMessage) => this.outputs.push(`log ${data?.["code"] ?? level}`),
      unexpected: (_: string, state: string, event: string) =>
        this.outputs.push(`unexpected ${event} in ${state}`),
      stepped: (_: string, from: string, event: EventObject, to: string) =>
        from !== "" && this.steps.push({ event, to }),
    } as unknown as SuspicionOptions);
    this.#suspicion.chart.start();
    this.#suspicion.startTimer();
  }

  provoke(event: EventObject, chart: Reference): Obstacle {
    const storage = this.#storage;
    const { type } = event;
    const isTimer = type.startsWith("xstate.after.");

    if (type === "PAUSE_ENDED") {
      if (!this.#detectors.has(3)) return "server 3 is not heard";
      this.#pauseMs = (event as EventObject & { tookMs: number }).tookMs;
    } else if (type === "WRITE_WAITS") {
      storage.awaitedWrite = storage.progress;
    } else if (type === "DISK_FULL") {
      storage.diskIsFull = true;
    } else if (type === "WRITE_ENDED") {
      if (storage.awaitedWrite === null && chart.context["slowestWriteMs"] === 0) {
        return "the chart is not told of writes that end quickly";
      }
      Object.assign(storage, {
        diskIsFull: false,
        awaitedWrite: null,
        progress: storage.progress + 1,
      });
    } else if (!isTimer) {
      const text = JSON.stringify(event);
      if (text === JSON.stringify(chart.context["verdict"]))
        return "the same verdict is not sent to the chart twice";
      const needsOwnVote = /"with us"|"leader":2|"ahead"|"server"/.test(text);
      if (needsOwnVote && storage.awaitedWrite !== null) {
        return "a write is waiting, so this server may lose its vote or its leadership first";
      }
      this.#enter(situationOf(event as SuspicionEvent));
    }

    const hasHappened = () => this.steps.some((step) => step.event.type === type);
    for (let beats = 0; beats < MAX_DELAY_BEATS && !hasHappened(); beats++) {
      this.#onBeat();
      this.#suspicion.turnEnded();
    }
    return isTimer && !hasHappened()
      ? "the timer has fired before, or another event has cleared it"
      : null;
  }

  #enter({ leader, peers }: Situation): void {
    this.#context.leader = leader;
    this.#detectors.clear();
    for (const [id, says] of Object.entries(peers)) {
      this.#detectors.set(Number(id), {
        latest: { ...LOOKS, ...says },
        observeLink() {},
        takePauseMs: () => (id === "3" ? this.#takePauseMs() : 0),
      });
    }
  }

  #takePauseMs(): number {
    const pauseMs = this.#pauseMs;
    this.#pauseMs = 0;
    return pauseMs;
  }

  /** A server that pre-votes against its leader must name none in its heartbeats. */
  #checkHeartbeat(leader: number | null): void {
    const due = this.#suspicion.chart.hasTag("preVotes") ? null : this.#context.leader;
    if (leader !== due) this.outputs.push(`error: a heartbeat names ${leader} as the leader`);
  }

  expected(effect: ChartEffect): readonly string[] {
    if (effect.type !== "holdOff.report") return OUTPUTS[effect.type]!;
    return effect["forDiskMs"] === 0 && effect["forPauseMs"] === 0 ? [] : ["log info"];
  }

  /** Each beat concerns all regions. */
  override mayFollow(): boolean {
    return true;
  }

  override payloadIsOpen(type: string): boolean {
    return type === "WRITE_ENDED";
  }
}
